"""Draws a story in the terminal, as a sequence diagram.

                 server 0                server 1
              leader, term 1         follower, term 1
     0.503          ┃───── append 3–4 ─────►│
     0.636          ┃╌╌╌ [1] heartbeat ╌╌╌╌►│
     0.636          ┃            log shrinks from 5 items to 1

A lane's shape shows its host's role, a dashed arrow is late, one that ends in ✕ is lost, and one that ends in ○ has
not arrived yet. Colours only repeat that. No text covers another text, and no note covers another lane. If the lanes
are narrow, the labels stand at the right:

     0.503  ┃──►│   │   0 → 1: append 3–4
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise

from rich.cells import cell_len, chop_cells
from rich.text import Span, Text

from labrpc.base.host_names import host_title
from tester.base.text import shortened
from tester.report.story.events import Kind, Shape, Story, StoryEvent
from tester.report.timeline.diagram_layout import Layout, Row

__all__ = ["CAUSE", "FAILURE", "diagram_lines", "listing_lines"]

FAILURE, CAUSE = "bold red", "bold cyan"
"""The styles of the failure, and of the calls that led to it. Nothing else in a report is as loud."""

_LANES = {
    Shape.PLAIN: ("│", "dim"),
    Shape.CANDIDATE: ("╏", "yellow"),
    Shape.LEADER: ("┃", "green"),
    Shape.PAUSED: ("┊", "dim"),
    Shape.DOWN: (" ", ""),
}
_HEADLESS_TIPS = {Kind.LOST: "✕", Kind.SENT: "○"}
_STYLES = {Kind.FAULT: "magenta", Kind.FOLD: "dim", Kind.OUTPUT: "dim", Kind.CHANGE: "cyan", Kind.REPEAT: "bold"}

_GUTTER = 8
"""The width of the column of times."""
_LEAST_STEP, _MOST_STEP = 18, 34
"""The distance between two wide lanes. At the least, "candidate, term 2" fits above each lane."""
_FEWEST_WIDE_LANES = 3
_LEAST_LABEL = 24
"""Narrow lanes leave at least this many columns for the labels."""
_BESIDE_A_LABEL = 2
"""The spaces that separate a label from the shaft of its arrow."""
_MOST_LINES_ON_AN_ARROW = 3
"""A label that needs more lines stands below its arrow, where it may use the whole width."""

_AFTER_A_WORD = re.compile(r"(?<= )(?!\d)")
"""A number stays with the word before it."""
_INSIDE_A_WORD = re.compile(r"(?<=[ =(])")
_AFTER_A_CLAUSE = re.compile(r"(?<=, )|(?<= )(?=\()")


def diagram_lines(story: Story, width: int) -> Iterator[Text]:
    """Draws a short story. Its labels stand on the arrows, even if some hosts must share a lane for that."""
    most = (width - _GUTTER) // _LEAST_STEP
    if most < min(len(story.lanes), _FEWEST_WIDE_LANES):
        return _Narrow(story, width).lines()
    return _Wide(Layout(story, most), width).lines()


def listing_lines(story: Story, width: int) -> Iterator[Text]:
    """Draws a long list of events. As many hosts as possible get a lane, even if the lanes must be narrow for that."""
    if len(story.lanes) * _LEAST_STEP <= width - _GUTTER:
        return diagram_lines(story, width)
    return _Narrow(story, width).lines()


def _style_of(event: StoryEvent) -> str:
    if event.is_failure:
        return FAILURE
    if event.call:
        return CAUSE
    if event.kind == Kind.ROLE:
        return _role_style(event.shapes.get(event.host, Shape.PLAIN))
    return _STYLES.get(event.kind, "")


def _role_style(shape: Shape) -> str:
    return _LANES[shape][1] if shape in (Shape.CANDIDATE, Shape.LEADER) else ""


def _wrapped(text: str, room: int) -> list[str]:
    """Wraps `text` into lines of at most `room` cells. A line breaks after a comma if that needs no further line."""
    if cell_len(text) <= room:
        return [text]
    words = [_INSIDE_A_WORD.split(word) if cell_len(word) > room else [word] for word in _AFTER_A_WORD.split(text)]
    by_words = _filled([piece for pieces in words for piece in pieces], room)
    clauses = _AFTER_A_CLAUSE.split(text)
    if any(cell_len(clause.rstrip()) > room for clause in clauses):
        return by_words
    return min(_filled(clauses, room), by_words, key=len)


def _filled(pieces: Sequence[str], room: int) -> list[str]:
    lines: list[str] = []
    for piece in pieces:
        if lines and cell_len(lines[-1] + piece.rstrip()) <= room:
            lines[-1] += piece
        elif cell_len(piece.rstrip()) <= room:
            lines.append(piece)
        else:
            lines += chop_cells(piece, room)
    return [line.strip() for line in lines if line.strip()]


class _Line:
    """One line of the diagram. What is written later replaces what was there."""

    def __init__(self, width: int) -> None:
        self._cells = [" "] * width
        self._styles = [""] * width

    def write(self, start: int, text: str, style: str) -> None:
        # A wide character takes two cells, of which the second is empty. A combining character takes none.
        cells = list(text) if cell_len(text) == len(text) else _cells_of(text)
        self._cells[start : start + len(cells)] = cells
        self._styles[start : start + len(cells)] = [style] * len(cells)

    def centre(self, text: str, style: str, at: int, room: range) -> None:
        """Writes `text` around column `at`, but shifts it as far as necessary to stay in `room`."""
        size = cell_len(text)
        self.write(max(room.start, min(at - size // 2, room.stop - size)), text, style)

    def text(self) -> Text:
        spans: list[Span] = []
        column = start = 0
        for style, same in groupby(self._styles):
            count = len(list(same))
            end = start + len("".join(self._cells[column : column + count]))
            if style:
                spans.append(Span(start, end, style))
            column, start = column + count, end
        text = Text("".join(self._cells), spans=spans, no_wrap=True)
        text.rstrip()
        return text


def _cells_of(text: str) -> list[str]:
    cells: list[str] = []
    for character in text:
        size = cell_len(character)
        if size:
            cells += [character, *[""] * (size - 1)]
        elif cells:
            cells[-1] += character
    return cells


class _Drawing:
    """What both forms of the diagram have in common. `lanes` are the columns of the terminal that the lanes run in."""

    def __init__(self, layout: Layout, width: int, lanes: Sequence[int]) -> None:
        self.layout, self.width, self.lanes = layout, width, lanes

    def with_lanes(self, row: Row, time: str = "") -> _Line:
        line = self.with_time(time)
        for lane, shape in zip(self.lanes, self.layout.shapes(row), strict=True):
            line.write(lane, *_LANES[shape])
        return line

    def with_time(self, time: str) -> _Line:
        line = _Line(self.width)
        line.write(0, shortened(time, _GUTTER - 1).rjust(_GUTTER - 1), "dim")
        return line

    def draw_arrow(self, line: _Line, row: Row) -> None:
        """Draws a shaft from the sender to the farthest receiver on each side, and a head before each receiver."""
        kind, style = row.event.kind, _style_of(row.event)
        source = self.lanes[self.layout.places(row.hosts)[0]]
        targets = [self.lanes[place] for place in self.layout.places(row.targets)]
        for left, right in pairwise(sorted({source, *targets})):
            line.write(left + 1, ("╌" if kind == Kind.LATE else "─") * (right - left - 1), style)
        for target in targets:
            if target > source:
                line.write(target - 1, _HEADLESS_TIPS.get(kind, "►"), style)
            elif target < source:
                line.write(target + 1, _HEADLESS_TIPS.get(kind, "◄"), style)


class _Wide(_Drawing):
    def __init__(self, layout: Layout, width: int) -> None:
        count = len(layout.columns)
        self._step = min(_MOST_STEP, (width - _GUTTER) // max(count, 1))
        super().__init__(layout, width, [_GUTTER + self._step // 2 + self._step * place for place in range(count)])

    def lines(self) -> Iterator[Text]:
        yield from self._headings()
        for row in self.layout.rows():
            if not row.hosts:
                lines = self._banner(row)
            elif self.layout.is_arrow(row):
                lines = self._arrow(row)
            else:
                lines = self._note(row)
            yield from (line.text() for line in lines)

    def _headings(self) -> Iterator[Text]:
        titles, subtitles, room = _Line(self.width), _Line(self.width), range(_GUTTER - 1, self.width)
        for lane, column in zip(self.lanes, self.layout.columns, strict=True):
            titles.centre(shortened(column.title, self._step - 1), "bold", lane, room)
            # With a long term, the comma and the word "term" would not fit.
            subtitle = column.subtitle if len(column.subtitle) < self._step else column.subtitle.replace(", term", "")
            subtitles.centre(shortened(subtitle, self._step - 1), _role_style(column.shape) or "dim", lane, room)
        yield from filter(None, (titles.text(), subtitles.text()))

    def _banner(self, row: Row) -> Iterator[_Line]:
        """Draws a row that concerns all hosts. It interrupts the lanes, instead of covering some of them."""
        label, style = self.layout.label(row), _style_of(row.event)
        middle = (self.lanes[0] + self.lanes[-1]) // 2 if self.lanes else _GUTTER
        for number, part in enumerate(_wrapped(label, self.width - _GUTTER - 2)):
            line = self.with_time("" if number else row.time)
            if self.lanes and not number:
                line.write(self.lanes[0], "·" * (self.lanes[-1] - self.lanes[0] + 1), "dim")
            line.centre(f" {part} ", style, middle, range(_GUTTER, self.width))
            yield line

    def _note(self, row: Row) -> Iterator[_Line]:
        places = self.layout.places(row.hosts)
        rooms = [self._room_of(place, is_alone=len(places) == 1) for place in places]
        labels = (self.layout.label(self._part_of(row, place)) for place in places)
        parts = [_wrapped(label, len(room)) for label, room in zip(labels, rooms, strict=True)]
        for number in range(max(map(len, parts))):
            line = self.with_lanes(row, "" if number else row.time)
            for place, room, own in zip(places, rooms, parts, strict=True):
                if number < len(own):
                    line.centre(own[number], _style_of(row.event), self.lanes[place], room)
            yield line

    def _part_of(self, row: Row, place: int) -> Row:
        return Row(row.event, [host for host in row.hosts if host in self.layout.columns[place].hosts], row.targets)

    def _room_of(self, place: int, *, is_alone: bool) -> range:
        """Returns the columns that a note may use. They reach almost to the next lanes, unless those have notes too."""
        lane = self.lanes[place]
        if not is_alone:
            return range(lane - self._step // 2 + 1, lane + self._step // 2)
        start = self.lanes[place - 1] + 2 if place else _GUTTER
        stop = self.lanes[place + 1] - 1 if place + 1 < len(self.lanes) else self.width
        return range(start, stop)

    def _arrow(self, row: Row) -> Iterator[_Line]:
        label, style = self.layout.label(row), _style_of(row.event)
        room = self._shaft(row)
        middle = (room.start + room.stop) // 2
        parts = _wrapped(label, len(room) - _BESIDE_A_LABEL)
        if len(parts) > _MOST_LINES_ON_AN_ARROW:
            room = range(_GUTTER, self.width)
            parts = ["", *_wrapped(label, len(room) - _BESIDE_A_LABEL)]
        for number, part in enumerate(parts):
            line = self.with_lanes(row, "" if number else row.time)
            if not number:
                self.draw_arrow(line, row)
            if part:
                line.centre(f" {part} ", style, middle, room)
            yield line

    def _shaft(self, row: Row) -> range:
        """Returns the longest part of the arrow's shaft between the sender and a head."""
        [source] = self.layout.places(row.hosts)
        targets = self.layout.places(row.targets)
        left = [place for place in targets if place < source][-1:]
        right = [place for place in targets if place > source][:1]
        shafts = [range(self.lanes[source] + 1, self.lanes[place] - 1) for place in right]
        shafts += (range(self.lanes[place] + 2, self.lanes[source]) for place in left)
        return max(shafts, key=len)


