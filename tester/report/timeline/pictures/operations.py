"""Draws the clients' operations as bars, with each attempt and its fate.

      clerk 2  ├──┤           put('k', '4', 4) → OK
    ► clerk 7       ├─────┤   get('k') → '3', version 4
                      •       server 0 (leader, term 1, disconnected) answers '3', version 4

The bars show only the order of the events, since an operation may take a millisecond or half a minute.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import chain, pairwise
from typing import NamedTuple

from rich.text import Text

from labrpc.base.host_names import host_title, is_clerk
from labrpc.wire.codec import Record
from tester.base.text import seconds
from tester.judge.linearizability import rival_events
from tester.judge.operation_story import FINAL_ERRS
from tester.judge.trace.message_text import call_text, request_text, result_text, words
from tester.judge.trace.packet_text import SOCKET
from tester.judge.trace.run_elements import Call, Message, Note
from tester.report.causes.lock_holds import holds_of
from tester.report.causes.named_events import deciding_reply
from tester.report.story.service_labels import service_label
from tester.report.timeline.pictures.picture import INDENT, WRONG, Picture, Scene, wrapped

__all__ = ["operations_picture"]

_COLUMNS = 20
"""The least width of the bars' track."""
_MOST_NAMED = 4
_EARLIER = 2
"""How many operations are shown that the verdict does not name; see `_earlier`."""
_MOST_ATTEMPTS = 4
_LONG_NS = 500_000_000
_SERVERS = "{servers}"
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
    """Returns None if the verdict is not about an operation of a clerk, or a submit."""
    if not (named := _named(scene)):
        return None
    calls = [*named, *_earlier(scene, named)]
    holds = {hold.order: hold for hold in holds_of(scene.trace)}
    groups = []
    for call in calls:
        bars = [_bar(scene, call, is_blamed=call is named[0] or call.end_order in rival_events(scene.verdict))]
        if call in named[:2]:
            bars += _attempts(scene, call)
        if hold := holds.get(call.end_order):
            bars.append(_Bar("", hold.order, hold.end_order, "███", "holds the lock"))
        groups.append(bars)
    groups += ([bar] for bar in _interruptions(scene, named, since=min(call.order for call in calls)))
    groups.sort(key=lambda bars: bars[0].first)
    bars = list(chain.from_iterable(groups))
    return Picture("The operations", "in the order of their events", [*_drawn(bars), *_legend(bars)])


def _legend(bars: Sequence[_Bar]) -> list[Text]:
    signs = {"►", *(bar.signs[0] for bar in bars)}
    return wrapped("  ".join(text for sign, text in _SIGNS.items() if sign in signs), "dim", first=INDENT)


def _named(scene: Scene) -> list[Call]:
    """Returns the operations that the verdict is about, the blamed one first."""
    verdict = scene.verdict
    calls = [call for call in scene.named_calls if is_clerk(call.host) or call.name == "submit"]
    for clerk in filter(is_clerk, verdict.hosts[:2]):
        if all(call.host != clerk for call in calls):
            calls += _last_call(scene, clerk)
    calls.sort(key=lambda call: (verdict.blamed_event not in (call.order, call.end_order), call.host != scene.host))
    return calls[:_MOST_NAMED]


def _last_call(scene: Scene, clerk: str) -> list[Call]:
    return [call for call in scene.trace.calls if call.host == clerk and call.order <= scene.failed_at][-1:]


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
    if crash := _crash_during(scene, call):
        text += f" is interrupted by a crash at {seconds(crash.at)}"
        return _Bar(call.host, call.order, crash.order, "├──", text, is_blamed)
    if call.end is None:
        return _Bar(call.host, call.order, scene.trace.events + 1, "├─►", f"{text} {_progress(scene, call)}", is_blamed)
    took = call.end - call.start
    result = "returns" if call.result is None else f"→ {words(call.result, 40)}"
    text += f" {result} at {seconds(call.end)}"
    if took > _LONG_NS:
        text += f", after {took / 1e9:.1f} s"
    return _Bar(call.host, call.order, call.end_order, "├─┤", text, is_blamed)


