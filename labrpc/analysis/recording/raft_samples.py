"""Samples the fields of a Raft while it runs, without knowing what they mean and without running its code.

A sample is due before everything that the server sends, saves or applies, and after each step of its host. Which
fields are the role, the term and the log is decided after the run, in `tester.report.state`.
"""

from __future__ import annotations

import enum
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from itertools import groupby
from operator import attrgetter
from types import MemberDescriptorType
from typing import Any, NamedTuple

from labrpc.analysis.recording.plain_values import MAPPING, OBJECT, PLAIN, SEQUENCE, PlainValues
from labrpc.wire.codec import encode

Scalar = int | str | None

_SCALARS = frozenset({bool, int, str, type(None)})
_ROLE_WORD = re.compile(r"<?_*(?:state|role)?_?(follower|candidate|leader)_?(?:state|role)?>?", re.IGNORECASE)
_DEEPEST = 3
_SEARCHED_ENTRIES = 40
"""A command is looked for among this many of a list's last entries."""
_MOST_SAMPLES = 20_000
"""This bounds the memory for one incarnation."""
_MOST_READ_ENTRIES = 10_000_000
"""This bounds the time in the same way. Each sample reads the whole log, which may keep growing."""


class EntryList(NamedTuple):
    """A list that may be the log, because it is empty or each of its items has a term.

    Attributes:
        runs: the terms in order, as (term, number of consecutive entries).
        head: the `id` of the first item, which changes when the front of the list is cut off. 0 if there is none.
    """

    runs: tuple[tuple[int, int], ...] = ()
    head: int = 0


@dataclass(slots=True)
class Sample:
    """A Raft's fields from `at` ns on. Their keys are paths from the `Raft` object, such as "log.base".

    Attributes:
        order: the number of the journal's latest event at that time.
        fields: an enum member or a sentinel is given by its name, and an object by its class, as in "<Leader>".
        is_calm: whether the fields have been like this while no thread was interrupted. Otherwise a thread may be
            between two assignments that belong together.
    """

    at: int
    order: int
    fields: dict[str, Scalar]
    lists: dict[str, EntryList]
    has_snapshot: bool
    is_calm: bool


class Anchor(NamedTuple):
    """The server has stated the index of a command, which was in the list `path` at position `index - offset`.

    `source` is "start", "sent" or "applied".
    """

    source: str
    path: str
    offset: int
    sample: Sample


def role_named(value: Scalar) -> str:
    """Returns "F", "C" or "L" if `value` is a role's name, such as "leader" or "STATE_LEADER". Otherwise returns ""."""
    match = _ROLE_WORD.fullmatch(value) if isinstance(value, str) else None
    return match[1][0].upper() if match else ""


class RaftSampler:
    """The samples of one incarnation of `host`.

    Args:
        namespaces: the variables of Raft's modules and classes, which may have constants such as `LEADER = 2`.
    """

    def __init__(self, host: str, values: PlainValues, namespaces: Iterable[Mapping[str, object]] = ()) -> None:
        self.host = host
        self.samples: list[Sample] = []
        self.anchors: list[Anchor] = []
        self.has_snapshot = False
        self.has_given_up = False
        """Whether a limit on memory or time has ended the sampling."""
        self.role_by_constant: dict[Scalar, str] = {}
        for namespace in namespaces:
            for name, value in namespace.items():
                if (type(value) is int or type(value) is str) and (role := role_named(name)):
                    self.role_by_constant[value] = role
        self._values = values
        self._anchored_lists: dict[str, dict[str, EntryList]] = {}
        """The lists at the latest anchor of each source. Another anchor in the same lists would add nothing."""
        self._read_entries = 0

    @property
    def is_calm(self) -> bool:
        """Whether the last sample is calm; see `Sample`."""
        return bool(self.samples) and self.samples[-1].is_calm

    def take(self, raft: object, at: int, order: int, *, is_calm: bool) -> None:
        """Adds a sample if anything has changed."""
        self.has_given_up |= len(self.samples) >= _MOST_SAMPLES or self._read_entries >= _MOST_READ_ENTRIES
        if self.has_given_up:
            return
        sample = Sample(at, order, {}, {}, self.has_snapshot, is_calm)
        self._fill(sample, raft)
        if self.samples and _are_alike(self.samples[-1], sample):
            self.keep(is_calm=is_calm)
        else:
            self.samples.append(sample)

    def _fill(self, sample: Sample, raft: object) -> dict[str, list[Any]]:
        """Reads `raft` into `sample`. Returns the lists that may be the log, by their paths."""
        walk = _Walk(self._values, sample)
        walk.visit(raft)
        self._read_entries += sum(map(len, walk.entries_by_path.values()))
        return walk.entries_by_path

    def keep(self, *, is_calm: bool) -> None:
        """Notes that the last sample still holds."""
        self.samples[-1].is_calm |= is_calm

    def stop(self, at: int, order: int) -> None:
        """Ends the incarnation with an empty sample. A host computes a whole step at once, so it may be past `at`."""
        while self.samples and self.samples[-1].at > at:
            self.samples.pop()
        self.samples.append(Sample(at, order, {}, {}, has_snapshot=False, is_calm=True))

    def anchor_message(self, raft: object, message: object) -> None:
        """Anchors the command of an `ApplyMsg`, or the last one of an AppendEntries request."""
        match _slots(self._values, message):
            case {"command_valid": True, "command_index": int(index), "command": command}:
                self.anchor(raft, "applied", index, command)
            case {"prev_log_index": int(previous), "entries": entries} if type(entries) in (list, tuple) and entries:
                command = _slots(self._values, entries[-1]).get("command")
                self.anchor(raft, "sent", previous + len(entries), command)

    def anchor(self, raft: object, source: str, index: int, command: object) -> None:
        """Notes where each list has `command`, to which the server has just given `index`."""
        if command is None or not self.samples or self.has_given_up:
            return
        if self._anchored_lists.get(source) == self.samples[-1].lists and source != "start":
            return
        sample = Sample(0, 0, {}, {}, self.has_snapshot, is_calm=False)
        entries_by_path = self._fill(sample, raft)
        self._anchored_lists[source] = sample.lists
        for path, entries in entries_by_path.items():
            recent_positions = range(len(entries))[-_SEARCHED_ENTRIES:]
            positions = [position for position in recent_positions if self._holds(entries[position], command)]
            if len(positions) == 1:
                self.anchors.append(Anchor(source, path, index - positions[0], sample))

    def _holds(self, entry: object, command: object) -> bool:
        is_plain = type(command) in (int, str, bytes)  # comparing any other value could run its `__eq__`
        for name, value in _slots(self._values, entry).items():
            is_equal = value is command or (is_plain and type(value) is type(command) and value == command)
            is_encoded = is_plain and type(value) is bytes and value == encode(command)
            if (is_equal or is_encoded) and name not in ("term", "index"):
                return True
        return False


