"""The data of the HTML page: a run as columns of numbers and texts, which are small to store and quick to unpack.

    RunTrace --> {"messages": {"sent": [differences], "from": [...], ...}, "notes": ..., "texts": [each once], ...}

Hosts are numbers: servers first, then clerks; -1 is the run as a whole. Times are in ns, and `order` is an event's
number in the journal. The columns `sent`, `at`, `start` and `order` hold the difference from the previous row. The
columns `took` and `end_order` hold the difference from the start of the same row.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import Any, Final

from labrpc import SHARDS
from labrpc.base.host_names import host_order, host_title, is_clerk
from labrpc.base.verdict import Verdict
from tester.base.text import shortened
from tester.porcupine.evidence.linearization_info import LinearizationInfo
from tester.porcupine.model import Model
from tester.report.causes.lock_holds import holds_of
from tester.report.drawings.page_linearization import order_of
from tester.report.drawings.page_states import log_changes, role_bars
from tester.report.drawings.pictures.logs import term_colours
from tester.report.drawings.pictures.picture import Picture
from tester.report.subjects.culprit import blamed_calls
from tester.trace.message_text import KINDS, call_text, fields_of, kind_of, label_of, loss_text, words
from tester.trace.run_elements import Band, Call, Message, RunTrace

_NOTE_KINDS: Final = ("boot", "crash", "shutdown", "save", "saved", "apply", "snapshot", "print", "annotate", "report")

_MOST_CHARACTERS = 2000
"""Longer texts of printed lines, annotations and reports are cut off."""


def data_of(
    trace: RunTrace,
    *,
    verdict_at: int | None = None,
    verdict: Verdict | None = None,
    operations_verdict: tuple[Model, LinearizationInfo] | None = None,
    picture: Picture | None = None,
) -> dict[str, Any]:
    """Returns the page's data, ready for JSON.

    Args:
        verdict_at: the time of the failure in ns, or None if the run passed. The page opens just before it.
        verdict, operations_verdict, picture: as in `page_html`.
    """
    columns = _Columns(trace)
    calls = sorted(trace.calls, key=lambda call: call.start)
    bands = trace.bands if trace.gap is None else [*trace.bands, trace.gap]
    numbers = {id(call): number for number, call in enumerate(calls)}
    blamed = blamed_calls(trace, verdict, operations_verdict[1] if operations_verdict else None)
    return {
        "hosts": columns.hosts,
        "titles": [host_title(host) for host in columns.hosts],
        "servers": columns.servers,
        "has_raft": trace.has_raft or bool(trace.states),
        "is_observed": bool(trace.states),
        "shards": SHARDS,
        "holdings": [dataclasses.asdict(holding) for holding in trace.holdings],
        "events": trace.events,
        "begin": trace.begin,
        "end": trace.end,
        "verdict_at": verdict_at,
        "message_kinds": KINDS,
        "note_kinds": _NOTE_KINDS,
        "messages": columns.messages(),
        "notes": columns.notes(),
        "intervals": columns.intervals(),
        "holds": columns.holds(),
        "calls": columns.calls(calls),
        "roles": columns.roles(),
        "progress": columns.progress(),
        "logs": columns.logs(picture),
        "bands": [columns.band(band) for band in sorted(bands, key=lambda band: band.start)],
        "order": None if operations_verdict is None else order_of(*operations_verdict, calls, trace.end),
        "named": [numbers[id(call)] for call in blamed],  # the culprit is the first
        "shapes": columns.shapes.all,
        "bodies": columns.bodies.all,
        "texts": columns.texts.all,
    }


class Interned:
    """Gives each distinct value a number, so that it is stored only once."""

    def __init__(self) -> None:
        self.all: list[Any] = []
        self._numbers: dict[Any, int] = {}

    def __call__(self, value: Any) -> int:
        number = self._numbers.get(value)
        if number is None:
            number = self._numbers[value] = len(self.all)
            self.all.append(value)
        return number


class _Columns:
    def __init__(self, trace: RunTrace) -> None:
        self._trace = trace
        servers, clerks = _hosts(trace)
        self.hosts = [*servers, *clerks]
        self.servers = len(servers)
        self._number = {host: number for number, host in enumerate(self.hosts)}
        self.texts = Interned()
        self.texts("")  # number 0: nothing
        self.shapes = Interned()
        self.bodies = Interned()

    def _host(self, host: str) -> int:
        return self._number.get(host, -1)

    def _text(self, text: str) -> int:
        return self.texts(shortened(text, _MOST_CHARACTERS))

    def messages(self) -> dict[str, Any]:
        """Returns the columns of the table of messages, whose rows are in the order of sending."""
        rows = sorted(self._trace.messages.values(), key=lambda message: message.sent)
        kinds = [self._kind(message) for message in rows]
        return {
            "sent": _differences(message.sent for message in rows),
            "order": _differences(message.order for message in rows),
            "took": [_took(message) for message in rows],  # until it arrived or was lost; null: neither happened
            "end_order": [_end_order(message) - message.order for message in rows],
            "lost": [self._loss(message) for message in rows],
            "unread": [place for place, message in enumerate(rows) if message.is_unread],
            "again": _further_arrivals(rows),
            "from": [self._host(message.source) for message in rows],
            "to": [self._host(message.target) for message in rows],
            "method": [self._text(message.method) for message in rows],
            "kind": [KINDS.index(kind) for kind in kinds],
            "request": _distances_to_requests(rows),
            "label": [self._text(label_of(message, kind)) for message, kind in zip(rows, kinds, strict=True)],
            "body": [self._body(message) for message in rows],
            "size": [message.size for message in rows],
        }

    def _kind(self, message: Message) -> str:
        request = self._trace.messages.get(message.reply_to) if message.reply_to else None
        return kind_of(message, request)

    def _loss(self, message: Message) -> int:
        """Returns the number of the text that says why `message` was lost, or 0 if it was not."""
        if not _is_lost(message):
            return 0
        return self._text(loss_text(message.reason) or "lost")

    def _body(self, message: Message) -> int:
        type_name, names, values = fields_of(message)
        return self.bodies((self.shapes((type_name, names)), *values))

    def notes(self) -> dict[str, Any]:
        rows = sorted(self._trace.notes, key=lambda note: note.at)
        return {
            "at": _differences(note.at for note in rows),
            "order": _differences(note.order for note in rows),
            "host": [self._host(note.host) for note in rows],
            "kind": [_NOTE_KINDS.index(note.kind) for note in rows],
            "text": [self._text(note.text) for note in rows],
            "topic": [self._text(note.topic) for note in rows],
        }

    def intervals(self) -> dict[str, Any]:
        rows = self._trace.intervals
        ends = [self._trace.end if interval.ended_by == "run" else interval.end for interval in rows]
        return {
            "start": _differences(interval.start for interval in rows),
            "order": _differences(interval.order for interval in rows),
            "took": [end - interval.start for end, interval in zip(ends, rows, strict=True)],
            "end_order": [interval.end_order - interval.order for interval in rows],
            "host": [self._host(interval.lane) for interval in rows],
            "text": [self._text(interval.text) for interval in rows],
            "topic": [self._text(interval.topic) for interval in rows],
            "by": [interval.ended_by for interval in rows],
        }

    def holds(self) -> dict[str, Any]:
        rows = holds_of(self._trace)
        return {
            "start": _differences(hold.start for hold in rows),
            "order": _differences(hold.order for hold in rows),
            "took": [hold.end - hold.start for hold in rows],
            "end_order": [hold.end_order - hold.order for hold in rows],
            "host": [self._host(hold.clerk) for hold in rows],
            "lock": [self._text(words(hold.lock)) for hold in rows],
            "shared": [hold.shared for hold in rows],  # (start, end) of the overlap with another hold, or null
        }

    def calls(self, rows: Sequence[Call]) -> dict[str, Any]:
        return {
            "start": _differences(call.start for call in rows),
            "order": _differences(call.order for call in rows),
            "took": [None if call.end is None else call.end - call.start for call in rows],
            "end_order": [call.end_order - call.order for call in rows],
            "host": [self._host(call.host) for call in rows],
            "text": [self._text(call_text(call.name, call.args)) for call in rows],
            "result": [0 if call.end is None else self._text(words(call.result)) for call in rows],
        }

    def roles(self) -> dict[str, Any]:
        bars_by_server = role_bars(self._trace)
        rows = [bar for bars in bars_by_server.values() for bar in bars]
        return {
            "start": _differences(bar.start for bar in rows),
            "order": _differences(bar.order for bar in rows),
            "host": [self._host(server) for server, bars in bars_by_server.items() for _ in bars],
            "role": [bar.role for bar in rows],
            "term": [bar.term for bar in rows],
            "text": [self._text(bar.text) for bar in rows],
        }

    def progress(self) -> dict[str, Any]:
        rows = sorted(self._trace.progress, key=lambda progress: progress.at)
        return {
            "at": _differences(progress.at for progress in rows),
            "host": [self._host(progress.lane) for progress in rows],
            "applied_index": [progress.applied_index for progress in rows],
        }

    def logs(self, picture: Picture | None) -> dict[str, Any]:
        rows = log_changes(self._trace)
        terms = {tuple(term for term, _ in change.log.runs) for change in rows if change.log}
        return {
            "at": _differences(change.at for change in rows),
            "host": [self._host(change.host) for change in rows],
            "log": [change.log and (change.log.first, change.log.runs) for change in rows],
            "commit": [change.commit for change in rows],
            "colours": term_colours(terms, picture.term_colours if picture else {}),
        }

    def band(self, band: Band) -> dict[str, Any]:
        return {
            "kind": band.kind,
            "blocks": band.fault.blocks.value,
            "detail": band.detail.text,
            "text": band.shown,
            "start": band.start,
            "end": self._trace.end if band.end_order is None else band.end,
            "order": band.order,
            "end_order": band.end_order,
            "hosts": [self._host(host) for host in band.hosts],
            "groups": [[self._number[host] for host in side if host in self._number] for side in band.detail.sides],
        }


def _hosts(trace: RunTrace) -> tuple[list[str], list[str]]:
    """Returns all servers and all clerks, including those whose start is not among the events."""
    servers, clerks = list(trace.servers), list(trace.clerks)
    known = {*servers, *clerks, ""}
    named = {host for message in trace.messages.values() for host in (message.source, message.target)}
    named |= {note.host for note in trace.notes} | {call.host for call in trace.calls}
    named |= {interval.lane for interval in trace.intervals}
    for host in sorted(named - known, key=host_order):
        (clerks if is_clerk(host) else servers).append(host)
    return servers, clerks


def _is_lost(message: Message) -> bool:
    return message.dropped is not None and not message.arrivals


def _end_order(message: Message) -> int:
    """Returns the event in which `message` first arrived, or else the one in which it was lost."""
    return message.arrival_orders[0] if message.arrival_orders else message.drop_order


def _further_arrivals(rows: list[Message]) -> list[list[int]]:
    """Returns [row, ns, events] for each arrival of a duplicate. Both numbers count from the sending."""
    found = []
    for place, message in enumerate(rows):
        for arrival, order in zip(message.arrivals[1:], message.arrival_orders[1:], strict=True):
            found.append([place, arrival - message.sent, order - message.order])
    return found


def _distances_to_requests(rows: list[Message]) -> list[int]:
    """Returns, for each reply, how many rows earlier its request is. A request gets 0."""
    places = {message.number: place for place, message in enumerate(rows)}
    return [place - places.get(message.reply_to, place) for place, message in enumerate(rows)]


def _took(message: Message) -> int | None:
    end = message.arrivals[0] if message.arrivals else message.dropped
    return None if end is None else end - message.sent


def _differences(numbers: Iterable[int]) -> Sequence[int]:
    return [number - before for before, number in pairwise([0, *numbers])]
