"""The last section of a report: the lines of the code under test that are behind the failure."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator, Sequence

from rich.text import Text

from labrpc.base.host_names import host_title
from labrpc.virtual.untrusted_child import harmless
from tester.base.text import shortened
from tester.report.causes.code_behind import CodeLine, EventCode
from tester.report.timeline.terminal_code import change_text

__all__ = ["code_lines"]

_LEGEND = (
    "> made the event. Its thread ran the lines above it; … ran earlier, and set what they read. → is a new value."
)
_MOST_OF_A_CHANGE = 44


def code_lines(explained: Sequence[EventCode], width: int) -> Iterator[Text]:
    """The section's lines."""
    places = [len(_place(line)) for entry in explained for line in (*entry.earlier, *entry.way)]
    room = min(max(places, default=0), width // 2)
    for entry in explained:
        what = entry.event
        yield _cut(Text(f"{what.at / 1e9:.4f}  {host_title(what.host)} {_safe(what.text)}", style="bold"), width)
        for line in (*entry.earlier, *entry.way):
            yield from _lines(
                line, ">" if line is entry.way[-1] else "…" if line in entry.earlier else " ", room, width
            )
    yield Text(_LEGEND, style="dim")


def _place(line: CodeLine) -> str:
    return f"{line.statement.site} {line.statement.function.rpartition('.')[2]}"


def _lines(line: CodeLine, mark: str, room: int, width: int) -> Iterator[Text]:
    """A long statement gets a second line, and is cut after that."""
    code, start = _safe(line.statement.text), f"{_place(line):<{room}}  "
    did = "" if line.change is None else _safe(change_text(line.change))
    did = "" if did in code else shortened(did, _MOST_OF_A_CHANGE)
    left = max(20, width - len(start) - 2)
    rows = [Text(row) for row in textwrap.wrap(code, left, max_lines=2, placeholder=" …") or [""]]
    if did and len(rows[-1]) + len(did) + 4 > left:
        rows.append(Text())
    rows[-1].append(did and f"{'  ' * bool(rows[-1])}→ {did}", "yellow")
    yield Text.assemble(f"{mark} ", (start, "cyan"), rows[0])
    yield from (Text.assemble(" " * (len(start) + 2), row) for row in rows[1:])


def _cut(text: Text, width: int) -> Text:
    text.truncate(width, overflow="ellipsis")
    return text


def _safe(text: str) -> str:
    return harmless(text, 1000)
