"""A node that is not up to date says so: to its watches, to health checks and to `kvraft status`."""

from __future__ import annotations

import asyncio
import concurrent.futures
import shutil
from types import SimpleNamespace
from unittest import mock

import grpc
import pytest
from grpc_health.v1 import health_pb2, health_pb2_grpc

from kvraft.service import Client, Node, Server, Settings, Unavailable
from kvraft.service import kvraft_pb2 as pb
from kvraft.service.consensus.entry_kinds import RESTORE
from kvraft.service.consensus.timing import Timing
from kvraft.service.net import readiness
from kvraft.service.net.links import Links
from kvraft.service.process import serve
from labrpc.errors import UsageError
from raft.messages import AppendEntriesArgs
from tests.harness.kvraft.conftest import kvraft, on_loop
from tests.harness.waiting import eventually

FAULTS = {
    "cut off": ("on_request", lambda *request: None),
    "applies nothing": ("next_to_apply", lambda: None),
}


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    monkeypatch.setattr(readiness, "STALE_SECONDS", 0.0)
    monkeypatch.setattr("kvraft.service.client.watching.QUIET_SECONDS", 0.0)


async def health(address: str, service: str = "kvraft.KV") -> str:
    async with grpc.aio.insecure_channel(address) as channel:
        answer = await health_pb2_grpc.HealthStub(channel).Check(health_pb2.HealthCheckRequest(service=service))
    return str(health_pb2.HealthCheckResponse.ServingStatus.Name(answer.status))


async def break_streams_to(cluster, number: int) -> None:
    """A real stream never loses a frame and goes on, so a leader would wait for the lost request's reply for good."""
    for node, _ in cluster.running.values():
        node.transport.reset(number)


@pytest.mark.slow
@pytest.mark.parametrize("fault", FAULTS)
def test_watches_leave_a_node_that_is_not_up_to_date(local, monkeypatch, fault):
    cluster = local()
    number = cluster.followers()[0]
    address = cluster.peers[number]
    eventually(lambda: on_loop(health(address)) == "SERVING")  # or the watch would begin on another node
    with cluster.client() as client, Client([address, *cluster.peers]) as watcher:
        client.put("k", "old", 0)
        watch = watcher.watch("k", timeout=60)
        assert next(watch).value == "old"
        with monkeypatch.context() as patch:
            patch.setattr(cluster.node(number).raft, *FAULTS[fault])
            client.put("k", "new", 1)
            eventually(
                lambda: fault == "cut off" or cluster.node(number).raft.commit_index > cluster.node(number).store.index
            )
            assert next(watcher.watch("k", timeout=60)).value == "new", "a new watch"
            assert next(watch).value == "new"
            assert on_loop(health(address)) == "NOT_SERVING"
            assert f"node {number} does not serve" in kvraft("status", "--nodes", address).stderr
        on_loop(break_streams_to(cluster, number))
        eventually(lambda: on_loop(health(address)) == "SERVING")
        watch.close()


@pytest.mark.slow
def test_a_watch_without_a_majority_says_so_and_says_when_it_goes_on(local, caplog):
    cluster = local(2)
    with cluster.client() as client, concurrent.futures.ThreadPoolExecutor() as pool:
        client.put("k", "old", 0)
        watch = client.watch("k", timeout=60)
        next(watch)
        following = pool.submit(next, watch)
        cluster.stop(1, graceful=False)
        eventually(lambda: f"{cluster.peers[0]}: it knows no leader" in caplog.text)
        done = kvraft("watch", "k", "--timeout", "0.3", "--nodes", cluster.peers[0])
        assert (done.returncode, done.stdout) == (1, "")
        cluster.start(1)
        eventually(lambda: "up to date again" in caplog.text)
        client.put("k", "new", 1)
        assert following.result().value == "new"
        watch.close()


