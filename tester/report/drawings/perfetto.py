"""A run as a trace for Perfetto (ui.perfetto.dev, or SQL in its trace processor), in the JSON Trace Event Format.

    RunTrace --trace_events--> {"ph": "X", "pid": 3, "tid": 5, "ts": 310215.307, "dur": 1204.5, ...} --> one file

The trace has a process for the run, for the network, and for each server and clerk. A process has one thread for each
kind of activity:

    about         for the run: one slice, which says that roles and indices are inferred from messages
    role          slices: follower, candidate, leader or down, with the term; last, commit and applied index as counters
                  (all as the messages show them; see `RoleSpan` and `Progress`)
    operations    slices: a clerk's operation from its call to its return
    controls      slices: the test's calls on a server
    calls         slices: a request from its sending until the reply arrives, or until either of them is lost
    handlers      slices: a request from its arrival until the reply is sent
    annotations   slices: the annotations that lasted
    shards        slices, in a process for each group: the shards that it has
    notes, disk, applied, life     instants: prints, annotations, reports; saves; applies; starts and stops
    faults, lost  for the network: slices while a fault lasts; instants with the reason why a message was lost

An arrow leads from each sending to each arrival. Slices that would overlap in a thread go to a second one, `calls 2`.

Perfetto draws an arrow from the end of one slice to the start of another. So the ends of arrows get slices of their
own, 1 ns long: a call contains one for the request and one for the reply, and a handler contains one for the reply.
Calls and handlers last until that slice ends.

Times are in microseconds. Perfetto multiplies them by 1,000 and cuts off the fraction. In runs of up to 26 days that
gives exactly the ns since the run began.
"""

from __future__ import annotations

import bisect
import heapq
import json
import math
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Final

import msgspec

from labrpc.base.host_names import host_order, host_title, is_clerk
from labrpc.base.verdict import Verdict
from tester.trace.message_text import call_text, fields_of, kind_of, label_of, words
from tester.trace.run_elements import Message, RunTrace

_RUN: Final = ""
_NETWORK: Final = "network"

_ROWS: Final = (
    "verdict",
    "about",
    "role",
    "operations",
    "controls",
    "handlers",
    "calls",
    "annotations",
    "notes",
    "disk",
    "applied",
    "life",
    "shards",
    "faults",
    "lost",
)
"""The threads of a process, from top to bottom."""

_ROLES: Final = {"F": "follower", "C": "candidate", "L": "leader", "-": "down"}  # a run without Raft has no roles

_INFERRED: Final = "roles, terms, last and commit indices are inferred from messages; a server's own fields may differ"

_NOTE_ROWS: Final = {
    "boot": "life",
    "crash": "life",
    "shutdown": "life",
    "save": "disk",
    "saved": "disk",
    "apply": "applied",
    "snapshot": "applied",
}
"""The row for each kind of note. Other kinds go on the row `notes`."""


def trace_lines(trace: RunTrace, *, title: str = "", verdict: Verdict | None = None) -> Iterator[bytes]:
    """Yields the lines of the trace file in UTF-8, one for each event. `verdict` is None if the run passed."""
    other = {"title": title, "verdict": verdict and verdict.text, "events": trace.events}
    yield f'{{"displayTimeUnit":"ns","otherData":{_json(other)},"traceEvents":['.encode()
    comma = "\n"
    for event in trace_events(trace, verdict=verdict):
        yield f"{comma}{_json(event)}".encode()
        comma = ",\n"
    yield b"\n]}\n"


def trace_events(trace: RunTrace, *, verdict: Verdict | None = None) -> list[dict[str, Any]]:
    """Returns the trace's events: first those that name processes and threads, then the others in order of time."""
    return _Trace(trace, verdict).events()


