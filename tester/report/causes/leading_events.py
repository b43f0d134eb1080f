"""Chooses the events whose code a report shows: those that the verdict names, and those that led to them.

a result --> the reply that the clerk had got --> the request that this answers
the disk --> its last saves, and the start that read it
a value  --> each message that carried it from host to host, back to the call that brought it in
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, zip_longest
from typing import Any, NamedTuple

from labrpc.base.host_names import group_of, host_title, is_clerk
from labrpc.base.verdict import Verdict
from labrpc.wire.codec import Record
from tester.judge.recoverable import OF_SAVES
from tester.judge.trace.message_text import call_text, kind_of, label_of, words
from tester.judge.trace.run_elements import RAFT, Call, Message, Reading

__all__ = ["LeadingEvent", "leading_events"]

_MOST_HOPS = 6
_MOST_MESSAGES = 300


class LeadingEvent(NamedTuple):
    """Event `order` of the journal, in words. The verdict may name it, or it may lie on the way of a wrong value."""

    order: int
    at: int
    host: str
    text: str
    is_named: bool = False
    is_on_a_way: bool = False


def leading_events(reading: Reading, verdict: Verdict, marked: Sequence[int]) -> Iterator[LeadingEvent]:
    """Yields the most relevant events first. An event may come more than once.

    Args:
        marked: other events that concern the failure, the most telling first.
    """
    events = _Events(reading)
    named = sorted(verdict.events, reverse=True)
    yield from (each._replace(is_named=True) for each in events.told(named))
    yield from events.reports()
    yield from events.ways_of_values(named)
    yield from events.told(events.causes(named))
    others = (
        events.told(marked),
        events.told(events.of_the_disk(verdict)),
        events.told(events.latest(verdict.hosts)),
    )
    yield from filter(None, chain.from_iterable(zip_longest(*others)))


class _Events:
    def __init__(self, reading: Reading) -> None:
        self._reading = reading
        messages = reading.messages.values()
        self._messages = {order: each for each in messages for order in (each.order, *each.arrival_orders)}
        self._calls = {order: call for call in reading.calls for order in (call.order, call.end_order)}
        self._notes = {note.order: note for note in reading.notes}

    def told(self, orders: Iterable[int]) -> Iterator[LeadingEvent]:
        for order in orders:
            if (message := self._messages.get(order)) is not None:
                yield self._sending(message)
            elif (call := self._calls.get(order)) is not None and call.end is not None:
                yield _returning(call)
            elif (note := self._notes.get(order)) is not None:
                yield LeadingEvent(order, note.at, note.host, note.text)

    def reports(self) -> Iterator[LeadingEvent]:
        """The diagnosis that has ended the run, if one has."""
        note = self._notes.get(self._reading.events)
        if note is not None and note.kind == "report":
            yield LeadingEvent(note.order, note.at, note.host, "fails", is_named=True)

    def _sending(self, message: Message, more: str = "") -> LeadingEvent:
        request = self._reading.messages.get(message.reply_to)
        label = label_of(message, kind_of(message, request))
        what = f"answers {message.method.rpartition('.')[2]} of" if message.reply_to else "calls"
        return LeadingEvent(
            message.order, message.sent, message.source, f"{what} {host_title(message.target)}: {label}{more}"
        )

    def causes(self, orders: Iterable[int]) -> Iterator[int]:
        """What had last reached the host of each event: for a reply, its request."""
        for order in orders:
            message, call = self._messages.get(order), self._calls.get(order)
            if message is not None and message.reply_to in self._reading.messages:
                yield self._reading.messages[message.reply_to].order
                continue
            host = message.source if message else call.host if call else getattr(self._notes.get(order), "host", "")
            before = (call.end_order or self._reading.events) if call else order
            yield from (each.order for each in self._arrived(lambda name, host=host: name == host, before)[-1:])

    def _arrived(self, is_target: Any, before: int) -> list[Message]:
        arrived = (each for each in self._reading.messages.values() if each.arrival_orders and is_target(each.target))
        return sorted(
            (each for each in arrived if each.arrival_orders[0] < before), key=lambda it: it.arrival_orders[0]
        )

    def of_the_disk(self, verdict: Verdict) -> list[int]:
        """The saves and the start that may matter.

        For a rule about saves, the accused server's last ones. Else the last restart with the save before it, and the
        last snapshot that was saved.
        """
        notes = [note for note in self._reading.notes if note.kind in ("save", "boot")]
        own = [note for note in notes if note.host in verdict.hosts[:1]]
        snapshots = [note for note in notes if note.kind == "save" and note.snapshot_size > 0][-1:]
        if verdict.breaks(*OF_SAVES):
            found = [*{note.kind: note for note in own}.values(), *snapshots]
            return sorted((note.order for note in found), reverse=True)
        restarts = [note for note in (*notes, *own) if note.kind == "boot" and note.value > 1][-1:]
        saves = [note for start in restarts for note in notes if note.host == start.host and note.order < start.order]
        return [note.order for note in (*snapshots, *saves[-1:], *restarts)]

    def latest(self, hosts: Sequence[str]) -> list[int]:
        """The last messages, the latest first: those that the first of `hosts` sent or got, and then the others."""
        is_of_a_clerk = any(map(is_clerk, hosts[:1]))
        messages = (each for each in self._reading.messages.values() if each.service != RAFT or not is_of_a_clerk)
        ranked = sorted(messages, key=lambda each: ({each.source, each.target}.isdisjoint(hosts[:1]), -each.order))
        return [each.order for each in ranked[:_MOST_MESSAGES]]

    def ways_of_values(self, orders: Iterable[int]) -> Iterator[LeadingEvent]:
        """Follows back each value that one of these events has read."""
        for order in orders:
            call, message = self._calls.get(order), self._messages.get(order)
            if call is not None and order == call.end_order and isinstance(call.result, tuple | list) and call.result:
                yield from self._way(call.result[0], call.host, order)
            elif message is not None and message.reply_to and isinstance(message.body, Record):
                yield from self._way(message.body.fields.get("value"), message.source, order)

    def _way(self, value: Any, host: str, order: int) -> Iterator[LeadingEvent]:
        if type(value) is not str or not value:
            return
        hops: list[LeadingEvent] = []
        while len(hops) < _MOST_HOPS:
            calls = (each for each in self._reading.calls if each.host == host and each.order < order)
            source = next((each for each in calls if value in each.args[1:]), None)
            if source is not None and hops:
                hops[-1:] = self.told([*self.causes([source.end_order]), source.end_order])
                break
            side = _side(host)
            arrived = self._arrived(lambda name, side=side: _side(name) == side, order)
            carrier = next((it for it in reversed(arrived) if _side(it.source) != side and _has(it.body, value)), None)
            if carrier is None:
                break
            hops.append(self._sending(carrier, f", with {words(value, 24)} in it"))
            host, order = carrier.source, carrier.order
        yield from (each._replace(is_on_a_way=True) for each in reversed(hops))


def _returning(call: Call) -> LeadingEvent:
    text = f"returns {words(call.result, 40)} from {call_text(call.name, call.args, 50)}"
    return LeadingEvent(call.end_order, call.end or 0, call.host, text)


def _side(host: str) -> str:
    """The servers of a group share their state, so a value is followed only from group to group."""
    return host if is_clerk(host) else group_of(host)


def _has(body: Any, value: str, depth: int = 0) -> bool:
    if isinstance(body, bytes):
        return value.encode("utf-8", "replace") in body
    if isinstance(body, str):
        return value == body or f'"{value}"' in body
    parts = body.fields.values() if isinstance(body, Record) else body.values() if isinstance(body, dict) else body
    return depth < _MOST_HOPS and isinstance(parts, Iterable) and any(_has(each, value, depth + 1) for each in parts)
