"""Finds the events of a journal that a verdict names.

    verdict = naming(verdict, journal, call_events(7), latest(Faulted))

A search reads the whole journal, but only when it is applied. So one that a passing check prepares costs nothing.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import islice
from typing import Any

from msgspec.structs import replace

from labrpc.base.verdict import Verdict
from labrpc.wire.journal import Controlled, Journal, Returned, Sent

Search = Callable[[Journal], list[int]]
"""Returns the numbers (from 1) of some events, or [] if there are none. The one that matters most comes last."""


def first(kind: type, where: Callable[[Any], object] | None = None, **fields: object) -> Search:
    """Finds the first event of `kind` that has these `fields`, and of which `where` is true."""
    return lambda journal: _matches(journal, kind, where, fields)[:1]


def latest(kind: type, where: Callable[[Any], object] | None = None, **fields: object) -> Search:
    """Finds the latest event of `kind` that has these `fields`, and of which `where` is true."""
    return lambda journal: _matches(journal, kind, where, fields)[-1:]


def call_events(control: int) -> Search:
    """Finds the test's call number `control`, and its return if it has returned."""
    return lambda journal: [
        number
        for number, event in enumerate(journal, 1)
        if type(event) in (Controlled, Returned) and event.control == control
    ]


def naming(verdict: Verdict, journal: Journal, *searches: Search) -> Verdict:
    """Returns `verdict` with the events that `searches` find.

    The first search that finds something gives the event that broke the rule, unless the verdict has events already.
    A verdict without hosts gets that event's host.
    """
    found = [numbers for search in searches if (numbers := search(journal))]
    if not found:
        return verdict
    blamed = verdict.blamed_event or found[0][-1]
    events = sorted({*verdict.events, *(number for numbers in found for number in numbers)})
    facts = verdict.facts if blamed == events[-1] else {**verdict.facts, "event": blamed}
    return replace(verdict, hosts=verdict.hosts or _host_of(journal, blamed), events=tuple(events), facts=facts)


def _matches(
    journal: Journal, kind: type, where: Callable[[Any], object] | None, fields: dict[str, object]
) -> list[int]:
    return [
        number
        for number, event in enumerate(journal, 1)
        if type(event) is kind
        and all(getattr(event, name) == value for name, value in fields.items())
        and (where is None or where(event))
    ]


def _host_of(journal: Journal, number: int) -> tuple[str, ...]:
    event = next(islice(journal, number - 1, None))
    host = event.source if type(event) is Sent else getattr(event, "host", "")
    return (host,) if host else ()
