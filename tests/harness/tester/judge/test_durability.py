"""The durability probe: what it asks a throwaway server, and what it concludes from the answer."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any
from unittest.mock import patch

import pytest

from labrpc.storage.persister import Contents
from labrpc.wire.codec import Record
from labrpc.wire.journal import Sent
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.clusters.service_cluster import ReplicatedKVCluster
from tester.judge.durability import DurabilityProbe
from tester.judge.throwaway_server import ThrowawayServer
from tester.trace.payload_decoding import message_body
from tests.harness.conftest import FixedDisturbance


@pytest.fixture
def cluster() -> Iterator[RaftCluster]:
    run = Run(1, Options(disturbance=FixedDisturbance()))
    yield RaftCluster(run, 3)
    run.close()


def last_append_to(cluster: RaftCluster, server: int) -> Record:
    """The last request with entries that was sent to `server`."""
    bodies = [
        message_body(event.payload)
        for event in cluster.journal
        if isinstance(event, Sent) and event.method == "Raft.append_entries" and event.target == str(server)
    ]
    return next(body for body in reversed(bodies) if body is not None and body.fields.get("entries"))


@pytest.fixture
def acknowledged(cluster) -> tuple[int, Any]:
    """(a follower, the append that it has acknowledged)."""
    cluster.one("x", 3)
    follower = (cluster.one_leader() + 1) % 3
    return follower, last_append_to(cluster, follower)


def probe(cluster: RaftCluster) -> DurabilityProbe:
    return cluster.rules.probe


@pytest.mark.slow
def test_a_server_that_has_its_entries_forgets_none(cluster, acknowledged):
    assert not probe(cluster).forgets_entries(*acknowledged)


@pytest.mark.slow
def test_a_server_whose_disk_lacks_the_entries_forgets_them(cluster, acknowledged):
    follower, _ = acknowledged
    cluster.coordinator.disk(str(follower)).durable = Contents(b"", b"")
    assert probe(cluster).forgets_entries(*acknowledged)


@pytest.mark.slow
def test_a_server_that_has_its_entries_and_a_newer_term_forgets_none(cluster, acknowledged):
    """It may have stood for election while its answer waited for the disk, and a single save may contain both."""
    follower, _ = acknowledged
    cluster.disconnect(follower)
    term, _ = cluster.server(follower).get_state()
    cluster.sleep(2)
    assert cluster.server(follower).get_state()[0] > term
    assert not probe(cluster).forgets_entries(*acknowledged)


@pytest.mark.slow
@pytest.mark.parametrize("max_raft_state", [-1, 300])
def test_neither_commands_of_a_service_nor_a_snapshot_hide_anything(max_raft_state):
    """The probed server has no service, but its log contains the service's messages."""
    run = Run(1, Options(disturbance=FixedDisturbance()))
    cluster = ReplicatedKVCluster(run, 3, max_raft_state=max_raft_state)
    clerk = cluster.clerk()
    for version in range(20):
        assert clerk.put("k", str(version), version) == "OK"
    cluster.sleep(0.1)
    follower = (cluster.one_leader() + 1) % 3
    disk = cluster.coordinator.disk(str(follower))
    before = disk.durable
    assert bool(before.snapshot) == (max_raft_state > 0)
    assert clerk.put("k", "last", 20) == "OK"
    append = last_append_to(cluster, follower)
    assert not probe(cluster).forgets_entries(follower, append)
    disk.durable = before
    assert probe(cluster).forgets_entries(follower, append)
    run.close()


@pytest.mark.slow
def test_the_saved_term_is_the_one_in_which_a_server_would_restart(cluster, acknowledged):
    """Whichever request it is asked by."""
    follower, append = acknowledged
    term, _ = cluster.server(follower).get_state()
    vote = Record("RequestVoteArgs", {"term": 99, "candidate_id": 0, "last_log_index": 9, "last_log_term": 9})
    assert probe(cluster).saved_term(follower, "Raft.append_entries", append) == term
    assert probe(cluster).saved_term(follower, "Raft.request_vote", vote) == term
    cluster.coordinator.disk(str(follower)).durable = Contents(b"", b"")
    assert probe(cluster).saved_term(follower, "Raft.append_entries", append) == 0


