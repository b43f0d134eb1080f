"""The persister that server code sees on a virtual host.

It keeps the latest contents for reading. The coordinator owns the durable contents and learns about each save from two
effects: `Save` when server code hands the save over, and `Saved` when it completes. Saves complete in the order in
which they were handed over.

Each save takes a random time. In a run with quick disks a synchronous save takes no time: it completes at once, unless
earlier saves are still pending.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any

from labrpc.base.context import HostEnded
from labrpc.base.public_names import known_as
from labrpc.base.random_streams import Stream
from labrpc.machine.green_thread import FOR_THE_DISK, GreenThread
from labrpc.machine.kernel import Kernel
from labrpc.storage.persister import Contents, LatestContents, MemorySave, check_save
from labrpc.wire import frames

SYNC_NS = 200_000
"""The least time that an `fsync` takes."""


@known_as("Persister")
class HostPersister(LatestContents):
    """See `labrpc.Persister`."""

    def __init__(self, host: Kernel) -> None:
        self._host = host
        self._latest = Contents(b"", b"")
        self._count = 0
        self._saved = 0
        """The number of the last durable save. All earlier ones are durable too."""
        self._free_at = 0
        self._pending: deque[tuple[int, HostSave]] = deque()
        """The asynchronous saves that are not durable yet."""
        self._longest = host.settings.longest_async_save_ns
        self._latency = host.streams.weather("disk/latency")
        self._longest_sync = host.settings.longest_sync_save_ns
        self._sync_latency = host.streams.weather("disk/sync")
        self._file_latency: Stream | None = None
        self.extra_ns = 0
        """The extra time that each save takes while the disk is slow. The delays of concurrent saves overlap."""

    def load(self, raft_state: bytes, snapshot: bytes) -> None:
        """Sets the contents that the disk held when the host started."""
        self._latest = Contents(raft_state, snapshot)

    def save(self, raft_state: bytes, snapshot: bytes | None = None) -> None:
        host = self._host
        number = self._begin(raft_state, snapshot)
        if self._longest_sync:
            self._free_at = max(self._free_at, host.clock()) + self._sync_latency.draw(self._longest_sync + 1)
        if self.extra_ns:
            self._free_at = max(self._free_at, host.clock() + self.extra_ns)
        due = self._free_at  # saves that other threads hand over while this one waits come after it
        while host.clock() < due:
            host.park(due, FOR_THE_DISK)
        self._complete(number)

    def save_async(self, raft_state: bytes, snapshot: bytes | None = None) -> HostSave:
        host = self._host
        number = self._begin(raft_state, snapshot)
        now = host.clock()
        self._free_at = max(max(self._free_at, now) + self._latency.draw(self._longest + 1), now + self.extra_ns)
        future = HostSave(host)
        self._pending.append((number, future))
        host.spawn("lab disk", self._finish, number, self._free_at, future)
        return future

    def wait_for_sync(self) -> None:
        """Blocks for the duration of an `fsync`, which is random like that of an asynchronous save."""
        host = self._host
        self._file_latency = self._file_latency or host.streams.weather("disk/fsync")
        due = host.clock() + SYNC_NS + self._file_latency.draw(self._longest + 1) + self.extra_ns
        while host.clock() < due:
            host.park(due, FOR_THE_DISK)

    def _begin(self, raft_state: bytes, snapshot: bytes | None) -> int:
        check_save(raft_state, snapshot)
        if self._host.ended:
            raise HostEnded
        self._hand_over(raft_state, snapshot)
        self._count += 1
        host = self._host
        host.charge((len(raft_state) + len(snapshot or b"")) // 100)
        host.emit(frames.Save(host.clock(), self._count, raft_state, snapshot))
        return self._count

    def _finish(self, number: int, due: int, future: HostSave) -> None:
        host = self._host
        if host.clock() < due:
            host.park(due, "is the disk, writing")
        self._complete(number)
        host.synchronize(future)
        future.call_back()

    def _complete(self, number: int) -> None:
        """Makes all saves up to `number` durable, in order.

        An earlier save may be pending because its own thread has not run yet. That thread still runs the save's
        callbacks later. They cannot run here, since the calling thread may hold a lock that a callback needs.
        """
        host = self._host
        while self._saved < number:
            self._saved += 1
            host.emit(frames.Saved(host.clock(), self._saved))
            if self._pending and self._pending[0][0] == self._saved:
                self._pending.popleft()[1].finish()


@known_as("SaveFuture")
class HostSave(MemorySave):
    """The future of an asynchronous save; see `labrpc.storage.persister.SaveFuture`."""

    def __init__(self, host: Kernel) -> None:
        super().__init__()
        self._host = host
        self._waiting: list[GreenThread] = []

    def result(self, timeout: float | None = None) -> None:
        host = self._host
        deadline = None if timeout is None else host.deadline(timeout)
        thread = host.current
        while not self._done:
            if thread is not None:
                self._waiting.append(thread)
            woken = host.park(deadline, "waits for a save to complete")
            if thread in self._waiting:
                self._waiting.remove(thread)  # or `finish` would wake the thread from its next wait
            if not woken and not self._done:
                raise TimeoutError(f"the save did not complete within {timeout} s")

    def add_done_callback(self, callback: Callable[[Any], object]) -> None:
        self._host.synchronize(self)
        super().add_done_callback(callback)

    def finish(self) -> None:
        """Marks the save as durable and wakes the threads that wait for it."""
        self._done = True
        for thread in self._waiting:
            self._host.unpark(thread)
        self._waiting.clear()