@dataclass(slots=True, eq=False)
class _Slice:
    """A slice on one of a host's rows, from `start` to just before `end`, in ns. If `end` is None, it is an instant."""

    host: str
    row: str
    start: int
    end: int | None
    name: str
    category: str
    args: dict[str, Any] = field(default_factory=dict)
    inside: _Slice | None = None
    """The slice that contains this one, if any."""
    arrows: list[dict[str, Any]] = field(default_factory=list)
    """The arrows that leave or reach this slice at its start."""
    lane: int = 0
    """Which of the row's threads shows this slice. A row needs several threads if its slices overlap."""

    @property
    def track(self) -> tuple[str, str, int]:
        return self.host, self.row, self.inside.lane if self.inside else self.lane


class _Trace:
    def __init__(self, trace: RunTrace, verdict: Verdict | None) -> None:
        self._trace = trace
        self._slices: list[_Slice] = []
        self._arrows = 0
        self._stops: dict[str, list[int]] = defaultdict(list)
        for note in trace.notes:
            if note.kind in ("crash", "shutdown"):
                self._stops[note.host].append(note.at)
        self._roles()
        self._calls_of_the_test()
        self._messages()
        self._notes()
        self._faults()
        if verdict is not None:
            fields = {name: value for name, value in msgspec.to_builtins(verdict).items() if name != "text"}
            self._add(_RUN, "verdict", trace.end, None, verdict.text, "verdict", **fields)

    def events(self) -> list[dict[str, Any]]:
        _assign_lanes(self._slices)
        pids = {host: pid for pid, host in enumerate(self._hosts(), 1)}
        tracks = {slice_.track for slice_ in self._slices}
        ordered = sorted(tracks, key=lambda track: (pids[track[0]], _ROWS.index(track[1]), track[2]))
        ids = {track: (pids[track[0]], tid) for tid, track in enumerate(ordered, len(pids) + 1)}
        titles = {_RUN: "run", _NETWORK: _NETWORK}
        names = []
        for host, pid in pids.items():
            names += _name_events("process", pid, pid, titles.get(host) or host_title(host))
        for (_, row, lane), (pid, tid) in ids.items():
            names += _name_events("thread", pid, tid, f"{row} {lane + 1}" if lane else row)
        timed = [(slice_.start, event) for slice_ in self._slices for event in _drawn(slice_, *ids[slice_.track])]
        timed += self._counters(pids)
        timed.sort(key=lambda pair: pair[0])  # a stable sort: the end of an arrow stays right behind its slice
        return names + [event for _, event in timed]

    def _add(self, host: str, row: str, start: int, end: int | None, name: str, category: str, **args: Any) -> _Slice:
        self._slices.append(_Slice(host, row, start, end, name, category, args))
        return self._slices[-1]

    def _hosts(self) -> list[str]:
        hosts = {slice_.host for slice_ in self._slices} | {progress.lane for progress in self._trace.progress}
        special = (_RUN, _NETWORK)
        named = sorted(hosts - set(special), key=host_order)
        return [host for host in special if host in hosts] + named

    # -------------------------------------------------------------- servers and clerks

    def _roles(self) -> None:
        if self._trace.has_raft:
            self._add(_RUN, "about", 0, self._trace.end, _INFERRED, "about")
        for span in self._trace.roles:
            if not span.role:
                continue
            role = _ROLES[span.role]
            name = role if span.role == "-" else f"{role}, term {span.shown_term}"
            slice_ = self._add(span.lane, "role", span.start, span.end, name, "role", role=role, term=span.shown_term)
            if span.role != "-":
                slice_.args["source"] = "inferred from messages"

    def _calls_of_the_test(self) -> None:
        for call in self._trace.calls:
            row = "operations" if is_clerk(call.host) else "controls"
            name = call_text(call.name, call.args)
            if call.end is None:
                self._add(call.host, row, call.start, self._trace.end, name, row, returned=False)
            else:
                self._add(call.host, row, call.start, call.end, name, row, returned=True, result=words(call.result))

    def _notes(self) -> None:
        for note in self._trace.notes:
            row = _NOTE_ROWS.get(note.kind, "notes")
            topic = {"topic": note.topic} if note.topic else {}
            self._add(note.host, row, note.at, None, note.text or note.kind, note.kind, **topic)
        for span in self._trace.intervals:
            name = f"{span.topic}: {span.text}" if span.text else span.topic
            self._add(span.lane, "annotations", span.start, span.end, name, "annotate", ended_by=span.ended_by)
        for held in self._trace.holdings:
            name = f"shard {held.shard}{', frozen' if held.is_frozen else ''}"
            self._add(f"group {held.group}", "shards", held.start, held.end, name, "shard", number=held.number)

    # -------------------------------------------------------------- messages

    def _messages(self) -> None:
        messages = self._trace.messages
        replies: dict[int, list[Message]] = defaultdict(list)
        for message in messages.values():
            if message.reply_to:
                replies[message.reply_to].append(message)
        for message in messages.values():
            if message.dropped is not None:
                self._lost(message, message.dropped, messages.get(message.reply_to))
            if not message.reply_to:
                self._call(message, replies[message.number])
            elif message.reply_to not in messages:
                self._stray(message)

    def _call(self, request: Message, replies: list[Message]) -> None:
        """Adds a request and its replies: a slice at the caller, slices at the server, and arrows between them."""
        kind = kind_of(request, None)
        label = label_of(request, kind)
        end = self._end_of_call(request, replies)
        call = self._add(
            request.source, "calls", request.sent, end + 1, f"{label} → {request.target}", kind, **_fields(request)
        )
        if request.dropped is not None:
            call.args["lost"] = request.reason or "lost"
        sending = self._part(call, request.sent, "request") if request.arrivals else call
        left = sorted(replies, key=lambda reply: reply.sent)
        for arrival in sorted(request.arrivals):
            reply = left.pop(0) if left and left[0].sent >= arrival else None
            end = self._next_stop(request.target, arrival) if reply is None else reply.sent
            name = f"{label} ← {request.source}"
            handler = self._add(request.target, "handlers", arrival, end + 1, name, kind, message=request.number)
            self._arrow(request, sending, handler)
            if reply is None:
                handler.args["replied"] = False
            else:
                self._reply(reply, kind, handler, call)
        for reply in left:  # the arrival of its request is not among the events
            self._stray(reply)

    def _reply(self, reply: Message, kind: str, handler: _Slice, call: _Slice) -> None:
        label = handler.args["reply"] = label_of(reply, kind)
        if reply.dropped is not None:
            handler.args["reply_lost"] = reply.reason or "lost"
        sending = self._part(handler, reply.sent, label) if reply.arrivals else handler
        for arrival in reply.arrivals:
            if call.end == arrival + 1:
                call.args["reply"] = label
                place = self._part(call, arrival, label)
            else:  # a duplicate
                name = f"{label} ← {reply.source}, again"
                place = self._add(reply.target, "calls", arrival, arrival + 1, name, kind, message=reply.number)
            self._arrow(reply, sending, place)

    def _stray(self, message: Message) -> None:
        """Adds a reply whose request is not among the events."""
        kind = kind_of(message, None)
        label = label_of(message, kind)
        name = f"{label} → {message.target}"
        sending = self._add(message.source, "handlers", message.sent, message.sent + 1, name, kind, **_fields(message))
        for arrival in message.arrivals:
            name = f"{label} ← {message.source}"
            place = self._add(message.target, "calls", arrival, arrival + 1, name, kind, message=message.number)
            self._arrow(message, sending, place)

    def _part(self, whole: _Slice, at: int, name: str) -> _Slice:
        part = self._add(whole.host, whole.row, at, at + 1, name, whole.category)
        part.inside = whole
        return part

    def _arrow(self, message: Message, start: _Slice, end: _Slice) -> None:
        self._arrows += 1
        arrow = {"name": "reply" if message.reply_to else "request", "cat": "message", "id": self._arrows}
        start.arrows.append({**arrow, "ph": "s"})
        end.arrows.append({**arrow, "ph": "f", "bp": "e"})

    def _lost(self, message: Message, at: int, request: Message | None) -> None:
        label = label_of(message, kind_of(message, request))
        name = f"{message.source} → {message.target} {label}: {message.reason or 'lost'}"
        self._add(
            _NETWORK, "lost", at, None, name, "lost", message=message.number, reason=message.reason, sent=message.sent
        )

    def _end_of_call(self, request: Message, replies: list[Message]) -> int:
        arrivals = [arrival for reply in replies for arrival in reply.arrivals]
        if arrivals:
            return max(request.sent, min(arrivals))
        lost = [message.dropped for message in (request, *replies) if message.dropped is not None]
        return max(request.sent, *lost) if lost else self._next_stop(request.source, request.sent)

    def _next_stop(self, host: str, at: int) -> int:
        stops = self._stops[host]
        place = bisect.bisect_left(stops, at)
        return stops[place] if place < len(stops) else self._trace.end

    # -------------------------------------------------------------- the network

    def _faults(self) -> None:
        for band in self._trace.bands:
            name = band.shown or f"{band.kind} {band.detail.text}".rstrip()
            self._add(_NETWORK, "faults", band.start, band.end, name, band.kind, hosts=" ".join(band.hosts))

    def _counters(self, pids: dict[str, int]) -> Iterator[tuple[int, dict[str, Any]]]:
        for progress in self._trace.progress:
            values = {"last": progress.last_index, "commit": progress.commit_index, "applied": progress.applied_index}
            pid = pids[progress.lane]
            yield (
                progress.at,
                {"name": "index", "ph": "C", "ts": _microseconds(progress.at), "pid": pid, "tid": pid, "args": values},
            )


