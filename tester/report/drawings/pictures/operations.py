"""Draws the operations of a history that is not linearizable as bars, with the servers' answers.

      clerk 2  ├──┤           put('k', '4', 4) → OK
    ► clerk 7       ├─────┤   get('k') → '3', version 4
                      •       server 0 (leader, term 1, disconnected) answers '3', version 4

The bars show only the order of the events, since an operation may take a millisecond or half a minute. An answer
stands where the server sent it. The sequence diagram has the requests and the faults.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain
from typing import NamedTuple

from rich.text import Text

from labrpc.base.host_names import host_title, is_clerk
from labrpc.virtual.untrusted_child import harmless
from labrpc.wire.codec import Record
from tester.base.text import seconds
from tester.judge.linearizability import rival_events
from tester.report.causes.named_events import last_timeout
from tester.report.drawings.pictures.picture import INDENT, WRONG, Picture, Scene, legend_lines
from tester.report.subjects.culprit import blamed_calls
from tester.trace.message_text import call_text, request_text, result_text, words
from tester.trace.packet_text import SOCKET
from tester.trace.run_elements import Call, Message

_COLUMNS = 20
"""The least width of the bars' track."""
_MOST_NAMED = 4
_EARLIER = 2
"""How many operations are shown that the verdict does not name; see `_earlier`."""
_MOST_ANSWERS = 3
_LONG_NS = 500_000_000
_SIGNS = {"►": "► the verdict's operation", "├": "├─┤ call and return", "•": "• an answer", "✕": "✕ a lost answer"}


class _Bar(NamedTuple):
    """A row from event `first` to event `last`. `signs` are its left end, its middle and its right end."""

    host: str
    first: int
    last: int
    signs: str
    text: str
    is_blamed: bool = False


def operations_picture(scene: Scene) -> Picture | None:
    """Returns None if the verdict names no operation of a clerk."""
    if not (named := blamed_calls(scene.trace, scene.verdict)[:_MOST_NAMED]):
        return None
    calls = [*named, *_earlier(scene, named)]
    if (timeout := last_timeout(scene.trace, scene.failed_at)) and timeout not in calls:
        calls.append(timeout)
    groups = []
    for call in calls:
        bars = [_bar(scene, call, is_blamed=call is named[0] or call.end_order in rival_events(scene.verdict))]
        if call in named[:2]:
            bars += _answers(scene, call, end=bars[0].last)
        groups.append(bars)
    groups.sort(key=lambda bars: bars[0].first)
    return _drawn(list(chain.from_iterable(groups)))


def _earlier(scene: Scene, named: Sequence[Call]) -> list[Call]:
    """Returns the last other operations that may have changed the blamed operation's key."""
    blamed = named[0]
    others = [
        call
        for call in scene.trace.calls
        if call.end is not None and call.order < (blamed.end_order or scene.trace.events) and call.name != "get"
        if call.args[:1] == blamed.args[:1] and is_clerk(call.host) == is_clerk(blamed.host)
    ]
    others.sort(key=lambda call: ("VERSION" not in words(call.result), call.end_order))  # a refused put changes nothing
    return [call for call in others[-_EARLIER:] if call not in named]


def _bar(scene: Scene, call: Call, *, is_blamed: bool) -> _Bar:
    text = call_text(call.name, call.args, 40)
    if call.end is None:
        if crash := next((note for note in scene.notes(call.host, "crash") if note.order > call.order), None):
            text += f" is interrupted by a crash at {seconds(crash.at)}"
            return _Bar(call.host, call.order, crash.order, "├──", text, is_blamed)
        return _Bar(call.host, call.order, scene.trace.events + 1, "├─►", f"{text} has not returned", is_blamed)
    took = call.end - call.start
    result = "returns" if call.result is None else f"→ {words(call.result, 40)}"
    text += f" {result} at {seconds(call.end)}"
    if took > _LONG_NS:
        text += f" (took {took / 1e9:.1f} s)"
    return _Bar(call.host, call.order, call.end_order, "├─┤", text, is_blamed)


def _answers(scene: Scene, call: Call, end: int) -> list[_Bar]:
    """Returns a row for each of the last answers to `call` before the event `end`, except for WRONG_LEADER."""
    bars = []
    for request, reply in scene.answers:
        is_of_the_call = request.source == call.host and call.order < request.order < reply.order < end
        if not is_of_the_call or request.service == SOCKET:
            continue
        is_plain = reply.is_of_the_lab and isinstance(reply.body, Record)
        answer = result_text(reply.body.fields, 40) if is_plain else words(reply.body, 40)
        if answer == "WRONG_LEADER":
            continue
        question = "" if _repeats(request, call) else f"{request_text(request)}: "
        standing = scene.standing(reply.source, reply.sent)
        server = f"{host_title(reply.source)} ({standing})" if standing else host_title(reply.source)
        sign = "✕" if reply.dropped is not None and not reply.arrivals else "•"
        bars.append(_Bar("", reply.order, reply.order, sign * 3, f"{question}{server} answers {answer}"))
    return sorted(bars, key=lambda bar: bar.first)[-_MOST_ANSWERS:]


def _repeats(request: Message, call: Call) -> bool:
    """Whether `request` says no more than the row of its `call` does."""
    is_namesake = request.method.rpartition(".")[2] == call.name and call.name != "put"
    return is_namesake or request_text(request) == call_text(call.name, call.args)


def _drawn(bars: Sequence[_Bar]) -> Picture:
    events = sorted({event for bar in bars for event in (bar.first, bar.last)})
    columns = max(_COLUMNS, len(events))  # no two events share a column, so bars overlap only if their operations do
    column = {event: number * (columns - 1) // max(len(events) - 1, 1) for number, event in enumerate(events)}
    names = max(len(host_title(bar.host)) for bar in bars if bar.host) + 1
    lines = []
    for bar in bars:
        first = column[bar.first]
        length = column[bar.last] - first
        left, middle, right = tuple(bar.signs)
        signs = left + middle * (length - 1) + right if length else left
        lines.append(_line_of(bar, (" " * first + signs).ljust(columns + 1), names))
    used_signs = {"►", *(bar.signs[0] for bar in bars)}
    lines += legend_lines(text for sign, text in _SIGNS.items() if sign in used_signs)
    return Picture("The operations", "in the order of their events", lines, len(INDENT) + names + columns + 1)


def _line_of(bar: _Bar, track: str, names: int) -> Text:
    """Puts the host, `names` columns wide, before the drawn `track`, and the text after it."""
    text = harmless(bar.text, 1000)
    if not bar.host:  # a detail of the operation above
        return Text(f"{INDENT}{'':<{names}}{track}  {text}")
    # The mark stands in the indentation.
    margin, style = ("►".ljust(len(INDENT)), WRONG) if bar.is_blamed else (INDENT, "")
    return Text(f"{margin}{host_title(bar.host):<{names}}{track}{text}", style)
