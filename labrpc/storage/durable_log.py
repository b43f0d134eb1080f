"""Stores a log and its snapshots in a directory, so that they survive any crash.

    lock          held while the directory is open; never removed
    format        names the format; written at the first opening, so that a lost log is not mistaken for a fresh start
    log           records, oldest first (`labrpc.storage.wal`)
    snapshot-12   a snapshot; the log's last record refers to the current one
    *.tmp         a file being written; it gets its name once it is durable

Every opening writes a new log: log.tmp, fsync, rename over log, fsync the directory. So a process appends only to a log
that it began itself, and it has seen every earlier byte of that log become durable. It never builds on a torn write, or
on data that a failed fsync of an earlier process left in doubt.

This assumes that fsync does not lie, that a rename is atomic, and that a write never damages durable bytes next to it,
even if the power fails.
"""

from __future__ import annotations

import contextlib
import os
import re
import time
import zlib
from collections.abc import Iterable, Iterator

from labrpc.errors import UsageError
from labrpc.storage import wal
from labrpc.storage.files import LOST_AND_FOUND, Files, OpenFile

NO_SNAPSHOT = wal.SnapshotRef(0, 0, 0)

_LOCK, _FORMAT, _LOG = "lock", "format", "log"
_TEMPORARY = re.compile(r"(log|format|snapshot-\d+)\.tmp")
_SNAPSHOT = re.compile(r"snapshot-(\d+)")


