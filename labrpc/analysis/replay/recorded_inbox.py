"""Records one host's part of a run in a file, and replays that host alone from the file.

    run --RecordingMachines--> steps: (now, limit, inbox) and (effects, clock, wake) --> server-2.inbox
    server-2.inbox --replay_alone--> a fresh host, the same inboxes --> the same effects, or the first that differs

A host is a deterministic machine, so its inbox is all that a replay needs: no network, no judge and no other server.
The comparison leaves out output, annotations and diagnoses, since they have no influence on a run.

The file begins with a line of JSON (see `InboxHead`). Frames follow, each of which is a length of four bytes
(big-endian) and a record in MessagePack. An empty frame ends the file. Any change of the format needs a new `VERSION`.
"""

from __future__ import annotations

import hashlib
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO, Any, NamedTuple

import msgspec

from labrpc.base.project import Project
from labrpc.errors import UsageError
from labrpc.storage.files import replacing
from labrpc.virtual import interpreter_state, recursion_limit
from labrpc.virtual.step_machine import Step, StepMachine, StepMachines
from labrpc.wire import frames, socket_messages

FORMAT = "raftlab-inbox"
VERSION = 1

_LONGEST_HEAD = 1 << 16

_COMPARED_EFFECTS = (
    frames.Call,
    frames.Answer,
    frames.Save,
    frames.Saved,
    frames.DiskChange,
    frames.Apply,
    frames.ControlResult,
    frames.Packet,
)


_MOST_SAVED = 1024
"""The longest save, in bytes, that the file stores in full. For a longer one it stores the size and a digest.

This keeps the file small, since a server saves its whole log again and again.
"""

_DIGEST = b"raftlab-digest "


class _Record(msgspec.Struct, array_like=True, tag=True, gc=False):
    incarnation: int


class Born(_Record):
    settings: frames.HostSettings


class Stepped(_Record):
    """Records a step: the host got `inbox` at `now` ns and produced `effects`. See `Step` for the other fields.

    Long saves among the effects are replaced by digests.
    """

    now: int
    limit: int
    inbox: list[frames.InboxItem]
    effects: list[frames.Effect]
    clock: int
    wake: int | None


class Ended(_Record):
    """Records that the incarnation ended, when its own clock showed `at` ns."""

    at: int


class InboxHead(msgspec.Struct, kw_only=True, frozen=True):
    """The header in the file's first line, which identifies the recorded host and its run.

    Attributes:
        world: the options that determine the run, apart from the test and the seed.
        python: the Python version, since versions count nested calls differently.
        project: the project under test, or None for a solution of the lab.
        old_timing: is ignored. Stored inboxes have this field.
    """

    format: str = FORMAT
    version: int = VERSION
    test: str
    seed: int
    host: str
    world: str
    python: str
    project: Project | None = None
    old_timing: bool = False


class Inbox(NamedTuple):
    head: InboxHead
    records: list[Born | Stepped | Ended]

    @classmethod
    def load(cls, path: Path) -> Inbox:
        """Reads the file that `RecordingMachines.save` wrote.

        Raises:
            UsageError: the file cannot be read, is not a recorded inbox, is damaged or cut short, or has a newer
                version.
        """
        try:
            with path.open("rb") as file:
                head = _read_head(path, file)
                return cls(head, list(_read_records(path, file)))
        except OSError as error:
            raise UsageError(f"{path}: {error.strerror or error}") from None


def this_python() -> str:
    """Returns the part of Python's version that influences a run, such as "3.15"."""
    return f"{sys.version_info.major}.{sys.version_info.minor}"


_encode = msgspec.msgpack.Encoder().encode
_decode: Any = msgspec.msgpack.Decoder(Born | Stepped | Ended).decode


def _read_head(path: Path, file: IO[bytes]) -> InboxHead:
    line = file.readline(_LONGEST_HEAD)
    try:
        found = msgspec.json.decode(line)
    except msgspec.MsgspecError, UnicodeDecodeError:
        found = None
    if not isinstance(found, dict) or found.get("format") != FORMAT:
        raise UsageError(f"{path} is not a recorded inbox: its first line does not name the format {FORMAT}")
    version = found.get("version")
    if type(version) is not int or version > VERSION:
        raise UsageError(f"{path} has format version {version}; this raftlab reads up to version {VERSION}")
    try:
        return msgspec.convert(found, InboxHead)
    except msgspec.ValidationError as error:
        raise UsageError(f"{path} has a damaged first line: {error}") from None


def _read_records(path: Path, file: IO[bytes]) -> Iterator[Born | Stepped | Ended]:
    count = 0
    while (data := socket_messages.read(file)) is not None:
        if not data:
            if file.read(1):
                raise UsageError(f"{path} has extra data after its {count} records")
            return
        try:
            yield _decode(data)
        except (msgspec.MsgspecError, UnicodeDecodeError) as error:
            raise UsageError(f"{path} has no record after {count} records: {error}") from None
        count += 1
    raise UsageError(f"{path} is truncated after {count} records")


# ------------------------------------------------------------------ recording


def size_of(saved: bytes) -> int:
    """Returns the original size of a save in bytes.

    `saved` is the save's contents, or the digest that replaced them.
    """
    return int(saved.split()[1]) if saved.startswith(_DIGEST) else len(saved)


def _with_digests(effect: frames.Effect) -> frames.Effect:
    if not isinstance(effect, frames.Save):
        return effect
    snapshot = None if effect.snapshot is None else _digest(effect.snapshot)
    return frames.Save(effect.at, effect.number, _digest(effect.raft_state), snapshot)


