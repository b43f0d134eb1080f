"""A founder with a new directory votes only once all founders have agreed, so empty directories replace no store."""

from __future__ import annotations

import asyncio
import json
import logging
import threading

import pytest

from kvraft.rpc import Err
from kvraft.service import Listener
from kvraft.service.consensus.messages import PreVoteArgs, SuccessorVoteArgs, TimeoutNowArgs
from kvraft.service.node.greeting import Greeting
from kvraft.service.node.seen import Seen, read_seen
from labrpc import decode, encode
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
        assert not cluster.node(number).founding.may_vote, "a refusal is no meeting"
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
        del record["awaited"], record["store"]
        seen.write_text(json.dumps(record))
        cluster.start(0)

    assert (used.node(0).founding.awaited, unused.node(0).founding.awaited) == ([], [1])


def as_of_an_earlier_release(cluster, number, **fields):
    """Takes the store's id out of the directory of a stopped node, and sets `fields` in its seen.json."""
    seen = cluster.folder / str(number) / "seen.json"
    record = json.loads(seen.read_text())
    del record["store"]
    seen.write_text(json.dumps(record | fields))


def stores(cluster):
    return {node.founding.store for node, _ in cluster.running.values()}


def test_a_node_neither_votes_nor_says_so_before_its_founding_is_saved(local, monkeypatch, caplog):
    caplog.set_level(logging.INFO, "kvraft")
    cluster, is_saving, may_save = not_started(local, 2), threading.Event(), threading.Event()

    def save(seen, record, save=Seen.save):
        if record.store:
            is_saving.set()
            may_save.wait(60)
        save(seen, record)

    monkeypatch.setattr(Seen, "save", save)
    cluster.start(0)
    cluster.start(1)
    try:
        assert is_saving.wait(60)
        for node, _ in cluster.running.values():
            node.raft.leader_heard_at = float("-inf")
            assert not on_loop(answer(node, PreVoteArgs(1, 1, 0, 0))).vote_granted
            assert (node.founding.greeting.is_waiting, node.founding.store) == (True, "")
        assert "may now vote" not in caplog.text
    finally:
        may_save.set()

    eventually(lambda: caplog.text.count("may now vote") == 2)
    assert stores(cluster) == {read_seen(cluster.folder / "0").store}


def test_one_founder_that_has_finished_ends_the_wait_of_another_for_a_lost_one(local):
    cluster = local()
    [store] = stores(cluster)
    for number in range(3):
        cluster.stop(number, graceful=False)
    as_of_an_earlier_release(cluster, 1, awaited=[0, 2])  # as if it had been killed before its last save

    cluster.start(0)
    cluster.start(1)

    with cluster.client(timeout=60) as client:
        assert client.put("k", "v", 0) is Err.OK
        client.change_members(remove=2, add=cluster.peers[2])
    assert stores(cluster) == {store}


def test_a_founding_that_a_loss_has_interrupted_begins_again_as_the_refused_node_advises(local):
    cluster = not_started(local)
    cluster.start(0)
    cluster.start(1)
    eventually(lambda: 1 in read_seen(cluster.folder / "0").founders)
    cluster.stop(1)
    cluster.start(1, data=cluster.folder / "empty")
    eventually(cluster.node(1).failed.done)
    assert "stop all nodes, including node 0, and start them with empty" in str(cluster.node(1).failed.result())

    cluster.stop(0)
    cluster.stop(1)
    for number in range(3):
        cluster.start(number, data=cluster.folder / f"again {number}")

    with cluster.client(timeout=60) as client:
        assert client.put("k", "v", 0) is Err.OK