class DurableLog:
    """A log and its snapshots in the directory `files`. Call `recover` or `recover_all`, then `start`, before writing.

    After an OSError only `close` may be called, because it is unknown which bytes are durable. The exception is a lack
    of descriptors in `begin` or `remove_other_snapshots`, which leaves the log as it was.

    Args:
        files: the directory. This object closes it, even if opening fails.
        owner: the name of the class that owns the directory, for error messages.
        format_text: the contents of the file `format`.

    Attributes:
        snapshot: the current snapshot, to which the next record will refer.
        size: the log's size in bytes.
        fsync_seconds: how long the last fsync took.

    Raises:
        UsageError: another process has the directory open, or it holds something else or another version.
        wal.DiskCorruption: the log is gone. Nothing was changed.
        OSError: the file system failed.
    """

    def __init__(self, files: Files, *, owner: str, format_text: bytes) -> None:
        self.snapshot = NO_SNAPSHOT
        self.size = 0
        self.fsync_seconds = 0.0
        self._files = files
        self._format_text = format_text
        self._next = 0
        """The number of the next record."""
        self._stamp = b""
        """Random bytes that identify this log. They are part of the checksum of each record's head."""
        self._log: OpenFile | None = None
        try:
            files.lock(_LOCK)
            self._names = set(files.list()) - {LOST_AND_FOUND}
            self._check_names(owner)
        except BaseException:
            files.close()
            raise

    def _check_names(self, owner: str) -> None:
        files, names = self._files, self._names
        if _FORMAT in names and (text := files.read(_FORMAT)) != self._format_text:
            raise UsageError(
                f"{files.path(_FORMAT)} says {text[:80]!r}, not {self._format_text!r}: "
                f"the directory is of another format or damaged; nothing was changed, choose another directory"
            )
        if _LOG in names:
            return
        if lost := sorted(name for name in names if name == _FORMAT or _SNAPSHOT.fullmatch(name)):
            raise wal.corruption(files.path(_LOG), 0, f"it is missing, though {lost[0]} is there")
        if foreign := sorted(name for name in names if name != _LOCK and not _TEMPORARY.fullmatch(name)):
            raise UsageError(
                f"{files.path('')} is not a {owner}'s data directory (it contains {foreign[0]}, but no log); choose "
                "an empty directory"
            )

    # -------------------------------------------------------------- opening

    def recover(self) -> wal.Recovered | None:
        """Returns the last record, or None if the directory is new.

        Raises:
            UsageError, wal.DiskCorruption, OSError: as for the class. Nothing was changed.
        """
        if _LOG not in self._names:
            return None
        last = wal.recover(self._files.read(_LOG), self._files.path(_LOG))
        self._next, self.snapshot = last.sequence + 1, last.snapshot
        return last

    def recover_all(self) -> list[wal.Recovered]:
        """Like `recover`, but returns all records, oldest first."""
        if _LOG not in self._names:
            return []
        records = wal.recover_all(self._files.read(_LOG), self._files.path(_LOG))
        self._next, self.snapshot = records[-1].sequence + 1, records[-1].snapshot
        return records

    def start(self, payloads: Iterable[bytes]) -> None:
        """Begins a new log with `payloads`, and removes temporary files and old snapshots. Raises: OSError."""
        for name in sorted(filter(_TEMPORARY.fullmatch, self._names)):
            self._files.unlink(name)
        self.begin(payloads)
        if _FORMAT not in self._names:  # after the log, so that a format without a log means a lost log
            self._write_durably(_FORMAT, self._format_text).close()
        # This must come last: until now a crash could have brought back a record that refers to an older snapshot.
        self.remove_other_snapshots()

    # -------------------------------------------------------------- writing

    def begin(self, payloads: Iterable[bytes]) -> None:
        """Durably replaces the log with a new one that has one record for each of `payloads`. Raises: OSError."""
        old_stamp, old_next = self._stamp, self._next
        self._stamp = os.urandom(wal.STAMP_SIZE)
        parts = [wal.header(self._stamp)]
        end = len(parts[0])
        for payload in payloads:
            record = self._next_record(end, payload)
            parts += record
            end += sum(map(len, record))
        try:
            old, self._log = self._log, self._write_durably(_LOG, *parts)
        except OSError:
            self._stamp, self._next = old_stamp, old_next
            raise
        self.size = end
        if old is not None:
            old.close()

    def append(self, payload: bytes) -> int:
        """Durably appends one record. Returns the record's size in bytes. Raises: OSError."""
        assert self._log is not None
        record = self._next_record(self.size, payload)
        self._log.write(self.size, *record)
        self.fsync()
        size = sum(map(len, record))
        self.size += size
        return size

    def _next_record(self, offset: int, payload: bytes) -> tuple[bytes, bytes]:
        number = self._next
        self._next += 1
        return wal.state_record(self._stamp, offset, number, self.snapshot, payload)

    def confirm(self) -> None:
        """Writes a confirmation that the last record is durable, without syncing the confirmation. Raises: OSError."""
        assert self._log is not None
        self._log.write(self.size, wal.confirmation(self._stamp, self.size, self._next - 1))

    def fsync(self) -> None:
        """Makes everything written to the log durable. Raises: OSError."""
        assert self._log is not None
        self._fsync(self._log)

    def _fsync(self, file: OpenFile) -> None:
        began = time.monotonic()
        file.fsync()
        self.fsync_seconds = time.monotonic() - began

    @property
    def records(self) -> int:
        """How many records have been written to this log and to those that it replaced."""
        return self._next

    @property
    def newest_snapshot(self) -> int:
        """The highest snapshot number. It covers the current snapshot and all snapshot files found on opening."""
        numbers = [int(match[1]) for name in self._names if (match := _SNAPSHOT.fullmatch(name))]
        return max([self.snapshot.number, *numbers])

    def write_snapshot(self, contents: bytes) -> None:
        """Durably writes a snapshot and makes it the current one, to which the next record refers. Raises: OSError."""
        number = self._next
        self._write_durably(snapshot_name(number), contents).close()
        self.snapshot = wal.SnapshotRef(number, len(contents), zlib.crc32(contents))

    def remove_other_snapshots(self, *, below: int | None = None) -> None:
        """Removes all snapshots but the current one. With `below`, removes only lower numbers. Raises: OSError."""
        for name in sorted(self._files.list()):
            match = _SNAPSHOT.fullmatch(name)
            if match and int(match[1]) != self.snapshot.number and (below is None or int(match[1]) < below):
                self._files.unlink(name)

    def _write_durably(self, name: str, *parts: bytes) -> OpenFile:
        """Atomically and durably replaces file `name` with one that holds `parts`. Returns the new file, still open."""
        temporary = f"{name}.tmp"
        file = self._files.create(temporary)
        try:
            file.write(0, *parts)
            self._fsync(file)
            self._files.rename(temporary, name)
            self._files.fsync_directory()
        except BaseException as error:
            file.close()
            if isinstance(error, OSError):  # on a full disk, the file would occupy the last free space
                with contextlib.suppress(OSError):
                    self._files.unlink(temporary)
            raise
        return file

    def close(self) -> None:
        """Closes the log without syncing it, and unlocks the directory."""
        log, self._log = self._log, None
        try:
            if log is not None:
                log.close()
        finally:
            self._files.close()


def snapshot_name(number: int) -> str:
    return f"snapshot-{number}"


def checked_snapshot(path: str, ref: wal.SnapshotRef, pieces: Iterable[bytes]) -> Iterator[bytes]:
    """Yields the `pieces` read from the snapshot file at `path`, then checks their length and CRC against `ref`.

    Raises:
        wal.DiskCorruption: the file is missing, or does not match `ref`.
    """
    length = crc = 0
    try:
        for piece in pieces:
            length += len(piece)
            crc = zlib.crc32(piece, crc)
            yield piece
    except FileNotFoundError:
        raise wal.corruption(path, 0, "it is missing, though the last record refers to it") from None
    if length != ref.length:
        raise wal.corruption(path, min(length, ref.length), f"it has {length} bytes, its record says {ref.length}")
    if crc != ref.crc:
        raise wal.corruption(path, 0, f"somewhere in its {length} bytes, as its checksum differs from the log's")
