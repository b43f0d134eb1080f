"""Passes the events of a running scenario to `OperationTimes`. After Ctrl-C, the journal can no longer be read."""

from __future__ import annotations

from labrpc.wire.journal import Applied, Delivered, Dropped, Journal, Sent
from tester.trace.operation_times import PUT, OperationTimes
from tester.trace.payload_decoding import apply_msg, message_body
from tester.trace.raft_exchanges import APPEND, Append, exchange_of
from tester.trace.run_elements import Message


class Stopwatch:
    def __init__(self, journal: Journal) -> None:
        self.times = OperationTimes()
        self._put_by_number: dict[int, Message] = {}
        """The put requests that have no reply yet."""
        journal.subscribe(self._on_sent, [Sent])
        journal.subscribe(self._on_fate, [Delivered, Dropped])
        journal.subscribe(self._on_applied, [Applied])

    def _on_sent(self, sent: Sent) -> None:
        if sent.reply_to:
            self._on_reply(sent)
        elif sent.method == PUT:
            self._put_by_number[sent.message] = _request(sent)
        elif sent.method == APPEND and isinstance(append := exchange_of(_request(sent)), Append):
            self.times.sent(append)

    def _on_reply(self, reply: Sent) -> None:
        if put := self._put_by_number.pop(reply.reply_to, None):
            body = message_body(reply.payload)
            self.times.answered_put(reply.source, put.body, body, arrived=put.arrivals[0], answered=reply.at)

    def _on_fate(self, event: Delivered | Dropped) -> None:
        if isinstance(event, Dropped):
            self._put_by_number.pop(event.message, None)
        elif put := self._put_by_number.get(event.message):
            put.arrivals.append(event.at)

    def _on_applied(self, event: Applied) -> None:
        if index := apply_msg(event.payload).index:
            self.times.applied(event.host, index, event.at)


def _request(sent: Sent) -> Message:
    body = message_body(sent.payload)
    return Message(sent.message, 0, sent.source, sent.target, sent.method, sent.at, len(sent.payload), body)
