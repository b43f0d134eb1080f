"""The recorded data of a run. Times are ns since the run began. A site is a `file:line` in the code under test."""

from __future__ import annotations

from enum import StrEnum
from typing import Literal

from msgspec import Struct

NOT_LEADER = "N"
"""The role of a follower or a candidate, in a design that only records whether it is the leader."""


class Origin(Struct, array_like=True, gc=False):
    """Where a thread of the code under test was when it did something.

    Attributes:
        stack: the sites of its calls, the innermost first.
        trail: the index of the incarnation's trail in `Recorder.trails`.
        step: the length of that trail at the time.
    """

    at: int
    host: str
    thread: str
    stack: tuple[str, ...]
    trail: int
    step: int


class ListEdit(Struct, array_like=True, gc=False):
    """How a list has changed. Its items before position `first` are the same as before."""

    first: int
    old_length: int
    new_length: int


class Change(Struct, array_like=True, gc=False):
    """A change of one field.

    Attributes:
        field: a name such as `Raft.current_term`. "" means that the host has stopped, and all its fields are gone.
        value: the new value as text, possibly shortened. None means that the field was deleted.
        items: the changes within the value, such as `next_index[1] = 4`; "" if the whole value was replaced.
        edit: is set if the field is a list whose own items have changed. Older recordings lack it.
    """

    origin: Origin
    field: str
    value: str | None
    items: str
    edit: ListEdit | None = None

    @property
    def text(self) -> str:
        name = self.field.rpartition(".")[2]
        return self.items or (f"{name} is gone" if self.value is None else f"{name} = {self.value}")


class Variable(StrEnum):
    """A part of Raft's state, whatever the code under test calls it."""

    ROLE = "role"
    TERM = "term"
    VOTE = "vote"
    COMMIT = "commit"
    LOG = "log"
    SNAPSHOT = "snapshot"


class Log(Struct, array_like=True, frozen=True, gc=False):
    """The entries in a server's memory, from index `first` on, as `runs` of (term, number of entries)."""

    first: int
    runs: tuple[tuple[int, int], ...]

    @property
    def last(self) -> int:
        return self.first + sum(count for _, count in self.runs) - 1

    @property
    def terms(self) -> list[int]:
        """The term of each entry, beginning with that at `first`."""
        return [term for term, count in self.runs for _ in range(count)]

    def term_at(self, index: int) -> int | None:
        """Returns None if the entry is not in memory."""
        start = self.first
        for term, count in self.runs:
            if start <= index < start + count:
                return term
            start += count
        return None


class ServerState(Struct, array_like=True, frozen=True, gc=False):
    """What a Raft's own objects held from `at` on. A value is "" or None if it is unknown, or if the server is down.

    Attributes:
        order: the number of the journal's latest event when the server began the step that led to this state.
        role: "F" (follower), "C" (candidate), "L" (leader) or `NOT_LEADER`.
        vote: the field with its value, such as "voted_for = 2".
    """

    at: int
    order: int
    host: str
    role: str = ""
    term: int | None = None
    commit: int | None = None
    log: Log | None = None
    vote: str = ""


class Recording(Struct):
    """The recording of one cluster's run.

    Attributes:
        changes: the changes of all fields, in order for each host.
        origins: by event number in the journal, the code that created the event's message or value, or called its save.
        sources: the text of each file under test, by its short path.
        begin: when the recording starts. A field that exists by then is first recorded with its value at that time.
        states: the states of all Rafts in the order of time, from the start of the run.
        restarted_copies: for each server, the state of the last copy that the judge started from its disk.
        attributes: the names under which the code keeps each of Raft's variables.
        abandoned_requests: the message numbers of the requests whose reply arrived after the call had timed out.
        end: when the recording of the code stops, if the run goes on for longer. `states` cover the whole run.

    Older recordings lack the attributes from `states` on.
    """

    changes: list[Change] = []
    origins: dict[int, Origin] = {}
    sources: dict[str, str] = {}
    begin: int = 0
    version: Literal[1] = 1
    states: list[ServerState] = []
    restarted_copies: list[ServerState] = []
    attributes: dict[Variable, list[str]] = {}
    abandoned_requests: list[int] = []
    end: int | None = None

    def covers(self, at: int) -> bool:
        return self.begin <= at and (self.end is None or at <= self.end)
