"""The journal: every event of a run, typed and in order. Timelines, invariants, hashes and shrinking read nothing else.

    journal.append(Sent(...)) --> listeners (the judge), running hash, chunks in memory --past 16 MB--> a temporary file

Two runs are the same run if their journals' hashes are equal. What servers print or annotate, and the texts of
diagnoses, are in the journal but not in the hash: they may hold addresses and paths.
`at` is nanoseconds of the run's own time since it began. Hosts are named as in `labrpc.base.host_names`.

A journal's file begins with a line that names the format and its version. Frames follow: each is a length of four bytes
(big-endian) and an event in MessagePack. An empty frame ends the file. docs/journal.md lists the events and their
fields. Any change of the fields or of their meaning makes a new version. A reader accepts its own version and earlier
ones.
"""

from __future__ import annotations

import contextlib
import hashlib
import re
import tempfile
from collections.abc import Callable, Iterable, Iterator
from typing import IO, Any, Final, cast, get_args

import msgspec

from labrpc.errors import HarnessError
from labrpc.wire import socket_messages

__all__ = [
    "OUTPUT",
    "UNHASHED",
    "VERSION",
    "Annotated",
    "AnnotationEnded",
    "Applied",
    "Booted",
    "Controlled",
    "Delivered",
    "Dropped",
    "Event",
    "Faulted",
    "Journal",
    "Printed",
    "Reported",
    "Returned",
    "Saved",
    "Saving",
    "Sent",
    "Stopped",
]


class _Event(msgspec.Struct, array_like=True, tag=True, gc=False):
    at: int


class Booted(_Event):
    """A new incarnation of `host` starts. The sizes are those of the raft state and snapshot on its disk, in bytes."""

    host: str
    incarnation: int
    raft_state_size: int
    snapshot_size: int


class Stopped(_Event):
    """An incarnation of `host` ends. `how` is `crash` or `shutdown`."""

    host: str
    incarnation: int
    how: str


class Sent(_Event):
    """`source` sends message number `message`. It is the reply to request `reply_to`, or a request if that is 0."""

    message: int
    reply_to: int
    source: str
    incarnation: int
    target: str
    method: str
    payload: bytes


class Delivered(_Event):
    """Message `message` arrives."""

    message: int


class Dropped(_Event):
    """Message `message` is lost. `reason` says why, in words."""

    message: int
    reason: str  # part of the journal's hash, so never reword a reason; reports translate it for display


class Saving(_Event):
    """`host` hands save `number` to its disk.

    Sizes are in bytes; -1 means that the save has no snapshot. `checksum` is the CRC-32 of raft state and snapshot.
    """

    host: str
    number: int
    raft_state_size: int
    snapshot_size: int
    checksum: int


class Saved(_Event):
    """Save `number` of `host`, and every earlier one, is durable."""

    host: str
    number: int


class Applied(_Event):
    """`host` hands a message, an encoded `ApplyMsg`, to its service."""

    host: str
    payload: bytes


class Controlled(_Event):
    """The test calls method `name` of `host`. `control` numbers the call, and `payload` encodes its arguments."""

    host: str
    control: int
    name: str
    payload: bytes


class Returned(_Event):
    """The test's call number `control` returns. `payload` is the encoded result."""

    host: str
    control: int
    payload: bytes


class Faulted(_Event):
    """A fault begins or ends on the network. `kind` names it."""

    kind: str
    detail: str


class Printed(_Event):
    """`host` printed a line. Not hashed."""

    host: str
    thread: str
    text: str


class Annotated(_Event):
    """`host` put a note on the timeline. Not hashed.

    An `AnnotationEnded` with the same `number` ends the note; number 0 means that none will come. A note that is never
    ended marks an instant, unless `lasts` is set: then it continues to the end of the incarnation.
    """

    host: str
    tag: str
    text: str
    number: int = 0
    lasts: bool = False


class AnnotationEnded(_Event):
    """Annotation `number` of `host`'s current incarnation ends. Not hashed."""

    host: str
    number: int


class Reported(_Event):
    """The harness's diagnosis of `host` ("" for the run as a whole). Not hashed."""

    host: str
    kind: str
    text: str
    site: str
    detail: str


