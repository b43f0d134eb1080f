"""The data of a story. A saved failure stores it, so fields may be added, but never changed."""

from __future__ import annotations

from enum import StrEnum

from msgspec import Struct


class Kind(StrEnum):
    MESSAGE = "message"
    LOST = "lost"
    """A message that the network dropped, or a reply for which nobody was waiting any more."""
    SENT = "sent"
    """A message that has neither arrived nor been dropped when the story ends."""
    LATE = "late"
    """A message that took long, or arrived again. This event is its arrival, and not its sending."""
    ROLE = "role"
    ACTION = "action"
    """Something that a host did, such as applying an entry or returning from an operation."""
    CHANGE = "change"
    """A write to a variable of the code under test."""
    OUTPUT = "output"
    FAULT = "fault"
    FOLD = "fold"
    """The time between two events."""
    REPEAT = "repeat"
    """What goes on until the run ends."""


ARROWS = frozenset({Kind.MESSAGE, Kind.LOST, Kind.SENT, Kind.LATE})


class Shape(StrEnum):
    """The state of a host, as its lane shows it. A role is shown only if it was read from the server's fields."""

    PLAIN = "plain"
    """A follower, or a host whose role is unknown."""
    CANDIDATE = "candidate"
    LEADER = "leader"
    PAUSED = "paused"
    DOWN = "down"


class StoryEvent(Struct, omit_defaults=True):
    """One event of a story.

    Attributes:
        at: its time, in ns.
        order: its number in the journal. An event that the journal lacks has the number of an event near it.
        host: the host that acts or is affected. It is "" if the event concerns the whole cluster.
        target: the receiver of a message.
        call: the number of the call in the report's code section that belongs to this event, or 0.
        is_failure: whether this is the event at which the test failed.
        shapes: the shapes of the lanes after the event. A lane that is missing is plain.
        disconnected: the hosts of the story that are disconnected after the event.
        is_marked: whether this is the write that a call's marked statement has made, and another row has the number.
    """

    kind: Kind
    at: int
    order: int
    host: str
    text: str
    target: str = ""
    call: int = 0
    is_failure: bool = False
    shapes: dict[str, Shape] = {}
    disconnected: tuple[str, ...] = ()
    is_marked: bool = False

    @property
    def hosts(self) -> tuple[str, ...]:
        return tuple(filter(None, (self.host, self.target)))


class Lane(Struct, frozen=True):
    """A host of a story. `standing`, such as "leader, term 2", and `shape` describe it before the first event.

    Attributes:
        title: replaces the host's name. Hosts with the same title, such as "group 2", share a lane.
        is_drawn: is False for a host whose few rows name it instead.
    """

    host: str
    standing: str = ""
    shape: Shape = Shape.PLAIN
    title: str = ""
    is_drawn: bool = True


class Story(Struct, frozen=True):
    """Events in the order of time, and their hosts.

    Attributes:
        lanes: the most important host comes first. If there is not enough room, the last hosts share a lane.
        scenario: what the test was doing, such as "the test delivers old requests again", or "".
        has_guessed_roles: is true of older saved stories, which lack this field.
        marked_sites: for the number of a call, the `file:line` of the statement that made one of the call's events.
    """

    lanes: list[Lane] = []
    events: list[StoryEvent] = []
    scenario: str = ""
    has_guessed_roles: bool = True
    marked_sites: dict[int, str] = {}


_RANKS = {Kind.LATE: 0, Kind.ROLE: 1, Kind.CHANGE: 3, Kind.REPEAT: 4}
"""Orders the events that have the same number in the journal. An arrival may change a role, and a role precedes the
message that reveals it. All other kinds have the rank 2."""


def in_order(event: StoryEvent) -> tuple[int, int, int]:
    """Returns the key by which a story's events are sorted."""
    return event.at, event.order, _RANKS.get(event.kind, 2)
