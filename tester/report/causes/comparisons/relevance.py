"""Decides whether wrong state on some servers can explain a verdict."""

from __future__ import annotations

from labrpc.analysis.recording.recording import Origin
from labrpc.base.verdict import Verdict
from tester.judge.linearizability import time_of_failure
from tester.trace.run_elements import RunTrace


def can_explain(trace: RunTrace, verdict: Verdict, *states: Origin) -> bool:
    """Whether one of `states` is of a server that `verdict` names, and one of them precedes the failure.

    If the verdict names no server, as that of a clerk's wrong result does, all servers count.
    """
    servers = set(verdict.hosts).intersection(trace.servers)
    is_named = not servers or any(state.host in servers for state in states)
    return is_named and min(state.at for state in states) <= (time_of_failure(verdict) or trace.end)
