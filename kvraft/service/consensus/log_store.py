"""A node's stable storage: term, vote and log, which are saved incrementally, and snapshot files.

    save(change) ─┐                              one record, one fsync, for all pending changes
    save(change) ─┼─> pending ──> writer thread ─────────────────────────> log ──> all of them are durable, in order
    save(change) ─┘

The directory holds a `labrpc.storage.durable_log`. The lab's `DiskPersister` writes the whole raft state with each
save; here a save writes only its changes. Once the log file has grown past its limit, the next save with a snapshot
begins a new file. That file holds the snapshot's index and term, and the entries after the snapshot.
"""

# Annotations are evaluated here: msgspec would look up their names in sys.modules, which is not a simulated host's.
import contextlib
import errno
import os
import threading
import time
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

import msgspec

from kvraft.service.consensus.events import SaveTimes
from kvraft.service.consensus.membership import Membership
from kvraft.service.consensus.watched_files import DiskCalls, WatchedFiles, lacks_descriptors
from labrpc.errors import UsageError
from labrpc.storage import wal
from labrpc.storage.durable_log import DurableLog, checked_snapshot, snapshot_name
from labrpc.storage.files import Files, RealFiles

LOG_LIMIT = 4 << 20
"""Once the log file is larger than this many bytes, a save with a snapshot begins a new file."""

FORMAT_TEXT = b"kvraft node, format 1\n"

_PIECE = 1 << 20
_ENTRIES_A_RECORD = 20_000
_MOST_UNSYNCED = 32 << 20
"""While a snapshot is written, it is synced after every so many bytes. One long fsync would look like a hung disk."""


class Change(NamedTuple):
    """The changes that one save makes durable: the hard state, and how the log differs from the last save.

    The saved entries between `last_included_index` and `first_index`, both exclusive, stay. `entries` follow them.
    `membership` is set only with a new snapshot, and only if it differs from the cluster's initial membership.
    """

    term: int
    voted_for: int | None
    last_included_index: int
    last_included_term: int
    first_index: int
    entries: list[tuple[int, bytes | None]]
    membership: Membership | None = None


class SnapshotFile(NamedTuple):
    """A complete, durable snapshot file.

    Once a save refers to the file, it is "in force": it is the node's current snapshot.

    Attributes:
        modified_ns: the file's time of modification when it was written or verified, or None if that is unknown.
    """

    path: str
    ref: wal.SnapshotRef
    modified_ns: int | None = None

    def __len__(self) -> int:
        return self.ref.length

    def pieces(self, size: int = _PIECE) -> Iterable[bytes]:
        """Yields the contents, `size` bytes at a time. Their checksum is verified only after the last piece.

        Raises:
            wal.DiskCorruption: the file is missing, or does not hold what was written.
            OSError: of the file system.
        """
        return checked_snapshot(self.path, self.ref, self._read(size))

    def check(self) -> None:
        """Reads the whole file to verify it. Raises the same errors as `pieces`."""
        for _ in self.pieces():
            pass

    def _read(self, size: int) -> Iterator[bytes]:
        with open(self.path, "rb") as file:
            while piece := file.read(size):
                yield piece


class Save:
    """A future for one save, which is done once the save is durable. Only the `LogStore`'s own thread may use it."""

    __slots__ = ("callbacks", "handed_at", "is_done", "number")

    def __init__(self, number: int) -> None:
        self.number = number
        self.handed_at = time.monotonic()
        self.is_done = False
        self.callbacks: list[Callable[[], object]] = []

    def done(self) -> bool:
        return self.is_done

    def result(self, timeout: float | None = None) -> None:
        """Checks, without waiting, that the save is durable. Raises TimeoutError if it is still pending."""
        if not self.is_done:
            raise TimeoutError("the save is pending; add a callback to it")

    def then(self, callback: Callable[[], object]) -> None:
        """Calls `callback` once the save is durable, or at once if it already is."""
        if self.is_done:
            callback()
        else:
            self.callbacks.append(callback)


_encode = msgspec.msgpack.encode
_decode = msgspec.msgpack.Decoder(list[Change]).decode


