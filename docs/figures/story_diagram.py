"""Draws a story as a figure, with the conventions of the sequence diagram in a failure report.

Each host has a lane, time runs downwards, a lane's shape shows the host's role, an arrow that ends in ✕ is lost, and ✗
marks a violation. Colours only repeat what the shapes say, so a figure also works in grey. Unlike a report, a figure
shades each partition between its lanes, and may have rows that are written by hand: remarks, and what the hosts hold.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import NamedTuple

from drawing import WIDEST, Drawing, text_width, wrapped
from journal_run import JournalRun
from played_run import PlayedRun

from tester.report.drawings.diagram_layout import FAILED, Layout, Row
from tester.report.story.events import Kind, Shape, StoryEvent

__all__ = ["Holdings", "Remark", "draw_story"]


class Remark(NamedTuple):
    """A sentence that explains the rows above it."""

    text: str


class Holdings(NamedTuple):
    """What some hosts hold at this moment, such as their logs. `boxes` maps a host to the lines of its box."""

    boxes: Mapping[str, Sequence[str]]


class _Stroke(NamedTuple):
    colour: str
    width: float
    dashed: bool = False


_STROKES = {
    Shape.PLAIN: _Stroke("plain-edge", 1),
    Shape.PAUSED: _Stroke("plain-edge", 1, dashed=True),
    Shape.CANDIDATE: _Stroke("world-edge", 3, dashed=True),
    Shape.LEADER: _Stroke("code-edge", 4),
}
"""A host that is down has no lane."""

_CENTRES = {3: (91, 224, 357), 4: (72, 171, 270, 369)}
"""Where the lanes are, by their number."""
_TIMES_END = 38
"""The column of times ends here."""
_MARGIN = 8
_HEAD, _LINE = 38, 13
"""The heights of the lanes' titles and of a line of text."""
_BETWEEN_BOXES = 19
_BESIDE_A_LANE = 5
_MOST_SHIFT = 25

AnyRow = StoryEvent | Remark | Holdings


class _Moment(NamedTuple):
    """The state of the diagram from the height `top` on.

    Attributes:
        shapes: the shape of each lane.
        walls: for each two neighbouring lanes, whether a partition separates them.
    """

    top: float
    shapes: Sequence[Shape]
    walls: Sequence[bool]


def draw_story(
    run: PlayedRun | JournalRun, hosts: Sequence[str], rows: Sequence[AnyRow], title: str, footnote: str = ""
) -> Drawing:
    """Draws `rows`, which are the events that were picked from `run`, with remarks and holdings between them.

    Args:
        hosts: the three or four hosts that get a lane, from left to right.
        title: describes the figure to readers who cannot see it.
        footnote: follows the legend.
    """
    diagram = _Diagram(run, hosts, title)
    *body, last = rows
    if isinstance(last, Remark):  # a conclusion stands below the lanes, so that their final shapes can be seen
        diagram.add_lanes(body)
        diagram.add_remark(last)
    else:
        diagram.add_lanes(rows)
    return diagram.finish(footnote)


