"""What the chart says about the servers: either what their own objects held, or what they sent and received.

A trace with `states` is shown from those alone, so that a value which the reader is unsure of stays blank.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from labrpc.analysis.recording.recording import Log
from tester.report.state.server_states import ServerStates, standing
from tester.report.story.roles import shown_by_messages
from tester.trace.raft_run import RaftRun
from tester.trace.run_elements import RoleSpan, RunTrace

_HIGHEST_INDEX = 1_000_000
"""A higher index is a mistake of the code under test, and is not drawn."""


class RoleBar(NamedTuple):
    """A part of a server's lane, from `start` ns until its next bar. `role` is "-" while the server is down."""

    start: int
    order: int
    role: str = ""
    term: int | None = None
    text: str = ""


class LogChange(NamedTuple):
    """From `at` ns on, `host` has `log`. Without a recording, `log` holds only newly sent or acknowledged entries."""

    at: int
    host: str
    log: Log | None
    commit: int | None = None


def role_bars(trace: RunTrace) -> dict[str, list[RoleBar]]:
    """Returns the bars of each server that has started, in the order of time."""
    states = ServerStates(trace)
    spans_by_server: dict[str, list[RoleSpan]] = defaultdict(list)
    for span in trace.roles:
        spans_by_server[span.lane].append(span)
    bars_by_server = {}
    for server, spans in spans_by_server.items():
        bars = _observed_bars(states, spans, trace.begin) if trace.states else map(_bar_by_messages, spans)
        bars_by_server[server] = [next(equal_bars) for _, equal_bars in groupby(bars, lambda bar: bar.text)]
    return bars_by_server


def _observed_bars(states: ServerStates, spans: Sequence[RoleSpan], begin: int) -> Iterator[RoleBar]:
    """Yields one server's bars from `begin` ns on. Its `spans` only tell when it was down."""
    server = spans[0].lane
    starts = [span.start for span in spans]
    times = [*starts, *(state.at for state in states.of(server))]
    for at in sorted({max(time, begin, starts[0]) for time in times}):
        span = spans[bisect_right(starts, at) - 1]
        if span.role == "-":
            yield _bar_by_messages(span)
        else:
            state = states.at(server, at)
            yield RoleBar(at, state.order, state.role, state.term, standing(state))


def _bar_by_messages(span: RoleSpan) -> RoleBar:
    if span.role == "-":
        return RoleBar(span.start, span.order, "-", text="down")
    if span.role in ("C", "L"):
        return RoleBar(span.start, span.order, span.role, span.term, shown_by_messages(span))
    # No message shows that a server is a follower, and the term 0 is only presumed.
    if span.role and span.term:
        return RoleBar(span.start, span.order, "", span.term, f"has sent or received term {span.term}")
    return RoleBar(span.start, span.order)


def log_changes(trace: RunTrace) -> list[LogChange]:
    """Returns the changes of all servers. Those of each server are in the order of time."""
    return list(_observed_logs(trace) if trace.states else _logs_by_messages(trace))


def _observed_logs(trace: RunTrace) -> Iterator[LogChange]:
    states = ServerStates(trace)
    for server in trace.servers:
        # Two states from before the shown events stay, because a server that is down is shown with its last log.
        outdated_count = len(states.until(server, trace.begin)[:-2])
        for state in states.of(server)[outdated_count:]:
            is_drawn = state.log is not None and state.log.first <= _HIGHEST_INDEX
            yield LogChange(state.at, server, state.log if is_drawn else None, state.commit)


def _logs_by_messages(trace: RunTrace) -> Iterator[LogChange]:
    for entry in RaftRun(trace).claimed_entries:
        if entry.log_index <= _HIGHEST_INDEX:
            yield LogChange(entry.at, entry.server, Log(entry.log_index, ((entry.term, 1),)))
