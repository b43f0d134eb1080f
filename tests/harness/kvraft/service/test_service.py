"""The service on real nodes does the same as the lab's store."""

from __future__ import annotations

import asyncio
import gc
import math
import threading
import time
from pathlib import Path
from typing import Any
from unittest import mock

import grpc.aio
import pytest

from kvraft.rpc import Err
from kvraft.service import Client, Limits, Listener, Node, Operation, Refused, Unavailable
from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.consensus.log_store import SnapshotFile
from kvraft.service.consensus.progress import State
from kvraft.service.net.links import Link
from kvraft.service.node.batch_delay import WAIT_SECONDS
from kvraft.service.node.service_store import piece_of
from labrpc import encode
from raft.messages import InstallSnapshotArgs
from tests.harness.kvraft.conftest import PATIENT, on_loop
from tests.harness.waiting import eventually

pytestmark = pytest.mark.slow


def test_puts_and_gets_have_the_labs_semantics(local):
    with local().client() as client:
        assert client.get("a") == ("", 0, Err.NO_KEY)
        assert client.put("a", "1", 3) is Err.NO_KEY
        assert client.put("a", "1", 0) is Err.OK
        assert client.put("a", "2", 0) is Err.VERSION
        assert client.put("a", "2", 1) is Err.OK
        for reads in ("index", "lease", "log"):
            assert client.get("a", reads=reads) == ("2", 2, Err.OK)


def test_one_node_is_a_cluster(local):
    with local(1).client() as client:
        assert client.put("a", "1", 0) is Err.OK
        assert client.get("a") == ("1", 1, Err.OK)


def test_a_follower_names_the_leader_and_has_not_started_what_it_refuses(local):
    cluster = local()
    with cluster.client() as client:
        client.put("a", "1", 0)
        follower, leader = cluster.followers()[0], cluster.leader()
        found = []

        async def ask() -> Any:
            done = asyncio.get_running_loop().create_future()
            cluster.node(follower).submit(Operation(done.set_result, "a", "2", 1))
            found.append(await done)

        on_loop(ask())
        assert found[0].err == pb.WRONG_LEADER
        assert found[0].leader == cluster.peers[leader]
        assert not found[0].started
        # A client that asks the follower first finds the leader. A version conflict is then VERSION, not MAYBE.
    with Client([cluster.peers[follower]]) as client:
        assert client.put("a", "2", 5) is Err.VERSION