def _digest(data: bytes) -> bytes:
    if len(data) <= _MOST_SAVED:
        return data
    return b"%s%d %s" % (_DIGEST, len(data), hashlib.blake2b(data, digest_size=16).hexdigest().encode())


class RecordingMachines:
    """Wraps the machine factory `inner`, and records the inboxes and effects of the host called `name`."""

    def __init__(self, inner: StepMachines, name: str) -> None:
        self._inner = inner
        self._name = name
        self.records: list[bytes] = []

    def create(self, settings: frames.HostSettings) -> StepMachine:
        machine = self._inner.create(settings)
        if settings.name != self._name or settings.incarnation == 0:  # 0 is the judge's host, which is not in the run
            return machine
        self.records.append(_encode(Born(settings.incarnation, settings)))
        return _RecordedMachine(machine, settings.incarnation, self.records)

    def close(self) -> None:
        self._inner.close()

    def save(self, path: Path, head: InboxHead) -> None:
        """Writes the file, and creates its folder if necessary.

        Raises:
            OSError: the file cannot be written.
        """
        path.parent.mkdir(parents=True, exist_ok=True)
        with replacing(path) as temporary, temporary.open("wb") as file:
            file.write(msgspec.json.encode(head) + b"\n")
            file.writelines(map(socket_messages.frame, (*self.records, b"")))


class _RecordedMachine:
    def __init__(self, inner: StepMachine, incarnation: int, records: list[bytes]) -> None:
        self._inner = inner
        self._incarnation = incarnation
        self._records = records
        self._clock = 0

    def step(self, now: int, limit: int, inbox: list[frames.InboxItem]) -> Step:
        with recursion_limit.deeper(1):
            step = self._inner.step(now, limit, inbox)
        self._clock = step.clock
        effects = [_with_digests(effect) for effect in step.effects if type(effect) is not frames.Busy]
        self._records.append(_encode(Stepped(self._incarnation, now, limit, inbox, effects, step.clock, step.wake)))
        return step

    def collect(self) -> None:
        self._inner.collect()

    def end(self) -> None:
        self._records.append(_encode(Ended(self._incarnation, self._clock)))
        self._inner.end()

    @property
    def interrupted(self) -> bool:
        return bool(self._inner.interrupted)  # type: ignore[attr-defined]

    @interrupted.setter
    def interrupted(self, value: bool) -> None:
        self._inner.interrupted = value  # type: ignore[attr-defined]


# ------------------------------------------------------------------ replaying


class Difference(NamedTuple):
    """The first effect at which a replayed host differs from the recorded one.

    Attributes:
        at: the time of the effect, in ns.
        was: the effect of the recorded host, or None if it had no further effect.
        now: the effect of the replayed host, or None if it had no further effect.

    If the effects of a step are equal but its `clock` or `wake` is not, `was` and `now` are the whole `Step`.
    """

    at: int
    was: frames.Effect | Step | None
    now: frames.Effect | Step | None


class Lived(NamedTuple):
    """The result of replaying one record: the new effects, and their first difference from the recorded ones."""

    record: Born | Stepped | Ended
    effects: list[frames.Effect]
    difference: Difference | None


def replay_alone(
    inbox: Inbox, create: Callable[[frames.HostSettings], StepMachine], *, until_ns: int | None = None
) -> Iterator[Lived]:
    """Feeds the recorded inboxes to a new host, and yields the result for each record.

    Stops at the first difference, because the later inboxes no longer fit what the host has done.

    Args:
        create: makes the machine for one incarnation.
        until_ns: leaves out steps that begin later than this.
    """
    machines: dict[int, StepMachine] = {}
    interpreter_state.enter()
    try:
        for record in inbox.records:
            if isinstance(record, Born):
                machines[record.incarnation] = create(record.settings)
                yield Lived(record, [], None)
            elif isinstance(record, Ended):
                machines.pop(record.incarnation).end()
                yield Lived(record, [], None)
            elif until_ns is not None and record.now > until_ns:
                return
            else:
                limit = recursion_limit.allow(0)
                try:
                    step = machines[record.incarnation].step(record.now, record.limit, record.inbox)
                finally:
                    sys.setrecursionlimit(limit)
                difference = _compare(record, step)
                yield Lived(record, step.effects, difference)
                if difference is not None:
                    return
    finally:
        for machine in machines.values():
            machine.end()
        interpreter_state.leave()


def _compare(record: Stepped, step: Step) -> Difference | None:
    was = [effect for effect in record.effects if isinstance(effect, _COMPARED_EFFECTS)]
    now = [_with_digests(effect) for effect in step.effects if isinstance(effect, _COMPARED_EFFECTS)]
    for before, after in zip(was, now, strict=False):
        if before != after and not _is_reworded(before, after):
            return Difference(min(before.at, after.at), before, after)
    if len(was) != len(now):
        missing = was[len(now)] if len(was) > len(now) else None
        new = now[len(was)] if len(now) > len(was) else None
        return Difference((missing or new).at, missing, new)  # type: ignore[union-attr]
    recorded = Step(record.effects, record.clock, record.wake)
    if (recorded.clock, recorded.wake) != (step.clock, step.wake):
        return Difference(record.now, recorded, step)
    return None


def _is_reworded(before: frames.Effect, after: frames.Effect) -> bool:
    """Whether both refuse the same request. The release that has made the recording may have used other words."""
    if not (isinstance(before, frames.Answer) and isinstance(after, frames.Answer)):
        return False
    return bool(before.error and after.error) and (before.at, before.call) == (after.at, after.call)
