"""A node that receives a snapshot goes on or fails with a reason, whatever happens to the sender or the disk."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import pytest

from kvraft.scenarios.disk import BadDisk, FaultyFiles
from kvraft.service import Listener, Node
from kvraft.service.consensus.log_store import LogStore, SnapshotFile
from labrpc import decode
from labrpc.storage.files import Files, RealFiles
from raft.messages import AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, LogEntry
from tests.harness.kvraft.conftest import LocalCluster, on_loop
from tests.harness.waiting import eventually

TERM = 1000
"""The term of the leader that the test plays. No election reaches it."""


@pytest.fixture
def follower(local: Callable[..., LocalCluster]) -> Callable[..., Node]:
    """A function that starts node 0 of 3. The test plays the other two."""

    def start(files: Callable[[Path], Files] = RealFiles) -> Node:
        cluster = local(0)
        cluster.peers = [cluster.spare_address() for _ in range(3)]
        cluster.start(0, files=files)
        return cluster.node(0)

    return start


def appended(node: Node, first: int, count: int) -> asyncio.Future[Any]:
    """Appends `count` empty entries from index `first` on, all committed. Returns the future of the reply."""
    reply = asyncio.get_running_loop().create_future()
    entries = [LogEntry(TERM, None)] * count
    args = AppendEntriesArgs(TERM, 1, first - 1, TERM if first > 1 else 0, entries, first + count - 1)
    node.raft.receive(args, lambda payload: reply.set_result(decode(payload)))
    return reply


def test_a_sender_that_leaves_before_its_snapshot_is_durable_holds_up_nobody(follower, monkeypatch):
    disk = BadDisk()
    node = follower(lambda place: FaultyFiles(place, disk))

    async def test() -> None:
        file = await asyncio.to_thread(node.log_store.write_snapshot, [])
        monkeypatch.setattr(node.log_store, "write_snapshot", lambda _: file)
        disk.delay = 0.2
        busy = appended(node, 1, 1)
        await asyncio.sleep(0.05)  # the disk writes that; what follows is saved together
        installing = asyncio.ensure_future(node.receive_snapshot(1, InstallSnapshotArgs(TERM, 1, 5, TERM, b""), []))
        while node.raft.log.last_included_index < 5:
            await asyncio.sleep(0.001)
        installing.cancel()
        after = appended(node, 6, 1)
        assert await busy == await asyncio.wait_for(after, 60) == AppendEntriesReply(TERM, True)

    on_loop(test())


def test_the_nodes_own_snapshot_does_not_remove_the_one_that_comes_in(follower, monkeypatch):
    """Its own snapshot is older, is begun later, and is finished before the event loop learns of the other."""
    node = follower()
    is_written, may_go_on = threading.Event(), threading.Event()
    write_snapshot = node.log_store.write_snapshot

    def write_and_tell_late(pieces: Iterable[bytes]) -> SnapshotFile:
        file = write_snapshot(pieces)
        if not is_written.is_set():
            is_written.set()
            may_go_on.wait(10)
        return file

    async def test() -> None:
        await appended(node, 1, 3)
        while node.store.index < 3:
            await asyncio.sleep(0.001)
        monkeypatch.setattr(node.log_store, "write_snapshot", write_and_tell_late)
        installing = asyncio.ensure_future(node.receive_snapshot(1, InstallSnapshotArgs(TERM, 1, 9, TERM, b""), []))
        await asyncio.to_thread(is_written.wait)
        await node.snapshots.take(3)
        for index in (4, 5):  # once these are durable, so are all changes that came with the snapshot
            await appended(node, index, 1)
        may_go_on.set()
        await installing

    on_loop(test())
    assert node.raft.log.last_included_index == 9
    assert Path(node.raft.snapshot_data.path).exists()


def one_without(cluster: LocalCluster, *, megabytes: int) -> int:
    """Stops a node, and has the others write so much that it needs a snapshot. Returns its number."""
    with cluster.client() as client:
        client.put("a", "", 0)
        away = cluster.followers()[0]
        cluster.stop(away)
        for number in range(megabytes):
            client.put(f"key-{number}", "x" * 1_000_000, 0)
    leader = cluster.node(cluster.leader())
    cluster.finish_snapshots()
    eventually(lambda: leader.raft.log.last_included_index > min(megabytes - 1, 25))
    return away


@pytest.mark.exhaustive
def test_a_disk_that_has_no_room_for_a_snapshot_stops_its_node(local):
    """The snapshot has more pieces than the node buffers for the disk."""
    cluster = local(snapshot_bytes=20_000)
    disk = BadDisk()

    class FillsUp(Listener):
        def snapshot_began(self, kind: str, peer: int | None) -> None:
            disk.is_full = True

    away = one_without(cluster, megabytes=30)
    cluster.start(away, listeners=[FillsUp()], files=lambda place: FaultyFiles(place, disk))
    eventually(cluster.node(away).failed.done)
    assert "No space left on device" in str(cluster.node(away).failed.result())


def test_a_long_snapshot_may_take_long(local, monkeypatch):
    """The disk takes longer than the limit for a short snapshot."""
    monkeypatch.setattr("kvraft.service.net.links.SNAPSHOT_SECONDS", 0.2)
    cluster = local(snapshot_bytes=20_000)
    disk = BadDisk()
    disk.delay = 0.2
    away = one_without(cluster, megabytes=6)
    cluster.start(away, files=lambda place: FaultyFiles(place, disk))
    eventually(lambda: cluster.node(away).raft.log.last_included_index > 5)


def test_a_log_that_a_follower_needs_after_its_snapshot_waits_for_it(local, monkeypatch):
    cluster = local(snapshot_bytes=20_000)
    may_go_on, installed = threading.Event(), []
    write_snapshot = LogStore.write_snapshot

    class Counts(Listener):
        def snapshot_began(self, kind: str, peer: int | None) -> None:
            if kind == "install":
                installed.append(peer)

    def write_late(store: LogStore, pieces: Iterable[bytes]) -> SnapshotFile:
        if installed and store is cluster.node(away).log_store:
            may_go_on.wait(20)
        return write_snapshot(store, pieces)

    monkeypatch.setattr(LogStore, "write_snapshot", write_late)
    with cluster.client() as client:

        def put(count: int) -> None:
            for version in range(client.get("a")[1], client.get("a")[1] + count):
                client.put("a", "x" * 1_000, version)

        away = cluster.followers()[0]
        cluster.stop(away)
        put(30)
        leader = cluster.node(cluster.leader())
        eventually(lambda: leader.raft.log.last_included_index)
        cluster.start(away, listeners=[Counts()])
        eventually(lambda: installed)
        before = leader.raft.log.last_included_index
        put(40)
        assert leader.raft.log.size > 2 * 20_000
        assert leader.raft.log.last_included_index == before
        may_go_on.set()
        eventually(lambda: leader.raft.log.last_included_index > before)
        eventually(lambda: cluster.node(away).store.index == leader.store.index)
    assert len(installed) == 1


def test_a_log_does_not_wait_for_ever(local, monkeypatch):
    cluster = local(snapshot_bytes=20_000)
    leader = cluster.node(cluster.leader())
    monkeypatch.setattr(leader.raft, "is_needed", lambda index: True)
    with cluster.client() as client:
        for version in range(100):
            client.put("a", "x" * 1_000, version)
        eventually(lambda: leader.raft.log.last_included_index)
