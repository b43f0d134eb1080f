"""Draws the calls that led to a failure. Each has the number that its row has in the sequence diagram.

    [2] server 1: append_entries() answers server 0  raft/raft.py:195; as in [1] up to line 203
    ⋮   204 if place > self.length():               true: 4 > 0
      ► 205   return Answer(self.epoch, False)      epoch=1, success=False

`►` marks the statement that made the call's row, and `⋮` one before which statements are left out. Values that do
not fit beside their statement stand below it.
"""

from __future__ import annotations

import functools
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from rich.cells import cell_len
from rich.console import Console
from rich.syntax import Syntax
from rich.text import Text

from labrpc.virtual.untrusted_child import harmless
from tester.report.causes.chain import ChainLine, Link
from tester.report.drawings.diagram_layout import MARK, OMITTED
from tester.report.drawings.sequence_diagram import call_style

_MARGIN = 8
"""The width of the column of line numbers."""
_GAP = 2
"""The least distance between a statement and its values."""
_LAST_COLUMN = 68
_LONGEST = 1000


class _Repetition(NamedTuple):
    """The first `length` lines of a call went as those of the call with the number `original`."""

    length: int = 0
    original: int = 0


def code_lines(
    chain: Sequence[Link], width: int, marked_sites: Mapping[int, str], *, colour: bool = False, folds: bool = True
) -> Iterator[Text]:
    """Yields the lines that show `chain`, with a blank line between two calls. Long lines are wrapped, not cut.

    Args:
        marked_sites: for the number of a call, the `file:line` of its marked statement.
        folds: whether a call starts where it differs from an earlier one.
    """
    layout = _Layout([line for link in chain for line in link.lines], width, colour)
    for number, link in enumerate(chain, 1):
        if number > 1:
            yield Text()
        marked_place = link.place_of(marked_sites.get(number, ""))
        # The marked statement stays, and so does the last one.
        foldable_lines = link.lines[: -1 if marked_place is None else marked_place]
        earlier_calls = chain[: number - 1] if folds else ()
        repetition = _repetition(foldable_lines, link.site, earlier_calls)
        yield from layout.heading(number, link, repetition)
        file = _file_of(link.site or link.lines[0].site)
        for place, line in enumerate(link.lines[repetition.length :], repetition.length):
            if line.gap:
                yield Text(f"{'…':>{_MARGIN - 1}} {line.gap}", "dim")
            if _file_of(line.site) != file:
                file = _file_of(line.site)
                yield Text(f"{'':{_MARGIN}}{_safe(file)}", "dim")
            yield from layout.statement(line, call_style(number) if place == marked_place else "")


def _repetition(lines: Sequence[ChainLine], function_site: str, earlier_calls: Sequence[Link]) -> _Repetition:
    """Finds the earlier call of a function that shows the longest beginning of `lines`, with the same values."""
    longest = _Repetition()
    for number, call in enumerate(earlier_calls, 1):
        if call.site != function_site:
            continue
        # Each call omits other lines, so the earlier one may have more in between. `in` consumes the iterator.
        earlier_path = ((line.site, line.outcome) for line in call.lines)
        length = 0
        while length < len(lines) and (lines[length].site, lines[length].outcome) in earlier_path:
            length += 1
        if length > longest.length:
            longest = _Repetition(length, number)
    return longest


class _Layout:
    """Lays out the statements of one report, whose `lines` share a column for their values."""

    def __init__(self, lines: Sequence[ChainLine], width: int, colour: bool) -> None:
        self._console, self._colour = Console(width=width), colour
        # One long statement must not move all values out of reach of the eye, or off the line.
        ends = (self._end_of(line) + _GAP for line in lines if line.outcome)
        self._column = max((end for end in ends if end <= min(width * 3 // 4, _LAST_COLUMN)), default=0)

    def heading(self, number: int, link: Link, repetition: _Repetition) -> Iterator[Text]:
        place = _safe(link.site or link.lines[0].site)
        if repetition.length:
            place += f"; as in [{repetition.original}] up to line {_number_of(link.lines[repetition.length - 1])}"
        heading = Text.assemble((_safe(link.heading), "bold"), (f"  {place}", "dim"))
        yield from self._hanging(Text(f"[{number}] ", call_style(number)), heading)

    def statement(self, line: ChainLine, mark_style: str) -> Iterator[Text]:
        """Lays out one statement. Only the marked one has a `mark_style`."""
        indent = self._indent_of(line)
        number = f"{MARK} {_number_of(line)}" if mark_style else _number_of(line)
        sign = OMITTED if line.follows_omitted else " "
        margin = Text.assemble((sign, "dim"), (f"{number:>{_MARGIN - 2}} {indent}", mark_style or "dim"))
        source = _safe(line.text).lstrip()
        code = _highlighted(source) if self._colour else Text(source)
        if mark_style:
            code.stylize("bold")
        *first_parts, last_part = self._hanging(margin, code, further=4)
        yield from first_parts

        values = Text(_safe(line.outcome), mark_style or "dim")
        # Long values begin left of the column, rather than taking a line of their own.
        start = max(last_part.cell_len + _GAP, min(self._column, self._console.width - values.cell_len))
        if not values:
            yield last_part
        elif start + values.cell_len <= self._console.width:
            yield Text.assemble(last_part, " " * (start - last_part.cell_len), values)
        else:
            yield last_part
            yield from self._hanging(Text(f"{'':{_MARGIN}}{indent}└ ", "dim"), values)

    def _indent_of(self, line: ChainLine) -> str:
        """Deep calls must leave room for the code."""
        return " " * min(len(line.text) - len(line.text.lstrip()), self._console.width // 4)

    def _end_of(self, line: ChainLine) -> int:
        return _MARGIN + len(self._indent_of(line)) + cell_len(_safe(line.text).lstrip())

    def _hanging(self, first: Text, text: Text, further: int = 0) -> Iterator[Text]:
        """Wraps `text`. Its first line follows `first`, and the others are indented `further` columns more."""
        room = self._console.width - first.cell_len
        parts = [text] if text.cell_len <= room else text.wrap(self._console, room - further)
        for number, part in enumerate(parts):
            part.rstrip()
            yield Text.assemble(" " * (first.cell_len + further) if number else first, part)


@functools.cache
def _syntax() -> Syntax:
    """This theme has only the terminal's own colours, in the shades that are legible on both backgrounds."""
    return Syntax("", "python", theme="ansi_light")


def _highlighted(code: str) -> Text:
    text = _syntax().highlight(code)
    text.rstrip()
    text.no_wrap = False  # rich would cut a long line, instead of wrapping it
    return text


def _number_of(line: ChainLine) -> str:
    return line.site.rpartition(":")[2]


def _file_of(site: str) -> str:
    return site.rpartition(":")[0]


def _safe(text: str) -> str:
    return harmless(text, _LONGEST)
