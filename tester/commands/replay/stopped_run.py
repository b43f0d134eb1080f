"""Shows a run that was stopped at an instant: its timeline, and the role, threads and locks of each server."""

from __future__ import annotations

import io
import shutil

from rich.console import Console
from rich.text import Text

from labrpc.base.host_names import host_title, is_clerk
from tester.clusters.cluster import Cluster
from tester.report.compose.report_sections import title_line
from tester.report.drawings.page_states import role_bars
from tester.report.drawings.sequence_diagram import listing_lines
from tester.report.story.listing import LAST_EVENTS, listing_of
from tester.trace.journal_reader import read

_MOST_EVENTS = 200_000


def stopped_run_text(cluster: Cluster, at: int, *, colour: bool) -> str:
    """Returns the timeline and the state of each host as terminal text, for a run that was stopped at `at` ns.

    The cluster must still be open. The servers are not called, so their headings say only what their messages show.
    """
    width = max(80, min(shutil.get_terminal_size((110, 40)).columns, 160))
    out = io.StringIO()
    console = Console(
        file=out, width=width, force_terminal=colour, no_color=not colour, highlight=False, legacy_windows=False
    )
    trace = read(cluster.journal, last=_MOST_EVENTS)
    _section(console, f"What happened up to {at / 1e9:g} s")
    for line in listing_lines(listing_of(trace, most=LAST_EVENTS), width):
        console.print(line, soft_wrap=True)
    deed_by_server = {server: bars[-1].text for server, bars in role_bars(trace).items()}
    coordinator = cluster.coordinator
    for name in coordinator.hosts:
        if not coordinator.is_up(name):
            _section(console, f"{host_title(name)}: down")
            continue
        deed = deed_by_server.get(name)
        by_messages = f"; according to its messages, it {deed}" if deed else ""
        cut = "" if is_clerk(name) or cluster.network.is_connected(name) else ", disconnected"
        _section(console, f"{host_title(name)}: up{cut}{by_messages}")
        console.print(Text(coordinator.threads_of(name)), soft_wrap=True)
    return out.getvalue().lstrip("\n").rstrip() + "\n"


def _section(console: Console, title: str) -> None:
    console.print()
    console.print(title_line(title), soft_wrap=True)
