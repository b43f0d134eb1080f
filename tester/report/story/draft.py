"""Collects the events of a story while they are being chosen.

An event that is added twice is told once. A message comes with the other half of its RPC, and a clerk's operation
comes with the attempts that decided it.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from functools import cached_property

from labrpc.base.host_names import is_clerk
from tester.report.case import Case
from tester.report.story import wording
from tester.report.story.events import ARROWS, Kind, StoryEvent
from tester.report.story.labels import BRIEF, Detail, label
from tester.report.story.roles import role_changes_in
from tester.report.story.service_labels import service_label
from tester.trace.packet_text import SOCKET, grpc_frame_of, packet_of
from tester.trace.payload_decoding import err_of
from tester.trace.raft_exchanges import Append, Vote, exchange_of
from tester.trace.run_elements import Band, Call, Message, Note, RunTrace
from tester.trace.socket_exchanges import outline_of_a_session

_MOST_ATTEMPTS = 3


class Draft:
    """The events that have been chosen so far. The arrows that matter most show `detail`.

    Attributes:
        last: the number of the last event that the story may tell.
        is_concise: see `Subject.is_concise`.
        requests: all requests that were sent until then.
    """

    def __init__(self, case: Case, last: int, detail: Detail, *, is_concise: bool = False) -> None:
        trace = case.trace
        self.trace, self.verdict = trace, case.verdict
        self.run = case
        self.last = last
        self.is_concise = is_concise
        self.states = case.states
        self.role_changes = [change for change in role_changes_in(trace) if change.order <= last]
        # Without observed states the lanes have no headings, so the arrows must name the terms.
        self._detail = detail if self.states.has_roles else detail._replace(term=True)
        self.requests = [sent for sent in trace.messages.values() if not sent.reply_to and sent.order <= self.last]
        self._events: dict[tuple[object, ...], StoryEvent] = {}
        self._elements = _elements_by_event(trace)
        self._replies: dict[int, list[Message]] = defaultdict(list)
        for request, reply in self.run.answers:
            self._replies[request.number].append(reply)

    @property
    def events(self) -> list[StoryEvent]:
        return list(self._events.values())

    @property
    def end(self) -> int:
        """The time of the latest event that has been chosen, in ns."""
        return max(event.at for event in self._events.values())

    def add(self, event: StoryEvent) -> StoryEvent:
        """Adds `event` unless the story has it already. Returns the story's own copy."""
        return self._events.setdefault(_identity(event), event)

    def remove(self, event: StoryEvent) -> None:
        del self._events[_identity(event)]

    def element(self, number: int) -> Message | Note | Call | Band | None:
        """Returns the message, note, call or fault that event `number` of the journal belongs to."""
        return self._elements.get(number)

    def event_at(self, at: int) -> int:
        """Returns the number of the last event before `at` ns that can change a lane."""
        count = bisect_left(self._times, (at, 0))
        return self._times[count - 1][1] if count else 0

    def note(self, kind: Kind, at: int, host: str, text: str) -> StoryEvent:
        """Adds something that only the recording of the code shows. A host's clock may be ahead of the run's."""
        at = min(at, self.trace.end)
        return self.add(StoryEvent(kind, at, min(self.event_at(at), self.last), host, text))

    @cached_property
    def _times(self) -> list[tuple[int, int]]:
        """The time and the number of each event that can change a lane, in order."""
        times = [(note.at, note.order) for note in self.trace.notes]
        times += ((span.start, span.order) for span in self.trace.roles)
        for band in self.trace.bands:
            times += [(band.start, band.order), (band.end, band.end_order or self.trace.events)]
        return sorted(times)

    def add_event(self, number: int) -> StoryEvent | None:
        """Adds event `number` of the journal, which matters to the failure. Returns None if it cannot be drawn."""
        match self.element(number):
            case Message() as message:
                return self.add_exchange(message, number, is_decisive=True)
            case Note() as note:
                return self.add(wording.note_event(note))
            case Call() as call:
                return self._add_call(call, number)
            case Band() as band:
                return self.add(wording.fault_begins(band) if number == band.order else wording.fault_ends(band))
        return None

    # -------------------------------------------------------------- messages

    def reply_to(self, request: Message, copy: int = 0) -> Message | None:
        """Returns the reply to arrival number `copy` of `request`, if it was sent before the failure."""
        if not request.arrivals:
            return None
        since = request.arrival_orders[copy]
        return next((reply for reply in self._replies[request.number] if since < reply.order <= self.last), None)

    def add_exchange(self, message: Message, number: int = 0, *, is_decisive: bool = False) -> StoryEvent:
        """Adds `message` with its request or its reply, and returns the arrow of `message`.

        Args:
            number: the event of an arrival of `message`, if it matters which of several is meant.
            is_decisive: whether the failure depends on the contents of this RPC, and not only on its outcome.
        """
        request = self.trace.messages.get(message.reply_to)
        if request is not None:
            self._add_arrow(request, _copy_at(request, message.order), is_decisive)
        copy = _copy_at(message, number)
        arrow = self._add_arrow(message, copy, is_decisive)
        reply = None if message.reply_to else self.reply_to(message, copy)
        # Nobody waits for the answer to a duplicate, so its loss says nothing.
        if reply is not None and (reply.arrivals or not copy):
            self._add_arrow(reply, 0, is_decisive)
        return arrow

    def arrows_of(self, request: Message) -> list[StoryEvent]:
        """Returns the arrows that the story has of `request` and of its replies."""
        messages = (request, *self._replies[request.number])
        keys = ((Kind.MESSAGE, number) for message in messages for number in (message.order, *message.arrival_orders))
        return [self._events[key] for key in keys if key in self._events]

    def _add_arrow(self, message: Message, copy: int, is_decisive: bool) -> StoryEvent:
        request = self.trace.messages.get(message.reply_to)
        detail = self._detail if is_decisive else BRIEF
        if is_decisive and self._is_refused_for_its_log(request or message):
            detail = detail._replace(log=True)
        text = service_label(message, request) if self.is_concise else label(message, request, detail)
        arrow = wording.labelled_arrow(message, text, copy)
        if arrow.order > self.last:  # it arrives only after the failure
            arrow = wording.arrow_as_sent(message, text)
        known = self.add(arrow)
        if is_decisive:
            known.text = arrow.text
        return known

    def _is_refused_for_its_log(self, request: Message) -> bool:
        """Whether a server of the same term has refused `request`, which may be because of what its log contains."""
        exchange = exchange_of(request, self.reply_to(request))
        if exchange is None or exchange.reply_term != exchange.term:
            return False
        if isinstance(exchange, Vote):
            return not exchange.granted and exchange.last_index > 0
        return isinstance(exchange, Append) and not exchange.accepted

    # -------------------------------------------------------------- the test's calls

    def _add_call(self, call: Call, number: int) -> StoryEvent:
        has_returned = call.end is not None and call.end_order <= self.last
        if is_clerk(call.host) and not self.is_concise:  # or else the subject chooses the requests
            for request in self._deciding_attempts(call):
                self.add_exchange(request)
            for packet in outline_of_a_session(self.trace, call) if has_returned else ():
                self.add_exchange(packet)
        if not has_returned:
            return self.add(wording.call_begins(call))
        # A clerk's first request shows when its operation began. A server's call has no such arrow.
        is_slow = call.end is not None and call.end - call.start > wording.LATE_NS
        if is_slow and not is_clerk(call.host):
            begin = self.add(wording.call_begins(call))
            if number == call.order:
                self.add(wording.call_returns(call))
                return begin
        return self.add(wording.call_returns(call))

    def attempts(self, call: Call) -> list[Message]:
        """Returns the requests of a clerk's operation. Over sockets, these are the packets in both directions."""
        end = min(call.end_order or self.last, self.last)
        during = (request for request in self.requests if call.order < request.order <= end)
        return [request for request in during if _is_attempt_of(call.host, request)]

    def _deciding_attempts(self, call: Call) -> list[Message]:
        """Returns the first and the last attempts that a server may have executed. The last attempt counts anyway."""
        attempts = self.attempts(call)
        counted = [request for request in attempts if request.arrivals and not self._is_turned_away(request)]
        if len(counted) > _MOST_ATTEMPTS:
            del counted[1 : 1 - _MOST_ATTEMPTS]
        # Whether an earlier attempt was lost decides what a clerk may conclude from the last answer.
        lost = [request for request in attempts[:-1] if not request.arrivals] if len(counted) < 2 else []
        return [*lost[-1:], *counted, *attempts[-1:]]

    def _is_turned_away(self, request: Message) -> bool:
        reply = self.reply_to(request)
        return reply is not None and bool(reply.arrivals) and err_of(reply.body) in ("WRONG_LEADER", "WRONG_GROUP")


