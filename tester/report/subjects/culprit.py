"""Says which of the clerks' operations a failure is about. Reports and pages ask here, so that they name the same one.

The verdict decides. The checker has a culprit of its own, but that is only the point at which its search got stuck: for
a stale get, it may be the correct put that the get has missed.
"""

from __future__ import annotations

from itertools import chain

from labrpc.base.host_names import is_clerk
from labrpc.base.verdict import Verdict
from tester.judge.history_clock import CallFinder
from tester.porcupine.evidence.explain import named_in
from tester.porcupine.evidence.linearization_info import LinearizationInfo
from tester.report.subjects.traffic import exchanges_in
from tester.trace.run_elements import Call, RunTrace


def blamed_calls(trace: RunTrace, verdict: Verdict | None, info: LinearizationInfo | None = None) -> list[Call]:
    """Returns the clerks' operations that `verdict` names, the culprit first.

    If it names none, returns the operations of the checked history `info` whose messages it names. Otherwise, returns
    those that explain why that history is illegal, if it is.
    """
    if verdict is not None and (calls := _named_by(verdict, trace)):
        return calls
    if verdict is not None and info is not None and (calls := _behind_messages(verdict, trace, info)):
        return calls
    if info is None or info.culprit is None:
        return []
    partition, index = info.culprit
    operations = named_in(info.explanation or "") or [info.partitions[partition][index]]
    return [call for call in map(CallFinder(trace.calls).call_of, operations) if call is not None]


def _named_by(verdict: Verdict, trace: RunTrace) -> list[Call]:
    events = set(verdict.events)
    calls = [call for call in trace.calls if is_clerk(call.host) and (call.order in events or call.end_order in events)]

    def rank(call: Call) -> tuple[bool, bool]:
        """The blamed event may be a message. Then the verdict's first host tells whose operation is meant."""
        return verdict.blamed_event not in (call.order, call.end_order), call.host not in verdict.hosts[:1]

    return sorted(calls, key=rank)


def _behind_messages(verdict: Verdict, trace: RunTrace, info: LinearizationInfo) -> list[Call]:
    """Returns nothing unless the blamed event belongs to an operation, because the first call counts as the culprit."""
    operations = {id(call) for call in map(CallFinder(trace.calls).call_of, chain.from_iterable(info.partitions))}
    exchanges = [each for each in exchanges_in(trace, trace.events) if each.call and id(each.call) in operations]
    blamed = [each for each in exchanges if each.includes(verdict.blamed_event)]
    named = [each for each in exchanges if any(map(each.includes, verdict.events))] if blamed else []
    return list({each.call.order: each.call for each in (*blamed, *named) if each.call}.values())
