"""Draws a story as a figure, with the conventions of the sequence diagram in a failure report.

Each host has a lane, time runs downwards, a lane's shape shows the host's role, an arrow that ends in ✕ is lost, and ✗
marks a violation. Colours only repeat what the shapes say, so a figure also works in grey. Between the events, a figure
may have two kinds of rows that a report lacks, and that are written by hand: remarks, and what the hosts hold.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from drawing import WIDEST, Drawing, text_width, wrapped

from tester.report.story.events import Kind, Shape, Story, StoryEvent
from tester.report.timeline.diagram_layout import FAILED, Layout, Row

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
    Shape.CANDIDATE: _Stroke("world-edge", 3, dashed=True),
    Shape.LEADER: _Stroke("code-edge", 4),
}
"""A host that is down has no lane."""

_LANES = (91, 224, 357)
_TIMES_END = 38
"""The column of times ends here."""
_MARGIN = 6
_HEAD, _LEGEND, _LINE = 38, 26, 13
"""The heights of the lanes' titles, of the legend, and of a line of text."""
_BOX_WIDTH = 114
_BESIDE_A_LANE = 5

AnyRow = StoryEvent | Remark | Holdings


def draw_story(story: Story, rows: Sequence[AnyRow], title: str, footnote: str = "") -> Drawing:
    """Draws `rows`, which are the events of `story` with remarks and holdings between them.

    Args:
        story: has three lanes.
        title: describes the figure to readers who cannot see it.
        footnote: follows the legend.
    """
    diagram = _Diagram(story, title)
    for row in rows:
        diagram.add(row)
    return diagram.finish(footnote)


class _Diagram:
    """A diagram that grows downwards, row by row."""

    def __init__(self, story: Story, title: str) -> None:
        self._story = story
        self._layout = Layout(story, len(_LANES))
        self._drawing = Drawing(WIDEST, 0, title)
        self._bottom: float = _HEAD
        self._changes: list[tuple[float, list[Shape]]] = [(_HEAD, [column.shape for column in self._layout.columns])]
        """The heights at which the lanes may change, each with the shapes of the lanes from there on."""
        for lane, column in zip(_LANES, self._layout.columns, strict=True):
            self._drawing.text(lane, 18, column.title, "b", anchor="middle")
            self._drawing.text(lane, 32, column.subtitle, "l", anchor="middle", colour=_role_colour(column.shape))

    def add(self, row: AnyRow) -> None:
        match row:
            case Remark():
                self._remark(row)
            case Holdings():
                self._holdings(row)
            case StoryEvent():
                self._event(Row(row, [row.host] if row.host else [], [row.target] if row.target else []))

    def finish(self, footnote: str) -> Drawing:
        end = self._bottom + 4
        with self._drawing.underneath():
            for place, lane in enumerate(_LANES):
                for top, bottom, shape in self._stretches(place, end):
                    self._stroke((lane, top), (lane, bottom), shape)
        self._legend(end + _LEGEND - 9)
        self._drawing.height = round(end + _LEGEND)
        if footnote:
            self._drawing.text(_MARGIN + 2, self._drawing.height + 5, footnote, "s", dim=True)
            self._drawing.height += _LINE + 1
        return self._drawing

    def _lane_of(self, host: str) -> int:
        return _LANES[self._layout.places([host])[0]]

    # -------------------------------------------------------------- events

    def _event(self, row: Row) -> None:
        if row.targets:
            middle = self._arrow(row)
        elif row.hosts:
            middle = self._note(row)
        else:
            middle = self._banner(row)
        self._drawing.text(_TIMES_END, middle + 4, row.time, "s", anchor="end", dim=True)
        self._changes.append((middle, self._layout.shapes(row)))

    def _arrow(self, row: Row) -> float:
        """Draws a message with its label above it, and returns the height of its shaft. So do `_note` and `_banner`."""
        source, target = self._lane_of(row.event.host), self._lane_of(row.event.target)
        direction = 1 if target > source else -1
        # The label stays between the sender and the next lane, so that it covers no lane that the arrow crosses.
        step = _LANES[1] - _LANES[0]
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
        else:
            self._drawing.arrow(start, end, kind=colour, dashed=row.event.kind == Kind.LATE)
        self._bottom = shaft + 2
        return shaft

    def _note(self, row: Row) -> float:
        lane = self._lane_of(row.event.host)
        left = max((other for other in _LANES if other < lane), default=_TIMES_END) + _BESIDE_A_LANE
        right = min((other for other in _LANES if other > lane), default=WIDEST) - _BESIDE_A_LANE
        # A text that is centred on its lane is easiest to assign, so an outer lane's text wraps before it shifts far.
        room = min(right - left, 2 * min(lane - left, right - lane) + 50)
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
        label, middle = self._layout.label(row), self._bottom + 11
        width = text_width(label, "l") + 8
        self._drawing.line((_LANES[0], middle), (_LANES[-1], middle), kind="data-edge", dashed=True, width=0.8)
        self._drawing.cover(_LANES[1] - width / 2, middle - 7, width, 15)
        self._text(_LANES[1], middle + 4, label, row)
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

    # -------------------------------------------------------------- what is written by hand

    def _remark(self, remark: Remark) -> None:
        self._bottom = self._drawing.remark(self._bottom + 5, remark.text) + 1

    def _holdings(self, holdings: Holdings) -> None:
        top = self._bottom + 5
        height = 15 * max(map(len, holdings.boxes.values())) + 3
        for host, lines in holdings.boxes.items():
            left = self._lane_of(host) - _BOX_WIDTH / 2
            self._drawing.box(left, top, _BOX_WIDTH, height, *lines, first="l", rest="l")
        self._bottom = top + height

    # -------------------------------------------------------------- lanes

    def _stretches(self, place: int, end: float) -> Iterator[tuple[float, float, Shape]]:
        """Yields the top, the bottom and the shape of each stretch in which a lane keeps its shape."""
        top, shape = self._changes[0][0], self._changes[0][1][place]
        for height, shapes in self._changes:
            if shapes[place] != shape:
                yield top, height, shape
                top, shape = height, shapes[place]
        yield top, end, shape

    def _stroke(self, start: tuple[float, float], end: tuple[float, float], shape: Shape) -> None:
        if stroke := _STROKES.get(shape):
            self._drawing.line(start, end, kind=stroke.colour, dashed=stroke.dashed, width=stroke.width)

    def _legend(self, y: float) -> None:
        """Explains the marks that this diagram has."""
        drawing, events = self._drawing, self._story.events
        shapes = {shape for _, row in self._changes for shape in row}
        x = self._key(_MARGIN + 2, y, "time in seconds")
        for shape in (Shape.LEADER, Shape.CANDIDATE):
            if shape in shapes:
                self._stroke((x, y - 9), (x, y + 2), shape)
                x = self._key(x + 6, y, shape.value)
        if any(event.kind == Kind.LOST for event in events):
            self._cross(x + 2, y - 4)
            x = self._key(x + 10, y, "lost message")
        if any(event.is_failure for event in events):
            drawing.text(x - 2, y, FAILED, "f", colour="bad-edge")
            self._key(x + 10, y, "violation")

    def _key(self, x: float, y: float, text: str) -> float:
        """Writes one entry of the legend, and returns where the next one begins."""
        self._drawing.text(x, y, text, "s", dim=True)
        return round(x + text_width(text, "s") + 14)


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
