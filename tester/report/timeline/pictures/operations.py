"""Draws the operations of a history that is not linearizable as bars, with each attempt and its fate.

      clerk 2  ├──┤           put('k', '4', 4) → OK
    ► clerk 7       ├─────┤   get('k') → '3', version 4
                      •       server 0 (leader, term 1, disconnected) answers '3', version 4

The bars show only the order of the events, since an operation may take a millisecond or half a minute. An attempt
stands at the server's answer, or at its request if there is no answer.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain
from typing import NamedTuple

from rich.text import Text

from labrpc.base.host_names import host_title, is_clerk
from labrpc.virtual.untrusted_child import harmless
from labrpc.wire.codec import Record
from tester.base.text import seconds
from tester.judge.linearizability import rival_events
from tester.judge.trace.message_text import call_text, request_text, result_text, words
from tester.judge.trace.packet_text import SOCKET
from tester.judge.trace.run_elements import Call, Message, Note
from tester.report.causes.named_events import deciding_reply
from tester.report.timeline.pictures.picture import INDENT, WRONG, Picture, Scene, legend_lines

__all__ = ["operations_picture"]

_COLUMNS = 20
"""The least width of the bars' track."""
_MOST_NAMED = 4
_EARLIER = 2
"""How many operations are shown that the verdict does not name; see `_earlier`."""
_MOST_ATTEMPTS = 4
_LONG_NS = 500_000_000
_SIGNS = {"►": "► the verdict's operation", "├": "├─┤ call and return", "•": "• an attempt", "✕": "✕ a lost message"}


class _Bar(NamedTuple):
    """A row from event `first` to event `last`. `signs` are its left end, its middle and its right end."""

    host: str
    first: int
    last: int
    signs: str
    text: str
    is_blamed: bool = False


class _Service(NamedTuple):
    """`server` had produced the result of an operation by the event `until`. It is "" if no server is known."""

    server: str
    until: int


def operations_picture(scene: Scene) -> Picture | None:
    """Returns None if the verdict names no operation of a clerk."""
    if not (named := _named(scene)):
        return None
    calls = [*named, *_earlier(scene, named)]
    groups = []
    for call in calls:
        bars = [_bar(scene, call, is_blamed=call is named[0] or call.end_order in rival_events(scene.verdict))]
        if call in named[:2]:
            bars += _attempts(scene, call, end=bars[0].last)
        groups.append(bars)
    groups += ([bar] for bar in _interruptions(scene, named, since=min(call.order for call in calls)))
    groups.sort(key=lambda bars: bars[0].first)
    return _drawn(list(chain.from_iterable(groups)))


def _named(scene: Scene) -> list[Call]:
    """Returns the operations that the verdict is about, the blamed one first."""
    verdict = scene.verdict
    calls = [call for call in scene.named_calls if is_clerk(call.host)]
    calls.sort(key=lambda call: (verdict.blamed_event not in (call.order, call.end_order), call.host != scene.host))
    return calls[:_MOST_NAMED]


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
        text += f", after {took / 1e9:.1f} s"
    return _Bar(call.host, call.order, call.end_order, "├─┤", text, is_blamed)


def _attempts(scene: Scene, call: Call, end: int) -> list[_Bar]:
    """Returns a row for each fate of the requests that `call` sent before the event `end`."""
    replies = _best_replies(scene)
    events_by_fate: dict[tuple[str, str], list[int]] = {}
    for request in scene.sent_by(call.host):
        if request.reply_to or request.service == SOCKET or not call.order < request.order < end:
            continue
        event, sign, text = _fate(scene, request, replies.get(request.number), end)
        if not _repeats(request, call):
            text = f"{request_text(request)}: {text}"
        events_by_fate.setdefault((sign, text), []).append(event)

    bars = []
    for (sign, text), events in events_by_fate.items():
        count = f" ({len(events)} times)" if len(events) > 1 else ""
        bars.append(_Bar("", min(events), max(events), sign * 3, text + count))
    bars.sort(key=lambda bar: bar.last)
    if len(bars) > _MOST_ATTEMPTS + 1:
        early = bars[:-_MOST_ATTEMPTS]
        bars[: len(early)] = [_Bar("", min(bar.first for bar in early), early[-1].last, "···", "other attempts")]
    return bars


def _best_replies(scene: Scene) -> dict[int, Message]:
    """Maps each request's number to its first reply that arrived, or else to its first reply."""
    replies: dict[int, Message] = {}
    for request, reply in scene.answers:
        if request.number not in replies or (reply.arrivals and not replies[request.number].arrivals):
            replies[request.number] = reply
    return replies


def _repeats(request: Message, call: Call) -> bool:
    """Whether `request` says no more than the row of its `call` does."""
    is_namesake = request.method.rpartition(".")[2] == call.name and call.name != "put"
    return is_namesake or request_text(request) == call_text(call.name, call.args)


def _fate(scene: Scene, request: Message, reply: Message | None, end: int) -> tuple[int, str, str]:
    """Returns the event at which an attempt is drawn, its sign and its text. Its operation ends at the event `end`."""
    server = host_title(request.target)
    if request.dropped is not None and not request.arrivals:
        return request.order, "✕", f"lost on the way to {server}"
    if reply is None or reply.order > end:
        return request.order, "•", f"asks {server}, no answer"
    is_plain = reply.is_of_the_lab and isinstance(reply.body, Record)
    answer = result_text(reply.body.fields, 40) if is_plain else words(reply.body, 40)
    # Refusals do not name their server, so that they share a row.
    server = "a server" if answer == "WRONG_LEADER" else _with_standing(scene, request.target, reply.sent)
    if any(order < end for order in reply.arrival_orders):
        return reply.order, "•", f"{server} answers {answer}"
    if reply.dropped is None:
        return reply.order, "•", f"{server} answers {answer}, but the operation does not get that answer"
    return reply.order, "✕", f"{server} answers {answer}, but the answer is lost"


def _with_standing(scene: Scene, server: str, at: int) -> str:
    standing = scene.standing(server, at)
    return f"{host_title(server)} ({standing})" if standing else host_title(server)


def _interruptions(scene: Scene, named: Sequence[Call], since: int) -> Iterator[_Bar]:
    """Yields the last restart or snapshot after event `since` of each server that may be to blame for `named[0]`.

    These are the servers that the verdict names, except for those that have only served the other, correct operations.
    """
    own, *others = (_service_of(scene, call) for call in named)
    innocent = {server for server, _ in others} - {own.server}
    for server in scene.verdict.hosts:
        if is_clerk(server) or server in innocent:
            continue
        notes = [note for note in scene.notes(server, "boot", "snapshot") if since <= note.order <= own.until]
        if notes:
            yield _Bar(server, notes[-1].order, notes[-1].order, "^^^", _interruption_text(notes[-1]))


def _service_of(scene: Scene, call: Call) -> _Service:
    reply = deciding_reply(scene.trace, call)
    return _Service("", call.end_order or scene.trace.events) if reply is None else _Service(reply.source, reply.order)


def _interruption_text(note: Note) -> str:
    if note.kind != "boot":
        return note.text
    return "restarts from a snapshot" if note.snapshot_size > 0 else "restarts"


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
