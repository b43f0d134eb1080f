"""A `Persister` on a real disk: acknowledged saves survive kill -9, a power failure and a full disk.

    save(…) ─┐                              ┌─> snapshot file, if there is a new one: write, fsync, rename
    save(…) ─┼─> pending ──> writer thread ─┤
    save(…) ─┘   the newest state of all    └─> log: one record, one fsync ──> all of them are durable, in order

Saves that come while the disk is busy are committed together. Only the newest raft state and the newest snapshot among
them are written, because the states in between would be overwritten at once. A crash keeps all saves of such a group or
none of them, and it keeps all earlier saves. `labrpc.storage.disk_store` manages the directory. `labrpc.storage.wal`
defines the log's format, and says which damage cannot be detected.
"""

from __future__ import annotations

import errno
import os
import sys
import threading
from collections.abc import Callable
from types import TracebackType
from typing import Any

from labrpc.errors import UsageError
from labrpc.storage.disk_store import LOG_LIMIT, DiskStore
from labrpc.storage.files import Files, RealFiles
from labrpc.storage.persister import Contents, LatestContents, check_save

__all__ = ["DiskPersister", "DiskSave"]


class DiskSave:
    """The `SaveFuture` of a `DiskPersister`. A save that failed is never done, and its callbacks are never called."""

    def __init__(self, persister: DiskPersister) -> None:
        self._persister = persister
        self._durable = False
        self._failed = False
        self._callbacks: list[Callable[[Any], object]] = []

    def done(self) -> bool:
        """Whether the save is durable."""
        return self._durable

    def result(self, timeout: float | None = None) -> None:
        """Waits until the save is durable.

        Raises:
            OSError: the save failed. It may still have reached the disk; reopen the directory to find out.
            TimeoutError: `timeout` seconds went by first.
            UsageError: the save is pending and the caller is a save's callback, which would deadlock.
        """
        self._persister._wait(self, timeout)

    def add_done_callback(self, callback: Callable[[Any], object]) -> None:
        """Calls `callback(future)` once the save is durable, or at once if it already is.

        Deferred callbacks run on the writer thread, in the order of the saves. A callback may start another save, but
        must not wait for one. An exception in a callback goes to `threading.excepthook`.
        """
        with self._persister._mu:
            if not self._durable:
                self._callbacks.append(callback)
                return
        callback(self)


