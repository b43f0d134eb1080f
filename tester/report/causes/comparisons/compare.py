"""Searches a failed run for wrong state and for stuck work, using the other modules of this package."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from labrpc.analysis.recording.host import Recorder
from labrpc.base.code_rules import CALLS_RETURN, ENDS_AFTER_KILL, HANDLERS_RETURN
from tester.base.text import shortened
from tester.report.case import Case
from tester.report.causes.chain import Finding
from tester.report.causes.comparisons.failed_grpc_calls import failed_grpc_call
from tester.report.causes.comparisons.restarts import lost_in_a_restart
from tester.report.causes.comparisons.source_facts import SourceFacts
from tester.report.causes.comparisons.state_machines import diverged_replicas, lost_in_a_snapshot
from tester.report.causes.comparisons.stuck_work import stuck_work
from tester.trace.source_lines import SourceLines

_MOST_SLIPS = 2


def compare(case: Case, recorder: Recorder | None) -> list[Finding]:
    """Returns the statements without effect, and at most one finding each about wrong state and about stuck work.

    The finding about state is the first of these that exists: a field that Raft lost in a restart, a field that the
    service lost in a snapshot, a field that differs between replicas. Only a `recorder` captures fields, so without one
    only stuck work can be found. If a thread has died of a failed gRPC call, the only finding is about that call.
    """
    trace, verdict = case.trace, case.verdict
    if call := failed_grpc_call(trace, verdict):
        return [call]
    if recorder is None:
        stuck = stuck_work(case, dict.fromkeys(trace.servers, ()), SourceFacts({}))
        return [stuck] if stuck else []
    seen, source = recorder.observations, SourceFacts(recorder.recording.sources)
    state = (
        lost_in_a_restart(trace, verdict, seen, source)
        or lost_in_a_snapshot(case, seen.machines, source)
        or diverged_replicas(case, seen.machines, recorder.recording.changes, source)
    )
    waits = seen.waits()
    if verdict.breaks(CALLS_RETURN, ENDS_AFTER_KILL, HANDLERS_RETURN):
        waits = waits | {host: seen.dumps[host] for host in verdict.hosts[:1] if host in seen.dumps}
    stuck = stuck_work(case, waits, source)
    return [*islice(_slips(recorder), _MOST_SLIPS), *filter(None, (state, stuck))]


def _slips(recorder: Recorder) -> Iterator[Finding]:
    """Describes the statements without effect that have run, the latest first."""
    lines = SourceLines(recorder.recording.sources)
    for site, slip in sorted(recorder.observations.idle_statements.items(), key=lambda item: -item[1].origin.at):
        text = f"the run has executed `{shortened(lines.code_at(site), 60)}` at {site}, which {slip.reason}"
        yield Finding(text, (slip.origin,) if recorder.recording.covers(slip.origin.at) else (), is_a_slip=True)
