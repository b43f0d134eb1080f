"""A node that receives a snapshot goes on or fails with a reason, whatever happens to the sender or the disk."""

from __future__ import annotations

import asyncio
import errno
import math
import threading
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any
from unittest import mock

import pytest

from kvraft.service import Listener, Node
from kvraft.service.consensus.log_store import LogStore, SnapshotFile
from kvraft.service.scenarios.disk import BadDisk, FaultyFiles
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

    def start(files: Callable[[Path], Files] = RealFiles, **options: Any) -> Node:
        cluster = local(0)
        cluster.peers = [cluster.spare_address() for _ in range(3)]
        cluster.start(0, files=files, **options)
        return cluster.node(0)

    return start


def appended(node: Node, first: int, count: int, *, uncommitted: int = 0) -> asyncio.Future[Any]:
    """Appends `count` empty entries from index `first` on, and commits them. Returns the future of the reply.

    The last `uncommitted` of the entries are not committed.
    """
    reply = asyncio.get_running_loop().create_future()
    entries = [LogEntry(TERM, None)] * count
    args = AppendEntriesArgs(TERM, 1, first - 1, TERM if first > 1 else 0, entries, first + count - 1 - uncommitted)
    node.raft.receive(args, lambda payload: reply.set_result(decode(payload)))
    return reply


@pytest.mark.slow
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


def test_a_lack_of_descriptors_only_delays_the_leaders_snapshot(follower, monkeypatch):
    monkeypatch.setattr("kvraft.service.node.snapshots.POSTPONED_SECONDS", 0)
    node, lack = follower(), OSError(errno.EMFILE, "Too many open files")
    for owner, name in ((node.log_store, "write_snapshot"), (node.store, "load")):
        fails_once = mock.Mock(wraps=getattr(owner, name), side_effect=[lack, mock.DEFAULT])
        monkeypatch.setattr(owner, name, fails_once)

    with pytest.raises(OSError, match="Too many"):
        on_loop(node.receive_snapshot(1, InstallSnapshotArgs(TERM, 1, 5, TERM, b""), []))
    on_loop(node.receive_snapshot(1, InstallSnapshotArgs(TERM, 1, 5, TERM, b""), []))

    eventually(lambda: node.store.index == 5 or node.failed.done())
    assert not node.failed.done()


async def finish_work(node: Node) -> None:
    """Waits until the node has applied what is committed, and is not taking a snapshot."""
    async with asyncio.timeout(60):
        while node._work.is_set() or node.snapshots.is_taking:
            await asyncio.sleep(0.001)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("uncommitted", "is_killed", "expected"),
    [(0, False, [3, 6]), (1, False, [3, 5]), (3, False, [3]), (0, True, [3])],
    ids=["all committed", "log stays too long", "nothing to compact", "killed"],
)
def test_an_overdue_snapshot_needs_no_further_entry(follower, monkeypatch, uncommitted, is_killed, expected):
    """Entries 4 to 6 arrive while the snapshot at index 3 is held back. Any entry makes the log too long."""
    node = follower(snapshot_bytes=1)
    monkeypatch.setattr("kvraft.service.node.snapshots.MOST_LOGS", math.inf)
    begun = []

    class Counts(Listener):
        def snapshot_began(self, kind: str, peer: int | None) -> None:
            begun.append(node.store.index)

    async def test() -> None:
        with mock.patch.object(node.raft, "is_needed", return_value=True):
            await appended(node, 1, 3)
            while not begun:
                await asyncio.sleep(0.001)
            await appended(node, 4, 3, uncommitted=uncommitted)
            assert node.store.index == 6 - uncommitted
        if is_killed:
            node.raft.kill()
        await finish_work(node)

    node.listeners.append(Counts())
    on_loop(test())
    assert begun == expected
    assert node.raft.log.last_included_index == (0 if is_killed else expected[-1])


def test_an_overdue_snapshot_is_taken_once_an_incoming_one_has_failed(follower):
    node = follower(snapshot_bytes=1)
    may_go_on = threading.Event()

    def pieces() -> Iterable[bytes]:
        yield b""
        may_go_on.wait(120)
        raise ConnectionError

    async def test() -> None:
        args = InstallSnapshotArgs(TERM, 1, 9, TERM, b"")
        installing = asyncio.ensure_future(node.receive_snapshot(1, args, pieces()))
        await appended(node, 1, 3)
        await finish_work(node)
        may_go_on.set()
        assert node.raft.log.last_included_index == 0
        with pytest.raises(ConnectionError):
            await installing
        await finish_work(node)

    on_loop(test())
    assert node.raft.log.last_included_index == 3


def one_without(cluster: LocalCluster, *, megabytes: int) -> int:
    """Stops a node, and has the others write so much that it needs a snapshot. Returns its number."""
    with cluster.client() as client:
        client.put("a", "", 0)
        away = cluster.followers()[0]
        cluster.stop(away)
        for number in range(megabytes):
            client.put(f"key-{number}", "x" * 1_000_000, 0)
    leader = cluster.node(cluster.leader())
    cluster.wait_for_short_log()
    eventually(lambda: leader.raft.log.last_included_index > min(megabytes - 1, 25))
    return away


@pytest.mark.weekly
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


@pytest.mark.slow
def test_a_long_snapshot_may_take_long(local, monkeypatch):
    """The disk takes longer than the limit for a short snapshot."""
    monkeypatch.setattr("kvraft.service.net.links.SNAPSHOT_SECONDS", 0.2)
    cluster = local(snapshot_bytes=20_000)
    disk = BadDisk()
    disk.delay = 0.2
    away = one_without(cluster, megabytes=6)
    cluster.start(away, files=lambda place: FaultyFiles(place, disk))
    eventually(lambda: cluster.node(away).raft.log.last_included_index > 5)


@pytest.mark.slow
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


@pytest.mark.slow
def test_a_log_does_not_wait_for_ever(local, monkeypatch):
    cluster = local(snapshot_bytes=20_000)
    leader = cluster.node(cluster.leader())
    monkeypatch.setattr(leader.raft, "is_needed", lambda index: True)
    with cluster.client() as client:
        for version in range(100):
            client.put("a", "x" * 1_000, version)
        eventually(lambda: leader.raft.log.last_included_index)
