"""A server's stable storage: the raft state and the snapshot, which must survive a crash.

    save(state)        returns once durable
    save_async(state)  returns at once; durable when the future completes

Saves complete in order: when a save is durable, all earlier ones are. A crash keeps all saves up to some point, and
loses the later ones. The raft state and the snapshot of one save become durable together.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any, NamedTuple, Protocol, runtime_checkable

from labrpc.base.public_names import known_as
from labrpc.errors import UsageError

__all__ = ["MemoryPersister", "Persister", "SaveFuture", "check_save"]


@runtime_checkable
class SaveFuture(Protocol):
    """The outcome of an asynchronous save."""

    def done(self) -> bool:
        """Whether the save is durable."""

    def result(self, timeout: float | None = None) -> None:
        """Waits until the save is durable.

        Raises:
            TimeoutError: `timeout` seconds went by first.
        """

    def add_done_callback(self, callback: Callable[[Any], object]) -> None:
        """Calls `callback(future)` once the save is durable, or at once if it already is."""


@runtime_checkable
class Persister(Protocol):
    """A server's stable storage (Fig. 2, persistent state; Fig. 13, snapshot)."""

    def save(self, raft_state: bytes, snapshot: bytes | None = None) -> None:
        """Saves the state and the snapshot atomically, and returns once they are durable.

        A `snapshot` of None keeps the current snapshot.
        """

    def save_async(self, raft_state: bytes, snapshot: bytes | None = None) -> SaveFuture:
        """Starts an atomic save of the state and the snapshot. Returns a future that is done once they are durable."""

    def read_raft_state(self) -> bytes:
        """Returns the latest saved raft state, or b"" if none has been saved."""

    def read_snapshot(self) -> bytes:
        """Returns the latest saved snapshot, or b"" if none has been saved."""

    def raft_state_size(self) -> int:
        """Returns the size in bytes of the latest saved raft state."""

    def snapshot_size(self) -> int:
        """Returns the size in bytes of the latest saved snapshot."""


class Contents(NamedTuple):
    raft_state: bytes
    snapshot: bytes


@known_as("Persister")
class LatestContents:
    """Implements the read methods of a `Persister`. They return the contents of the latest save, durable or not."""

    _latest: Contents

    def read_raft_state(self) -> bytes:
        """Returns the latest saved raft state, or b"" if none has been saved."""
        return self._latest.raft_state

    def read_snapshot(self) -> bytes:
        """Returns the latest saved snapshot, or b"" if none has been saved."""
        return self._latest.snapshot

    def raft_state_size(self) -> int:
        """Returns the size in bytes of `read_raft_state()`."""
        return len(self._latest.raft_state)

    def snapshot_size(self) -> int:
        """Returns the size in bytes of `read_snapshot()`."""
        return len(self._latest.snapshot)

    def _hand_over(self, raft_state: bytes, snapshot: bytes | None) -> None:
        """Records a save as the latest. A `snapshot` of None keeps the current snapshot."""
        contents = raft_state, self._latest.snapshot if snapshot is None else snapshot
        self._latest = tuple.__new__(Contents, contents)  # in half the time of Contents(…)


class MemoryPersister(LatestContents):
    """A `Persister` in memory that crashes like a disk: pending saves complete in order, or a crash loses them.

    `save` completes at once. A save from `save_async` stays pending until `complete` is called. The simulator calls
    `complete` for each server's disk. A test that uses this class without the simulator must call it itself.
    """

    def __init__(self, raft_state: bytes = b"", snapshot: bytes = b"") -> None:
        self.durable = Contents(raft_state, snapshot)
        """The contents that are sure to survive a crash at this moment."""
        self._latest = self.durable
        self._pending: deque[tuple[int, Contents, MemorySave]] = deque()
        self._count = 0

    def save(self, raft_state: bytes, snapshot: bytes | None = None) -> None:
        self.begin(raft_state, snapshot)
        self.complete()

    def save_async(self, raft_state: bytes, snapshot: bytes | None = None) -> SaveFuture:
        self.begin(raft_state, snapshot)
        return self._pending[-1][2]

    # -------------------------------------------------------------- the disk's side

    @property
    def pending(self) -> int:
        """Number of saves that are not durable yet."""
        return len(self._pending)

    def survivors(self) -> list[Contents]:
        """Returns every `Contents` that a crash at this moment could leave on the disk.

        The durable contents come first, followed by the contents of each pending save.
        """
        return [self.durable, *(contents for _, contents, _ in self._pending)]

    def begin(self, raft_state: bytes, snapshot: bytes | None) -> int:
        """Starts a save, which stays pending until `complete`. Returns the save's number, counted from 1."""
        check_save(raft_state, snapshot)
        self._hand_over(raft_state, snapshot)
        self._count += 1
        self._pending.append((self._count, self._latest, MemorySave()))
        return self._count

    def complete(self, number: int | None = None) -> None:
        """Makes save `number` and all earlier ones durable. None means the last save."""
        last = self._count if number is None else number  # fixed now, because a callback may start another save
        while self._pending and self._pending[0][0] <= last:
            _, self.durable, future = self._pending.popleft()
            future.finish()

    def crash(self, survivors: int = 0) -> None:
        """Loses all pending saves except the first `survivors`. A lost save never completes."""
        if not 0 <= survivors <= len(self._pending):
            raise UsageError(f"survivors {survivors} is not in 0..{len(self._pending)}, the saves pending")
        if survivors:
            self.complete(self._pending[survivors - 1][0])
        self._pending.clear()
        self._latest = self.durable


class MemorySave:
    """The `SaveFuture` of a `MemoryPersister`. `MemoryPersister.complete` completes it."""

    def __init__(self) -> None:
        self._done = False
        self._callbacks: list[Callable[[Any], object]] = []

    def done(self) -> bool:
        return self._done

    def result(self, timeout: float | None = None) -> None:
        if not self._done:
            raise TimeoutError("the save is pending, and waiting cannot complete it; call complete() first")

    def add_done_callback(self, callback: Callable[[Any], object]) -> None:
        if self._done:
            callback(self)
        else:
            self._callbacks.append(callback)

    def finish(self) -> None:
        self._done = True
        self.call_back()

    def call_back(self) -> None:
        for callback in self._callbacks:
            callback(self)
        self._callbacks.clear()


def check_save(raft_state: bytes, snapshot: bytes | None) -> None:
    """Raises `UsageError` unless `raft_state` is bytes and `snapshot` is bytes or None."""
    if type(raft_state) is not bytes:
        raise UsageError(f"raft_state must be bytes, not {type(raft_state).__name__}; use labrpc.encode")
    if snapshot is not None and type(snapshot) is not bytes:
        raise UsageError(f"snapshot must be bytes or None, not {type(snapshot).__name__}; use labrpc.encode")
