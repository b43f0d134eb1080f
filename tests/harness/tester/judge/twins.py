"""Proves that a rule examined a scenario that it lets pass: a twin that differs in a detail must break the rule.

The golden file lists the details that matter, so it shows which exemption applied.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Sequence
from functools import partial, wraps
from itertools import combinations, islice
from typing import Any, NamedTuple

import pytest
from msgspec.structs import replace

from labrpc.base.verdict import Rule, Verdict
from labrpc.errors import InvariantViolation
from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Applied, Sent
from tester.trace.payload_decoding import message_body
from tests.harness.tester.judge.wire import RaftWire
from tests.harness.verdicts import golden

_MOST_LISTED = 3


class _Change(NamedTuple):
    """`edit(wire, event)` replaces event `number`, or every event if that is 0. It returns None to leave it out."""

    text: str
    number: int
    edit: Callable[[Any, Any], Any]


def nearly_breaks(*rules: Rule) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Decorates a test on a `RaftWire`. It must pass, and break one of `rules` after one change, or else after two."""
    names = {rule.name for rule in rules}

    def decorate(test: Callable[..., None]) -> Callable[..., None]:
        @wraps(test)
        def with_twins(**arguments: Any) -> None:
            scenario = partial(test, **arguments)
            changes = list(_changes(_play(scenario, ())))
            for count in (1, 2):
                twins = ((_broken_rule(scenario, each), each) for each in combinations(changes, count))
                lines = (f"{rule} if {' and '.join(c.text for c in each)}" for rule, each in twins if rule in names)
                if found := list(islice(lines, _MOST_LISTED if count == 1 else 1)):
                    return golden("\n".join(found))
            pytest.fail(f"no twin breaks any of {sorted(names)}, so the scenario does not test these rules")

        return with_twins

    return decorate


def _play(scenario: Callable[[], None], changes: Sequence[_Change]) -> list[Any]:
    """Runs the scenario with these changes. Returns its unchanged events."""
    events = []

    def observe(wire: RaftWire, event: Any) -> None:
        events.append(event)
        for change in changes:
            if event is not None and change.number in (0, len(events)):
                event = change.edit(wire, event)
        if event is not None:
            wire.journal.append(event)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(RaftWire, "observe", observe)
        scenario()
    return events


def _broken_rule(scenario: Callable[[], None], changes: Sequence[_Change]) -> str:
    with contextlib.suppress(AssertionError):  # the scenario's own assertions need not hold in a twin
        try:
            _play(scenario, changes)
        except InvariantViolation as violation:
            return Verdict.of(violation).rule
    return ""


def _changes(events: list[Any]) -> Iterator[_Change]:
    yield _Change("nobody restarts", 0, lambda _, it: replace(it, incarnation=1) if type(it) is Sent else it)
    yield _Change("the disks are behind", 0, lambda wire, it: wire.lose_saves() or it)
    yield _Change("no time passes", 0, partial(_at, events[0].at))
    yield _Change("pre-votes are votes", 0, partial(_with_field, "pre_vote", None))
    titles = [f"event {n} ({_kind(event)})" for n, event in enumerate(events, 1)]
    for number, title in enumerate(titles, 1):
        yield _Change(f"{title} is left out", number, lambda *_: None)
    for number, event in reversed(list(enumerate(events, 1))):
        title = titles[number - 1]
        for name, value in _fields(event).items():
            others = [not value] if type(value) is bool else [value - 1, value + 1] if type(value) is int else []
            for other in others:
                yield _Change(f"{title} has {name}={other}", number, partial(_with_field, name, other))
            if type(value) is not bool:
                yield _Change(f"{title} has no {name}", number, partial(_with_field, name, None))
            if type(value) is str and value.isdecimal():
                yield _Change(f"{title} has {name} as a number", number, partial(_with_field, name, int(value)))
        if type(event) is Sent:
            yield _Change(f"{title} follows a restart", number, lambda _, it: replace(it, incarnation=2))


def _kind(event: Any) -> str:
    if type(event) is not Sent:
        return type(event).__name__
    return "reply" if event.reply_to else event.method.removeprefix("Raft.")


def _fields(event: Any) -> dict[str, Any]:
    body = message_body(event.payload) if isinstance(event, Sent | Applied) else None
    return {} if body is None else body.fields


def _at(time: int, wire: RaftWire, event: Any) -> Any:
    wire.now = time
    return replace(event, at=time)


def _with_field(name: str, value: Any, _: RaftWire, event: Any) -> Any:
    """Sets a field that the event has. None removes it."""
    if name not in _fields(event):
        return event
    fields = {**_fields(event), name: value}
    if value is None:
        del fields[name]
    return replace(event, payload=encode(Record("Message", fields)))