class Contents:
    """The state that results from replaying the records of a log.

    Attributes:
        snapshot: the snapshot in force, or None.
        dropped: the size in bytes of a last record that a crash cut short. Its save had not been acknowledged.
    """

    def __init__(self) -> None:
        self.term = 0
        self.voted_for: int | None = None
        self.last_included_index = 0
        self.last_included_term = 0
        self.entries: list[tuple[int, bytes | None]] = []
        self.snapshot: SnapshotFile | None = None
        self.membership: Membership | None = None
        self.dropped = 0

    def replay(self, records: list[wal.Recovered], path_of: Callable[[str], str]) -> None:
        """Applies all records of a log to this state. `path_of` returns the path of a file in the log's directory."""
        for record in records:
            for change in _decode(record.raft_state):
                self._replay(change)
        if records:
            self.dropped, ref = records[-1].dropped, records[-1].snapshot
            self.snapshot = SnapshotFile(path_of(snapshot_name(ref.number)), ref) if ref.number else None

    def _replay(self, change: Change) -> None:
        kept_to = max(change.first_index - self.last_included_index - 1, 0)
        gone = max(change.last_included_index - self.last_included_index, 0)
        if gone:
            self.entries = self.entries[gone:kept_to]
        else:
            del self.entries[kept_to:]
        self.entries += change.entries
        self.membership = change.membership or self.membership
        self.term, self.voted_for = change.term, change.voted_for
        self.last_included_index, self.last_included_term = change.last_included_index, change.last_included_term


