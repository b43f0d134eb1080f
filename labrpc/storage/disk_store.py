"""Stores a raft state and a snapshot in a directory, so that they survive any crash. It is not thread-safe.

The directory holds a `labrpc.storage.durable_log`. Each record of the log is a whole raft state, so only the last one
counts.

A commit with a snapshot first writes a snapshot file, such as snapshot-12, and makes it durable. Then it appends a
record that refers to that file. The fsync of that record commits the state and the snapshot together. Only then
is the older snapshot removed.
"""

from __future__ import annotations

import errno

from labrpc.storage import wal
from labrpc.storage.durable_log import NO_SNAPSHOT, DurableLog, checked_snapshot, snapshot_name
from labrpc.storage.files import Files

LOG_LIMIT = 4 << 20
"""The default size in bytes at which a commit replaces the log with a new one."""


class DiskStore:
    """Opens the directory `files`, recovers the last commit, and writes new commits to it.

    After an OSError from any method only `close` may be called, because it is unknown which bytes are durable. Reopen
    the directory to find out.

    Args:
        files: the directory. This object closes it, even if opening fails.
        log_limit: the size in bytes at which the log is replaced. A log always has room for four records, so that large
            states do not start a new log on each commit.

    Raises:
        UsageError: another process has the directory open, or it holds something else or another version.
        wal.DiskCorruption: durable data is damaged or gone. Nothing was changed.
        OSError: the file system failed.
    """

    def __init__(self, files: Files, *, log_limit: int = LOG_LIMIT) -> None:
        self._files = files
        self._log_limit = log_limit
        self.raft_state = b""
        self.snapshot = b""
        """The raft state and the snapshot that were found on opening. Commits do not update them."""
        self.dropped = 0
        """How many bytes of a torn last record were discarded on opening. That commit had never returned."""
        # Whether there may be snapshots that the log does not refer to.
        self._has_old_snapshots = False
        # Whether every operation so far succeeded.
        self._is_healthy = False
        self._log = DurableLog(files, owner="DiskPersister", format_text=b"raftlab DiskPersister, format 1\n")
        try:
            last = self._log.recover()
            if last is not None:
                self.raft_state, self.dropped = last.raft_state, last.dropped
                self.snapshot = self._read_snapshot(last.snapshot)
            self._log.start([self.raft_state])
            self._is_healthy = True
        except BaseException:
            self.close()
            raise

    def _read_snapshot(self, ref: wal.SnapshotRef) -> bytes:
        if not ref.number:
            return b""
        name = snapshot_name(ref.number)
        return b"".join(checked_snapshot(self._files.path(name), ref, map(self._files.read, [name])))

    def commit(self, raft_state: bytes, snapshot: bytes | None = None) -> None:
        """Writes the state and the snapshot atomically and durably. A `snapshot` of None keeps the current one.

        Raises:
            OSError: the file system failed. Reopening finds either this commit or the one before it.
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
        self._is_healthy = True

    def settle(self) -> None:
        """Finishes the last commit: writes its confirmation and removes the snapshots that it replaced.

        The confirmation becomes durable with the next commit, with `close`, or when the system flushes it. Until then,
        damage to the last record looks like a torn write.

        Raises:
            OSError: the file system failed. The last commit is still durable.
        """
        self._begin()
        self._log.confirm()
        if self._has_old_snapshots:
            self._log.remove_other_snapshots()
            self._has_old_snapshots = False
        self._is_healthy = True

    def close(self) -> None:
        """Unlocks the directory. If no operation failed, first confirms the last commit durably.

        Raises:
            OSError: the file system failed. The last commit is still durable, and the directory is unlocked.
        """
        try:
            if self._is_healthy:
                self.settle()
                self._log.fsync()
        finally:
            self._is_healthy = False
            self._log.close()

    def _begin(self) -> None:
        """Begins an operation: marks the store as failed, so that it stays failed if the operation raises.

        The caller clears the mark when it succeeds. Raises OSError if the store has failed or was closed before.
        """
        if not self._is_healthy:
            raise OSError(errno.EIO, "the store failed or was closed; reopen the directory", self._files.path(""))
        self._is_healthy = False
