"""Indexes the clerks' side of a run: each clerk's operations, with their requests and replies."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain

from labrpc.wire.codec import Record
from tester.trace.payload_decoding import err_of
from tester.trace.run_elements import Call, Message, RunTrace


@dataclass(frozen=True, slots=True)
class ClerkRequest:
    """A clerk's request, and its answer if one arrived.

    Attributes:
        value, version: the arguments of a put, or the result of a get.
        error: the `err` of the reply, or "" if no reply arrived.
    """

    request: Message
    reply: Message | None
    """The first answer that arrived."""
    key: str
    value: str
    version: int
    error: str

    @property
    def answer_order(self) -> int:
        """The event number of the answer's arrival; 0 if none arrived."""
        return self.reply.arrival_orders[0] if self.reply is not None else 0

    @property
    def is_put(self) -> bool:
        return self.request.method == "KV.put"

    @property
    def asked(self) -> str:
        """The request as text for a verdict, such as `get('k')`."""
        name = self.request.method.removeprefix("KV.")
        return f"put({self.key!r}, {self.value!r}, version {self.version})" if self.is_put else f"{name}({self.key!r})"


class ClerkRun:
    """The requests and operations of each clerk, in chronological order."""

    def __init__(self, trace: RunTrace) -> None:
        self.trace = trace
        self.exchanges: dict[str, list[ClerkRequest]] = defaultdict(list)
        replies = defaultdict(list)
        for message in trace.messages.values():
            if message.reply_to:
                replies[message.reply_to].append(message)
        for message in trace.messages.values():
            if message.method in ("KV.get", "KV.put") and not message.reply_to and isinstance(message.body, Record):
                self.exchanges[message.source].append(_exchange(message, replies[message.number]))
        self.calls: dict[str, list[Call]] = defaultdict(list)
        for call in trace.calls:
            self.calls[call.host].append(call)

    def all(self) -> Iterator[ClerkRequest]:
        return chain.from_iterable(self.exchanges.values())

    def during(self, call: Call) -> Iterator[ClerkRequest]:
        """Yields the requests that a clerk sent during the operation `call`. Clerks do one operation at a time."""
        exchanges = self.exchanges[call.host]
        start = bisect_right(exchanges, call.order, key=lambda exchange: exchange.request.order)
        for exchange in exchanges[start:]:
            if call.end is not None and exchange.request.order > call.end_order:
                return
            yield exchange


def _exchange(request: Message, replies: list[Message]) -> ClerkRequest:
    fields = request.body.fields
    arrived = [reply for reply in replies if reply.arrival_orders]
    reply = min(arrived, key=lambda reply: reply.arrival_orders[0], default=None)
    answer = reply.body.fields if reply is not None and isinstance(reply.body, Record) else {}
    source = fields if request.method == "KV.put" else answer
    version = source.get("version")
    return ClerkRequest(
        request,
        reply,
        str(fields.get("key")),
        str(source.get("value", "")),
        version if type(version) is int else 0,
        "" if reply is None else err_of(reply.body),
    )