def _crash_during(scene: Scene, call: Call) -> Note | None:
    """Returns the crash of its host that has kept `call` from returning, or None."""
    if call.end is not None:
        return None
    return next((crash for crash in scene.notes(call.host, "crash") if crash.order > call.order), None)


def _progress(scene: Scene, call: Call) -> str:
    """Says how far `call` had got when the run ended. The judge ends a run as soon as a wrong answer is sent."""
    for request, reply in scene.answers:
        is_of_the_call = is_clerk(call.host) and request.source == call.host and request.order > call.order
        if is_of_the_call and reply.order == scene.verdict.blamed_event:
            return f"is still running; {host_title(reply.source)} answers {_answer(reply)} at {seconds(reply.sent)}"
    took = scene.trace.end - call.start
    return f"has not returned after {took / 1e9:.1f} s" if took > _LONG_NS else "is still running"


def _attempts(scene: Scene, call: Call) -> list[_Bar]:
    """Returns a row for each kind of request that `call` sent. Requests that had the same fate share a row."""
    if not is_clerk(call.host):
        return []
    if crash := _crash_during(scene, call):
        call = replace(call, end=crash.at, end_order=crash.order)
    end = call.end_order or scene.trace.events + 1
    requests = [sent for sent in scene.sent_by(call.host) if call.order < sent.order < end and not sent.reply_to]
    bars = [
        _Bar("", same[0].order, same[-1].order, sign * 3, _of_all(fate, same))
        for (sign, fate), same in _by_fate(scene, call, requests, end).items()
    ]
    bars.sort(key=lambda bar: bar.last)
    if len(bars) > _MOST_ATTEMPTS + 1:
        early = bars[:-_MOST_ATTEMPTS]
        bars[: len(early)] = [_Bar("", min(bar.first for bar in early), early[-1].last, "···", "other attempts")]
    return [*bars, *_silence(scene, call, requests, end)]


def _by_fate(scene: Scene, call: Call, requests: Sequence[Message], end: int) -> dict[tuple[str, str], list[Message]]:
    """Groups the `requests` of `call`, which ends at the event `end`, by their sign and text."""
    replies = _best_replies(scene)
    alike: dict[tuple[str, str], list[Message]] = {}
    for request in requests:
        if request.service == SOCKET:
            continue
        reply = replies.get(request.number)
        sign, fate = _fate(scene, request, reply, end)
        if sign == "•" and request is not requests[-1] and _settles(call, reply, end):
            fate += ", but the clerk asks again"  # the journal does not show whether the clerk was still waiting
        if not _repeats(request, call):
            fate = f"{request_text(request)}: {fate}"
        alike.setdefault((sign, fate), []).append(request)
    return alike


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


def _silence(scene: Scene, call: Call, requests: Sequence[Message], end: int) -> Iterator[_Bar]:
    """Yields a row for the longest time in which `call` sent nothing, if that was long."""
    moments = [(call.start, call.order), *((sent.sent, sent.order) for sent in requests)]
    moments.append((call.end or scene.trace.end, end))
    length, first, until = max((later[0] - at, event, later[1]) for (at, event), later in pairwise(moments))
    if not requests:
        yield _Bar("", first, until, "···", "sends no request")
    elif length > 4 * _LONG_NS:
        yield _Bar("", first, until, "···", f"sends nothing for {length / 1e9:.1f} s")


def _settles(call: Call, reply: Message | None, end: int) -> bool:
    """Whether `reply` has arrived before the event `end`, and would let a clerk return from its `put`."""
    if call.name != "put" or reply is None or not reply.method.endswith(".put"):
        return False
    return _answer(reply) in FINAL_ERRS and any(order < end for order in reply.arrival_orders)