@pytest.mark.slow
def test_where_nobody_saves_no_term_is_known(cluster, acknowledged):
    follower, append = acknowledged
    for server in range(3):
        cluster.crash(server)
        cluster.coordinator.disk(str(server)).durable = Contents(b"", b"")
    assert probe(cluster).saved_term(follower, "Raft.append_entries", append) is None


@pytest.mark.slow
def test_a_server_that_cannot_answer_has_no_known_term(cluster, acknowledged):
    follower, append = acknowledged
    assert probe(cluster).saved_term(follower, "Raft.append_entries", Record("AppendEntriesArgs", {})) is None
    assert probe(cluster).saved_term(follower, "Raft.no_such_method", append) is None


LEAVES_A_LOCK_HELD = """
import threading
from dataclasses import dataclass
from labrpc import message, rpc

@message
@dataclass
class Args:
    term: int

ApplyMsg = None
taken_for_good = threading.Lock()

class Raft:
    service_name = "Raft"

    def __init__(self, peers, me, persister, apply_ch):
        taken_for_good.acquire()

    @rpc
    def request_vote(self, args: Args) -> Args:
        return args

    def kill(self):
        pass
"""


def test_a_question_that_kept_modules_leave_unanswered_goes_to_a_new_host(tmp_path):
    (tmp_path / "raft").mkdir()
    (tmp_path / "raft" / "__init__.py").write_text(LEAVES_A_LOCK_HELD)
    run = Run(1, Options(solution=tmp_path, disturbance=FixedDisturbance()))
    cluster = RaftCluster(run, 1)
    server = ThrowawayServer(cluster.machines, cluster.coordinator, 1, "")
    replies = [server.converse(0, [("Raft.request_vote", Record("Args", {"term": term}))])[0][0] for term in range(6)]
    server.close()
    run.close()
    assert [reply and reply.term for reply in replies] == list(range(6))


ANSWERS_WITH_ITS_STATE = """
import time
from dataclasses import dataclass
from labrpc import message, rpc

@message
@dataclass
class Args:
    seconds: float
    state: bytes = b""

ApplyMsg = None

class Raft:
    service_name = "Raft"

    def __init__(self, peers, me, persister, apply_ch):
        self.state, self.started = persister.read_raft_state(), time.monotonic()

    @rpc
    def request_vote(self, args: Args) -> Args:
        time.sleep(args.seconds)
        return Args(time.monotonic() - self.started, self.state)

    def kill(self):
        pass
"""


@pytest.fixture
def ask_a_copy(tmp_path) -> Iterator[Any]:
    """`ask_a_copy(*seconds)` sends a copy of a server one request for each number. The answer takes that long."""
    (tmp_path / "raft").mkdir()
    (tmp_path / "raft" / "__init__.py").write_text(ANSWERS_WITH_ITS_STATE)
    run = Run(1, Options(solution=tmp_path, disturbance=FixedDisturbance()))
    cluster = RaftCluster(run, 1)
    server = ThrowawayServer(cluster.machines, cluster.coordinator, 1, "")

    def ask(*delays: float, **options: Any) -> list[Any]:
        requests = [("Raft.request_vote", Record("Args", {"seconds": seconds, "state": b""})) for seconds in delays]
        return server.converse(0, requests, **options)[0]

    yield ask
    server.close()
    run.close()


@pytest.mark.parametrize("anew", [True, False])
def test_a_copy_gets_a_fresh_host_only_on_demand(ask_a_copy, anew):
    ask_a_copy(0.0)
    new_machine = ThrowawayServer._new_machine
    with patch.object(ThrowawayServer, "_new_machine", autospec=True, side_effect=new_machine) as creates:
        ask_a_copy(0.0, anew=anew)
    assert creates.called == anew


def test_a_copy_starts_from_the_given_disk(ask_a_copy):
    assert [ask_a_copy(0.0, disk=disk)[0].state for disk in (Contents(b"given", b""), None)] == [b"given", b""]


def test_a_copy_runs_for_the_given_pause_before_it_is_asked(ask_a_copy):
    assert [round(ask_a_copy(0.0, pause_ns=ns)[0].seconds, 1) for ns in (0, 500_000_000)] == [0.0, 0.5]


def test_no_reply_counts_if_one_is_too_late(ask_a_copy):
    assert ask_a_copy(0.0, 1.0) == [None]
