"""A client waits for a leader that is slow, and leaves one that is dead or may have been replaced."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

import pytest

from kvraft.rpc import Err
from kvraft.service import Client, Unavailable
from kvraft.service import kvraft_pb2 as pb
from kvraft.service.client import route
from kvraft.service.client.route import ATTEMPT_SECONDS, MOST_PATIENCE_SECONDS, Route
from kvraft.service.client.stream import Stream
from kvraft.service.consensus.timing import Timing
from kvraft.service.scenarios.disk import BadDisk, FaultyFiles
from tests.harness.kvraft.conftest import on_loop
from tests.harness.kvraft.service.client.pretender import pretender
from tests.harness.waiting import eventually


def saying(**fields):
    async def status():
        return pb.StatusResponse(**fields)

    return status


async def answer_all(context):
    batch = await context.read()
    await context.write(pb.ResultBatch(results=[pb.Result(id=each.id, err=pb.OK) for each in batch.operations]))
    await never()


async def never(*_):
    await asyncio.Event().wait()


def test_the_limit_follows_the_response_times_of_each_node():
    found = Route(["near:1", "far:1"])

    found.observe("near:1", 0.001)
    found.observe("far:1", 0.4)
    found.answered()

    assert found.patience_with("near:1") == ATTEMPT_SECONDS
    assert found.patience_with("far:1") == pytest.approx(1.2)


def test_a_follower_does_not_reset_the_limit_of_a_node_that_has_never_responded():
    found = Route(["near:1", "far:1"])
    found.observe("near:1", 0.001)

    found.be_more_patient("far:1")
    assert found.patience_with("near:1") == ATTEMPT_SECONDS

    found.be_impatient("near:1")
    assert found.patience_with("far:1") == 2 * ATTEMPT_SECONDS


def test_the_limit_of_a_leader_that_falls_silent_grows_only_if_no_election_follows(monkeypatch):
    found, limits = Route(["follower:1", "leader:1"]), []
    found.observe("leader:1", 0.001)

    for now in (0.0, route.ELECTION_SECONDS / 2, route.ELECTION_SECONDS, 2 * route.ELECTION_SECONDS):
        monkeypatch.setattr(route, "time", SimpleNamespace(monotonic=lambda now=now: now))
        found.be_more_patient("leader:1")
        found.be_impatient("follower:1")
        limits.append(found.patience_with("leader:1") / ATTEMPT_SECONDS)

    assert limits == [1, 1, 2, 4]


def test_one_stall_raises_the_limit_for_only_a_few_answers():
    found = Route(["a:1"])

    found.observe("a:1", 3600.0)
    assert found.patience_with("a:1") == MOST_PATIENCE_SECONDS

    for _ in range(5):
        found.observe("a:1", 0.001)
    assert found.patience_with("a:1") == ATTEMPT_SECONDS


@pytest.mark.parametrize(("confirmed_at", "samples"), [(0.0, 1), (2.0, 0)], ids=["silent", "confirmed meanwhile"])
def test_a_wait_for_the_disk_does_not_count_as_a_response_time(confirmed_at, samples):
    seen, batches = [], [pb.ResultBatch()]

    async def read():
        return batches.pop() if batches else await asyncio.wait_for(never(), 0)

    connections = SimpleNamespace(take=lambda node: None)
    stream = Stream("a:1", connections, (), lambda *_: None, lambda *_: None, lambda *sample: seen.append(sample))
    stream.calls[1], stream.confirmed_at = SimpleNamespace(sent_at=1.0), confirmed_at
    stream._call = SimpleNamespace(read=read)
    with pytest.raises(TimeoutError):
        asyncio.run(stream._read())

    assert len(seen) == samples


@pytest.mark.weekly
@pytest.mark.parametrize("nodes", [1, 3])
def test_a_first_put_that_takes_longer_than_the_limit_has_a_definite_result(local, monkeypatch, nodes):
    """The nodes share the client's event loop, so a stall of the machine stops the client's timeout too."""
    monkeypatch.setattr(route, "ATTEMPT_SECONDS", 2.0)
    cluster, disk = local(nodes, timing=Timing(election=(2.0, 3.0), disk_timeout=60)), BadDisk()
    for number in range(nodes):
        cluster.stop(number, graceful=False)
        cluster.start(number, files=lambda place: FaultyFiles(place, disk))
    with cluster.client(timeout=100) as client:
        client.get("order")
        disk.delay = 3.0
        result = client.put("order", "paid", 0)
        disk.delay = 0.0

    assert result is Err.OK


@pytest.mark.slow
@pytest.mark.parametrize(
    "status",
    [
        never,
        saying(role="leader", lacks_majority=True),
        saying(role="leader", is_idle=True),
        saying(role="follower"),
        None,
    ],
    ids=["hangs", "has no majority", "has lost the put", "is no leader", "answers with an error"],
)
def test_a_client_leaves_a_silent_node_unless_it_is_a_busy_leader_with_a_majority(status):
    with pretender(never, status) as first, pretender(answer_all) as second, Client([first, second]) as client:
        assert client.put("a", "1", 0, timeout=60) is Err.OK


@pytest.mark.slow
def test_a_client_leaves_a_slow_leader_that_then_hangs():
    confirmations = iter(range(2))

    async def status():
        return await (never() if next(confirmations, None) is None else saying(role="leader")())

    with pretender(never, status) as first, pretender(answer_all) as second, Client([first, second]) as client:
        assert client.put("a", "1", 0, timeout=60) is Err.OK


@pytest.mark.slow
@pytest.mark.usefixtures("patient_clients")
@pytest.mark.parametrize(("value", "is_idle"), [("1", False), ("x" * 5000, True)], ids=["busy", "value on its way"])
def test_a_timeout_says_what_the_leader_has_reported(value, is_idle):
    status = saying(role="leader", is_idle=is_idle, problem="its disk hangs")
    with pretender(never, status) as node, Client([node]) as client:

        def error():
            with pytest.raises(Unavailable) as raised:
                client.put("a", value, 0, timeout=0.5)
            return str(raised.value)

        eventually(lambda: error() == f"no answer in time: {node} is the leader, but its disk hangs")


@pytest.mark.slow
def test_a_leader_says_that_it_lacks_a_majority_before_it_steps_down(local):
    cluster = local()
    rafts = [cluster.node(number).raft for number in range(3)]

    async def end_elections():
        """Switches all election timeouts off if the nodes agree on a leader, and returns whether they do."""
        if agree := {raft.leader_id for raft in rafts} in ({0}, {1}, {2}):
            for raft in rafts:
                raft.election_timer.stop()
        return agree

    eventually(lambda: on_loop(end_elections()))
    leader, followers = cluster.node(cluster.leader()), cluster.followers()

    async def status():
        return leader.status()

    eventually(lambda: not on_loop(status()).lacks_majority)
    for follower in followers:
        cluster.stop(follower, graceful=False)

    assert eventually(lambda: (found := on_loop(status())).lacks_majority and found).role == "leader"