class LogStore(Contents):
    """Saves Raft's state in a directory, on a writer thread.

    Only one thread, "the store's thread", may use it. Any thread may call `write_snapshot` and `close`.

    Args:
        directory: created if it is missing; an empty one is a fresh start.
        deliver: schedules a function on the store's thread, in order. It may be called from any thread.
        on_failure: called on the store's thread, with the OSError, if a save fails. No save is accepted or acknowledged
            after that.
        on_commit: called on the writer thread after each fsync with (saves, bytes, seconds, times). `times` lacks the
            time of the acknowledgement.
        files: replaces the directory, for tests.
        least_records: the log is known to have had this many records. A shorter log has lost data.
        calls: tracks the store's file system calls while they are under way.

    While the directory or the log is lost, saves wait; see `WatchedFiles`.

    The attributes of `Contents` keep the values found at opening. Only `snapshot` is updated by later saves.

    Raises:
        UsageError: another process has the directory open, it holds something else or another version, or the log has
            fewer than `least_records`.
        wal.DiskCorruption: durable data is damaged or gone. Nothing was changed.
        OSError: of the file system.
    """

    def __init__(
        self,
        directory: str | os.PathLike[str],
        *,
        deliver: Callable[[Callable[[], object]], object],
        on_failure: Callable[[OSError], object],
        on_commit: Callable[[int, int, float, SaveTimes], object] | None = None,
        files: Files | None = None,
        log_limit: int = LOG_LIMIT,
        least_records: int = 0,
        calls: DiskCalls | None = None,
    ) -> None:
        super().__init__()
        self._files = WatchedFiles(RealFiles(directory) if files is None else files, calls or DiskCalls())
        self._deliver = deliver
        self._on_failure = on_failure
        self._on_commit = on_commit
        self._log_limit = log_limit
        self._snapshot_mu = threading.Lock()
        self._is_released = False
        self._log = DurableLog(self._files, owner="node", format_text=FORMAT_TEXT)
        try:
            self._recover(least_records)
            self._next_snapshot = self._log.newest_snapshot + 1
            self._log.start(self._records())
        except BaseException:
            self._release()
            raise
        self.records = self._log.records
        """The number of durable records, counted at opening and at `close`. It never decreases for a directory."""

        self._work = threading.Condition()
        # The saves that the writer has not taken yet, their changes, and the snapshot that the last of them names.
        self._pending: list[Save] = []
        self._changes: list[Change] = []
        self._new_ref: wal.SnapshotRef | None = None
        # Whether the changes describe the whole state and begin a new log.
        self._begins_log = False
        # Other work for the writer, which it does before the pending saves.
        self._chores: list[Callable[[], object]] = []
        # Whether a probe waits or runs, and the number of saves at the last one.
        self._is_probing = False
        self._probed_saves = 0
        self._closed = False
        self._failed = False
        self._saves = 0
        self._writer = threading.Thread(target=self._write, name="log writer", daemon=True)
        self._writer.start()

    def save(
        self, change: Change, snapshot: SnapshotFile | None, rest: Sequence[tuple[int, bytes | None]] | None = None
    ) -> Save:
        """Queues `change` for the writer thread. If `snapshot` is not None, it is in force from this save on.

        `rest` may be given with a snapshot, and holds all log entries after the snapshot. If the log file has grown too
        long, a new file begins with them.
        """
        self._saves += 1
        save = Save(self._saves)
        with self._work:
            self._pending.append(save)
            self._changes.append(change)
            if snapshot is not None:
                self._new_ref = snapshot.ref
                self.snapshot = snapshot
                if rest is not None and self._log.size > self._log_limit:
                    # `rest` contains the changes of this save and of all earlier ones.
                    self._changes = [change._replace(first_index=change.last_included_index + 1, entries=list(rest))]
                    self._begins_log = True
            self._work.notify()
        return save

    def write_first(self, name: str, write: Callable[[], object], then: Callable[[], object]) -> None:
        """Schedules `write` on the writer thread, ahead of any later save. If `write` raises, the store fails.

        `name` is the file that `write` writes, for messages. `then` is called on the store's thread afterwards.
        """

        def chore() -> None:
            self._files.in_folder(f"writing {name}", write)
            self._deliver(then)

        self._add_chore(chore)

    def probe(self, on_missing: Callable[[SnapshotFile, Exception], object]) -> None:
        """Schedules a check on the writer thread that the disk and the directory still work.

        If nothing was saved since the last probe, the check writes and syncs the log. If the current snapshot's file is
        gone or has been modified, `on_missing` is called on the store's thread.
        """
        if not self._is_probing:
            is_idle, self._probed_saves = self._probed_saves == self._saves, self._saves
            self._is_probing = True
            self._add_chore(lambda: self._probe(is_idle, on_missing))

    def _add_chore(self, chore: Callable[[], object]) -> None:
        with self._work:
            self._chores.append(chore)
            self._work.notify()

    def write_snapshot(self, pieces: Iterable[bytes]) -> SnapshotFile:
        """Writes a snapshot to the disk, durably. Any thread may call it.

        Raises:
            OSError: the file system failed, or the store has been closed. Nothing has changed.
        """
        with self._directory():
            number = self._next_snapshot
            self._next_snapshot += 1
            name = snapshot_name(number)
            file = self._files.create(f"{name}.tmp")
        length = synced = crc = 0
        try:
            for piece in pieces:
                if self._is_released:
                    break
                file.write(length, piece)
                length += len(piece)
                crc = zlib.crc32(piece, crc)
                if length - synced >= _MOST_UNSYNCED:
                    file.fsync()
                    synced = length
            file.fsync()
        except BaseException:
            with self._directory():
                self._files.unlink(f"{name}.tmp")
            raise
        finally:
            file.close()
        with self._directory():
            self._files.rename(f"{name}.tmp", name)
            self._files.fsync_directory()
        return self._dated(self._files.path(name), wal.SnapshotRef(number, length, crc))

    def _dated(self, path: str, ref: wal.SnapshotRef) -> SnapshotFile:
        try:
            return SnapshotFile(path, ref, self._files.in_folder("a check of the snapshot", os.stat, path).st_mtime_ns)
        except OSError:  # the probes then go by the size alone
            return SnapshotFile(path, ref)

    @contextlib.contextmanager
    def _directory(self) -> Iterator[None]:
        """Locks the directory, so that a thread other than the writer can create, rename or remove a file.

        Raises:
            OSError: the store has been closed, and the directory may belong to another one.
        """
        with self._snapshot_mu:
            if self._is_released:
                raise OSError(errno.EBADF, "the log's directory is already closed", self._files.path(""))
            yield

    @property
    def pending(self) -> int:
        """Number of saves that the writer has not taken yet."""
        return len(self._pending)

    @property
    def log_bytes(self) -> int:
        return self._log.size

    def close(self) -> None:
        """Makes all saves durable and unlocks the directory. Any thread may call it, and more than once."""
        with self._work:
            self._closed = True
            self._work.notify()
        self._files.give_up()
        self._writer.join()

    # -------------------------------------------------------------- the writer thread

    def _write(self) -> None:
        try:
            while True:
                with self._work:
                    self._work.wait_for(lambda: self._pending or self._chores or self._closed)
                    if not (self._pending or self._chores):
                        break
                    chores, self._chores = self._chores, []
                    saves, self._pending = self._pending, []
                    changes, self._changes = self._changes, []
                    ref, self._new_ref = self._new_ref, None
                    begins_log, self._begins_log = self._begins_log, False
                self._files.wait_for_log(self._log.size)
                for chore in chores:
                    chore()
                if not saves:
                    continue
                began = time.monotonic()
                size = self._commit(changes, ref, begins_log)
                self._files.wait_for_log(self._log.size)  # the log may have been lost during the write or the fsync
                self._deliver(lambda saves=saves: _acknowledge(saves))  # type: ignore[misc]
                if self._on_commit is not None:
                    handed = [save.handed_at for save in saves]
                    times = SaveTimes(handed, began, 0.0, self._log.fsync_seconds, begins_log)
                    self._on_commit(len(saves), size, time.monotonic() - began, times)
                self._settle(ref is not None)
            self._files.wait_for_log(self._log.size)
            self._log.fsync()  # the last confirmation
            self.records = self._log.records
        except BaseException as error:
            self._failed = True
            cause = error if isinstance(error, OSError) else OSError(f"{type(error).__name__}: {error}")
            self._deliver(lambda: self._on_failure(cause))
        finally:
            self._release()

    def _probe(self, is_idle: bool, on_missing: Callable[[SnapshotFile, Exception], object]) -> None:
        if is_idle and not self._pending:
            self._log.confirm()  # an fsync with nothing to write need not reach the disk
            self._log.fsync()
        snapshot = self.snapshot
        if snapshot is not None and self._is_lost(snapshot):
            error = wal.corruption(snapshot.path, 0, "it is missing, or has been modified")
            self._deliver(lambda: on_missing(snapshot, error))
        self._is_probing = False

    def _is_lost(self, snapshot: SnapshotFile) -> bool:
        try:
            found = self._files.in_folder("a check of the snapshot", os.stat, snapshot.path)
        except OSError as error:  # any other error says nothing about the file, and the next probe tries again
            return isinstance(error, FileNotFoundError)
        return found.st_size != len(snapshot) or snapshot.modified_ns not in (None, found.st_mtime_ns)

    def _commit(self, changes: list[Change], ref: wal.SnapshotRef | None, begins_log: bool) -> int:
        """Makes `changes` durable. Returns the number of bytes written."""
        if ref is not None:
            self._log.snapshot = ref
        payload = _encode(changes)
        if begins_log:
            with _unless_descriptors_lack():  # the old log takes the record, and the next snapshot begins a new one
                self._log.begin([payload])
                return len(payload)
        return self._log.append(payload)

    def _settle(self, has_old_snapshots: bool) -> None:
        """Cleans up after an fsync: writes the confirmation of the last record, and removes older snapshots.

        No save waits for this.
        """
        self._log.confirm()
        if has_old_snapshots:
            with _unless_descriptors_lack():  # they are removed after the next snapshot
                self._log.remove_other_snapshots(below=self._log.snapshot.number)  # a higher one may be being written

    def _release(self) -> None:
        with self._snapshot_mu:
            self._is_released = True
            self._log.close()

    # -------------------------------------------------------------- opening

    def _records(self) -> Iterator[bytes]:
        """Yields the first records of a new log file: the whole recovered state, split into records of limited size."""
        first = self.last_included_index + 1
        for start in range(0, max(len(self.entries), 1), _ENTRIES_A_RECORD):
            part = self.entries[start : start + _ENTRIES_A_RECORD]
            yield _encode([self._base()._replace(first_index=first + start, entries=part)])

    def _base(self) -> Change:
        return Change(
            self.term, self.voted_for, self.last_included_index, self.last_included_term, 0, [], self.membership
        )

    def _recover(self, least_records: int) -> None:
        records = self._log.recover_all()
        if self._log.records < least_records:
            loss = "is truncated, or an older copy" if records else "is missing"
            raise UsageError(
                f"the node has lost its log, {self._files.path('log')} {loss}: a node that starts without all of it "
                f"may vote twice, or lack what it acknowledged. Put it back; if it is lost, so is the node: see kvraft "
                f"member replace --help"
            )
        self.replay(records, self._files.path)
        if self.snapshot is not None:
            self.snapshot = self._dated(self.snapshot.path, self.snapshot.ref)
            self.snapshot.check()


@contextlib.contextmanager
def _unless_descriptors_lack() -> Iterator[None]:
    """Skips the rest of the block if the process cannot open another file."""
    try:
        yield
    except OSError as error:
        if not lacks_descriptors(error):
            raise


def _acknowledge(saves: list[Save]) -> Any:
    for save in saves:
        save.is_done = True
        for callback in save.callbacks:
            callback()
        save.callbacks.clear()
