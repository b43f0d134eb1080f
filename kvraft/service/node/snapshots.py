"""Snapshots of a node's store. A node takes one to compact its log, and installs the leader's to catch up.

store --pieces--> file --> Raft cuts the log                     take
leader --pieces--> file --> Raft --> store                       receive, install
"""

from __future__ import annotations

import asyncio
import logging
import queue
import time
from collections.abc import Callable, Coroutine, Iterable, Iterator
from typing import Any

from kvraft.service.consensus.event_raft import EventRaft
from kvraft.service.consensus.events import Listeners
from kvraft.service.consensus.log_store import LogStore, SnapshotFile
from kvraft.service.consensus.watched_files import DiskCalls, lacks_descriptors
from kvraft.service.node.service_store import ServiceStore, piece_of
from kvraft.service.node.table import View
from labrpc.storage.wal import DiskCorruption
from raft.messages import ApplyMsg, InstallSnapshotArgs

log = logging.getLogger("kvraft")

POSTPONED_SECONDS = 1.0
"""How long a node that cannot open a snapshot's file for lack of descriptors waits before it tries again."""

MOST_LOGS = 4
"""Compaction is postponed while a follower needs old entries, until the log is this many times its usual limit."""

LEAST_ENTRIES = 1 << 16
"""A snapshot is also due when the log has many entries, because compaction takes time for each entry.

The limit is one entry for each KiB of `snapshot_bytes`, but never less than this number.
"""


class _Abandoned(Exception):
    """Raised to abandon a snapshot, because the node stops or a newer state has replaced the one being written."""


