"""Reads Raft's state from a recording, for the designs whose fields are known."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections import defaultdict
from functools import cached_property
from typing import NamedTuple

from labrpc.analysis.recording.recording import Recording


class Layout(NamedTuple):
    """The names of a design's fields; "" if it has no such field. The first of `entries` has index `base + shift`."""

    term: str
    vote: str
    role: str
    commit: str
    applied: str
    base: str = ""
    entries: str = ""
    shift: int = 1


_PAPER = Layout("Raft.current_term", "Raft.voted_for", "Raft.role", "Raft.commit_index", "Raft.last_applied")
_LOG = "Log.base_index", "Log.entries"

LAYOUTS = {
    "reference": _PAPER._replace(base="Log._base", entries="Log._entries", shift=0),
    "a-thread-a-call": _PAPER._replace(base="Raft.base", entries="Raft.log", shift=0),
    "actor": Layout("Actor.term", "Actor.vote", "Actor.role", "Actor.commit", "", *_LOG),
    "async": Layout(*_PAPER[:5], *_LOG),
    "many-locks": Layout(
        "Ballot.term", "Ballot.voted_for", "Ballot.role", "Delivery.commit_index", "Delivery.last_applied", *_LOG
    ),
    "pre-vote": Layout(*_PAPER[:5], *_LOG)._replace(role="Raft.leadership"),
    "one-thread": _PAPER._replace(role="", base="Raft.snapshot_index", entries="Raft.entries"),
    "pure-step": Layout("Durable.term", "Durable.voted_for", "", "State.commit_index", "State.last_applied"),
    "batching": _PAPER,
}
"""Designs with the same names share a layout. A recording has the first layout whose fields all occur in it."""


class State:
    """A server's fields from `at` ns on. A property is None if the server has no such field at that time."""

    def __init__(self, at: int, layout: Layout, texts: dict[str, str | None]) -> None:
        self.at, self._layout, self._texts = at, layout, texts
        self.term, self.vote, self.commit, self.applied, self._base = (
            int(text) if (text := texts.get(name) or "").isdecimal() else None
            for name in (layout.term, layout.vote, layout.commit, layout.applied, layout.base)
        )

    def may_be(self, role: str) -> bool:
        """Whether the fields allow `role`, which is "L", "C" or "F"."""
        text = self._texts.get(self._layout.role, "None")
        if self._layout.role == "Raft.leadership":  # an object while it leads, and then it is no plain field
            return (text != "None") == (role == "L")
        return (text or "").strip("'").upper().startswith(role)

    @cached_property
    def log(self) -> tuple[int, dict[int, int]] | None:
        """(the last index, the terms by index). The text of a long log has only the terms of its last entries."""
        text = self._texts.get(self._layout.entries)
        if text is None or self._base is None:
            return None
        hidden = re.match(r"\[… (\d+) more", text)
        first = self._base + self._layout.shift + (int(hidden[1]) if hidden else 0)
        terms = re.findall(r"Entry\((?:term=(-?\d+))?", text)
        return first + len(terms) - 1, {index: int(term) for index, term in enumerate(terms, first) if term}


class RecordedFields:
    """The states of each incarnation of each server. There are none for an unknown design, or without a recording."""

    def __init__(self, recording: Recording | None) -> None:
        changes = recording.changes if recording else []
        names = {"", *(change.field for change in changes)}
        fitting = (layout for layout in LAYOUTS.values() if names.issuperset(layout[:-1]))
        self.layout = next(fitting, None)
        self._lives: dict[str, list[list[State]]] = defaultdict(lambda: [[]])
        texts: dict[str, dict[str, str | None]] = defaultdict(dict)
        for change in changes:
            host = change.origin.host
            if not change.field:
                self._lives[host].append([])
                texts.pop(host, None)
            elif self.layout and change.field in self.layout:
                texts[host] = texts[host] | {change.field: change.value}
                self._lives[host][-1].append(State(change.origin.at, self.layout, texts[host]))

    def incarnations(self, host: str) -> list[list[State]]:
        return self._lives[host]

    def until(self, host: str, incarnation: int, at: int) -> list[State]:
        """Returns the states of an incarnation, counted from 1, up to `at` ns. The latest comes first."""
        states = self._lives[host][incarnation - 1]
        return states[: bisect_right(states, at, key=lambda state: state.at)][::-1]