@pytest.mark.slow
@pytest.mark.parametrize("versions", [1, 2], ids=["an older version", "the same version"])
def test_a_watch_follows_a_store_that_has_returned_to_an_older_copy(local, tmp_path, caplog, versions):
    cluster = local(1, timing=Timing(heartbeat=0.02, election=(0.05, 0.1)))
    cluster.stop(0)
    shutil.copytree(cluster.folder / "0", tmp_path / "copy")
    cluster.start(0)
    with cluster.client() as client:
        for version in range(2):
            client.put("k", "lost", version)
        watch = client.watch("k", timeout=60)
        assert next(watch).version == 2
        cluster.stop(0)
        cluster.start(0, data=tmp_path / "copy")
        for version in range(versions):
            client.put("k", "restored", version)
        assert next(watch)[:3] == ("k", "restored", versions)
        assert ("replaced by an older one" in caplog.text) == (versions == 1)
        watch.close()


@pytest.mark.slow
def test_half_of_a_backup_is_told_by_status_health_and_watches(local):
    cluster = local(1, timing=Timing(heartbeat=0.02, election=(0.05, 0.1)))
    (address,) = cluster.peers
    eventually(lambda: on_loop(health(address)) == "SERVING")
    half = pb.RestoreRequest(attempt="a", part=pb.Part(keys=["k"], values=["v"], versions=[1]))
    on_loop(cluster.node(0).commit(RESTORE + half.SerializeToString()))
    done = kvraft("status", "--nodes", address)
    assert done.returncode == 1
    assert "run kvraft restore again" in done.stderr
    eventually(lambda: cluster.running[0][1].clients.readiness.is_stale)
    assert [on_loop(health(address, name)) for name in ("", "kvraft.KV")] == ["SERVING", "NOT_SERVING"]
    with cluster.client() as client, pytest.raises(Unavailable):
        next(client.watch("k", timeout=0.3))


def test_a_follower_serves_once_it_has_applied_what_a_leader_of_this_term_has_committed(monkeypatch):
    clock = mock.Mock(**{"monotonic.return_value": 0.0})
    monkeypatch.setattr(readiness, "time", clock)
    log = SimpleNamespace(last_included_index=0, last_index=99, term_at=lambda index: 1 if index < 10 else 2)
    raft = SimpleNamespace(current_term=2, leader_id=1, commit_index=0, log=log, timing=Timing())
    store = SimpleNamespace(index=0, is_restoring=False)
    well, founded = SimpleNamespace(sickness=None), SimpleNamespace(problem="")
    ready = readiness.Readiness(
        SimpleNamespace(raft=raft, store=store, health=well, founding=founded, is_started=True, is_stopping=False)
    )

    def serves(at: float, committed: int, applied: int) -> bool:
        clock.monotonic.return_value, store.index = at, applied
        ready.request_received(1, AppendEntriesArgs(2, 1, 0, 0, [], committed), 0)
        return not ready.problem()

    assert not serves(0.0, 5, 5), "a leader that has just started knows an old commit index"
    assert serves(0.1, 10, 10)
    assert serves(0.2, 20, 10)
    assert serves(0.7, 30, 15), "under load a follower is always a little behind"
    assert not serves(0.9, 40, 19)
    assert not serves(5.0, 90, 20), "it has reached an old target"
    assert serves(5.1, 95, 90)


@pytest.mark.slow
@pytest.mark.parametrize(("error", "code"), [(None, 0), (OSError("no space left"), 1), (UsageError("wrong --data"), 2)])
def test_a_node_is_not_serving_before_it_drains(tmp_path, unused_address, monkeypatch, error, code):
    settings = Settings(0, [unused_address()], tmp_path / "data")
    node, seen = Node(settings, Links(settings)), []
    stop = node.stop

    async def drain() -> None:
        seen.extend([await health(settings.address, name) for name in ("", "kvraft.KV")])
        if error:
            node.fail(error)
        await stop()

    async def run() -> int:
        stopping = asyncio.Event()
        running = asyncio.create_task(serve._run(node, Server(node), stopping, None))
        while not node.is_started:
            await asyncio.sleep(0.02)
        await node.founding.found(node.founding.new_store)
        while await health(settings.address) != "SERVING":
            await asyncio.sleep(0.02)
        stopping.set()
        return await running

    monkeypatch.setattr(node, "stop", drain)
    monkeypatch.setattr("kvraft.service.process.garbage_collection.gc", mock.Mock())
    assert on_loop(run()) == code
    assert seen == ["NOT_SERVING", "NOT_SERVING"]