class Snapshots:
    """Takes, receives and installs the snapshots of one node.

    Args:
        snapshot_bytes: the size of the log at which a snapshot is due.
        on_end: called when taking or receiving a snapshot has ended, because the next one may already be due.

    Attributes:
        is_taking: whether a snapshot is being written, or is written and waits for a follower to catch up.
        is_repairing: whether the current snapshot is known to be damaged. The new snapshot that replaces it does not
            wait for followers.
    """

    def __init__(
        self,
        raft: EventRaft,
        store: ServiceStore,
        log_store: LogStore,
        listeners: Listeners,
        snapshot_bytes: int,
        on_end: Callable[[], object],
    ) -> None:
        self._raft, self._store, self._log_store, self._listeners = raft, store, log_store, listeners
        self._snapshot_bytes, self._on_end = snapshot_bytes, on_end
        self.is_taking = self.is_repairing = False
        # The number of snapshots that are being received from peers.
        self._incoming = 0
        self._is_postponed = False

    @property
    def is_due(self) -> bool:
        """Whether the log is too long, and a snapshot that begins now could shorten it."""
        if self.is_taking or self._incoming or self._raft.killed:
            return False
        return self._store.index > self._raft.log.last_included_index and self._fullness() > 1

    def _fullness(self) -> float:
        raft_log, most = self._raft.log, self._snapshot_bytes
        return max(raft_log.size / most, len(raft_log) / max(most >> 10, LEAST_ENTRIES))

    def take(self, index: int) -> Coroutine[Any, Any, None]:
        """Writes the store's current state, at `index`, to the disk, and then has Raft compact the log up to there."""
        self.is_taking = True
        return self._take(index, *self._store.begin_snapshot())

    def repair(self) -> Coroutine[Any, Any, None]:
        """Replaces the current snapshot, which is damaged, with a new snapshot of the store in memory.

        Raises:
            DiskCorruption, OSError: the new snapshot cannot be written or read back either.
        """
        self.is_repairing = True
        return self._repair(self._raft.snapshot_data)

    async def _repair(self, damaged: SnapshotFile) -> None:
        raft = self._raft
        while raft.snapshot_data is damaged and not raft.killed:
            if self.is_taking or self._incoming or self._store.index < raft.log.last_included_index:
                await asyncio.sleep(0.05)
            else:
                await self.take(self._store.index)
        self.is_repairing = False

    async def _take(self, index: int, head: bytes, view: View) -> None:
        try:
            await self._write_and_compact(index, head, view)
            self._is_postponed = False
        except _Abandoned:
            pass
        except OSError as error:
            if not lacks_descriptors(error):
                raise
            await self._postpone(error)
        self.is_taking = False
        self._on_end()

    async def _postpone(self, error: Exception) -> None:
        if not self._is_postponed:
            log.warning("a snapshot is postponed until the node can open another file (ulimit -n): %s", error)
        self._is_postponed = True
        await asyncio.sleep(POSTPONED_SECONDS)

    async def _write_and_compact(self, index: int, head: bytes, view: View) -> None:
        began, size = time.monotonic(), 0
        self._listeners.tell("snapshot_began", "take", None)
        try:
            file = await self._write(head, view)
            size = len(file)
            if self.is_repairing:
                await asyncio.to_thread(file.check)
        finally:
            self._listeners.tell("snapshot_ended", "take", None, size, time.monotonic() - began)
        seconds = time.monotonic() - began
        # A follower that lacks the entries would need the whole snapshot instead, and by then the next one.
        while self._raft.is_needed(index) and self._fullness() < MOST_LOGS and not self.is_repairing:
            await asyncio.sleep(0.05)
        # Putting a snapshot in force removes older files. A snapshot that a peer is sending may have an older file and
        # still be needed.
        if not self._raft.killed and not self._incoming:
            self._raft.replace_snapshot(index, file)
            self._listeners.tell("snapshot_taken", index, size, seconds)

    async def _write(self, head: bytes, view: View) -> SnapshotFile:
        """Writes the file on a thread, which asks the event loop for one piece at a time. Raises: _Abandoned."""
        ready: queue.SimpleQueue[tuple[bytes, bool] | None] = queue.SimpleQueue()

        def encode(head: bytes = b"") -> None:
            ready.put((head + piece_of(view.take(view.peek()[0])), view.is_complete) if view.is_open else None)

        def pieces() -> Iterator[bytes]:
            while found := ready.get():
                yield found[0]
                if found[1]:
                    return
                self._raft.loop.call_soon_threadsafe(encode)
            raise _Abandoned

        try:
            encode(head)
            return await asyncio.to_thread(self._log_store.write_snapshot, pieces())
        finally:
            view.close()
            ready.put(None)

    async def receive(self, peer: int, args: InstallSnapshotArgs, pieces: Iterable[bytes]) -> bytes:
        """Writes the snapshot that `peer` sends to the disk, and returns Raft's reply once it is durable.

        `pieces` is read on another thread, and may block.
        """
        self._listeners.tell("request_received", peer, args, 0)
        self._listeners.tell("snapshot_began", "install", peer)
        began, size = time.monotonic(), 0
        self._incoming += 1
        try:
            file: Any = await asyncio.to_thread(self._log_store.write_snapshot, pieces)
            args.data, size = file, len(file)
            done: asyncio.Future[bytes] = self._raft.loop.create_future()

            def reply(payload: bytes) -> None:
                if not done.done():  # else the sender is gone
                    done.set_result(payload)

            self._raft.receive(args, reply)
            return await done
        finally:
            self._incoming -= 1
            self._on_end()
            self._listeners.tell("snapshot_ended", "install", peer, size, time.monotonic() - began)

    async def install(self, message: ApplyMsg, calls: DiskCalls) -> None:
        """Replaces the state of the store with the snapshot in Raft's `message`."""
        snapshot: Any = message.snapshot
        while True:
            try:
                await self._store.load(snapshot.pieces(), message.snapshot_index, calls)
                break
            except (DiskCorruption, OSError) as error:
                if self._raft.snapshot_pending:
                    return  # a newer snapshot has replaced the file, and is installed next
                if not lacks_descriptors(error):
                    raise
                await self._postpone(error)
        self._is_postponed = False
        self._listeners.tell("snapshot_installed", message.snapshot_index, len(snapshot))