class DiskPersister(LatestContents):
    """A thread-safe `Persister` in a directory of its own. Close it, or use it in a `with` statement.

    A save is acknowledged when `save` returns, or when the future of `save_async` is done. Reopening the directory
    finds every acknowledged save, even after a crash or a power failure. It may also find the first few saves that were
    not acknowledged. If the disk has damaged an acknowledged save, opening fails; `labrpc.storage.wal` describes the
    one exception. A program that ends without `close` counts as a crash.

    When a save fails, for example on a full disk, its caller and the callers of all later saves get an OSError. No
    further save is accepted, because after a failed fsync nobody knows what the disk holds. Acknowledged saves are
    still there: close the persister and open the directory again.

    Args:
        directory: created if it is missing; an empty one is a fresh start.
        log_limit: the size in bytes at which the log is replaced by a new one.
        on_failure: called once if a save fails, with the error, on the writer thread. The server should stop then.
        files: a file system to use in place of `directory`, for tests of this class.

    Raises:
        UsageError: another process has the directory open, the directory holds something else or another version of the
            format, or an argument is bad.
        DiskCorruption: durable data is damaged or gone. The text says where and what to do. Nothing was changed.
        OSError: the file system failed.
    """

    def __init__(
        self,
        directory: str | os.PathLike[str],
        *,
        log_limit: int = LOG_LIMIT,
        on_failure: Callable[[OSError], object] | None = None,
        files: Files | None = None,
    ) -> None:
        if log_limit < 1:
            raise UsageError(f"log_limit must be at least 1 byte, not {log_limit}")
        self._directory = os.fspath(directory)
        self._on_failure = on_failure
        self._store = DiskStore(RealFiles(directory) if files is None else files, log_limit=log_limit)
        self.dropped = self._store.dropped
        """How many bytes of a torn last record were discarded on opening. That save had never been acknowledged."""

        self._mu = threading.Lock()
        # Notified when the writer has something to do.
        self._work = threading.Condition(self._mu)
        # Notified when a save has become durable or has failed.
        self._progress = threading.Condition(self._mu)
        # The contents of the latest save; durable once _pending and _writing are empty.
        self._latest = Contents(self._store.raft_state, self._store.snapshot)
        self._store.raft_state = self._store.snapshot = b""  # they may be large, and one copy is enough
        # Whether the snapshot in _latest must still be written.
        self._snapshot_is_new = False
        # Saves in order: those that the writer has not taken yet, and those that it is committing.
        self._pending: list[DiskSave] = []
        self._writing: list[DiskSave] = []
        self._closed = False
        # The error that stopped all saving. It is never cleared.
        self._failure: BaseException | None = None
        self._writer = threading.Thread(target=self._write, name=f"DiskPersister {self._directory}", daemon=True)
        self._writer.start()

    def save(self, raft_state: bytes, snapshot: bytes | None = None) -> None:
        """Saves the state and the snapshot atomically, and returns once this save and all earlier ones are durable.

        A `snapshot` of None keeps the current snapshot.

        Raises:
            OSError: this save or an earlier one failed. No further save is accepted.
            UsageError: an argument is not bytes, the persister is closed, or a callback calls this.
        """
        if self.is_calling_back():
            raise UsageError("save() in a callback would wait for itself; use save_async()")
        self.save_async(raft_state, snapshot).result()

    def save_async(self, raft_state: bytes, snapshot: bytes | None = None) -> DiskSave:
        """Starts an atomic save of the state and the snapshot. Returns a future that is done once they are durable.

        Raises:
            OSError: an earlier save failed. No save is accepted until the directory is opened again.
            UsageError: an argument is not bytes, or the persister is closed.
        """
        check_save(raft_state, snapshot)
        save = DiskSave(self)
        with self._mu:
            if self._failure is not None:
                raise self._error("no save is accepted since an earlier one failed")
            if self._closed:
                raise UsageError(f"the DiskPersister of {self._directory} is closed; reopen the directory")
            if snapshot is not None:
                self._snapshot_is_new = True
            self._hand_over(raft_state, snapshot)
            self._pending.append(save)
            self._work.notify()
        return save

    def close(self) -> None:
        """Makes all saves durable and unlocks the directory. Closing twice is fine.

        Raises:
            OSError: a save failed, now or earlier. The directory is unlocked anyway.
            UsageError: a callback calls this.
        """
        if self.is_calling_back():
            raise UsageError("close() in a callback would wait for itself; call it on another thread")
        with self._mu:
            was_closed, self._closed = self._closed, True
            self._work.notify()
        self._writer.join()
        if self._failure is not None and not was_closed:
            raise self._error("some saves may not be durable")

    def __enter__(self) -> DiskPersister:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        try:
            self.close()
        except OSError:
            if kind is None:  # otherwise keep the block's own exception, which is more informative
                raise

    def is_calling_back(self) -> bool:
        """Whether the caller is the callback of a save. Such a caller must not wait for another save."""
        return threading.current_thread() is self._writer

    # -------------------------------------------------------------- waiting

    def _wait(self, save: DiskSave, timeout: float | None) -> None:
        with self._mu:
            if not (save._durable or save._failed) and self.is_calling_back():
                raise UsageError("result() of a pending save in a callback would wait for itself; add a callback to it")
            if not self._progress.wait_for(lambda: save._durable or save._failed, timeout):
                raise TimeoutError(f"the save did not complete within {timeout} s")
            if save._failed:
                raise self._error("the save did not become durable")

    def _error(self, what: str) -> OSError:
        """Returns a new OSError that describes the failed save. Many threads may raise one, so it is not shared."""
        cause = self._failure
        number = cause.errno if isinstance(cause, OSError) and cause.errno else errno.EIO
        text = f"{what} ({type(cause).__name__}: {cause}); close this DiskPersister and reopen the directory"
        error = OSError(number, text, self._directory)
        error.__cause__ = cause
        return error

    # -------------------------------------------------------------- the writer thread

    def _write(self) -> None:
        try:
            while (batch := self._take()) is not None:
                self._store.commit(*batch)
                self._acknowledge()
                self._store.settle()
        except BaseException as error:  # catch everything, so that no thread waits forever for its save
            self._fail(error)
        try:
            self._store.close()
        except BaseException as error:
            self._fail(error)

    def _take(self) -> tuple[bytes, bytes | None] | None:
        """Waits for pending saves and takes them all. Returns the contents to commit, or None after `close`."""
        with self._mu:
            self._work.wait_for(lambda: self._pending or self._closed)
            if not self._pending:
                return None
            self._writing, self._pending = self._pending, []
            snapshot = self._latest.snapshot if self._snapshot_is_new else None
            self._snapshot_is_new = False
            return self._latest.raft_state, snapshot

    def _acknowledge(self) -> None:
        with self._mu:
            saves, self._writing = self._writing, []
            for save in saves:
                save._durable = True
            calls = [(callback, save) for save in saves for callback in save._callbacks]
            self._progress.notify_all()
        for callback, save in calls:
            self._call(callback, save)

    def _fail(self, error: BaseException) -> None:
        with self._mu:
            if self._failure is not None:
                return
            self._failure = error
            for save in self._writing + self._pending:
                save._failed = True
            self._writing, self._pending = [], []
            self._progress.notify_all()
            reported = self._error("saving failed")
        if self._on_failure is not None:
            self._call(self._on_failure, reported)

    def _call(self, callback: Callable[[Any], object], argument: object) -> None:
        """Calls `callback`, and passes any exception to `threading.excepthook` so that the writer thread survives."""
        try:
            callback(argument)
        except BaseException:
            threading.excepthook(threading.ExceptHookArgs((*sys.exc_info(), self._writer)))
