"""The section of a report that shows calls as they ran: a heading for each, and its statements."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator, Sequence

from rich.text import Text

from labrpc.base.host_names import host_title
from labrpc.virtual.untrusted_child import harmless
from tester.base.text import shortened
from tester.report.causes.chain import ChainLine, Link

__all__ = ["CODE_TITLE", "code_lines"]

CODE_TITLE = "the code behind it, the likeliest call first (→ what a line decided, read or assigned)"

_LEAST_ROOM = 20


def code_lines(chain: Sequence[Link], width: int, *, is_whole: bool = False) -> Iterator[Text]:
    """Yields the section's lines. Headings and statements are cut to fit `width` unless `is_whole`, values never."""
    sites = max((len(line.site) for link in chain for line in link.lines), default=0)
    room = max(_LEAST_ROOM, width - sites - 4)
    for link in chain:
        start, end = f"{link.at / 1e9:.4f}  ", f", in {_safe(link.function)}" if link.function else ""
        what = f"{host_title(link.host)} {_safe(link.text)}".rstrip()
        what = what if is_whole else shortened(what, max(_LEAST_ROOM, width - len(start + end)))
        yield Text.assemble((start, "dim"), (what + end, "bold"))
        for line in link.lines:
            for number, row in enumerate(_wrapped(line, room, is_whole)):
                yield Text.assemble((f"  {'' if number else _safe(line.site):<{sites}}  ", "cyan"), row)


def _wrapped(line: ChainLine, room: int, is_whole: bool) -> list[Text]:
    """Lays out a statement and its outcome in `room` columns.

    The outcome follows the code if both fit, or if the code can keep half the room. Otherwise it goes below.
    """
    code, outcome = _safe(line.text), _outcome(line)
    if not is_whole:
        code = shortened(code, room - len(outcome) if len(outcome) <= room // 2 else room)
    rows = [Text(row) for row in textwrap.wrap(code, room) or [""]]
    if len(rows[-1]) + len(outcome) > room:
        return [*rows, *(Text(row, "yellow") for row in textwrap.wrap(outcome, room, subsequent_indent="    "))]
    rows[-1].append(outcome, "yellow")
    return rows


def _outcome(line: ChainLine) -> str:
    """Formats the line's outcome. Returns "" if it would only repeat the statement, as for `self.voted_for = None`."""
    name, _, value = line.outcome.rpartition("=")
    is_repeat = line.text.endswith(line.outcome) or (
        f"{name} = " in line.text and line.text.endswith((f" {value}", f".{value}"))
    )
    return "" if is_repeat else f"  → {_safe(line.outcome)}"


def _safe(text: str) -> str:
    return harmless(text, 1000)
