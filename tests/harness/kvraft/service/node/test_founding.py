"""A founder with a new directory votes only after it has met all the others, so empty directories replace no store."""

from __future__ import annotations

import asyncio
import json
import logging

import pytest

from kvraft.rpc import Err
from kvraft.service import Listener
from kvraft.service.consensus.messages import PreVoteArgs, SuccessorVoteArgs, TimeoutNowArgs
from labrpc import decode, encode
from labrpc.errors import UsageError
from raft.messages import RequestVoteArgs
from tests.harness.kvraft.conftest import kvraft, on_loop
from tests.harness.waiting import eventually

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quick_disks")]


class Requests(Listener):
    def __init__(self) -> None:
        self.sent = []

    def request_sent(self, peer, request, size) -> None:
        self.sent.append(request)


def not_started(local, nodes=3):
    cluster = local(0)
    cluster.peers = [cluster.spare_address() for _ in range(nodes)]
    return cluster


async def answer(node, request):
    reply = asyncio.get_running_loop().create_future()
    node.receive(1, encode(request), reply.set_result)
    return decode(await reply)


async def time_out(node):
    """Ends the node's election timeout, and lets it send what is then due."""
    node.raft._on_election_timeout()
    await asyncio.sleep(0)


def test_two_empty_directories_form_no_store_however_often_they_restart(local):
    cluster, requests = local(), Requests()
    with cluster.client(timeout=60) as client:
        client.put("owner", "ann", 0)
    for number in range(3):
        cluster.stop(number)

    for _ in range(2):
        for number in (0, 1):
            if number in cluster.running:
                cluster.stop(number)
            cluster.start(number, data=cluster.folder / f"not mounted {number}", listeners=[requests])
        eventually(lambda: cluster.node(0).transport.is_connected(1) and cluster.node(1).transport.is_connected(0))
        for number in (0, 1):
            on_loop(time_out(cluster.node(number)))
            assert cluster.node(number).founding.awaited == [2]
    assert requests.sent == []

    cluster.start(2)
    for number in (0, 1):
        eventually(cluster.node(number).failed.done)
        assert cluster.node(number).founding.awaited == [2], "a refusal is no meeting"
        cluster.stop(number)
        cluster.start(number)
    with cluster.client(timeout=60) as client:
        assert client.get("owner") == ("ann", 1, Err.OK)


@pytest.mark.parametrize(
    "asked",
    [PreVoteArgs(1, 1, 0, 0), RequestVoteArgs(1, 1, 0, 0), SuccessorVoteArgs(1, 1, 0, 0), TimeoutNowArgs(0, 1)],
    ids=lambda asked: type(asked).__name__,
)
def test_a_waiting_node_votes_for_nobody(local, asked):
    cluster = not_started(local)
    cluster.start(0)
    node = cluster.node(0)
    node.raft.leader_heard_at = float("-inf")  # or else it would refuse because it has only just started

    reply = on_loop(answer(node, asked))

    assert not getattr(reply, "vote_granted", False)
    assert (node.raft.current_term, node.raft.voted_for) == (0, None)


def test_a_new_cluster_says_whom_it_waits_for_and_serves_once_that_node_has_come(local, caplog):
    caplog.set_level(logging.INFO, "kvraft")
    cluster = not_started(local)
    cluster.start(0)
    assert "it waits for node 1, node 2" in caplog.text
    cluster.start(1)
    eventually(lambda: "it waits for node 2" in kvraft("status", "--nodes", cluster.peers[0]).stderr)

    cluster.start(2)

    with cluster.client(timeout=60) as client:
        assert client.put("k", "v", 0) is Err.OK


def test_a_founder_that_has_met_the_others_needs_only_a_majority_after_a_restart(local):
    cluster = local()
    for number in range(3):
        cluster.stop(number, graceful=False)

    cluster.start(0)
    cluster.start(1)

    with cluster.client(timeout=60) as client:
        assert client.put("k", "v", 0) is Err.OK


