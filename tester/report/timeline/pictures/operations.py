"""Draws the clients' operations as bars, with each attempt and its fate.

      clerk 2  ├──┤           put('k', '4', 4) → OK
    ► clerk 7       ├─────┤   get('k') → '3', version 4
                      •       server 0 (leader, term 1, disconnected) answers '3', version 4

The bars show only the order of the events, since an operation may take a millisecond or half a minute.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from rich.text import Text

from labrpc.base.host_names import host_title, is_clerk
from labrpc.wire.codec import Record
from tester.base.text import seconds
from tester.judge.operation_story import FINAL_ERRS
from tester.judge.trace.message_text import call_text, request_text, result_text, words
from tester.judge.trace.packet_text import SOCKET
from tester.judge.trace.run_elements import Call, Message
from tester.report.causes.lock_holds import holds_of
from tester.report.timeline.pictures.picture import WRONG, Picture, Scene, wrapped
from tester.report.timeline.pictures.strips import strip_lines

__all__ = ["operations_picture"]

_COLUMNS, _MOST_NAMED, _EARLIER, _MOST_ATTEMPTS = 20, 4, 2, 4
_LONG_NS = 500_000_000
_SERVERS = "{servers}"


class _Bar(NamedTuple):
    """A row from event `first` to event `last`. `signs` are its left end, its middle and its right end."""

    host: str
    first: int
    last: int
    signs: str
    text: str
    is_blamed: bool = False


def operations_picture(scene: Scene) -> Picture | None:
    """Returns None if the verdict is not about an operation of a clerk, or a submit."""
    if not (named := _named(scene)):
        return None
    blamed, groups = named[0], list[list[_Bar]]()
    holds = {hold.order: hold for hold in holds_of(scene.trace)}
    calls = [*named, *_earlier(scene, named)]
    for call in calls:
        bars = [_bar(scene, call, is_blamed=call is blamed), *(_attempts(scene, call) if call in named[:2] else ())]
        if hold := holds.get(call.end_order):
            bars.append(_Bar("", hold.order, hold.end_order, "███", "holds the lock"))
        groups.append(bars)
    since = min(call.order for call in calls)
    groups += ([bar] for bar in _interruptions(scene, range(since, (blamed.end_order or scene.trace.events) + 1)))
    lines = list(_drawn([bar for bars in sorted(groups, key=lambda bars: bars[0].first) for bar in bars]))
    lines += wrapped("► the verdict's operation  ├─┤ call and return  • an attempt  ✕ a lost message", "dim")
    # A submit has no attempts, and the attempts of an endless call do not show whether there was a leader.
    if scene.trace.has_raft and (not is_clerk(blamed.host) or (blamed.end is None and scene.cast == scene.servers)):
        lines += strip_lines(scene, max(blamed.start - _LONG_NS, scene.trace.begin), blamed.end or scene.trace.end)
    return Picture("The operations", "in the order of their events", lines)


def _named(scene: Scene) -> list[Call]:
    """Returns the operations that the verdict is about, the blamed one first."""
    trace, verdict = scene.trace, scene.verdict
    calls = [call for call in scene.named_calls if is_clerk(call.host) or call.name == "submit"]
    for host in (host for host in verdict.hosts[:2] if is_clerk(host) and all(call.host != host for call in calls)):
        calls += [call for call in trace.calls if call.host == host and call.order <= scene.failed_at][-1:]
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
    text, took = call_text(call.name, call.args, 40), (call.end or scene.trace.end) - call.start
    if call.end is None:
        text += f" has not returned after {took / 1e9:.1f} s" if took > _LONG_NS else " is still running"
        return _Bar(call.host, call.order, scene.trace.events + 1, "├─►", text, is_blamed)
    text += f"{' returns' if call.result is None else f' → {words(call.result, 40)}'} at {seconds(call.end)}"
    text += f", after {took / 1e9:.1f} s" if took > _LONG_NS else ""
    return _Bar(call.host, call.order, call.end_order, "├─┤", text, is_blamed)


def _attempts(scene: Scene, call: Call) -> list[_Bar]:
    """Returns a row for each kind of request that `call` sent. Requests that had the same fate share a row."""
    if not is_clerk(call.host):
        return []
    end, replies = call.end_order or scene.trace.events + 1, dict[int, Message]()
    for request, reply in scene.answers:
        if request.number not in replies or (reply.arrivals and not replies[request.number].arrivals):
            replies[request.number] = reply
    requests = [sent for sent in scene.sent_by(call.host) if call.order < sent.order < end and not sent.reply_to]
    alike: dict[tuple[str, str], list[Message]] = {}
    for request in (request for request in requests if request.service != SOCKET):
        sign, fate = _fate(scene, request, replies.get(request.number), end)
        if sign == "•" and request is not requests[-1] and _settles(call, replies.get(request.number), end):
            fate += ", but the clerk asks again"  # the journal does not show whether the clerk was still waiting
        is_itself = request.method.rpartition(".")[2] == call.name and call.name != "put"
        is_itself |= request_text(request) == call_text(call.name, call.args)
        alike.setdefault((sign, fate if is_itself else f"{request_text(request)}: {fate}"), []).append(request)
    bars = [
        _Bar("", same[0].order, same[-1].order, sign * 3, _of_all(fate, same))
        for (sign, fate), same in sorted(alike.items(), key=lambda item: item[1][-1].order)
    ]
    if len(bars) > _MOST_ATTEMPTS + 1:
        early = bars[:-_MOST_ATTEMPTS]
        bars[: len(early)] = [_Bar("", min(bar.first for bar in early), early[-1].last, "···", "other attempts")]
    moments = [(call.start, call.order), *((sent.sent, sent.order) for sent in requests)]
    moments.append((call.end or scene.trace.end, end))
    silence, first, until = max((later[0] - at, event, later[1]) for (at, event), later in pairwise(moments))
    if silence > 4 * _LONG_NS or not requests:
        text = f"sends nothing for {silence / 1e9:.1f} s" if requests else "sends no request"
        bars.append(_Bar("", first, until, "···", text))
    return bars


def _settles(call: Call, reply: Message | None, end: int) -> bool:
    """Whether `reply` has arrived before the event `end`, and would let a clerk return from its `put`."""
    if call.name != "put" or reply is None or not reply.method.endswith(".put"):
        return False
    return _answer(reply) in FINAL_ERRS and any(order < end for order in reply.arrival_orders)


def _of_all(fate: str, requests: Sequence[Message]) -> str:
    targets = sorted({request.target for request in requests})
    text = fate.replace(_SERVERS, f"server {'/'.join(targets)}" if targets[1:] else host_title(targets[0]))
    return f"{text} ({len(requests)} times)" if requests[1:] else text


def _fate(scene: Scene, request: Message, reply: Message | None, end: int) -> tuple[str, str]:
    """Returns the sign and the text for an attempt. Refusals do not name their server, so that they share a row."""
    server = host_title(request.target)
    if not request.arrivals:
        return (
            ("✕", f"lost on the way to {server}") if request.dropped is not None else ("•", f"on its way to {server}")
        )
    answer = "" if reply is None else _answer(reply)
    if answer == "WRONG_LEADER":
        server = _SERVERS
    elif standing := scene.standing(request.target, reply.sent if reply else request.arrivals[0]):
        server += f" ({standing})"
    if reply is None or reply.order > end:
        return "•", f"reaches {server}, no answer"
    is_in_flight = not reply.arrivals and reply.dropped is None and end > scene.trace.events
    if is_in_flight or any(order < end for order in reply.arrival_orders):
        return "•", f"{server} answers {answer}"
    return "✕", f"{server} answers {answer}, but the answer is {'late' if reply.dropped is None else 'lost'}"


def _answer(reply: Message) -> str:
    is_plain = reply.is_of_the_lab and isinstance(reply.body, Record)
    return result_text(reply.body.fields, 40) if is_plain else words(reply.body, 40)


def _interruptions(scene: Scene, events: range) -> Iterator[_Bar]:
    """Yields the last restart or snapshot among `events` on the first server that the verdict names."""
    for server in [host for host in scene.verdict.hosts if not is_clerk(host)][:1]:
        for note in [note for note in scene.notes(server, "boot", "snapshot") if note.order in events][-1:]:
            restart = "restarts from a snapshot" if note.snapshot_size > 0 else "restarts"
            yield _Bar(server, note.order, note.order, "^^^", restart if note.kind == "boot" else note.text)


def _drawn(bars: Sequence[_Bar]) -> Iterator[Text]:
    events = sorted({event for bar in bars for event in (bar.first, bar.last)})
    columns = max(_COLUMNS, len(events))  # no two events share a column, so bars overlap only if their operations do
    column = {event: number * (columns - 1) // max(len(events) - 1, 1) for number, event in enumerate(events)}
    names = max(len(host_title(bar.host)) for bar in bars if bar.host) + 1
    for bar in bars:
        first, length = column[bar.first], column[bar.last] - column[bar.first]
        signs = bar.signs[0] + bar.signs[1] * (length - 1) + bar.signs[2] if length else bar.signs[0]
        title = f"{'►' if bar.is_blamed else ' '} {bar.host and host_title(bar.host):<{names}}"
        left = f"{title}{' ' * first + signs:<{columns + 1}}{'' if bar.host else '  '}"
        yield from wrapped(bar.text, WRONG if bar.is_blamed else "bold" if bar.host else "", first=left)
