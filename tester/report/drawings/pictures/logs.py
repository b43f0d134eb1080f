"""Draws the servers' logs as boxes, as Figure 7 of the paper does. log_rows.py decides what each row shows.

           1   2   3*  4
server 0   1   1   1   1 ┃ leader, term 1
server 1   1   1 ┃ ×       had acknowledged index 3
server 2   1   1 ┃         follower, term 1
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise

from rich.text import Text

from labrpc.base.host_names import host_title
from labrpc.virtual.untrusted_child import harmless
from tester.base.text import seconds
from tester.report.drawings.pictures.log_rows import LACKING, LogRow, observed_rows, restarted_copy, rows_by_messages
from tester.report.drawings.pictures.picture import INDENT, WIDTH, WRONG, Picture, Scene, legend_lines

_INKS = {"green": "black", "blue": "bright_white", "yellow": "black", "magenta": "bright_white", "cyan": "black"}
"""The colours of terms, each with an ink that suits any terminal. Red is missing because it means the failure."""

_SIGNS = {
    "*": "* the verdict's entry",
    "┃": "┃ its commit index",
    "(": "( ) compacted",
    "×": "× missing",
    "?": "? in no such message",
}
_NOTE_WIDTH = 32
"""The columns that the boxes leave for the notes."""
_FEWEST_BOXES = 4
_GAP = 0
"""In a list of indices, this stands for those that are left out."""


def logs_picture(scene: Scene) -> Picture | None:
    """Draws the logs at the failure. Of long ones it shows the disputed entry, the ends, and where they differ."""
    time = seconds(scene.moment)
    rows = observed_rows(scene)
    if any(row.last_index for row in rows):
        return _picture(f"The logs at {time}", "each number is an entry's term", rows, scene.index)
    if restarted_copy(scene) is not None:
        own_rows = [row for row in rows if row.is_accused]
        picture = _picture(f"The state at {time}", "in memory and on disk", own_rows, 0)
        return picture._replace(lines=picture.lines[1:])  # there are no indices
    rows = rows_by_messages(scene)
    if not any(row.last_index for row in rows):
        return None
    title = f"Entries sent or acknowledged by {time}"
    return _picture(title, "their terms; the real logs may differ", rows, scene.index)


def _picture(title: str, subtitle: str, rows: Sequence[LogRow], disputed: int) -> Picture:
    """Draws the line of indices, the rows, and the legend."""
    layout = _Layout(rows, disputed)
    heads = layout.heads()
    boxes = [layout.boxes(row) for row in rows]
    lines = [heads]
    for row, own in zip(rows, boxes, strict=True):
        note = harmless("; ".join(filter(None, (row.note, layout.hidden_commit(row)))), 1000)
        lines.append(Text.assemble(layout.name(row), own, (note, "" if row.is_accused else "dim")))
    drawn = "".join(text.plain for text in (heads, *boxes))
    lines += legend_lines(text for sign, text in _SIGNS.items() if sign in drawn)
    return Picture(title, subtitle, lines, len(layout.name(rows[0])) + len(boxes[0]), layout.colours)


class _Layout:
    """The columns and colours that all rows share."""

    def __init__(self, rows: Sequence[LogRow], disputed: int) -> None:
        self._disputed = disputed
        self._names = len(INDENT) + max(len(host_title(row.server)) for row in rows) + 2
        longest = max(row.last_index for row in rows)
        newest = max(max(row.terms.values(), default=0) for row in rows)
        # An index needs room for its star, and a term for its brackets.
        self._cell = max(len(str(longest)) + 1, len(str(newest)) + 2)
        columns = (WIDTH - self._names - _NOTE_WIDTH) // (self._cell + 1)
        self._indices = _indices(rows, disputed, max(_FEWEST_BOXES, columns))
        self.colours = term_colours([row.terms[index] for index in self._indices if index in row.terms] for row in rows)

    def heads(self) -> Text:
        line = Text(" " * self._names)
        for index in self._indices:
            if index != _GAP and index == self._disputed:
                line.append(f"{index:>{self._cell - 1}}* ", "bold")
            else:
                line.append(f"{index or '…':>{self._cell - 1}}  ", "dim")
        line.rstrip()
        return line

    def hidden_commit(self, row: LogRow) -> str:
        """Names a commit index that has no column, as when it lies beyond the end of all logs."""
        return f"commit index {row.commit}" if row.commit and row.commit not in self._indices else ""

    def name(self, row: LogRow) -> Text:
        title = "" if row.continues else host_title(row.server)
        return Text(f"{INDENT}{title}".ljust(self._names), "bold" if row.is_accused else "")

    def boxes(self, row: LogRow) -> Text:
        line = Text()
        previous = 0
        for index in self._indices:
            if index != _GAP:
                line.append(*self._box(row, index))
                previous = index
            else:
                line.append(self._filled("…" if previous < row.last_index else ""), "dim")
            line.append("┃" if index != _GAP and index == row.commit else " ")
        line.append(" ")
        return line

    def _box(self, row: LogRow, index: int) -> tuple[str, str]:
        """Returns the text and the style of one entry."""
        if index > row.last_index:
            return self._filled(""), ""
        term = row.terms.get(index)
        if term == LACKING:
            return self._filled("×"), WRONG
        if index <= row.compacted:
            return f"({'':>{self._cell - 2}})", "dim"
        if not term:
            return self._filled("?"), "dim"
        return self._filled(str(term)), f"{_INKS[self.colours[term]]} on {self.colours[term]}"

    def _filled(self, text: str) -> str:
        return f"{text:>{self._cell - 1}} "


def term_colours(logs: Iterable[Iterable[int]], settled: Mapping[int, str] = frozendict()) -> dict[int, str]:
    """Gives each further term of `logs` a colour. Colours repeat only if they run out, and rarely side by side."""
    neighbours: dict[int, set[int]] = defaultdict(set)
    for left, right in (pair for terms in logs for pair in pairwise((LACKING, *terms))):
        neighbours[left].add(right)
        neighbours[right].add(left)
    colours, uses = dict(settled), Counter(settled.values())
    for term in sorted(neighbours.keys() - {LACKING, *settled}):
        beside = {colours.get(other) for other in neighbours[term]}
        colours[term] = min(_INKS, key=lambda colour: (colour in beside, uses[colour]))
        uses[colours[term]] += 1
    return colours


def _indices(rows: Sequence[LogRow], disputed: int, columns: int) -> list[int]:
    """Chooses the indices for at most `columns` boxes: first the telling ones, then those ever further from them."""
    longest = max(rows, key=lambda row: row.last_index)
    marks = [disputed, *(row.last_index for row in rows), *(_first_difference(row, longest) for row in rows)]
    chosen: set[int] = set()
    for index in _outwards([mark for mark in marks if mark], columns):
        if 0 < index <= longest.last_index and len(_with_gaps({index, *chosen})) <= columns:
            chosen.add(index)
    return _with_gaps(chosen)


def _outwards(marks: Sequence[int], reach: int) -> Iterator[int]:
    for distance in range(reach):
        for mark in marks:
            yield mark - distance
            yield mark + distance


def _first_difference(row: LogRow, other: LogRow) -> int:
    """Returns the first index at which the rows show different boxes, or 0."""
    for index, term in sorted(row.terms.items()):
        if term != other.terms.get(index, term):
            return index
    return 0


def _with_gaps(chosen: set[int]) -> list[int]:
    indices: list[int] = []
    for index in sorted(chosen):
        if index > 1 and index - 1 not in chosen:
            indices.append(_GAP)
        indices.append(index)
    return indices
