"""Finds the events that a verdict names: operations of clients, answers to them, and who held or wrote a lock.

    "client c0's get('k') -> '0' (called at 2.38, returned at 2.39) needs …" --> its call and its return, and 2.39 s

Timelines mark these events, and show the time when the operation that has no place in any order returned. The checker
names it first.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

from labrpc.codec import Record
from labrpc.host_names import group_of
from tester.porcupine.explain import moment
from tester.timeline.lock_holds import holds_of
from tester.trace.payload_decoding import err_of
from tester.trace.run_elements import Call, Reading

__all__ = ["NamedEvents"]

_CALLED = re.compile(r"\bclient (c\d+)(?:/\d+)?'s (?:(?!\bclient c\d).)*?\(called at ([\d.e+-]+)")
_HELD = re.compile(r"\bclerk (\d+) (?:got the lock|wrote .+) while clerk (\d+) held it")
_WROTE = re.compile(r"\bclerk (\d+) wrote ('.*?'|\".*?\") into lock (.+?) while clerk (\d+) held it")
_RETURNED = re.compile(r"^clerk (\d+)'s (\w+)\(")
_ANSWERED = re.compile(r"^group (\d+) answered clerk (\d+)'s ")


@dataclass(frozen=True)
class NamedEvents:
    """The events that a verdict names.

    Attributes:
        orders: their numbers in the journal.
        at: when the first operation that the verdict names with its times returned, in ns; None if it names none.
    """

    orders: frozenset[int] = frozenset()
    at: int | None = None

    @classmethod
    def of(cls, verdict: str, reading: Reading) -> NamedEvents:
        """Finds them by the words with which the checker and the tests name them."""
        called = _CALLED.findall(verdict)
        operations = [call for call in reading.calls if called and (call.host, moment(call.start / 1e9)) in called]
        at = next((call.end for call in operations if (call.host, moment(call.start / 1e9)) == called[0]), None)
        found = _RETURNED.search(verdict)
        if found:
            operations += [call for call in reading.calls if (call.host, call.name) == (f"c{found[1]}", found[2])][-1:]
        orders = {order for call in operations for order in _orders(call)}
        return cls(frozenset({*orders, *_of_groups(verdict, reading), *_of_locks(verdict, reading)}), at)


def _orders(call: Call) -> Iterator[int]:
    yield call.order
    if call.end is not None:
        yield call.end_order


def _of_groups(verdict: str, reading: Reading) -> list[int]:
    """The answer that the verdict blames. It ended the run, so it is the last message from that group to that clerk."""
    found = _ANSWERED.match(verdict)
    if not found:
        return []
    parties = found[1], f"c{found[2]}"
    return [each.order for each in reading.messages.values() if (group_of(each.source), each.target) == parties][-1:]


def _of_locks(verdict: str, reading: Reading) -> Iterator[int]:
    """The last hold of each clerk that the verdict names, and the answer to the put that took the lock away."""
    found = _HELD.search(verdict)
    if found:
        last = {hold.clerk: hold.order for hold in holds_of(reading)}
        yield from (last[clerk] for number in found.groups() if (clerk := f"c{number}") in last)
    wrote = _WROTE.search(verdict)
    if wrote:
        writer, value, lock, holder = wrote.groups()
        yield from _writes_over(reading, f"c{writer}", f"c{holder}", lock, value)


def _writes_over(reading: Reading, writer: str, holder: str, lock: str, value: str) -> Iterator[int]:
    """The answer to the first put of `value` to `lock` by `writer` since the last put by `holder`.

    Args:
        lock, value: as `repr` writes them.
    """
    first = None
    for message in reading.messages.values():
        request = reading.messages.get(message.reply_to)
        if request is None or request.method != "KV.put" or err_of(message.body) != "OK":
            continue
        fields = request.body.fields if isinstance(request.body, Record) else {}
        if repr(fields.get("key")) != lock:
            continue
        if request.source == holder:
            first = None
        elif first is None and request.source == writer and repr(fields.get("value")) == value:
            first = message.order
    if first is not None:
        yield first