def _are_alike(one: Sample, other: Sample) -> bool:
    return one.fields == other.fields and one.lists == other.lists and one.has_snapshot == other.has_snapshot


class _Walk:
    """Fills `sample` from a Raft and the objects inside it."""

    def __init__(self, values: PlainValues, sample: Sample) -> None:
        self._values = values
        self._sample = sample
        self.entries_by_path: dict[str, list[Any]] = {}

    def visit(self, raft: object) -> None:
        fields = self._sample.fields
        holders = [("", raft)]  # a queue: the loop appends the nested objects that it meets
        queued_ids = {id(raft)}
        for prefix, holder in holders:
            for name, value in self._values.contents(holder).items():
                path = f"{prefix}{name}"
                if type(value) in _SCALARS:
                    fields[path] = value
                    continue
                kind = self._values.kind(value)
                has_a_name = kind == PLAIN and issubclass(type(value), enum.Enum | sentinel)
                fields[path] = self._values.brief(value) if has_a_name else f"<{type(value).__name__}>"
                if kind == OBJECT or (kind == MAPPING and set(map(type, self._values.contents(value))) == {str}):
                    if id(value) not in queued_ids and prefix.count(".") < _DEEPEST:
                        queued_ids.add(id(value))
                        holders.append((f"{path}.", value))
                elif kind in (SEQUENCE, MAPPING):
                    self._add_list(path, value, kind)

    def _add_list(self, path: str, value: object, kind: int) -> None:
        """Adds `value` if it may be a log: a sequence of entries, or a dict that has them under consecutive keys."""
        contents = self._values.contents(value)
        if not contents:
            self._sample.lists[path] = EntryList()
            return
        entries = contents if kind == SEQUENCE else _in_key_order(contents)
        terms = self._terms_of(entries)
        if not terms:
            return
        runs = tuple((term, len(list(same))) for term, same in groupby(terms))
        self._sample.lists[path] = EntryList(runs, id(entries[0]))
        self.entries_by_path[path] = entries
        # Some logs have no field for their offset, because each entry knows its own index.
        first_index = _slots(self._values, entries[0]).get("index") if kind == SEQUENCE else min(contents)
        if type(first_index) is int:
            self._sample.fields[f"{path}[0].first_index"] = first_index

    def _terms_of(self, entries: list[Any]) -> list[int]:
        """Returns the term of each entry, or [] if any has none. A None is a placeholder, and gets the term 0."""
        if not entries or (entries[-1] is not None and "term" not in _slots(self._values, entries[-1])):
            return []
        if all(map(_stores_its_term, set(map(type, entries)))):  # the usual case, which must be fast for a long log
            terms = list(map(attrgetter("term"), entries))
        else:
            terms = [0 if entry is None else _slots(self._values, entry).get("term") for entry in entries]
        return terms if set(map(type, terms)) == {int} else []


def _in_key_order(entry_by_key: dict[Any, Any]) -> list[Any]:
    """Returns the values of a dict whose keys are consecutive numbers. Returns [] for any other dict."""
    if set(map(type, entry_by_key)) != {int} or max(entry_by_key) - min(entry_by_key) >= len(entry_by_key):
        return []
    return [entry_by_key[key] for key in sorted(entry_by_key)]


def _stores_its_term(cls: type) -> bool:
    """Whether `cls` is a dataclass whose `term` can be read without running a property."""
    members = vars(cls)
    is_plain = type(members.get("term", 0)) in (int, MemberDescriptorType) and "__getattribute__" not in members
    return is_plain and "term" in members.get("__dataclass_fields__", ())


def _slots(values: PlainValues, entry: object) -> dict[str, Any]:
    """Returns the parts of an entry or a message by their names in lower case. A bare pair is (term, command)."""
    kind = values.kind(entry)
    if kind in (OBJECT, MAPPING):
        return {name.lower(): value for name, value in values.contents(entry).items() if type(name) is str}
    if kind == SEQUENCE and len(pair := values.contents(entry)) == 2:
        return {"term": pair[0], "command": pair[1]}
    return {}