def _of_all(fate: str, requests: Sequence[Message]) -> str:
    """Completes the text `fate` with the servers and the number of the `requests` that share a row."""
    targets = sorted({request.target for request in requests})
    servers = f"server {'/'.join(targets)}" if len(targets) > 1 else host_title(targets[0])
    text = fate.replace(_SERVERS, servers)
    return f"{text} ({len(requests)} times)" if len(requests) > 1 else text


def _fate(scene: Scene, request: Message, reply: Message | None, end: int) -> tuple[str, str]:
    """Returns the sign and the text for an attempt. Refusals do not name their server, so that they share a row."""
    server = host_title(request.target)
    if not request.arrivals:
        return ("•", f"on its way to {server}") if request.dropped is None else ("✕", f"lost on the way to {server}")
    if reply is None or reply.order > end:
        return "•", f"reaches {_with_standing(scene, request.target, request.arrivals[0])}, no answer"
    answer = _answer(reply)
    server = _SERVERS if answer == "WRONG_LEADER" else _with_standing(scene, request.target, reply.sent)
    if _comes_in_time(scene, reply, end):
        return "•", f"{server} answers {answer}"
    return "✕", f"{server} answers {answer}, but the answer is {'late' if reply.dropped is None else 'lost'}"


def _with_standing(scene: Scene, server: str, at: int) -> str:
    standing = scene.standing(server, at)
    return f"{host_title(server)} ({standing})" if standing else host_title(server)


def _comes_in_time(scene: Scene, reply: Message, end: int) -> bool:
    """Whether `reply` has arrived before the event `end`, or is still on its way to a call that still runs."""
    is_in_flight = not reply.arrivals and reply.dropped is None and end > scene.trace.events
    return is_in_flight or any(order < end for order in reply.arrival_orders)


def _answer(reply: Message) -> str:
    if reply.method in ("Storage.begin_write", "Storage.end_write"):  # a worker never sees what these return
        return service_label(reply, None)
    is_plain = reply.is_of_the_lab and isinstance(reply.body, Record)
    return result_text(reply.body.fields, 40) if is_plain else words(reply.body, 40)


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
    end = call.end_order or scene.trace.events
    if not is_clerk(call.host):  # a submit runs on its server
        return _Service(call.host, end)
    reply = deciding_reply(scene.trace, call)
    return _Service("", end) if reply is None else _Service(reply.source, reply.order)


def _interruption_text(note: Note) -> str:
    if note.kind != "boot":
        return note.text
    return "restarts from a snapshot" if note.snapshot_size > 0 else "restarts"


def _drawn(bars: Sequence[_Bar]) -> Iterator[Text]:
    events = sorted({event for bar in bars for event in (bar.first, bar.last)})
    columns = max(_COLUMNS, len(events))  # no two events share a column, so bars overlap only if their operations do
    column = {event: number * (columns - 1) // max(len(events) - 1, 1) for number, event in enumerate(events)}
    names = max(len(host_title(bar.host)) for bar in bars if bar.host) + 1
    for bar in bars:
        first = column[bar.first]
        length = column[bar.last] - first
        left, middle, right = tuple(bar.signs)
        signs = left + middle * (length - 1) + right if length else left
        yield from _lines_of(bar, (" " * first + signs).ljust(columns + 1), names)


def _lines_of(bar: _Bar, track: str, names: int) -> list[Text]:
    """Puts the host, `names` columns wide, before the drawn `track`, and the text after it."""
    if not bar.host:  # a detail of the operation above
        return wrapped(bar.text, first=f"{INDENT}{'':<{names}}{track}  ")
    # The mark stands in the indentation.
    margin, style = ("►".ljust(len(INDENT)), WRONG) if bar.is_blamed else (INDENT, "")
    return wrapped(bar.text, style, first=f"{margin}{host_title(bar.host):<{names}}{track}")
