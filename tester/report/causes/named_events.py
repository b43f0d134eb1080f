"""Finds the events that a verdict is about, and the fault of the test that came before them."""

from __future__ import annotations

from collections.abc import Iterator

from labrpc.base.host_names import is_clerk
from labrpc.base.verdict import ASSERTION, Verdict
from tester.clusters.clerks import RIGHT_RESULT
from tester.judge.clerk_rules import JUSTIFIED_MAYBE
from tester.judge.linearizability import LINEARIZABLE
from tester.judge.operation_story import FINAL_ERRS
from tester.report.topics import topic_of
from tester.trace.message_text import ending_verb
from tester.trace.packet_text import packet_of
from tester.trace.payload_decoding import err_of
from tester.trace.run_elements import Call, Message, RunTrace
from tester.trace.socket_exchanges import answers_of_a_session

_MOST_PACKETS = 3


def named_events(trace: RunTrace, verdict: Verdict) -> Iterator[int]:
    """Yields the numbers of the events that `verdict` names: the blamed one, and then the others, the latest first.

    If a store's results are wrong, these events are the clerks' operations. Each is then preceded by the last answer
    that the clerk received during the operation.
    """
    calls = {number: call for call in trace.calls for number in (call.order, call.end_order)}
    first = verdict.blamed_event
    for event in sorted(verdict.events, key=lambda event: (event != first, -event)):
        if verdict.breaks(LINEARIZABLE, RIGHT_RESULT, JUSTIFIED_MAYBE) and (call := calls.get(event)):
            yield from _last_answer(trace, call)
        yield event


def answerers(trace: RunTrace, verdict: Verdict) -> set[str]:
    """If the blamed event is the result of a clerk's operation, returns the servers that gave it the last answer."""
    culprits = (call for call in trace.calls if call.end_order == verdict.blamed_event and is_clerk(call.host))
    answers = {event for call in culprits for event in _last_answer(trace, call)}
    return {message.source for message in trace.messages.values() if message.order in answers}


def blamed_session(trace: RunTrace, verdict: Verdict) -> Call | None:
    """Returns the operation whose result the verdict is about, if its deciding exchange is unknown."""
    if not verdict.breaks(LINEARIZABLE, ASSERTION):
        return None
    # A plain `assert` names no event, and the search for code would begin at the last result.
    result = verdict.blamed_event or max((call.end_order for call in trace.calls), default=0)
    culprits = (call for call in trace.calls if call.end_order == result and is_clerk(call.host))
    return next((call for call in culprits if answers_of_a_session(trace, call)), None)


def span_of(trace: RunTrace, verdict: Verdict) -> range:
    """Returns the numbers of the events at which a pause or a restart can explain `verdict`.

    They end with the blamed event. If two events of one server contradict each other, such as two votes, they begin
    with the earlier one.
    """
    is_between = topic_of(verdict).is_local and len(verdict.events) > 1
    return range(min(verdict.events) if is_between else 0, (verdict.blamed_event or trace.events) + 1)


def last_timeout(trace: RunTrace, until: int) -> Call | None:
    """Returns the last operation that has raised by event `until`. It may have had its effect, or a part of it."""
    raised = [call for call in trace.calls if call.end_order <= until and ending_verb(call.result) == "raises"]
    return raised[-1] if raised else None


def deciding_reply(trace: RunTrace, call: Call) -> Message | None:
    """Returns the reply from which the clerk's finished `call` has its result, or None if it got no reply.

    That is the last reply to one of the call's own requests. A store's final answer is preferred, because a clerk that
    asks all servers at once may get a refusal after that answer.
    """
    replies = [reply for reply in _received_during(trace, call) if _answers_a_request_of(trace, call, reply)]
    final = [reply for reply in replies if err_of(reply.body) in FINAL_ERRS]
    return max(final or replies, key=lambda reply: reply.order, default=None)


def _answers_a_request_of(trace: RunTrace, call: Call, message: Message) -> bool:
    request = trace.messages.get(message.reply_to)
    return request is not None and request.order > call.order


def _received_during(trace: RunTrace, call: Call) -> list[Message]:
    return [
        message
        for message in trace.messages.values()
        if message.target == call.host and any(call.order < at < call.end_order for at in message.arrival_orders)
    ]


def _last_answer(trace: RunTrace, call: Call) -> list[int]:
    """Returns the event of the reply that decided `call`. Over sockets an answer may take several packets."""
    if (reply := deciding_reply(trace, call)) is not None:
        return [reply.order]
    packets = [message.order for message in reversed(_received_during(trace, call)) if _has_data(message)]
    return packets[:_MOST_PACKETS]


def _has_data(message: Message) -> bool:
    packet = packet_of(message.method, message.body)
    return packet is not None and packet[0] in ("data", "datagram")
