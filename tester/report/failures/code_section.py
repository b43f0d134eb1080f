"""Draws the calls that led to a failure. Each has the number that its event has in the sequence diagram.

[1] server 1: append_entries() answers server 0  raft/raft.py:165
    174 if args.prev_log_index >= len(self.log):
        └ false: args.prev_log_index=0, len(log)=3
"""

from __future__ import annotations

import functools
from collections.abc import Iterator, Sequence

from rich.console import Console
from rich.syntax import Syntax
from rich.text import Text

from labrpc.virtual.untrusted_child import harmless
from tester.report.causes.chain import ChainLine, Link
from tester.report.timeline.sequence_diagram import CAUSE

__all__ = ["code_lines"]

_MARGIN = 8
"""The width of the column of line numbers."""
_LONGEST = 1000


def code_lines(chain: Sequence[Link], width: int, *, colour: bool = False) -> Iterator[Text]:
    """Yields the lines that show `chain`, with a blank line between two calls. Long lines are wrapped, not cut."""
    console = Console(width=width)
    for number, link in enumerate(chain, 1):
        if number > 1:
            yield Text()
        file = _file_of(link.site or link.lines[0].site)
        yield from _heading(number, link, console)
        for line in link.lines:
            if line.gap:
                yield Text(f"{'…':>{_MARGIN - 1}} {line.gap}", "dim")
            if _file_of(line.site) != file:
                file = _file_of(line.site)
                yield Text(f"{'':{_MARGIN}}{_safe(file)}", "dim")
            yield from _statement(line, console, colour)


def _heading(number: int, link: Link, console: Console) -> Iterator[Text]:
    site = _safe(link.site or link.lines[0].site)
    heading = Text.assemble((_safe(link.heading), "bold"), (f"  {site}", "dim"))
    yield from _hanging(Text(f"[{number}] ", CAUSE), heading, console)


def _statement(line: ChainLine, console: Console, colour: bool) -> Iterator[Text]:
    code = _safe(line.text).lstrip()
    # Deep calls must leave room for the code.
    indent = " " * min(len(line.text) - len(line.text.lstrip()), console.width // 4)
    margin = Text(f"{line.site.rpartition(':')[2]:>{_MARGIN - 1}} {indent}", "dim")
    yield from _hanging(margin, _highlighted(code) if colour else Text(code), console, further=4)
    if outcome := _outcome(line):
        yield from _hanging(Text(f"{'':{_MARGIN}}{indent}└ ", "dim"), Text(outcome, "dim"), console)


def _hanging(first: Text, text: Text, console: Console, further: int = 0) -> Iterator[Text]:
    """Wraps `text`. Its first line follows `first`, and the others are indented `further` columns more."""
    room = console.width - first.cell_len
    parts = [text] if text.cell_len <= room else text.wrap(console, room - further)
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


def _outcome(line: ChainLine) -> str:
    """Returns the line's values, or "" if they would only repeat the statement, as for `self.voted_for = None`."""
    name, _, value = line.outcome.rpartition("=")
    assigns_it = f"{name} = " in line.text and line.text.endswith((f" {value}", f".{value}"))
    return "" if assigns_it or line.text.endswith(line.outcome) else _safe(line.outcome)


def _file_of(site: str) -> str:
    return site.rpartition(":")[0]


def _safe(text: str) -> str:
    return harmless(text, _LONGEST)
