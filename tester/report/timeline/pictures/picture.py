"""A picture, and the facts of a failed run that all kinds of pictures use."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Sequence
from functools import cached_property
from typing import NamedTuple

from rich.text import Text

from labrpc.base.host_names import group_of, is_clerk
from labrpc.base.verdict import Verdict
from labrpc.virtual.untrusted_child import harmless
from tester.judge.trace.faults import Blocks
from tester.judge.trace.run_elements import Band, RunTrace
from tester.report.case import Case
from tester.report.state.server_states import standing

__all__ = ["INDENT", "WIDTH", "WRONG", "Picture", "Scene", "wrapped"]

WIDTH = 80
INDENT = "  "
"""Sets the lines of a picture off from its title."""
WRONG = "bold red"
"""The style of what the verdict blames."""

_BEFORE_A_UNIT = re.compile(r"(?<=\d) (?=m?s\b)")


class Picture(NamedTuple):
    """`title` is a short heading, such as "The logs". `subtitle` follows it, and says how to read the `lines`."""

    title: str
    subtitle: str
    lines: Sequence[Text]


def wrapped(text: str, style: str = "", *, first: str = "") -> list[Text]:
    """Wraps `text` between words. Its first line begins with `first`, and the others are indented as far."""
    wrapper = textwrap.TextWrapper(WIDTH, first, " " * len(first), break_on_hyphens=False)
    lines = wrapper.wrap(_BEFORE_A_UNIT.sub("\N{NBSP}", harmless(text, 1000)))
    return [Text(line.replace("\N{NBSP}", " "), style) for line in lines]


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
