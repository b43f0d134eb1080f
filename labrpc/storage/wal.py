"""The format of the write-ahead log: how records are written, and what is recovered from a damaged or truncated log.

    log     header | state 1 | state 2 | ... | state n | confirmation of n, perhaps
    header  magic 8 | version 4 | stamp 16 | CRC 4
    record  magic 4 | kind 1 | zeros 3 | sequence 8 | payload length 8 | payload CRC 4 | head CRC 4 | payload
    payload snapshot number 8, length 8, CRC 4 | raft state              (integers little-endian; CRC is CRC-32)

In the log of a `DiskPersister` each record holds the whole state, so `recover` reads the last good one. In other logs
each record holds only a change, so `recover_all` reads all records. The writer follows two rules:

1. No byte of a record is written before the previous record is durable.
2. When a record is durable, a confirmation is written behind it. The next record overwrites the confirmation.

So valid data after a record proves that the record was durable. Recovery uses this to tell a torn write from damage:

    state 7 | bad          | end of file       8 was being written when the power failed, so not acknowledged: drop it
    state 7 | bad          | head of state 9   8 was durable and is damaged: refuse
    state 7 | bad          | confirmation of 8 8 was durable and is damaged: refuse
    state 7 | confirmation | bad               8 was being written, and a later part reached the disk first: drop it

One case cannot be detected. If the last record is damaged and its confirmation is missing or damaged too, the record
looks as if it had been cut short. So does a log whose end was cut off later.

A head's CRC covers the log's random stamp and the record's offset. So neither the remains of another log on the disk
nor a payload that quotes a log can be mistaken for a record.

This module does no I/O.
"""

from __future__ import annotations

import struct
import zlib
from collections import deque
from collections.abc import Iterator
from typing import NamedTuple

from labrpc.errors import HarnessError, UsageError

VERSION = 1
STAMP_SIZE = 16

_LOG_MAGIC = b"raftlab\n"
_RECORD_MAGIC = b"\xf5rec"
_HEADER = struct.Struct("<8sI16s")
_HEAD = struct.Struct("<4sB3xQQI")
_REF = struct.Struct("<QQI")
_CRC = struct.Struct("<I")
_STATE, _CONFIRMATION = 1, 2

HEADER_SIZE = _HEADER.size + _CRC.size
_HEAD_SIZE = _HEAD.size + _CRC.size
RECORD_OVERHEAD = _HEAD_SIZE + _REF.size
"""The size in bytes of a state record, not counting its raft state."""


class DiskCorruption(HarnessError):
    """Durable data is damaged or gone. The text names the file, the byte offset and what to do."""


class SnapshotRef(NamedTuple):
    """The snapshot file that belongs to a raft state. Number 0 means that the snapshot is b"" and has no file."""

    number: int
    length: int
    crc: int


class Recovered(NamedTuple):
    sequence: int
    snapshot: SnapshotRef
    raft_state: bytes
    dropped: int
    """How many bytes follow the last good record. They belong to a record that never became durable."""


class _Head(NamedTuple):
    kind: int
    sequence: int
    length: int
    crc: int


# ------------------------------------------------------------------ writing


def header(stamp: bytes) -> bytes:
    """Returns the header of a new log. `stamp` must be random, and different for each log."""
    start = _HEADER.pack(_LOG_MAGIC, VERSION, stamp)
    return start + _CRC.pack(zlib.crc32(start))


def state_record(
    stamp: bytes, offset: int, sequence: int, snapshot: SnapshotRef, raft_state: bytes
) -> tuple[bytes, bytes]:
    """Returns the record to write at `offset`. It comes in two parts, so that a large raft state is not copied."""
    ref = _REF.pack(*snapshot)
    crc = zlib.crc32(raft_state, zlib.crc32(ref))
    return _head(stamp, offset, _Head(_STATE, sequence, len(ref) + len(raft_state), crc)) + ref, raft_state


def confirmation(stamp: bytes, offset: int, sequence: int) -> bytes:
    """Returns the confirmation to write at `offset`, right behind state record `sequence`, once that record is durable.

    A confirmation is shorter than any state record, so the next record overwrites all of it.
    """
    return _head(stamp, offset, _Head(_CONFIRMATION, sequence, 0, 0))


def _head(stamp: bytes, offset: int, head: _Head) -> bytes:
    start = _HEAD.pack(_RECORD_MAGIC, *head)
    return start + _CRC.pack(_head_crc(stamp, offset, start))


def _head_crc(stamp: bytes, offset: int, start: bytes) -> int:
    return zlib.crc32(start, zlib.crc32(stamp + offset.to_bytes(8, "little")))


