"""Draws a story in the terminal, as a sequence diagram.

                 server 0                server 1
              leader, term 1         follower, term 1
     0.503          ┃───── append 3–4 ─────►│
     0.636          ┃╌╌╌ [1] heartbeat ╌╌╌╌►│
     0.636          ┃                       │ log has 1–2

A lane's shape shows its host's role, and whether the host is disconnected. A dashed arrow is late, one that ends in ✕
is lost, and one that ends in ○ has not arrived yet. Colours only repeat that. No text covers another text, and no note
covers another host's lane. If the lanes are narrow, the labels stand at the right:

     0.503  ┃──►│   │   0 → 1: append 3–4
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate, groupby, pairwise
from typing import NamedTuple

from rich.cells import cell_len, chop_cells
from rich.text import Span, Text

from labrpc.base.host_names import host_title
from tester.base.text import shortened
from tester.report.drawings.diagram_layout import Column, Layout, Row
from tester.report.story.events import Kind, Shape, Story, StoryEvent

FAILURE, _CAUSE = "bold red", "bold cyan"
"""The styles of the failure, and of the first call that led to it. Nothing else in a report is as loud."""

_LANES = {
    Shape.PLAIN: ("│", "dim"),
    Shape.CANDIDATE: ("╏", "yellow"),
    Shape.LEADER: ("┃", "green"),
    Shape.PAUSED: ("┊", "dim"),
    Shape.DOWN: (" ", ""),
}
_DISCONNECTED_LANES = {"│": "┊", "╏": "╎", "┃": "┋"}
_HEADLESS_TIPS = {Kind.LOST: "✕", Kind.SENT: "○"}
_STYLES = {Kind.FAULT: "italic", Kind.FOLD: "dim", Kind.OUTPUT: "dim", Kind.REPEAT: "bold"}

_GUTTER = 8
"""The width of the column of times."""
_LEAST_STEP, _MOST_STEP = 18, 34
"""The width that a wide lane has on average. At the least, "candidate, term 2" fits above each lane."""
_LEAST_STEP_WITHOUT_ROLES = 15
"""The lanes of a sharded store have only their titles, of which "configurations" is the longest."""
_LEAST_GAP, _USUAL_GAP = 14, 24
"""The distance between two lanes of a story, if no text between them needs more."""
_FEWEST_WIDE_LANES = 3
_LEAST_LABEL = 24
"""Narrow lanes leave at least this many columns for the labels."""
_AROUND_A_NOTE = 3
"""What a text cannot use of the distance between two lanes: a lane, and a space on each side."""
_AROUND_A_LABEL = 6
"""On an arrow, the head and a piece of the shaft on each side come on top of that."""
_PADDING = 4
_MOST_LINES_BELOW_AN_ARROW = 2
"""If the rest of a label needs more lines, it may use the whole width."""
_LINES_FOR_WHOLE_LANES = 2
"""A note has twice as much room if it interrupts its lane. Notes do so if that saves more than this many lines."""

_BREAKS = (
    re.compile(r"(?<=, )(?![^(]*\))|(?<=\) )"),  # between two fields, or after a call
    re.compile(r"(?<= )(?=\()|(?<=, )"),
    re.compile(r"(?<= )(?![\d#=])"),  # a number stays with the word before it
    re.compile(r"(?<=[ =(])"),
)
"""The places at which a line may break, the best first."""


def diagram_lines(story: Story, width: int) -> Iterator[Text]:
    """Draws a short story. Its labels stand on the arrows, even if some hosts must share a lane for that."""
    has_titles = any(lane.title for lane in story.lanes)
    most = (width - _GUTTER) // (_LEAST_STEP_WITHOUT_ROLES if has_titles else _LEAST_STEP)
    if most < min(len(story.lanes), _FEWEST_WIDE_LANES):
        return _Narrow(story, width).lines()
    layout = Layout(story, most)
    with_whole_lanes = list(_Wide(layout, width, has_notes_beside=True).fitted().lines())
    with_interrupted_lanes = list(_Wide(layout, width).fitted().lines())
    if len(with_whole_lanes) > len(with_interrupted_lanes) + _LINES_FOR_WHOLE_LANES:
        return iter(with_interrupted_lanes)
    return iter(with_whole_lanes)


def listing_lines(story: Story, width: int) -> Iterator[Text]:
    """Draws a long list of events. As many hosts as possible get a lane, even if the lanes must be narrow for that."""
    if len(story.lanes) * _LEAST_STEP <= width - _GUTTER:
        return _Wide(Layout(story, len(story.lanes)), width).lines()
    return _Narrow(story, width).lines()


def call_style(number: int) -> str:
    """Only the first call is the likeliest cause. If all calls had its colour, that would cover half of a diagram."""
    return _CAUSE if number == 1 else "bold"


def _style_of(event: StoryEvent) -> str:
    if event.is_failure:
        return FAILURE
    if event.call or event.is_marked:
        return call_style(event.call)
    if event.kind == Kind.ROLE:
        return _role_style(event.shapes.get(event.host, Shape.PLAIN))
    return _STYLES.get(event.kind, "")


def _role_style(shape: Shape) -> str:
    return _LANES[shape][1] if shape in (Shape.CANDIDATE, Shape.LEADER) else ""


def _wrapped(text: str, room: int) -> list[str]:
    """Wraps `text` into lines of at most `room` cells. It uses the best breaks that need no further line."""
    if cell_len(text) <= room:
        return [text]
    return min((_filled(_pieces(text, room, rank), room) for rank in range(len(_BREAKS) - 1)), key=len)


def _pieces(text: str, room: int, rank: int = 0) -> list[str]:
    """Splits `text` at the breaks of one rank, and each piece that is still too long at those of the next."""
    if cell_len(text.rstrip()) <= room or rank == len(_BREAKS):
        return [text]
    return [piece for part in _BREAKS[rank].split(text) for piece in _pieces(part, room, rank + 1)]


def _first_line(text: str, room: int) -> str:
    """Returns as much of `text` as fits before a good break. It is "" if the first word is too long."""
    pieces = _pieces(text, room)
    if cell_len(pieces[0].rstrip()) > room:
        return ""
    return "".join(_filled(pieces, room)[:1])


def _room_for(text: str, most_lines: int) -> int:
    """Returns the least width at which `text` takes at most `most_lines` lines, with good breaks."""
    room = max(1, cell_len(text) // most_lines, *map(cell_len, text.split()))
    while len(_filled(_pieces(text, room), room)) > most_lines:
        room += 1
    return room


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
        for place, shape in enumerate(self.layout.shapes(row)):
            sign, style = _LANES[shape]
            if self.layout.is_disconnected(row, place):
                sign = _DISCONNECTED_LANES.get(sign, sign)
                style = f"dim {style}"
            line.write(self.lanes[place], sign, style)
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
    """Its lanes are evenly spaced at first. Notes stand to the right of their lanes, or else in place of them."""

    def __init__(self, layout: Layout, width: int, *, has_notes_beside: bool = False) -> None:
        count = len(layout.columns)
        self._step = min(_MOST_STEP, (width - _GUTTER) // max(count, 1))
        super().__init__(layout, width, [_GUTTER + self._step // 2 + self._step * place for place in range(count)])
        self._has_notes_beside = has_notes_beside

    def fitted(self) -> _Wide:
        """Moves the lanes so that few texts must be wrapped. It helps the texts with the most lines first."""
        if not self.lanes:
            return self
        sizes = [max(map(cell_len, self._heading_of(column))) for column in self.layout.columns]
        # Each heading is centred above its lane, and must touch neither the next heading nor the edge.
        between = [max(_LEAST_GAP, (left + 1) // 2 + 1 + right // 2) for left, right in pairwise(sizes)]
        least_widths = [max(sizes[0], _LEAST_GAP) // 2, *between, (max(sizes[-1], _LEAST_GAP) + 1) // 2]
        rows = [row for row in self.layout.rows() if row.hosts]
        # Each text gets room for four lines before any gets room for three, so one long text cannot starve the others.
        rounds = [[wish for row in rows for wish in self._wishes(row, lines)] for lines in (4, 3, 2, 1)]
        # A note that fills its whole gap would seem to belong to either lane.
        rounds.append([Wish(wish.gaps, wish.width + _PADDING) for wish in rounds[-1]])
        # The remaining width widens the narrowest gaps, one column at a time, so that the lanes look even.
        inner_gaps = [range(gap, gap + 1) for gap in range(1, len(self.lanes))]
        rounds += ([Wish(gap, width) for gap in inner_gaps] for width in range(_LEAST_GAP, _USUAL_GAP + 1))
        widths = spaced(least_widths, rounds, self.width - _GUTTER)
        self.lanes = [_GUTTER + distance for distance in accumulate(widths[:-1])]
        return self

    def _wishes(self, row: Row, most_lines: int) -> list[Wish]:
        """Asks for the room in which the text of `row` takes at most `most_lines` lines."""
        room = _room_for(self.layout.label(row), most_lines)
        if self.layout.is_arrow(row):  # the label stands on a shaft, which may cross several gaps
            left, right = self.layout.labelled_shaft(row)
            return [Wish(range(left + 1, right + 1), room + _AROUND_A_LABEL)]
        places = self.layout.places(row.hosts)
        if self._has_notes_beside:  # the note has only the gap to the right of its lane
            return [Wish(range(place + 1, place + 2), room + _AROUND_A_NOTE) for place in places]
        # A note that interrupts its lane can use the gaps on both sides.
        return [Wish(range(place, place + 2), room + _AROUND_A_NOTE) for place in places]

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
            title, subtitle = self._heading_of(column)
            titles.centre(title, "bold", lane, room)
            subtitles.centre(subtitle, _role_style(column.shape) or "dim", lane, room)
        yield from filter(None, (titles.text(), subtitles.text()))

    def _heading_of(self, column: Column) -> tuple[str, str]:
        # With a long term, the comma and the word "term" would not fit.
        subtitle = column.subtitle if len(column.subtitle) < self._step else column.subtitle.replace(", term", "")
        return shortened(column.title, self._step - 1), shortened(subtitle, self._step - 1)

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
        labels = (self.layout.label(self.layout.part_of(row, place)) for place in places)
        parts = [_wrapped(label, len(room)) for label, room in zip(labels, rooms, strict=True)]
        for number in range(max(map(len, parts))):
            line = self.with_lanes(row, "" if number else row.time)
            for place, room, own in zip(places, rooms, parts, strict=True):
                if number < len(own):
                    line.centre(own[number], _style_of(row.event), self.lanes[place], room)
            yield line

    def _room_of(self, place: int, *, is_alone: bool) -> range:
        """Returns the columns that a note may use. They reach almost to the next lanes, unless those have notes too."""
        lane = self.lanes[place]
        start = self.lanes[place - 1] + 2 if place else _GUTTER
        stop = self.lanes[place + 1] - 1 if place + 1 < len(self.lanes) else self.width
        if self._has_notes_beside:
            return range(lane + 2, stop)
        if not is_alone and place:
            start = (start + lane) // 2
        if not is_alone and place + 1 < len(self.lanes):
            stop = (lane + stop + 1) // 2
        return range(start, stop)

    def _arrow(self, row: Row) -> Iterator[_Line]:
        """A label begins on its arrow, where it leaves some of the shaft on both sides. The rest stands below."""
        label, style = self.layout.label(row), _style_of(row.event)
        left, right = (self.lanes[place] for place in self.layout.labelled_shaft(row))
        points_right = left == self.lanes[self.layout.places(row.hosts)[0]]
        shaft = range(left + 1, right - 1) if points_right else range(left + 2, right)
        middle = (shaft.start + shaft.stop) // 2
        beginning = _first_line(label, right - left - _AROUND_A_LABEL)
        line = self.with_lanes(row, row.time)
        self.draw_arrow(line, row)
        if beginning:
            line.centre(f" {beginning} ", style, middle, shaft[1:-1])
        yield line

        rest = label.strip().removeprefix(beginning).strip()
        room = range(left + 1, right)
        has_a_long_word = any(cell_len(word) > len(room) - 2 for word in rest.split())
        if has_a_long_word or len(_wrapped(rest, len(room) - 2)) > _MOST_LINES_BELOW_AN_ARROW:
            room = range(_GUTTER, self.width)
        for part in filter(None, _wrapped(rest, len(room) - 2)):
            line = self.with_lanes(row)
            line.centre(f" {part} ", style, middle, room)
            yield line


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


# ------------------------------------------------------------------
# Shares out the width of a sequence diagram, so that two lanes are far apart if long texts stand between them.


class Wish(NamedTuple):
    """Asks that some adjacent gaps be `width` columns wide in all. Gap 0 is the margin left of the first lane."""

    gaps: range
    width: int


def spaced(least_widths: Sequence[int], rounds: Iterable[Sequence[Wish]], total_width: int) -> list[int]:
    """Returns the width of each gap. In each of the `rounds`, it grants the cheapest wishes that still fit."""
    widths = list(least_widths)

    def shortage(wish: Wish) -> int:
        return wish.width - sum(widths[gap] for gap in wish.gaps)

    for wishes in rounds:
        for wish in sorted(wishes, key=shortage):
            if sum(widths) + shortage(wish) > total_width:
                continue
            for _ in range(shortage(wish)):
                narrowest_gap = min(wish.gaps, key=widths.__getitem__)
                widths[narrowest_gap] += 1
    return widths
