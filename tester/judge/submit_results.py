"""Collects the evidence against a call of `submit` that has returned OK.

    Sent, Delivered --> has another server accepted any request that this server sent during the call?
    results         --> has an overlapping increment returned the same value?

A request is committed only after another server has received it. This holds for every design, also for one that queues
its requests, or that passes a request to Raft again after it has been re-elected.
"""

from __future__ import annotations

from collections import Counter
from typing import NamedTuple

from labrpc.simulation.coordinator import Coordinator
from labrpc.wire.journal import Delivered, Sent
from tester.trace.payload_decoding import message_body


class SubmitCall(NamedTuple):
    """A call on `server`, with the numbers of messages and of successful increments that the run had when it began."""

    server: str
    messages: int
    increments: int


class _Increment(NamedTuple):
    """A successful increment, which was the `number`th to return."""

    server: str
    number: int


class SubmitResults:
    """Watches the calls of `submit` in one cluster. `RSMServer` reports each call's beginning and its result."""

    def __init__(self, coordinator: Coordinator) -> None:
        self._coordinator = coordinator
        self._latest_call: Counter[str] = Counter()
        """server -> the `messages` of its latest call."""
        self._latest_accepted: Counter[str] = Counter()
        """server -> the highest message number among those of its requests that were answered and not refused."""
        self._unanswered: dict[int, Sent] = {}
        """Message number -> a request that may be the first to be accepted during some call."""
        self._arrived: set[int] = set()
        """The numbers of the `_unanswered` requests that have reached their targets."""
        self._increment_by_value: dict[int, _Increment] = {}
        self._increments = 0
        coordinator.journal.subscribe(self._sent, [Sent])
        coordinator.journal.subscribe(self._delivered, [Delivered])

    def begin(self, server: str) -> SubmitCall:
        self._latest_call[server] = self._coordinator.messages
        return SubmitCall(server, self._coordinator.messages, self._increments)

    def was_alone(self, call: SubmitCall) -> bool:
        """Whether each request that the call's server has sent since the call began is undelivered or refused."""
        if self._latest_accepted[call.server] > call.messages:
            return False
        # A handler may have stored the entries of a request, although it has not replied yet.
        in_handlers = (self._unanswered[number] for number in self._arrived if number > call.messages)
        return all(request.source != call.server for request in in_handlers)

    def add_increment(self, call: SubmitCall, value: int) -> str | None:
        """Records the result of an increment. If an overlapping increment had the same result, returns its server.

        If the two calls do not overlap, the counter has gone back, which the checks of the count explain better.
        """
        twin = self._increment_by_value.get(value)
        self._increments += 1
        self._increment_by_value[value] = _Increment(call.server, self._increments)
        return twin.server if twin is not None and twin.number > call.increments else None

    def _sent(self, message: Sent) -> None:
        if not message.reply_to:
            if self._latest_accepted[message.source] <= self._latest_call[message.source]:
                self._unanswered[message.message] = message
        elif (request := self._unanswered.pop(message.reply_to, None)) is not None:
            self._arrived.discard(request.message)
            if not _is_refused(request, message):
                self._latest_accepted[request.source] = max(self._latest_accepted[request.source], request.message)

    def _delivered(self, event: Delivered) -> None:
        if event.message in self._unanswered:
            self._arrived.add(event.message)


def _is_refused(request: Sent, reply: Sent) -> bool:
    """Whether `reply` rejects `request` for its old term (Fig. 2, AppendEntries receiver 1)."""
    answer = message_body(reply.payload)
    if answer is None or answer.fields.get("success") is not False:
        return False
    args = message_body(request.payload)
    request_term = None if args is None else args.fields.get("term")
    reply_term = answer.fields.get("term")
    return type(request_term) is int and type(reply_term) is int and request_term < reply_term