# ------------------------------------------------------------------ reading


def recover(log: bytes, name: str = "log") -> Recovered:
    """Returns the last good record in `log`, which is the contents of the file `name`.

    Raises:
        UsageError: the log has another version of this format.
        DiskCorruption: a durable record is damaged.
    """
    return deque(_replay(log, name), maxlen=1)[0]


def recover_all(log: bytes, name: str = "log") -> list[Recovered]:
    """Like `recover`, but returns every good record, in order. Use it for logs whose records are incremental.

    Raises:
        UsageError, DiskCorruption: as `recover`.
    """
    return list(_replay(log, name))


def _replay(log: bytes, name: str) -> Iterator[Recovered]:
    """Yields the good records in order; there is always at least one. Only the last has a `dropped` other than 0."""
    stamp = _stamp(log, name)
    begin, last = HEADER_SIZE, _state_at(log, stamp, HEADER_SIZE)
    if last is None:  # a log gets its name once its first record is durable
        raise corruption(name, HEADER_SIZE, "the first record is bad")
    while True:
        end = begin + _HEAD_SIZE + last.length
        following = _state_at(log, stamp, end)
        if following is None or following.sequence != last.sequence + 1:
            break
        yield _recovered(log, begin, end, last, 0)
        begin, last = end, following
    for offset, later in _heads(log, stamp, end):
        own = later.kind == _CONFIRMATION and later.sequence == last.sequence
        cut_short = later.kind == _STATE and later.sequence == last.sequence + 1
        if offset > end or not (own or cut_short):
            raise corruption(name, end, f"a bad record, which the record at byte {offset} proves was durable")
    confirmed = _head_at(log, stamp, end)
    good = end + (_HEAD_SIZE if confirmed and confirmed.kind == _CONFIRMATION else 0)
    yield _recovered(log, begin, end, last, len(log) - good)


def _recovered(log: bytes, begin: int, end: int, head: _Head, dropped: int) -> Recovered:
    payload = begin + _HEAD_SIZE
    ref = SnapshotRef(*_REF.unpack_from(log, payload))
    return Recovered(head.sequence, ref, log[payload + _REF.size : end], dropped)


def corruption(name: str, offset: int, what: str) -> DiskCorruption:
    return DiskCorruption(
        f"{name} is damaged at byte {offset}: {what}; nothing was changed. Restore what this server last saved, "
        f"or put a new server in its place: one that starts again from an older or an empty state "
        f"may vote twice or lose entries that it acknowledged"
    )


def _stamp(log: bytes, name: str) -> bytes:
    if len(log) < HEADER_SIZE:
        raise corruption(name, len(log), f"it ends inside the header of {HEADER_SIZE} bytes")
    magic, version, stamp = _HEADER.unpack_from(log)
    if magic != _LOG_MAGIC or _CRC.unpack_from(log, _HEADER.size)[0] != zlib.crc32(log[: _HEADER.size]):
        raise corruption(name, 0, "the header is bad, or this is not a DiskPersister's log")
    if version != VERSION:  # the header's layout is the same in all versions
        raise UsageError(f"{name} has format version {version}; this program reads and writes version {VERSION}")
    return bytes(stamp)


def _head_at(log: bytes, stamp: bytes, offset: int) -> _Head | None:
    if offset + _HEAD_SIZE > len(log):
        return None
    crc_at = offset + _HEAD.size
    magic, *fields = _HEAD.unpack_from(log, offset)
    if magic != _RECORD_MAGIC or _CRC.unpack_from(log, crc_at)[0] != _head_crc(stamp, offset, log[offset:crc_at]):
        return None
    return _Head(*fields)


def _state_at(log: bytes, stamp: bytes, offset: int) -> _Head | None:
    """Returns the head of the state record at `offset`, or None if no intact state record starts there."""
    head = _head_at(log, stamp, offset)
    if head is None or head.kind != _STATE:
        return None
    begin = offset + _HEAD_SIZE
    payload = memoryview(log)[begin : begin + head.length]
    return head if len(payload) == head.length and zlib.crc32(payload) == head.crc else None


def _heads(log: bytes, stamp: bytes, start: int) -> Iterator[tuple[int, _Head]]:
    """Yields (offset, head) for each valid record head from `start` on, whatever its alignment."""
    offset = log.find(_RECORD_MAGIC, start)
    while offset >= 0:
        if head := _head_at(log, stamp, offset):
            yield offset, head
        offset = log.find(_RECORD_MAGIC, offset + 1)
