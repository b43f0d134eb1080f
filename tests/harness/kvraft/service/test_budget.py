"""A node's budget of bytes over real gRPC, against the memory that Python itself reports."""

import asyncio
import contextlib
import time
import tracemalloc

import grpc.aio
import pytest

from kvraft.rpc import Err
from kvraft.service import Limits, Operation
from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.client.background_loop import background_loop
from kvraft.service.net.channels import channel_options
from tests.harness.kvraft.conftest import kvraft, on_loop
from tests.harness.waiting import eventually

LIMITS = Limits(value_bytes=200_000, waiting_bytes=4 << 20)
VALUE = "v" * 200_000
GETS = [pb.OperationBatch(gets=[pb.Gets(ids=range(50), keys=["a"] * 50, reads=reads)]) for reads in (pb.INDEX, pb.LOG)]
CALLS = {
    "gets": lambda channel: rpc.KVStub(channel).Pipeline(iter(GETS)),
    "get": lambda channel: channel.unary_stream("/kvraft.KV/Get")(pb.GetRequest(key="a").SerializeToString()),
    "watch": lambda channel: rpc.KVStub(channel).Watch(pb.WatchRequest(key="a")),
    "backup": lambda channel: rpc.KVStub(channel).Backup(pb.BackupRequest()),
}


@pytest.fixture
def cluster(local, quick_disks):
    cluster = local(1, limits=LIMITS)
    with cluster.client() as client:
        client.put("a", VALUE, 0)
    return cluster


@contextlib.contextmanager
def stalled(cluster, kind, count):
    """Calls that never read, each on a connection whose window does not grow."""

    async def begin():
        options = [*channel_options(), ("grpc.http2.bdp_probe", 0)]
        channels.extend(grpc.aio.insecure_channel(cluster.peers[0], options) for _ in range(count))
        return [CALLS[kind](channel) for channel in channels]

    channels, budget = [], cluster.node(0).intake.budget
    try:
        yield on_loop(begin())
    finally:
        for channel in channels:
            on_loop(channel.close())
    eventually(lambda: not budget.accounts and not any(budget.held().values()))


@pytest.mark.slow
@pytest.mark.parametrize("kind", CALLS)
def test_stalled_readers_stay_within_the_budget_and_block_no_small_client(cluster, kind, monkeypatch):
    monkeypatch.setattr("kvraft.service.node.budget.STALL_SECONDS", 1000)
    tracemalloc.start()
    try:
        with stalled(cluster, kind, 40), cluster.client() as client:
            eventually(lambda: len(cluster.node(0).intake.budget.accounts) == 40)
            assert client.put("small", "v", 0) is Err.OK
            assert client.get("small") == ("v", 1, Err.OK)
            assert len(VALUE) < tracemalloc.get_traced_memory()[1] < LIMITS.waiting_bytes
    finally:
        tracemalloc.stop()


@pytest.mark.slow
@pytest.mark.parametrize("kind", CALLS)
def test_a_stalled_reader_is_disconnected_when_another_needs_its_room(cluster, kind, monkeypatch):
    monkeypatch.setattr("kvraft.service.node.budget.STALL_SECONDS", 0.1)
    with stalled(cluster, kind, 1) as [call], cluster.client(timeout=60) as client:
        eventually(lambda: cluster.node(0).intake.budget.replies.held)
        assert client.get("a") == (VALUE, 1, Err.OK)
        assert on_loop(call.code()) is grpc.StatusCode.UNAVAILABLE


@pytest.mark.slow
@pytest.mark.parametrize("reads", ["index", "lease", "log"])
def test_many_times_the_budget_passes_through_one_client(cluster, reads):
    values = {"a": VALUE, "wide": "\U0001f600" * 50_000, "short": "v", "missing": ""}
    with cluster.client(timeout=60) as client:
        puts = [client.put_later(key, values.get(key, VALUE), 0) for key in ("wide", "short", *"0123456789")]
        assert {put.result() for put in puts} == {Err.OK}
        gets = [client.get_later(key, reads=reads) for key in list(values) * 30]
        assert [get.result()[0] for get in gets] == list(values.values()) * 30


@pytest.mark.slow
def test_puts_beyond_the_budget_are_answered_busy_and_not_done(cluster):
    async def put_at_once():
        answers = [asyncio.Future() for _ in range(30)]
        for number, answer in enumerate(answers):
            cluster.node(0).submit(Operation(answer.set_result, str(number), VALUE))
        return await asyncio.gather(*answers)

    answers = on_loop(put_at_once())

    assert [answer.err for answer in answers] == [pb.OK] * 5 + [pb.BUSY] * 25
    assert "--max-waiting" in answers[-1].detail
    assert len(cluster.node(0).store) == 1 + 5


@pytest.mark.slow
def test_watchers_share_values_and_only_those_that_are_behind_are_dropped(cluster, monkeypatch):
    monkeypatch.setattr("kvraft.service.node.budget.STALL_SECONDS", 1000)
    budget = cluster.node(0).intake.budget
    with stalled(cluster, "watch", 10), cluster.client() as client, contextlib.closing(client.watch("b")) as healthy:
        eventually(lambda: len(budget.replies.claims) == 9)
        for version in range(1, 16):
            client.put("a", VALUE, version)
            client.put("b", "v", version - 1)
            assert next(healthy).is_change == (version > 1)
            assert version > 8 or not budget.dropped
        assert budget.dropped == 10


def test_a_budget_that_is_too_small_for_a_value_is_refused(tmp_path, unused_address):
    done = kvraft("serve", "--id", "0", "--peers", unused_address(), "--data", str(tmp_path), "--max-waiting", "1000")
    assert done.returncode == 2
    assert "(--max-waiting) must be at least 16842752" in done.stderr


@pytest.mark.slow
def test_a_pause_of_the_event_loop_is_measured_also_without_a_port_for_metrics(local):
    async def block():
        time.sleep(0.2)

    cluster = local(1)
    on_loop(block())
    eventually(lambda: cluster.running[0][1].pauses.longest >= 0.17, 10)


@pytest.mark.slow
def test_snapshots_to_several_peers_stay_within_a_small_budget(local):
    limits = Limits(key_bytes=100, value_bytes=50_000, waiting_bytes=1 << 20)
    cluster = local(5, limits=limits, snapshot_bytes=100_000)
    leader, away = cluster.leader(), cluster.followers()[:2]
    for number in away:
        cluster.stop(number)
    with cluster.client(timeout=60) as client:
        for number in range(60):
            client.put(str(number), "x" * 50_000, 0)
    cluster.wait_for_short_log()
    eventually(lambda: cluster.node(leader).raft.log.last_included_index > 40)
    held = []

    async def sample():
        while True:
            held.extend(node.intake.budget.peers.held for node, _ in list(cluster.running.values()))
            await asyncio.sleep(0)

    sampling = background_loop().later(sample())
    for number in away:
        cluster.start(number)
    eventually(lambda: all(cluster.node(number).store.index > 60 for number in away))
    sampling.cancel()
    pool = cluster.node(leader).intake.budget.peers
    assert 0 < max(held) <= pool.limit - pool.largest