def _assign_lanes(slices: list[_Slice]) -> None:
    """Gives each slice the first lane of its row in which it overlaps no other slice. Instants stay in lane 0."""
    rows: dict[tuple[str, str], list[_Slice]] = defaultdict(list)
    for slice_ in slices:
        if slice_.end is not None and slice_.inside is None:
            rows[slice_.host, slice_.row].append(slice_)
    for row in rows.values():
        busy: list[tuple[int, int]] = []  # (end of the lane's last slice, lane)
        free: list[int] = []
        for slice_ in sorted(row, key=lambda slice_: slice_.start):
            while busy and busy[0][0] <= slice_.start:
                heapq.heappush(free, heapq.heappop(busy)[1])
            slice_.lane = heapq.heappop(free) if free else len(busy)
            heapq.heappush(busy, (slice_.end or slice_.start, slice_.lane))


def _drawn(slice_: _Slice, pid: int, tid: int) -> Iterator[dict[str, Any]]:
    place = {"ts": _microseconds(slice_.start), "pid": pid, "tid": tid}
    event: dict[str, Any] = {"name": slice_.name, "cat": slice_.category, **place, "args": slice_.args}
    if slice_.end is None:
        yield {**event, "ph": "i", "s": "g" if slice_.row == "verdict" else "t"}
    else:
        yield {**event, "ph": "X", "dur": _microseconds(slice_.end - slice_.start)}
    for arrow in slice_.arrows:
        yield {**arrow, **place}


def _name_events(what: str, pid: int, tid: int, name: str) -> list[dict[str, Any]]:
    """Returns the metadata events that set the name and the sort order of a process or a thread."""
    metadata = {f"{what}_name": {"name": name}, f"{what}_sort_index": {"sort_index": tid}}
    return [{"name": kind, "ph": "M", "ts": 0, "pid": pid, "tid": tid, "args": args} for kind, args in metadata.items()]


def _fields(message: Message) -> dict[str, Any]:
    type_name, names, values = fields_of(message)
    return {
        "message": message.number,
        "method": message.method,
        "bytes": message.size,
        type_name or "undecoded": dict(zip(names, values, strict=True)),
    }


def _microseconds(ns: int) -> float:
    """Converts `ns` to microseconds, rounded so that Perfetto gets `ns` back when it multiplies and truncates."""
    us = ns / 1000
    return us if int(us * 1000) >= ns else math.nextafter(us, math.inf)


def _json(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
