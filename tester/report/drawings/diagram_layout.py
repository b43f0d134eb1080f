"""Arranges a story as the columns and rows of a sequence diagram. The terminal and the page draw the same layout.

If there are more hosts than columns, the least important hosts share the last column, and their rows name them. Equal
events that happen at almost the same time share a row, such as the vote requests of one election.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

from msgspec.structs import replace

from labrpc.base.host_names import group_of, host_order, host_title, is_clerk
from labrpc.virtual.untrusted_child import harmless
from tester.base.text import shortened
from tester.report.story.events import ARROWS, Kind, Lane, Shape, Story, StoryEvent

FAILED = "✗"
MARK = "►"
"""Stands before the statement that made a row, and before that row if it is a write without a number."""
OMITTED = "⋮"
"""Stands in the margin of a statement if the statements before it are left out."""

_TOGETHER_NS = 30_000_000
_LOOK_BACK = 6
"""An event may join one of this many rows before it."""
_LONGEST_LABEL = 200
_TIMES = {Kind.FOLD: "…", Kind.REPEAT: "↻"}


class Column(NamedTuple):
    """A lane of the diagram. It has several `hosts` if they share it, for lack of room or because they are a group."""

    hosts: tuple[str, ...]
    title: str
    subtitle: str
    shape: Shape
    is_a_group: bool = False

    @property
    def is_shared(self) -> bool:
        return len(self.hosts) > 1 and not self.is_a_group


@dataclass
class Row:
    """One event, or equal events of several hosts. A row without `hosts` concerns the whole cluster."""

    event: StoryEvent
    hosts: list[str]
    targets: list[str]

    @property
    def time(self) -> str:
        return _TIMES.get(self.event.kind) or f"{self.event.at / 1e9:.3f}"

    @property
    def marks(self) -> str:
        """The number of the row's call or its mark, and the sign of the failure, each followed by a space."""
        if self.event.is_marked and not self.event.call:
            return f"{MARK} "
        marks = [f"[{self.event.call}] " if self.event.call else "", f"{FAILED} " if self.event.is_failure else ""]
        return "".join(marks)

    @property
    def text(self) -> str:
        return harmless(shortened(self.event.text, _LONGEST_LABEL), _LONGEST_LABEL)

    @property
    def who(self) -> str:
        """Names the row's hosts, as in "0 → 1, 2"."""
        if len(self.hosts) == 1 and self.hosts == self.targets:
            return f"{self.hosts[0]} to itself"
        return " → ".join(_listed(hosts) for hosts in (self.hosts, self.targets) if hosts)


