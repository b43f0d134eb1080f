"""Stores a raft state and a snapshot in a directory, so that they survive any crash. It is not thread-safe.

The directory holds a `labrpc.storage.durable_log`. Each record of the log is a whole raft state, so only the last one
counts.

A commit with a snapshot writes snapshot-12 durably; then it appends the record that refers to it. The fsync of that
record makes both durable together. Only then is the older snapshot removed.
"""

from __future__ import annotations

import errno

from labrpc.storage import wal
from labrpc.storage.durable_log import NO_SNAPSHOT, DurableLog, checked_snapshot, snapshot_name
from labrpc.storage.files import Files

__all__ = ["LOG_LIMIT", "DiskStore"]

LOG_LIMIT = 4 << 20
"""Bytes that a log may have before the next commit begins a new one."""


class DiskStore:
    """The directory behind `files`, opened.

    After an OSError from any method only `close` may be called, because nobody knows which bytes are durable. Opening
    the directory again finds out.

    Args:
        files: the directory. This object closes it, also if opening fails.
        log_limit: bytes. Four records fit into a log however large they are, so large states do not begin a new log
            each time.

    Raises:
        UsageError: another process has the directory open, or it holds something else or another version.
        wal.DiskCorruption: what was durable is damaged or gone. Nothing was changed.
        OSError: of the file system.
    """

    def __init__(self, files: Files, *, log_limit: int = LOG_LIMIT) -> None:
        self._files = files
        self._log_limit = log_limit
        self.raft_state = b""
        self.snapshot = b""
        """What was found at opening. The store itself does not use them later."""
        self.dropped = 0
        """Bytes of a record that a crash cut short. Opening dropped them; no caller had been told they were durable."""
        # Whether there may be snapshots that the log does not refer to.
        self._has_old_snapshots = False
        # Whether every operation so far succeeded.
        self._sound = False
        self._log = DurableLog(files, owner="DiskPersister", format_text=b"raftlab DiskPersister, format 1\n")
        try:
            last = self._log.recover()
            if last is not None:
                self.raft_state, self.dropped = last.raft_state, last.dropped
                self.snapshot = self._read_snapshot(last.snapshot)
            self._log.start([self.raft_state])
            self._sound = True
        except BaseException:
            self.close()
            raise

    def _read_snapshot(self, ref: wal.SnapshotRef) -> bytes:
        if not ref.number:
            return b""
        name = snapshot_name(ref.number)
        return b"".join(checked_snapshot(self._files.path(name), ref, map(self._files.read, [name])))

    def commit(self, raft_state: bytes, snapshot: bytes | None = None) -> None:
        """Makes both durable, together, before it returns. `snapshot` None keeps the present one.

        Raises:
            OSError: of the file system; the next opening finds either this commit or the one before it.
        """
        self._begin()
        if snapshot is not None:
            self._has_old_snapshots = True
            if snapshot:
                self._log.write_snapshot(snapshot)
            else:
                self._log.snapshot = NO_SNAPSHOT
        size = len(raft_state) + wal.RECORD_OVERHEAD
        if self._log.size + size > max(self._log_limit, 4 * size):
            self._log.begin([raft_state])
        else:
            self._log.append(raft_state)
        self._sound = True

    def settle(self) -> None:
        """Does what a commit leaves for later: confirms it and removes the snapshots that it replaced.

        The confirmation becomes durable with the next commit, with `close`, or when the system writes it. Until then,
        damage to the last record looks like a record cut short.

        Raises:
            OSError: of the file system; the last commit is durable all the same.
        """
        self._begin()
        self._log.confirm()
        if self._has_old_snapshots:
            self._log.remove_other_snapshots()
            self._has_old_snapshots = False
        self._sound = True

    def close(self) -> None:
        """Unlocks the directory. If no operation failed, confirms the last commit durably.

        Raises:
            OSError: of the file system; the last commit is durable all the same, and the directory is unlocked.
        """
        try:
            if self._sound:
                self.settle()
                self._log.fsync()
        finally:
            self._sound = False
            self._log.close()

    def _begin(self) -> None:
        """Marks the store unsound until the operation has succeeded."""
        if not self._sound:
            raise OSError(errno.EIO, "the store failed or was closed; open the directory anew", self._files.path(""))
        self._sound = False
