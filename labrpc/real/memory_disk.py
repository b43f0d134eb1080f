"""An in-memory disk with realistic delays, for a server that runs on threads of the supervisor's process.

    save_async --Save--> supervisor ... 0 to 5 ms ... --Saved--> supervisor, then the future is done

Each save is sent to the supervisor, which keeps the durable contents. Futures and the order of saves are as in
`labrpc.virtual.persister`. The coordinator decides which saves survive a crash.
"""

from __future__ import annotations

import queue
import threading
from collections import deque

from labrpc.base.context import HostEnded
from labrpc.base.public_names import known_as
from labrpc.real.host import RealHost
from labrpc.storage.persister import LatestContents, check_save
from labrpc.storage.threaded_save import ThreadedSave
from labrpc.wire import frames


@known_as("Persister")
class MemoryDisk(LatestContents):
    """An in-memory `labrpc.Persister` for `host`. Its initial contents are `host.found`."""

    def __init__(self, host: RealHost) -> None:
        self._host = host
        self._latest = host.found
        self._latency = host.streams.weather("disk/latency")
        self._longest = host.settings.longest_async_save_ns
        self._mu = threading.Lock()
        """Held while a save is numbered and its effect is sent, so that the supervisor gets saves in order."""
        self._count = 0
        self._pending: deque[_Save] = deque()
        self._writes: queue.SimpleQueue[tuple[int, _Save] | None] = queue.SimpleQueue()
        self._has_thread = False
        host.at_end(self._release_waiters)

    def save(self, raft_state: bytes, snapshot: bytes | None = None) -> None:
        self._save(raft_state, snapshot, 0).result()

    def save_async(self, raft_state: bytes, snapshot: bytes | None = None) -> _Save:
        return self._save(raft_state, snapshot, self._longest)

    def _save(self, raft_state: bytes, snapshot: bytes | None, longest: int) -> _Save:
        check_save(raft_state, snapshot)
        host = self._host
        with self._mu:
            self._count += 1
            self._hand_over(raft_state, snapshot)
            save = _Save(host)
            host.emit(frames.Save(host.instant(), self._count, raft_state, snapshot))
            latency = self._latency.draw(longest + 1) if longest else 0
            at_once = not (latency or self._pending)
            self._pending.append(save)
            if at_once:
                self._complete()
            else:
                self._writes.put((host.instant() + latency, save))
                starts, self._has_thread = not self._has_thread, True
        if at_once:
            save.finish()
        elif starts:
            host.roster.start("lab disk", self._write)
        return save

    def _write(self) -> None:
        """Completes the queued saves in order, each when it is due."""
        while (write := self._writes.get()) is not None:
            due, save = write
            self._host.sleep(max(0, due - self._host.instant()) / 1e9)
            with self._mu:
                self._complete()
            save.finish()

    def _complete(self) -> None:
        """Makes the oldest pending save durable."""
        self._pending.popleft()
        self._host.emit(frames.Saved(self._host.instant(), self._count - len(self._pending)))

    def _release_waiters(self) -> None:
        """Releases all threads that wait for this disk, because the host has ended."""
        with self._mu:
            pending = list(self._pending)
        for save in pending:
            save.let_go()
        self._writes.put(None)


@known_as("SaveFuture")
class _Save(ThreadedSave):
    """The future of one save. A thread that waits for it ends when the host ends."""

    def __init__(self, host: RealHost) -> None:
        super().__init__()
        self._host = host

    def _wait(self, timeout: float | None) -> bool:
        is_done = super()._wait(timeout)
        if self._host.ended:
            raise HostEnded
        return is_done