def test_a_late_founder_stops_waiting_for_one_whose_removal_is_not_committed_yet(local, monkeypatch):
    """Only among nodes of an earlier release can one founder wait for another while there is a leader."""
    monkeypatch.setattr(Greeting, "as_metadata", lambda greeting: [("directory", greeting.directory)])
    cluster = not_started(local)
    cluster.start(0)
    cluster.start(1)
    cluster.start(2, dial={0: cluster.spare_address()})
    late = cluster.node(2)
    cluster.make_leader(0)
    eventually(lambda: late.raft.leader_id == 0 and late.founding.awaited == [0])
    with cluster.client(timeout=60) as client:
        client.put("k", "v", 0)
    cluster.stop(1)

    async def remove_the_leader():  # the client's command would first wait for node 1
        cluster.node(0).raft.change_members(lambda members: members.removing(0))

    on_loop(remove_the_leader())

    eventually(lambda: late.founding.may_vote)
    assert not late.members.committed.has_removed(0)


@pytest.mark.parametrize("founders", [1, 3])
def test_a_store_of_an_earlier_release_gets_one_id_although_its_first_node_is_gone(local, founders):
    cluster = local(founders)
    grow(cluster, founders)
    with cluster.client(timeout=60) as client:
        client.put("owner", "ann", 0)
        client.change_members(remove=0)
    added = cluster.node(founders).settings
    for number in range(founders + 1):
        cluster.stop(number, graceful=False)
        as_of_an_earlier_release(cluster, number, founders={})

    for number in range(1, founders):
        cluster.start(number)
    cluster.start(founders, peers=added.peers, founders=founders)

    eventually(lambda: "" not in stores(cluster))
    assert len(stores(cluster)) == 1


def test_the_only_node_of_an_earlier_release_needs_no_request(local):
    cluster = local(1)
    with cluster.client(timeout=60) as client:
        client.put("owner", "ann", 0)
        cluster.stop(0)
        as_of_an_earlier_release(cluster, 0)

        cluster.start(0)

        assert client.get("owner") == ("ann", 1, Err.OK)


def test_a_greeting_of_an_earlier_release_or_with_garbage_is_read():
    own = Greeting("a1", True, "s", {0: "a1", 12: "b2"})
    assert Greeting.from_metadata(dict(own.as_metadata())) == own
    assert Greeting.from_metadata({"directory": "a1"}) == Greeting("a1", False, "", None)
    assert Greeting.from_metadata({"founders": "x,=,1="}).founders == {}


def grow(cluster, number):
    with cluster.client(timeout=60) as client:
        client.change_members(add=cluster.spare_address())
    cluster.join(number)
    eventually(lambda: number in cluster.node(number).members.committed.voters)


def test_the_only_founder_of_a_grown_cluster_stops_if_it_is_called_with_an_empty_directory(local):
    cluster = local(1)
    grow(cluster, 1)
    with cluster.client(timeout=60) as client:
        client.put("owner", "ann", 0)
    cluster.stop(0)

    for _ in range(2):
        cluster.start(0, data=cluster.folder / "not mounted")
        eventually(cluster.node(0).failed.done)
        assert "was empty, but node 1 knows" in str(cluster.node(0).failed.result())
        cluster.stop(0)

    cluster.start(0)
    with cluster.client(timeout=60) as client:
        assert client.get("owner") == ("ann", 1, Err.OK)


def test_a_forgotten_node_of_the_old_store_neither_joins_nor_stops_a_new_one(local, caplog):
    cluster = local(1)
    grow(cluster, 1)
    joined, [old_store] = cluster.node(1).settings, stores(cluster)
    cluster.stop(1)
    cluster.stop(0)
    cluster.start(0, data=cluster.folder / "new")
    cluster.found_store()

    cluster.start(1, peers=joined.peers, founders=joined.founders)

    eventually(lambda: f"node 1 belongs to store {old_store}, but node 0 to store" in caplog.text)
    cluster.stop(1)
    with cluster.client(timeout=60) as client:
        assert client.put("k", "v", 0) is Err.OK


def test_an_added_node_knows_the_directory_of_a_founder_that_it_has_never_met(local):
    cluster = local()
    cluster.stop(0)
    grow(cluster, 3)
    cluster.stop(1)
    cluster.stop(2)

    cluster.start(0, data=cluster.folder / "not mounted")

    eventually(cluster.node(0).failed.done)
    cluster.stop(0)
    cluster.start(0)
    eventually(lambda: cluster.node(3).transport.is_connected(0))