def test_a_directory_of_an_earlier_version_waits_only_if_it_has_never_entered_a_term(local):
    used, unused = local(2), not_started(local, 2)
    used.followers()
    used.stop(1)
    unused.start(0)

    for cluster in (used, unused):
        cluster.stop(0)
        seen = cluster.folder / "0" / "seen.json"
        record = json.loads(seen.read_text())
        del record["awaited"]
        seen.write_text(json.dumps(record))
        cluster.start(0)

    assert (used.node(0).founding.awaited, unused.node(0).founding.awaited) == ([], [1])


def test_a_waiting_node_follows_a_leader_and_stops_waiting_for_a_founder_that_is_removed(local):
    cluster = not_started(local)
    cut_off = {1: cluster.spare_address()}
    cluster.start(0)
    cluster.start(1)
    cluster.start(2, dial=cut_off)
    cluster.make_leader(0)
    eventually(lambda: cluster.node(2).raft.leader_id == 0 and cluster.node(2).founding.awaited == [1])
    cluster.stop(2)
    cluster.start(2, dial=cut_off)
    assert cluster.node(2).founding.awaited == [1], "although it has a log by now"

    with cluster.client(timeout=60) as client:
        client.change_members(remove=1)

    eventually(lambda: not cluster.node(2).founding.awaited)
    cluster.make_leader(2)


def grow(cluster, number):
    with cluster.client(timeout=60) as client:
        client.change_members(add=cluster.spare_address())
    cluster.join(number)
    eventually(lambda: number in cluster.node(number).members.committed.voters)


def test_the_only_founder_of_a_grown_cluster_does_not_start_with_an_empty_directory(local, monkeypatch):
    cluster = local(1)
    grow(cluster, 1)
    with cluster.client(timeout=60) as client:
        client.put("owner", "ann", 0)
    cluster.stop(0)
    monkeypatch.setattr("kvraft.service.node.node.LISTEN_SECONDS", 60)

    for _ in range(2):
        with pytest.raises(UsageError, match="was empty, but node 1 knows"):
            cluster.start(0, data=cluster.folder / "not mounted")

    cluster.start(0)
    with cluster.client(timeout=60) as client:
        assert client.get("owner") == ("ann", 1, Err.OK)


def test_the_only_founder_stops_serving_an_empty_store_once_an_added_node_calls(local):
    cluster = local(1)
    grow(cluster, 1)
    joined = cluster.node(1).settings
    cluster.stop(1)
    cluster.stop(0)
    cluster.start(0, data=cluster.folder / "not mounted")
    cluster.leader()

    cluster.start(1, peers=joined.peers, founders=joined.founders)

    eventually(cluster.node(0).failed.done)
    assert "was empty" in str(cluster.node(0).failed.result())


def test_an_added_node_does_not_remember_the_directory_of_a_founder_that_waits(local):
    cluster = local()
    cluster.stop(0)
    grow(cluster, 3)
    cluster.stop(1)
    cluster.stop(2)

    cluster.start(0, data=cluster.folder / "not mounted")
    eventually(lambda: cluster.node(3).transport.is_connected(0))
    cluster.stop(0)
    cluster.start(0)

    eventually(lambda: 0 in cluster.node(3).seen.record.founders)
    assert cluster.node(3).seen.record.founders[0] == cluster.node(0).seen.record.directory


def test_a_waiting_node_stops_waiting_for_a_founder_whose_removal_is_not_committed_yet(local):
    cluster = not_started(local)
    cluster.start(0)
    cluster.start(1)
    cluster.start(2, dial={0: cluster.spare_address()})
    cluster.make_leader(0)
    eventually(lambda: cluster.node(2).raft.leader_id == 0 and cluster.node(2).founding.awaited == [0])

    with cluster.client(timeout=60) as client:
        client.put("k", "v", 0)
    cluster.stop(1)

    async def remove_the_leader():  # the client's command would first wait for node 1
        cluster.node(0).raft.change_members(lambda members: members.removing(0))

    on_loop(remove_the_leader())

    eventually(lambda: not cluster.node(2).founding.awaited)
    assert not cluster.node(2).members.committed.has_removed(0)