Event = (
    Booted
    | Stopped
    | Sent
    | Delivered
    | Dropped
    | Saving
    | Saved
    | Applied
    | Controlled
    | Returned
    | Faulted
    | Printed
    | Annotated
    | AnnotationEnded
    | Reported
)

OUTPUT = (Printed, Annotated, AnnotationEnded)
"""Events that debugging code adds to a run."""

UNHASHED = (*OUTPUT, Reported)
"""Events that the hash leaves out. Two runs that differ only in these are the same run."""

_UNHASHED = frozenset(UNHASHED)
_SPILL_BYTES = 16 << 20
_HASH_CHUNKS = 4096
_BLOCK_BYTES = 1 << 18
_LENGTH_BYTES = 4

VERSION: Final = 1
"""The version of the file's format, which includes the events."""

_HEADER = b"raftlab-journal %d\n"
_LONGEST_HEADER = 40

_encoder = msgspec.msgpack.Encoder()
_decoder: msgspec.msgpack.Decoder[Any] = msgspec.msgpack.Decoder(Event)


class Journal:
    """An append-only list of events with a running hash and bounded memory.

    Args:
        spill_bytes: bytes of events to keep in memory before they are moved to a temporary file.
    """

    def __init__(self, *, spill_bytes: int = _SPILL_BYTES) -> None:
        self.listeners: list[Callable[[Any], object]] = []
        """Called with each event as it is appended."""
        self._subscribers: dict[type, list[Callable[[Any], object]]] = {kind: [] for kind in get_args(Event)}
        self._spill_bytes = spill_bytes
        self._chunks: list[bytes] = []
        self._chunk_bytes = 0
        self._file: IO[bytes] | None = None
        self._spilled = 0
        """Number of events in the temporary file. The chunks hold the events after them."""
        self._hash = hashlib.blake2b(digest_size=16)
        self._unhashed_yet: list[bytes] = []
        self._count = self._output_count = 0
        self.cut_short = False
        """Whether the journal was read from a file whose end is missing."""

    def __len__(self) -> int:
        return self._count

    @property
    def length_without_output(self) -> int:
        """The number of events, without `OUTPUT`. Whatever steers a run counts these, so that printing cannot."""
        return self._count - self._output_count

    @property
    def kinds(self) -> list[type]:
        """All event classes."""
        return list(self._subscribers)

    def subscribe(self, listener: Callable[[Any], None], kinds: Iterable[type], *, first: bool = False) -> None:
        """Calls `listener` with each event of these `kinds` as it is appended. Subscribers run before `listeners`.

        With `first`, it also runs before earlier subscribers, so it sees an event even if they end the run on it.
        """
        for kind in kinds:
            self._subscribers[kind].insert(0 if first else len(self._subscribers[kind]), listener)

    def append(self, event: Any) -> None:
        kind = type(event)
        data = _encoder.encode(event)
        self._count += 1
        self._chunks.append(data)
        self._chunk_bytes += len(data)
        if kind not in _UNHASHED:
            pending = self._unhashed_yet
            pending.append(data)
            if len(pending) >= _HASH_CHUNKS:
                self._update_hash()
        elif kind is not Reported:
            self._output_count += 1
        if self._chunk_bytes > self._spill_bytes:
            self._spill()
        for listener in self._subscribers[kind]:
            listener(event)
        for listener in self.listeners:
            listener(event)

    def __iter__(self) -> Iterator[Any]:
        for data in self.encoded():
            yield _decoder.decode(data)

    def digest(self) -> str:
        """Returns the hash of the events so far, as 32 hexadecimal digits. `UNHASHED` events are left out."""
        self._update_hash()
        return self._hash.hexdigest()

    def write(self, file: IO[bytes]) -> None:
        """Writes all events to `file`, in the format that `Journal.read` reads."""
        file.write(_HEADER % VERSION)
        file.writelines(map(socket_messages.frame, self.encoded()))
        file.write(socket_messages.frame(b""))

    @classmethod
    def read(cls, file: IO[bytes], *, partial: bool = False) -> Journal:
        """Reads a journal that `write` wrote.

        Args:
            partial: whether to accept a truncated file. The journal then has only the complete events, and `cut_short`
                is set.

        Raises:
            ValueError: the file is not a journal, has a newer version, is damaged or is truncated. The text says after
                how many events.
        """
        journal = cls()
        has_header = _read_header(file)
        while has_header and (data := socket_messages.read(file)) is not None:
            if not data:
                if file.read(1):
                    raise ValueError(f"the journal ends after {len(journal)} events, but its file has extra data")
                return journal
            try:
                journal.append(_decoder.decode(data))
            except (msgspec.MsgspecError, UnicodeDecodeError) as error:
                raise ValueError(f"no journal event after {len(journal)} events: {error}") from None
        if not partial:
            raise ValueError(f"the journal is truncated after {len(journal)} events")
        journal.cut_short = True
        return journal

    def close(self) -> None:
        """Discards the events, and removes the temporary file if there is one."""
        if self._file is not None:
            with contextlib.suppress(OSError):  # the disk is full, and `append` has already reported it
                self._file.close()
            self._file = None
        self._spilled = 0
        self._chunks.clear()

    def encoded(self) -> Iterator[bytes]:
        """Yields the events in order, each encoded in MessagePack."""
        # There may be several readers, and events may be appended and moved to the file between two steps of a reader.
        # So each reader keeps its own event count and file offset, and advances the offset even while it reads events
        # from memory. Bytes in the file never change.
        done = place = 0
        block, begin = b"", 0
        while True:
            if done < self._spilled:
                start = place - begin + _LENGTH_BYTES
                end = start + int.from_bytes(block[start - _LENGTH_BYTES : start], "big")
                if start > len(block) or end > len(block):
                    file = cast(IO[bytes], self._file)
                    file.seek(place)
                    head = file.read(_LENGTH_BYTES)
                    size = int.from_bytes(head, "big")
                    block, begin = head + file.read(max(size, _BLOCK_BYTES)), place
                    start, end = _LENGTH_BYTES, _LENGTH_BYTES + size
                data = block[start:end]
            elif done - self._spilled < len(self._chunks):
                data = self._chunks[done - self._spilled]
            else:
                return
            done += 1
            place += _LENGTH_BYTES + len(data)
            yield data

    def _update_hash(self) -> None:
        self._hash.update(b"".join(self._unhashed_yet))
        self._unhashed_yet.clear()

    def _spill(self) -> None:
        """Moves the events in memory to a temporary file.

        Raises:
            HarnessError: the file cannot be written.
        """
        for data in self._unhashed_yet:  # one by one: joined, large events would need their memory twice
            self._hash.update(data)
        self._unhashed_yet.clear()
        try:
            if self._file is None:
                self._file = tempfile.TemporaryFile(prefix="raftlab-journal-")  # noqa: SIM115  # closed in close()
            self._file.seek(0, 2)
            self._file.writelines(map(socket_messages.frame, self._chunks))
            self._file.flush()
        except OSError as error:
            raise HarnessError(
                f"the run's journal cannot be written to a temporary file: {error}; "
                "set TMPDIR to a folder with more room"
            ) from None
        self._spilled += len(self._chunks)
        self._chunks.clear()
        self._chunk_bytes = 0


def _read_header(file: IO[bytes]) -> bool:
    """Reads the header line of a journal file. Returns False if the file ends inside the header.

    Raises:
        ValueError: the line is not a journal's header, or its version is newer than this code.
    """
    line = file.readline(_LONGEST_HEADER)
    found = re.fullmatch(rb"raftlab-journal ([1-9]\d*)\n", line)
    if found is None:
        if re.fullmatch(rb"raftlab-journal( [1-9]?\d*)?", line) or b"raftlab-journal".startswith(line):
            return False
        raise ValueError(f"not a journal: it begins with {line[:20]!r}, and not with {(_HEADER % VERSION).strip()!r}")
    if int(found[1]) > VERSION:
        raise ValueError(
            f"the journal has format version {int(found[1])}; this raftlab reads up to version {VERSION}: update it"
        )
    return True
