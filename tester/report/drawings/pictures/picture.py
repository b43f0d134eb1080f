"""A picture, and the facts of a failed run that all kinds of pictures use."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from rich.console import Console
from rich.text import Text

from labrpc.base.host_names import group_of, is_clerk
from labrpc.base.verdict import Verdict
from tester.report.case import Case
from tester.report.state.server_states import standing
from tester.trace.faults import Blocks
from tester.trace.run_elements import Band, RunTrace

WIDTH = 80
INDENT = "  "
"""Sets the lines of a picture off from its title."""
WRONG = "bold red"
"""The style of what the verdict blames."""

_LEAST_NOTE = 20
_BEFORE_A_UNIT = re.compile(r"(?<=\d) (?=m?s\b)")


class Picture(NamedTuple):
    """`title` is a short heading, such as "The logs". `subtitle` follows it, and says how to read the `lines`.

    What a line has from `note_column` on is a note, which `fitted` wraps. A table has no notes.
    """

    title: str
    subtitle: str
    lines: Sequence[Text]
    note_column: int | None = None
    term_colours: Mapping[int, str] = frozendict()

    def fitted(self, width: int = WIDTH) -> list[Text]:
        """Returns the lines, with their notes wrapped. The drawing itself needs `WIDTH` columns in any terminal."""
        if (column := self.note_column) is None:
            return list(self.lines)
        return [part for line in self.lines for part in _wrapped(line, column, max(width, WIDTH))]


def _wrapped(line: Text, note_column: int, width: int) -> list[Text]:
    if line.cell_len <= width:
        return [line]
    note = line.plain[note_column:].lstrip()
    start = len(line) - len(note)
    style = line.get_style_at_offset(Console(), start)
    parts = textwrap.wrap(_BEFORE_A_UNIT.sub("\N{NBSP}", note), max(width - start, _LEAST_NOTE), break_on_hyphens=False)
    first, *others = (Text(part.replace("\N{NBSP}", " "), style) for part in parts)
    return [line[:start] + first, *(Text(" " * start) + other for other in others)]


def legend_lines(entries: Iterable[str]) -> list[Text]:
    return [Text(INDENT + part, "dim") for part in textwrap.wrap("   ".join(entries), WIDTH - len(INDENT))]


class Scene(Case):
    """A failed run. `moment` is the time of the failure, in ns."""

    def __init__(self, trace: RunTrace, verdict: Verdict, moment: int | None = None) -> None:
        super().__init__(trace, verdict)
        self.moment = trace.end if moment is None else moment

    @cached_property
    def cast(self) -> list[str]:
        """The servers of the group that the verdict is about."""
        named = [host for host in self.verdict.hosts if not is_clerk(host)] or self.servers[-1:]
        group = str(self.facts.get("group") or "".join(map(group_of, named[:1])))
        return [server for server in self.servers if group_of(server) == group]

    def is_down(self, server: str, at: int) -> bool:
        spans = [span for span in self.roles_of(server) if span.start <= at]
        return bool(spans) and spans[-1].role == "-"

    def standing(self, server: str, at: int) -> str:
        """Describes a server at a time, as in "leader, term 3, paused". Returns "" if there is nothing to say."""
        if self.is_down(server, at):
            return "down"
        faults = (self._fault_name(band, server) for band in self.trace.bands if band.start <= at <= band.end)
        return ", ".join(filter(None, (standing(self.states.at(server, at)), *dict.fromkeys(faults))))

    def _fault_name(self, band: Band, server: str) -> str:
        """Names what the fault does to `server`, such as "disconnected" or "paused". Returns "" if it does nothing."""
        match band.fault.blocks:
            case Blocks.HOST:
                return band.kind if band.blocks_host(server) else ""
            case Blocks.LINK:
                return "link cut" if server == band.hosts[0] else ""
            case Blocks.SIDES:
                peers = {peer for peer in self.servers if group_of(peer) == group_of(server)}
                return "partitioned" if band.puts_in_minority(server, peers) else ""
            case Blocks.NOTHING | Blocks.BY_SCRIPT:
                return ""
