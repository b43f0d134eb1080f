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
from tester.trace.run_elements import Call, Message, RunTrace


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
    """Returns nothing unless the blamed event belongs to an operation, because the first result counts as the culprit."""
    events = {verdict.blamed_event, *verdict.events}
    calls = [*filter(None, map(CallFinder(trace.calls).call_of, chain.from_iterable(info.partitions)))]
    call_by_event: dict[int, Call] = {}
    for message in trace.messages.values():
        request = trace.messages.get(message.reply_to, message)
        for event in events.intersection((message.order, *message.arrival_orders)):
            call_by_event |= {event: call for call in calls if _has_sent(call, request)}
    if verdict.blamed_event not in call_by_event:
        return []
    named = (call_by_event[verdict.blamed_event], *call_by_event.values())
    return list({call.order: call for call in named}.values())


def _has_sent(call: Call, request: Message) -> bool:
    is_unfinished = call.end is None or request.order < call.end_order
    return call.host == request.source and call.order < request.order and is_unfinished
