"""The section of a report that shows the chain of causes: a heading for each place, and its statements."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator, Sequence

from rich.text import Text

from labrpc.base.host_names import host_title
from labrpc.virtual.untrusted_child import harmless
from tester.base.text import shortened
from tester.report.causes.chain import ChainLine, Link

__all__ = ["CODE_TITLE", "code_lines"]

CODE_TITLE = "the code behind it (→ what a line assigned or decided)"

_LEAST_ROOM = 20


def code_lines(chain: Sequence[Link], width: int, *, is_whole: bool = False) -> Iterator[Text]:
    """The section's lines. A heading or a statement is cut off at `width`, unless `is_whole`."""
    sites = max((len(line.site) for link in chain for line in link.lines), default=0)
    room = max(_LEAST_ROOM, width - sites - 4)
    for link in chain:
        start, end = f"{link.at / 1e9:.4f}  ", f", in {_safe(link.function)}" if link.function else ""
        what = f"{host_title(link.host)} {_safe(link.text)}".rstrip()
        what = what if is_whole else shortened(what, max(_LEAST_ROOM, width - len(start + end)))
        yield Text.assemble((start, "dim"), (what + end, "bold"))
        for line in link.lines:
            for number, row in enumerate(_wrapped(line, room) if is_whole else [_cut(line, room)]):
                yield Text.assemble((f"  {'' if number else _safe(line.site):<{sites}}  ", "cyan"), row)


def _cut(line: ChainLine, room: int) -> Text:
    """The outcome gets the room that the code leaves, and at least a third."""
    code = _safe(line.text)
    outcome = shortened(_outcome(line), max(room // 3, room - len(code)))
    return Text.assemble(shortened(code, room - len(outcome)), (outcome, "yellow"))


def _wrapped(line: ChainLine, room: int) -> list[Text]:
    rows, outcome = [Text(row) for row in textwrap.wrap(_safe(line.text), room) or [""]], _outcome(line)
    if len(rows[-1]) + len(outcome) > room:
        return [*rows, *(Text(row, "yellow") for row in textwrap.wrap(outcome, room))]
    rows[-1].append(outcome, "yellow")
    return rows


def _outcome(line: ChainLine) -> str:
    """Empty if it would only repeat the statement, as in `self.voted_for = None`."""
    return "" if line.text.endswith(line.outcome) else f"  → {_safe(line.outcome)}"


def _safe(text: str) -> str:
    return harmless(text, 1000)