def _is_attempt_of(clerk: str, request: Message) -> bool:
    if request.service != SOCKET:
        return request.source == clerk
    packet = packet_of(request.method, request.body)
    has_data = packet is not None and packet[0] in ("data", "datagram") and not grpc_frame_of(packet[0], *packet[2:])
    return has_data and clerk in (request.source, request.target)


def _identity(event: StoryEvent) -> tuple[object, ...]:
    """An arrow's label may grow, so it is no part of the arrow's identity."""
    if event.kind in ARROWS:
        return Kind.MESSAGE, event.order
    return event.kind, event.order, event.host, event.text


def _copy_at(message: Message, number: int) -> int:
    """Returns which arrival of `message` was the latest at event `number`, counted from 0. Before any, it is 0."""
    return max(0, bisect_right(message.arrival_orders, number) - 1)


def _elements_by_event(trace: RunTrace) -> dict[int, Message | Note | Call | Band]:
    elements: dict[int, Message | Note | Call | Band] = {note.order: note for note in trace.notes}
    for band in trace.bands:  # one event may end a partition and begin the next
        elements.setdefault(band.end_order or 0, band)
        elements[band.order] = band
    for call in trace.calls:
        elements[call.order] = elements[call.end_order] = call
    for message in trace.messages.values():
        for number in (message.order, message.drop_order, *message.arrival_orders):
            elements[number] = message
    elements.pop(0, None)  # stands for an event that has not happened
    return elements