class _Diagram:
    """A diagram that grows downwards, row by row."""

    def __init__(self, run: PlayedRun | JournalRun, hosts: Sequence[str], title: str) -> None:
        self._run, self._story = run, run.story(hosts)
        self._hosts = hosts
        self._centres = _CENTRES[len(hosts)]
        self._layout = Layout(self._story, len(hosts))
        self._drawing = Drawing(WIDEST, 0, title)
        self._bottom: float = _HEAD
        lanes = self._story.lanes
        self._moments = [_Moment(_HEAD, [lane.shape for lane in lanes], [False] * (len(lanes) - 1))]
        for centre, lane in zip(self._centres, lanes, strict=True):
            self._drawing.text(centre, 18, run.title(lane.host), "b", anchor="middle")
            self._drawing.text(centre, 32, lane.standing, "l", anchor="middle", colour=_role_colour(lane.shape))

    def add_lanes(self, rows: Sequence[AnyRow]) -> None:
        """Draws `rows`, and then the lanes and the partitions behind them."""
        for row in rows:
            match row:
                case Remark():
                    self.add_remark(row)
                case Holdings():
                    self._holdings(row)
                case StoryEvent():
                    self._event(Row(row, [row.host] if row.host else [], [row.target] if row.target else []))
        self._bottom += 9
        with self._drawing.underneath():
            self._walls()
            self._lanes()

    def add_remark(self, remark: Remark) -> None:
        self._bottom = self._drawing.remark(self._bottom + 5, remark.text) + 1

    def finish(self, footnote: str) -> Drawing:
        self._bottom += 17
        self._legend(self._bottom)
        if footnote:
            self._bottom += _LINE + 1
            self._drawing.text(_MARGIN, self._bottom, footnote, "s", dim=True)
        self._drawing.height = round(self._bottom + 9)
        return self._drawing

    def _lane_of(self, host: str) -> int:
        return self._centres[self._hosts.index(host)]

    # -------------------------------------------------------------- events

    def _event(self, row: Row) -> None:
        if row.targets:
            middle = self._arrow(row)
        elif row.hosts:
            middle = self._note(row)
        else:
            middle = self._banner(row)
        time_end = max(_TIMES_END, round(text_width(row.time, "s")) + 5)  # from 10 s on, a time needs more room
        self._drawing.text(time_end, middle + 4, row.time, "s", anchor="end", dim=True)
        walls = [self._run.are_separated(left, right, row.event) for left, right in pairwise(self._hosts)]
        shapes = [row.event.shapes.get(host, Shape.PLAIN) for host in self._hosts]
        self._moments.append(_Moment(middle, shapes, walls))

    def _arrow(self, row: Row) -> float:
        """Draws a message with its label above it, and returns the height of its shaft."""
        source, target = self._lane_of(row.event.host), self._lane_of(row.event.target)
        direction = 1 if target > source else -1
        # The label stays between the sender and the next lane, so that it covers no lane that the arrow crosses.
        step = self._centres[1] - self._centres[0]
        lines = wrapped(self._layout.label(row), step - _BESIDE_A_LANE, "l")
        for line in lines:
            self._bottom += _LINE
            self._text(source + direction * step / 2, self._bottom, line, row)
        shaft, colour = self._bottom + 4, _colour_of(row.event)
        start, end = (source + 2 * direction, shaft), (target - 2 * direction, shaft)
        if row.event.kind == Kind.LOST:
            cross = (target - 12 * direction, shaft)
            self._drawing.line(start, cross, kind=colour)
            self._cross(*cross)
        elif row.event.kind == Kind.SENT:
            self._drawing.line(start, (target - 12 * direction, shaft), kind=colour)
        else:
            self._drawing.arrow(start, end, kind=colour, dashed=row.event.kind == Kind.LATE)
        self._bottom = shaft + 2
        return shaft

    def _note(self, row: Row) -> float:
        """Draws what one host does on its lane, and returns the height of the first line."""
        lane = self._lane_of(row.event.host)
        left = max((other for other in self._centres if other < lane), default=_TIMES_END) + _BESIDE_A_LANE
        right = min((other for other in self._centres if other > lane), default=WIDEST) - _BESIDE_A_LANE
        # A text that is centred on its lane is easiest to assign, so an outer lane's text wraps before it shifts far.
        room = min(right - left, 2 * min(lane - left, right - lane) + _MOST_SHIFT * 2)
        self._bottom += 3
        middle = self._bottom + _LINE / 2 + 1
        for line in wrapped(self._layout.label(row), room, "l"):
            half = text_width(line, "l") / 2
            centre = max(left + half, min(lane, right - half))
            self._drawing.cover(lane - 4, self._bottom, 8, _LINE + 2)
            self._bottom += _LINE
            self._text(centre, self._bottom - 2, line, row)
        self._bottom += 2
        return middle

    def _banner(self, row: Row) -> float:
        """Draws an event of the whole cluster across the lanes, and returns its height."""
        label, middle = self._layout.label(row), self._bottom + 11
        width = text_width(label, "m") + 8  # in a proportional font, the sides "0 | 1 2" would look like "0 | 12"
        self._drawing.line(
            (self._centres[0], middle), (self._centres[-1], middle), kind="data-edge", dashed=True, width=0.8
        )
        self._drawing.cover(self._centres[1] - width / 2, middle - 7, width, 15)
        self._drawing.text(self._centres[1], middle + 4, label, "m", anchor="middle", colour=_colour_of(row.event))
        self._bottom += 19
        return middle

    def _text(self, x: float, y: float, line: str, row: Row) -> None:
        kind = "f" if row.event.is_failure else "l"
        half = text_width(line, kind) / 2
        x = min(x, WIDEST - _BESIDE_A_LANE - half)  # bold text is wider than the room that was measured for it
        self._drawing.text(round(x, 1), y, line, kind, anchor="middle", colour=_colour_of(row.event))

    def _cross(self, x: float, y: float) -> None:
        self._drawing.line((x - 4, y - 4), (x + 4, y + 4), kind="ink", width=2)
        self._drawing.line((x - 4, y + 4), (x + 4, y - 4), kind="ink", width=2)

    def _holdings(self, holdings: Holdings) -> None:
        top = self._bottom + 5
        height = 15 * max(map(len, holdings.boxes.values())) + 3
        width = self._centres[1] - self._centres[0] - _BETWEEN_BOXES
        for host, lines in holdings.boxes.items():
            left = self._lane_of(host) - width / 2
            self._drawing.box(left, top, width, height, *lines, first="l", rest="l")
        self._bottom = top + height

    # -------------------------------------------------------------- lanes

    def _lanes(self) -> None:
        for place, lane in enumerate(self._centres):
            for top, bottom, shape in self._stretches([moment.shapes[place] for moment in self._moments]):
                self._stroke((lane, top), (lane, bottom), shape)

    def _walls(self) -> None:
        for place, (left, right) in enumerate(pairwise(self._centres)):
            for top, bottom, is_wall in self._stretches([moment.walls[place] for moment in self._moments]):
                if is_wall:
                    self._wall((left + right) / 2, top, bottom)

    def _stretches[T](self, values: Sequence[T]) -> Iterator[tuple[float, float, T]]:
        """Yields the top, the bottom and the value of each stretch of equal `values`, which has one for each moment."""
        top, current = self._moments[0].top, values[0]
        for moment, value in zip(self._moments, values, strict=True):
            if value != current:
                yield top, moment.top, current
                top, current = moment.top, value
        yield top, self._bottom, current

    def _wall(self, x: float, top: float, bottom: float) -> None:
        self._drawing.cover(x - 5, top, 10, bottom - top, "data")

    def _stroke(self, start: tuple[float, float], end: tuple[float, float], shape: Shape) -> None:
        if stroke := _STROKES.get(shape):
            self._drawing.line(start, end, kind=stroke.colour, dashed=stroke.dashed, width=stroke.width)

    def _legend(self, y: float) -> None:
        """Explains the marks that this diagram has."""
        drawing, events = self._drawing, self._story.events
        shapes = {shape for moment in self._moments for shape in moment.shapes}
        x = self._key(_MARGIN, y, "time in seconds")
        for shape in (Shape.LEADER, Shape.CANDIDATE, Shape.PAUSED):
            if shape in shapes:
                self._stroke((x, y - 9), (x, y + 2), shape)
                x = self._key(x + 6, y, shape.value)
        if any(any(moment.walls) for moment in self._moments):
            self._wall(x + 2, y - 10, y + 3)
            x = self._key(x + 11, y, "partition")
        if any(event.kind == Kind.LOST for event in events):
            self._cross(x + 2, y - 4)
            x = self._key(x + 10, y, "lost message")
        if any(event.is_failure for event in events):
            drawing.text(x - 2, y, FAILED, "f", colour="bad-edge")
            self._key(x + 10, y, "violation")

    def _key(self, x: float, y: float, text: str) -> float:
        """Writes one entry of the legend, and returns where the next one begins."""
        self._drawing.text(x, y, text, "s", dim=True)
        return round(x + text_width(text, "s") + 10)


def _colour_of(event: StoryEvent) -> str:
    if event.is_failure:
        return "bad-edge"
    if event.kind == Kind.FAULT:
        return "data-edge"
    shape = event.shapes.get(event.host, Shape.PLAIN)
    if event.kind == Kind.ROLE and shape != Shape.PLAIN:
        return _role_colour(shape)
    return "ink"


def _role_colour(shape: Shape) -> str:
    return _STROKES[shape].colour if shape in (Shape.CANDIDATE, Shape.LEADER) else "dim"