class Layout:
    """The columns and rows of `story`, with at most `most_columns` columns."""

    def __init__(self, story: Story, most_columns: int) -> None:
        self._story = story
        self.columns = _columns(story.lanes, most_columns)
        self._places = {host: place for place, column in enumerate(self.columns) for host in column.hosts}

    def rows(self) -> Iterator[Row]:
        open_rows: list[Row] = []
        for event in self._story.events:
            if event.host and event.host not in self._places:
                open_rows.append(Row(replace(event, text=f"{host_title(event.host)}: {event.text}"), [], []))
            elif not self._joins(open_rows, event):
                open_rows.append(Row(event, [event.host] if event.host else [], [event.target] if event.target else []))
            if len(open_rows) > _LOOK_BACK:
                yield open_rows.pop(0)
        yield from open_rows

    def places(self, hosts: Iterable[str]) -> list[int]:
        """Returns the numbers of the columns of `hosts`, from left to right."""
        return sorted({self._places[host] for host in hosts})

    def is_arrow(self, row: Row) -> bool:
        """A message between two hosts of the shared column cannot be drawn, so it becomes a note there."""
        return bool(row.targets) and self.places(row.targets) != self.places(row.hosts)

    def shafts(self, row: Row) -> list[tuple[int, int]]:
        """Returns the left and the right place of each part of an arrow. A part ends at each receiver."""
        return list(pairwise(self.places((*row.hosts, *row.targets))))

    def labelled_shaft(self, row: Row) -> tuple[int, int]:
        """Returns the longest shaft that begins at the sender."""
        [source] = self.places(row.hosts)
        from_the_sender = [shaft for shaft in self.shafts(row) if source in shaft]
        return max(reversed(from_the_sender), key=lambda shaft: shaft[1] - shaft[0])

    def part_of(self, row: Row, place: int) -> Row:
        return Row(row.event, [host for host in row.hosts if host in self.columns[place].hosts], row.targets)

    def shapes(self, row: Row) -> list[Shape]:
        """Returns the shape of each column's lane in `row`."""
        known = row.event.shapes
        return [
            Shape.PLAIN if column.is_shared or column.is_a_group else known.get(column.hosts[0], Shape.PLAIN)
            for column in self.columns
        ]

    def is_disconnected(self, row: Row, place: int) -> bool:
        """Whether all hosts of a column are disconnected in `row`."""
        return all(host in row.event.disconnected for host in self.columns[place].hosts)

    def label(self, row: Row) -> str:
        """Returns all that a row says. It names the hosts that the columns do not identify."""
        needs_names = row.event.kind == Kind.FAULT or (bool(row.targets) and not self.is_arrow(row))
        is_about_a_member = needs_names and any(self.columns[place].is_a_group for place in self.places(row.hosts))
        if not is_about_a_member and not any(self._is_shared(host) for host in (*row.hosts, *row.targets)):
            return row.marks + row.text
        if not self.is_arrow(row):
            return f"{row.marks}{row.who}: {row.text}"
        if self._is_shared(row.hosts[0]):
            return f"{row.marks}{_listed(row.hosts)}: {row.text}"
        return f"{row.marks}to {_listed(row.targets)}: {row.text}"

    def _is_shared(self, host: str) -> bool:
        return self.columns[self._places[host]].is_shared

    def _joins(self, rows: Sequence[Row], event: StoryEvent) -> bool:
        """Adds `event` to one of the last `rows` if it can share that row. Returns whether it did."""
        for row in reversed(rows):
            if event.at - row.event.at > _TOGETHER_NS:
                return False
            if _is_alike(row.event, event) and self._add(row, event):
                return True
            if _must_stay_before(row, event):
                return False
        return False

    def _add(self, row: Row, event: StoryEvent) -> bool:
        if not event.target:
            row.hosts.append(event.host)
            # If two servers crash, both lanes end here.
            row.event = replace(row.event, shapes=event.shapes, disconnected=event.disconnected)
            return True
        is_broadcast = row.hosts == [event.host] and not self._is_shared(event.host)
        if is_broadcast and event.target not in row.targets:
            row.targets.append(event.target)
            return True
        # Answers from different lanes would need different arrows.
        is_from_one_lane = self.places(row.hosts) == self.places([event.host])
        if is_from_one_lane and row.targets == [event.target] and event.host not in row.hosts:
            row.hosts.append(event.host)
            return True
        return False


def _is_alike(one: StoryEvent, other: StoryEvent) -> bool:
    """Whether two events say the same of different hosts. An event with a mark always has its own row."""
    if one.call or other.call or one.is_failure or other.is_failure or one.hosts == other.hosts:
        return False
    can_share = one.kind in ARROWS or (one.kind == Kind.FAULT and bool(one.host and other.host))
    return can_share and (one.kind, one.text) == (other.kind, other.text)


def _must_stay_before(row: Row, event: StoryEvent) -> bool:
    """Whether moving `event` up past `row` could show an effect before its cause."""
    if event.kind not in ARROWS:  # a fault may change the shape of a lane, which `row` still shows as it was
        return True
    if row.event.kind not in ARROWS:
        return not row.hosts or not set(row.hosts).isdisjoint(event.hosts)
    return event.host in row.targets or event.target in row.hosts


def _columns(lanes: Sequence[Lane], most: int) -> list[Column]:
    lanes_by_title: dict[str, list[Lane]] = {}
    for lane in (lane for lane in lanes if lane.is_drawn):
        lanes_by_title.setdefault(lane.title or host_title(lane.host), []).append(lane)
    wanted = [_column(title, members) for title, members in lanes_by_title.items()]
    own, others = (wanted, []) if len(wanted) <= most else (wanted[: most - 1], wanted[most - 1 :])
    columns = sorted(own, key=lambda column: host_order(column.hosts[0]))
    clients = [column for column in columns if is_clerk(column.hosts[0])]
    if len(clients) > 1 and any(lane.title for lane in lanes):  # then the arrows of two clients do not cross
        columns.remove(clients[0])
        columns.insert(0, clients[0])
    if others:
        hosts = tuple(host for column in others for host in column.hosts)
        columns.append(Column(hosts, "others", _listed(hosts), Shape.PLAIN))
    return columns


def _column(title: str, lanes: Sequence[Lane]) -> Column:
    first, hosts = lanes[0], tuple(lane.host for lane in lanes)
    return Column(hosts, title, first.standing, first.shape, is_a_group=bool(first.title and group_of(first.host)))


def _listed(hosts: Iterable[str]) -> str:
    return ", ".join(sorted(hosts, key=host_order))
