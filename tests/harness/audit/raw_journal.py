"""Reads what the checks of verdicts need from the raw events, without the trace or the code that makes verdicts."""

from __future__ import annotations

from typing import Any, NamedTuple

from labrpc.wire.codec import CodecError, decode_record
from labrpc.wire.journal import Controlled, Delivered, Returned, Sent
from tests.harness.audit.sentences import Sentence

NEVER = 1 << 62
"""The event number of what has not happened."""


class RawCall(NamedTuple):
    """A call of the test. `begin` and `end` are event numbers."""

    host: str
    name: str
    args: Any
    begin: int
    end: int = NEVER
    result: Any = None


def calls(sentence: Sentence, *names: str, host: str | None = None) -> list[RawCall]:
    found: dict[int, RawCall] = {}
    for number, event in enumerate(sentence.journal, 1):
        if type(event) is Controlled and (not names or event.name in names) and host in (None, event.host):
            found[event.control] = RawCall(event.host, event.name, decoded(event), number)
        elif type(event) is Returned and event.control in found:
            found[event.control] = found[event.control]._replace(end=number, result=decoded(event))
    return list(found.values())


def carried_calls(sentence: Sentence, *names: str, host: str | None = None) -> list[RawCall]:
    return [call for call in calls(sentence, *names, host=host) if {call.begin, call.end} & {*sentence.events}]


def events(sentence: Sentence, kind: type, /, **wanted: object) -> list[int]:
    """Returns the numbers of all events of `kind` that have the `wanted` attributes."""
    return [
        number
        for number, event in enumerate(sentence.journal, 1)
        if type(event) is kind and all(getattr(event, name) == value for name, value in wanted.items())
    ]


def carried(sentence: Sentence, kind: type, /, **wanted: object) -> list[int]:
    return [number for number in events(sentence, kind, **wanted) if number in sentence.events]


def decoded(event: Any) -> Any:
    try:
        return decode_record(event.payload)
    except CodecError:
        return None


def field(sentence: Sentence, number: int, name: str) -> Any:
    """Returns a field of the message in event `number`, or None. A member of an enum is returned as its name."""
    value = getattr(decoded(sentence.event(number)), "fields", {}).get(name)
    return getattr(value, "member", value)


def arrival(sentence: Sentence, sent: int) -> int:
    return min(events(sentence, Delivered, message=sentence.event(sent).message), default=NEVER)


def reply_to(sentence: Sentence, sent: int) -> int:
    return min(events(sentence, Sent, reply_to=sentence.event(sent).message), default=NEVER)


def request_of(sentence: Sentence, reply: int) -> int:
    return events(sentence, Sent, message=sentence.event(reply).reply_to)[0]


def is_rounded(value: float, shown: str) -> bool:
    return bool(abs(value - float(shown)) <= 0.51 * 10 ** -len(shown.partition(".")[2]))