def test_many_threads_share_a_client(local):
    cluster = local()
    with cluster.client() as client:
        client.put("ready", "", 0)
        saves = cluster.node(cluster.leader()).saves

        def write(number: int) -> None:
            for version in range(20):
                assert client.put(f"key-{number}", str(version), version) is Err.OK

        threads = [threading.Thread(target=write, args=(number,)) for number in range(20)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        assert [client.get(f"key-{number}")[:2] for number in range(20)] == [("19", 20)] * 20
        assert cluster.node(cluster.leader()).saves - saves < 300, "400 puts, one fsync for each batch of them"


def leader_of_one(local) -> Node:
    """The node of a cluster of one, which leads and has done a put."""
    cluster = local(1)
    with cluster.client() as client:
        client.put("ready", "", 0)
    return cluster.node(0)


def test_clients_that_ask_again_at_once_share_an_entry(local, monkeypatch):
    """The first client's entry is under way when the others come. They must not stay two groups that take turns."""
    for module in ("batch_delay", "node"):  # no machine is too slow for this delay, and a delay of 0 stays 0
        monkeypatch.setattr(f"kvraft.service.node.{module}.WAIT_SECONDS", 10_000 * WAIT_SECONDS)
    node = leader_of_one(local)
    batches: list[int] = []

    class Counts(Listener):
        def batch_proposed(self, index: int, operations: int) -> None:
            batches.append(operations)

    async def ask() -> None:
        answered: asyncio.Queue[str] = asyncio.Queue()

        def put(key: str) -> None:
            version = node.store.entry(key)[1]
            node.submit(Operation(lambda _: answered.put_nowait(key), key, "", version, client=key))

        for key in "abcdef":
            answered.put_nowait(key)
        while len(batches) < 40:
            keys = [await answered.get()]
            keys += [answered.get_nowait() for _ in range(answered.qsize())]
            with node.log_store._work:  # the disk saves nothing until all of these clients have asked
                for key in keys:
                    await asyncio.sleep(0)  # the node may begin an entry before each client asks
                    put(key)
                await asyncio.sleep(0)

    node.listeners.append(Counts())
    on_loop(ask())
    assert batches[:2] == [1, 5]
    assert batches[-10:] == [6] * 10


def test_a_node_that_stops_answers_also_those_that_wait_for_an_entry(local):
    node = leader_of_one(local)
    results: list[Any] = []

    async def ask() -> None:
        await asyncio.sleep(2 * WAIT_SECONDS)
        node.submit(Operation(results.append, "first", "", 0))
        await asyncio.sleep(0)
        node.submit(Operation(results.append, "second", "", 0))
        assert node.depths()["batch"] == 1
        await node.stop()

    on_loop(ask())
    assert [result.err for result in results] == [pb.OK, pb.OK]


def test_a_put_whose_answer_is_lost_is_maybe(local):
    cluster = local()
    with cluster.client() as client:
        client.put("a", "1", 0)
        leader = cluster.leader()
        node = cluster.node(leader)
        lost = []

        class Loses(Listener):
            def applied(self, index: int, operations: int) -> None:
                if operations:
                    lost.append(index)

        def submit_without_answer(operation: Any) -> None:
            del node.submit
            operation.finish = lambda result: None  # so the client has to send the put again
            node.submit(operation)

        node.submit = submit_without_answer
        node.listeners.append(Loses())
        assert client.put("a", "2", 1) is Err.MAYBE
        assert lost
        assert client.get("a") == ("2", 2, Err.OK)


def test_watchers_see_the_present_and_every_change(local):
    cluster = local()
    with cluster.client() as client:
        client.put("user/1", "a", 0)
        client.put("other", "b", 0)
        events = client.watch("user/", prefix=True)
        seen = [next(events)]
        for version in range(1, 5):
            client.put("user/1", str(version), version)
        client.put("other", "c", 1)
        client.put("user/2", "new", 0)
        seen += [next(events) for _ in range(5)]
        assert [(event.key, event.value, event.version) for event in seen] == [
            ("user/1", "a", 1),
            *(("user/1", str(version), version + 1) for version in range(1, 5)),
            ("user/2", "new", 1),
        ]
        assert [event.is_change for event in seen] == [False] + [True] * 5
        events.close()


def test_a_watcher_that_reads_nothing_is_given_up_by_length_too(local):
    cluster = local(1, limits=Limits(waiting_bytes=17 << 20))

    async def begin() -> Any:
        call = rpc.KVStub(channel).Watch(pb.WatchRequest(key="a"))
        assert (await call.read()).is_ready
        return call

    async def end() -> str:
        async with channel:
            while await watch.read() is not grpc.aio.EOF:
                pass
        return ""

    with cluster.client() as client:
        client.put("b", "", 0)
        channel = on_loop(_channel(cluster.peers[0]))
        watch = on_loop(begin())
        for version in range(25):
            client.put("a", "x" * 1_000_000, version)
        with pytest.raises(grpc.aio.AioRpcError, match="too many bytes, were unread; watch again"):
            on_loop(asyncio.wait_for(end(), 60))


async def _channel(address: str) -> Any:
    return grpc.aio.insecure_channel(address)


def test_a_watch_goes_on_when_its_node_is_gone(local):
    cluster = local()
    with cluster.client() as client:
        client.put("a", "1", 0)
        events = client.watch("a")
        assert next(events).value == "1"
        cluster.stop(cluster.leader(), graceful=False)
        assert client.put("a", "2", 1) in (Err.OK, Err.MAYBE)
        assert next(events).value == "2"
        events.close()


def test_no_round_of_reads_for_each_read(local, monkeypatch):
    # A stall between the readings of two clocks looks like a suspension of the machine, which ends a lease.
    monkeypatch.setattr("kvraft.service.consensus.read_rounds.SHORTEST_SLEEP", math.inf)
    cluster = local()
    with cluster.client(timeout=30) as client:
        client.put("a", "1", 0)
        sent = []

        class Counts(Listener):
            def request_sent(self, peer: int, request: Any, size: int) -> None:
                sent.append(request)

        async def get_together(reads: str) -> set[Any]:
            futures = [client.get_later("a", reads=reads) for _ in range(500)]
            return set(await asyncio.gather(*map(asyncio.wrap_future, futures)))

        leader = cluster.node(cluster.leader())
        leader.raft.election_timeout = (1000.0, 2000.0)  # its lease lasts longer than the test
        began, log = time.monotonic(), leader.raft.log.last_index
        leader.listeners.append(Counts())
        assert on_loop(get_together("index")) == {("1", 1, Err.OK)}
        messages = len(sent)
        heartbeats = 2 * (2 + (time.monotonic() - began) / PATIENT.heartbeat)
        assert messages - heartbeats < 20, "500 reads, two messages a round"
        with mock.patch.object(leader.raft, "read", wraps=leader.raft.read) as ask_for_round:
            assert on_loop(get_together("lease")) == {("1", 1, Err.OK)}
        assert not ask_for_round.called, "leases ask nobody"
        for follower in cluster.followers():
            cluster.stop(follower, graceful=False)
        assert client.get("a", reads="lease") == ("1", 1, Err.OK)
        assert leader.raft.log.last_index == log


def test_a_leader_that_is_cut_off_answers_no_read(local):
    cluster = local()
    with cluster.client(timeout=60) as client:
        client.put("a", "1", 0)
        leader = cluster.leader()
        for follower in cluster.followers():
            cluster.stop(follower, graceful=False)
        with pytest.raises(Unavailable, match="no answer in time"):
            client.get("a", timeout=3)  # even after it has stepped down
        eventually(lambda: not cluster.node(leader).raft.get_state()[1])  # check-quorum


@pytest.mark.parametrize("graceful", [True, False], ids=["SIGTERM", "crash"])
def test_nothing_acknowledged_is_lost_when_leaders_end(local, graceful):
    cluster = local()
    with cluster.client() as client:
        for version in range(6):
            err = client.put("a", str(version), version)
            assert err in (Err.OK, Err.MAYBE)
            if version % 2:
                leader = cluster.leader()
                cluster.stop(leader, graceful=graceful)
                cluster.start(leader)
            assert client.get("a") == (str(version), version + 1, Err.OK)


def test_a_graceful_stop_hands_over_without_an_election_timeout(local, quick_disks):
    cluster = local()
    with cluster.client() as client:
        client.put("a", "1", 0)
        leader = cluster.leader()
        rafts = [cluster.node(follower).raft for follower in cluster.followers()]
        for raft in rafts:
            raft.election_timeout = (1000.0, 2000.0)
        eventually(lambda: all(raft.election_deadline > raft.loop.time() + 500 for raft in rafts))
        cluster.stop(leader)
        eventually(lambda: any(raft.get_state()[1] for raft in rafts))


def test_snapshots_bound_the_log_and_serve_those_who_were_away(local):
    cluster = local(snapshot_bytes=20_000)
    with cluster.client() as client:
        client.put("first", "1", 0)
        away = cluster.followers()[0]
        cluster.stop(away)
        for version in range(150):
            client.put("a", "x" * 1000, version)
        leader = cluster.node(cluster.leader())
        cluster.wait_for_short_log()
        eventually(lambda: leader.raft.log.last_included_index > 50)
        assert leader.raft.log.size < 100_000
        eventually(lambda: len(list((leader.settings.data / "raft").glob("snapshot-*"))) == 1)
        installed = []

        class Hears(Listener):
            def snapshot_installed(self, index: int, size: int) -> None:
                installed.append((index, cluster.node(away).store.index))

        cluster.start(away, listeners=[Hears()])
        node = cluster.node(away)
        eventually(lambda: node.store.index == leader.store.index)
        eventually(lambda: node.store._entries == leader.store._entries)
        assert node.raft.log.last_included_index > 50
        eventually(lambda: installed)
        assert all(index == applied for index, applied in installed)
        # After a restart it begins with the snapshot that it was sent.
        cluster.stop(away)
        cluster.start(away)
        eventually(lambda: cluster.node(away).store.index >= leader.store.index)
        eventually(lambda: cluster.node(away).store._entries == leader.store._entries)


def test_a_snapshot_that_is_cut_short_is_not_installed(local):
    """If it is cut between two pieces, only the missing end shows it."""
    cluster = local()
    leader, peer = cluster.node(cluster.leader()), cluster.followers()[0]
    request = InstallSnapshotArgs(leader.raft.current_term, leader.settings.id, 1000, leader.raft.current_term, b"")
    piece = piece_of({"a": ("1", 1)})

    async def send(*frames: Any) -> None:
        async with leader.transport.connect(cluster.peers[peer]) as channel:  # type: ignore[attr-defined]
            call = rpc.RaftStub(channel).InstallSnapshot(metadata=leader.transport.metadata(peer))  # type: ignore[attr-defined]
            for frame in (pb.Frame(payload=encode(request)), *frames):
                await call.write(frame)
            await call.done_writing()
            await call

    with pytest.raises(grpc.aio.AioRpcError, match=f"truncated after {len(piece)} bytes"):
        on_loop(send(pb.Frame(payload=piece)))
    assert cluster.node(peer).raft.log.last_included_index == 0
    on_loop(send(pb.Frame(payload=piece), pb.Frame(sequence=len(piece))))
    eventually(lambda: cluster.node(peer).store.frozen() == {"a": ("1", 1)})


def test_a_snapshot_that_is_replaced_before_it_is_sent_is_not_the_last(local, monkeypatch):
    """Its connection opens only after the leader has removed its file."""
    cluster = local(snapshot_bytes=20_000)
    frames, late = Link._frames, []

    async def frames_later(self: Link, head: bytes, snapshot: SnapshotFile, piece_bytes: int) -> Any:
        while not late and Path(snapshot.path).exists():
            await asyncio.sleep(0.01)
        late.append(snapshot)
        async for frame in frames(self, head, snapshot, piece_bytes):
            yield frame

    monkeypatch.setattr(Link, "_frames", frames_later)
    with cluster.client() as client:
        client.put("a", "", 0)
        away = cluster.followers()[0]
        cluster.stop(away)
        leader = cluster.node(cluster.leader())
        for version in range(1, 200):
            client.put("a", "x" * 1000, version)
            if version == 100:
                cluster.start(away)
                eventually(lambda: leader.raft.progress_of[away].state is State.SNAPSHOT)
        eventually(lambda: cluster.node(away).store.index == leader.store.index)
        assert len(late) > 1


def test_all_nodes_restarted_at_once_have_everything(local):
    cluster = local()
    with cluster.client() as client:
        for number in range(50):
            client.put(f"key-{number}", str(number), 0)
        for number in range(3):
            cluster.stop(number, graceful=False)
        for number in range(3):
            cluster.start(number)
        assert [client.get(f"key-{number}")[0] for number in range(50)] == [str(number) for number in range(50)]


def test_what_is_too_large_is_refused_and_harms_nobody(local):
    cluster = local()
    limits = cluster.node(0).settings.limits
    with cluster.client() as client:
        with pytest.raises(Refused, match=rf"the key has {limits.key_bytes + 1} bytes, but node \d takes at most"):
            client.put("k" * (limits.key_bytes + 1), "v", 0)
        with pytest.raises(Refused, match=r"the value has 1048578 bytes"):
            client.put("k", "ä" * (limits.value_bytes // 2 + 1), 0)
        with pytest.raises(Refused, match="the key is empty"):
            client.get("")
        assert client.put("k" * limits.key_bytes, "v" * limits.value_bytes, 0) is Err.OK
        assert len(client.get("k" * limits.key_bytes)[0]) == limits.value_bytes


@pytest.mark.parametrize("size", [200, 6 << 20], ids=["short", "longer than a follower's whole budget"])
def test_the_limit_of_the_leader_decides_about_a_value(local, size):
    cluster = local(limits=Limits(value_bytes=100, waiting_bytes=1 << 20))
    cluster.stop(0)
    cluster.start(0, limits=Limits(value_bytes=size, message_bytes=8 << 20))
    cluster.make_leader(0)
    followers = cluster.followers()

    with Client([cluster.peers[number] for number in followers], timeout=60) as client:
        assert client.put("a", "x" * size, 0) is Err.OK
        with pytest.raises(Refused, match=rf"node 0 takes at most {size} \(--max-value\)"):
            client.put("b", "x" * (size + 1), 0)

    eventually(lambda: all(len(cluster.node(number).store.entry("a")[0]) == size for number in followers))


@pytest.mark.parametrize(("size", "text"), [(5_000_000, "--max-value"), (20_000_000, "no cluster takes")])
def test_what_is_longer_than_a_message_is_refused_and_holds_up_nobody(local, size, text):
    with local(1).client() as client:
        client.put("a", "1", 0)
        large = client.put_later("large", "x" * size, 0)
        assert client.put("a", "2", 1) is Err.OK
        with pytest.raises(Refused, match=text):
            large.result()


@pytest.fixture
def no_collections():
    """For tests that measure CPU time. One garbage collection of all that earlier tests have left may take a second."""
    gc.disable()
    yield
    gc.enable()


def test_a_client_with_nobody_to_talk_to_gives_up_in_time(unused_address, no_collections):
    nodes = [unused_address(), unused_address()]
    with Client(nodes, timeout=0.5) as client:
        began, cpu = time.monotonic(), time.process_time()
        with pytest.raises(Unavailable, match="|".join(nodes)):
            client.put("a", "1", 0)
        assert 0.4 < time.monotonic() - began < 9, "its own time, not the usual ten seconds"
        assert time.process_time() - cpu < 0.3, "it must not spin"


def test_an_idle_cluster_sleeps(local, no_collections):
    cluster = local()
    with cluster.client() as client:
        client.put("a", "1", 0)
        cpu = time.process_time()
        time.sleep(1)
        assert time.process_time() - cpu < 0.5, "three nodes with 20 heartbeats a second"


def test_status_tells_of_everyone(local):
    cluster = local()
    with cluster.client() as client:
        client.put("a", "1", 0)
        leader = cluster.leader()
        eventually(lambda: all(map(cluster.node(leader).transport.is_connected, cluster.followers())))
        status = client.status(cluster.peers[leader], timeout=30)
        assert (status.id, status.role, status.leader) == (leader, "leader", cluster.peers[leader])
        assert status.writes == 1
        assert status.keys == 1
        assert [peer.is_connected for peer in status.peers] == [True] * 3
        eventually(
            lambda: (
                [
                    peer.match_index
                    for peer in client.status(cluster.peers[leader], timeout=30).peers
                    if peer.id != leader
                ]
                == [status.commit_index] * 2
            )
        )
