"""Pairs the requests to a service with their replies, and with the test's calls during which they were sent."""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from labrpc.base.host_names import group_of, is_clerk
from labrpc.wire.codec import Record
from tester.trace.payload_decoding import err_of
from tester.trace.run_elements import RAFT, STORE, Call, Message, RunTrace
from tester.trace.shard_moves import Move, move_of

_GIVEN_METHODS = "get", "put", "freeze", "install", "delete"
_SMALLEST_ID = 10**6
_SHORTEST_ID = 12


@dataclass(eq=False)
class Exchange:
    """A request with one of its replies, which need not have arrived. A duplicated request has several exchanges."""

    request: Message
    reply: Message | None
    call: Call | None

    @property
    def sender(self) -> str:
        return self.request.source

    @property
    def group(self) -> str:
        """The receiver's group, or "" if it is in none."""
        return group_of(self.request.target)

    @property
    def name(self) -> str:
        return name_of(self.request)

    @property
    def order(self) -> int:
        """The journal's number of the reply, or else of the request."""
        return (self.reply or self.request).order

    @property
    def asked(self) -> dict[str, Any]:
        return fields_in(self.request.body)

    @property
    def answered(self) -> dict[str, Any]:
        return fields_in(self.reply.body) if self.reply else {}

    @cached_property
    def err(self) -> str:
        """The reply's code. It is "" without a reply, and OK for a reply that has no code."""
        if self.reply is None:
            return ""
        return err_of(self.reply.body) if "err" in self.answered else "OK"

    @property
    def is_answered(self) -> bool:
        return self.err not in ("", "WRONG_LEADER")

    @property
    def is_successful_put(self) -> bool:
        return (self.name, self.err) == ("put", "OK")

    @cached_property
    def move(self) -> Move | None:
        return move_of(self.request.method, self.request.target, self.request.body)

    @cached_property
    def atoms(self) -> frozenset[int | str]:
        """The numbers and strings in the request. Students design some requests, so the fields may have any names."""
        return frozenset(atoms_of(self.request.body))

    @cached_property
    def purpose(self) -> tuple[object, ...]:
        """A value that is equal for a request and its retries."""
        call = self.call.order if self.call else 0
        return self.sender, call, self.group, self.name, repr(self.request.body)

    def includes(self, event: int) -> bool:
        """Whether `event` is the sending or an arrival of the request or of the reply."""
        messages = filter(None, (self.request, self.reply))
        return any(event == message.order or event in message.arrival_orders for message in messages)


def exchanges_in(trace: RunTrace, last: int) -> list[Exchange]:
    """Returns all exchanges up to event `last`, except Raft's own, in the order in which they were answered."""
    messages = [message for message in trace.messages.values() if message.service != RAFT and message.order <= last]
    replies: dict[int, list[Message | None]] = defaultdict(list)
    for message in messages:
        replies[message.reply_to].append(message)
    calls: dict[str, list[Call]] = defaultdict(list)
    for call in trace.calls:
        calls[call.host].append(call)
    exchanges = []
    for request in filter(None, replies[0]):
        sending_call = _call_behind(request, calls[request.source])
        exchanges += [Exchange(request, reply, sending_call) for reply in replies[request.number] or [None]]
    return sorted(exchanges, key=lambda exchange: exchange.order)


def _call_behind(request: Message, calls: list[Call]) -> Call | None:
    """A client makes one call at a time, and what it sends in the background belongs to its latest one."""
    count = bisect_left(calls, request.order, key=lambda call: call.order)
    return calls[count - 1] if count and is_clerk(request.source) else None


def without_leader_search(exchanges: Iterable[Exchange]) -> list[Exchange]:
    """Keeps the answered exchanges, and the first attempt of each request that no leader has answered."""
    exchanges = list(exchanges)
    settled_purposes = {exchange.purpose for exchange in exchanges if exchange.is_answered}
    kept = []
    for exchange in exchanges:
        if exchange.is_answered or exchange.purpose not in settled_purposes:
            kept.append(exchange)
            settled_purposes.add(exchange.purpose)
    return kept


def deciding_exchange(call: Call, exchanges: Iterable[Exchange]) -> Exchange | None:
    """Returns the exchange on which the outcome of `call` rests."""
    own = [each for each in exchanges if each.call is call]
    answered = [each for each in own if each.is_answered]
    # A retry replaces the earlier answers to its request. The store of configurations only tells a client whom to ask.
    final_answers = list({each.purpose: each for each in answered if each.group}.values())
    # After a refusal, a client only cleans up. After WRONG_GROUP, however, it goes on at another group.
    refusals = [each for each in final_answers if each.err not in ("OK", "WRONG_GROUP")]
    if call.name == "commit" and call.end is not None and final_answers and not refusals:
        return final_answers[0]  # it has checked a version, whereas the last request only releases a lock
    return max(refusals or final_answers or answered or own, key=lambda each: each.order, default=None)


def name_of(request: Message) -> str:
    """Returns the request's method. If one method takes all steps of a transaction, the message's class says more."""
    method = request.method.rpartition(".")[2]
    if request.service != STORE or method in _GIVEN_METHODS or not isinstance(request.body, Record):
        return method
    kind = request.body.type_name.removesuffix("Args").lower()
    return method if method.replace("_", "") in kind else f"{method}/{kind}"


def fields_in(body: Any) -> dict[str, Any]:
    return body.fields if isinstance(body, Record) else {}


def is_id(atom: int | str) -> bool:
    """Whether `atom` looks like something random that names a transaction."""
    if isinstance(atom, int):
        return abs(atom) >= _SMALLEST_ID
    return len(atom) >= _SHORTEST_ID and any(map(str.isdigit, atom))


def atoms_of(value: Any) -> Iterator[int | str]:
    """Yields all numbers and strings in `value`."""
    parts = [value]
    for part in parts:  # the list grows while it is read
        if type(part) in (int, str):
            yield part
        elif isinstance(part, Record):
            parts += part.fields.values()
        elif isinstance(part, dict):
            parts += part.items()
        elif isinstance(part, list | tuple):
            parts += part