class _Narrow(_Drawing):
    def __init__(self, story: Story, width: int) -> None:
        step = max([4, *(len(lane.host) + 1 for lane in story.lanes)])
        layout = Layout(story, max(2, (width - _GUTTER - _LEAST_LABEL) // step))
        super().__init__(layout, width, [_GUTTER + 1 + step * place for place in range(len(layout.columns))])
        self._story = story
        self._margin = min(_GUTTER + step * len(layout.columns), width - 10)

    def lines(self) -> Iterator[Text]:
        standings = "; ".join(
            f"{host_title(lane.host)}: {lane.standing}" for lane in self._story.lanes if lane.standing
        )
        yield from (Text(part, "dim") for part in _wrapped(standings, self.width) if part)
        names = _Line(self.width)
        for lane, column in zip(self.lanes, self.layout.columns, strict=True):
            names.write(lane, "+" if column.is_shared else column.hosts[0], "bold")
        yield names.text()
        for row in self.layout.rows():
            yield from (line.text() for line in self._row(row))

    def _row(self, row: Row) -> Iterator[_Line]:
        style = _style_of(row.event)
        label = f"{row.marks}{row.who}: {row.text}" if row.hosts else row.marks + row.text
        for number, part in enumerate(_wrapped(label, self.width - self._margin)):
            line = self.with_lanes(row, "" if number else row.time)
            if not number:
                self._draw_event(line, row, style)
            line.write(self._margin, part, style)
            yield line

    def _draw_event(self, line: _Line, row: Row, style: str) -> None:
        if self.layout.is_arrow(row):
            self.draw_arrow(line, row)
            return
        for place in self.layout.places(row.hosts):
            line.write(self.lanes[place], "•", style)
