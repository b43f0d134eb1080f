"""Turns a run's events into the rows of a timeline. A row has a time, a host, and a short phrase for its action.

This module makes all rows; row_selection.py chooses those that are shown. For that choice, each row has a weight:

    ROUTINE  shown only with `--full`: a heartbeat, a save
    DETAIL   shown if it happened close to the failure: a vote, an append
    KEY      shown even if it happened long before the failure: a new leader, a crash, a partition
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Any

from labrpc.base.host_names import group_of, is_clerk
from labrpc.wire.codec import Record
from tester.judge.trace.faults import fault_drawn_as
from tester.judge.trace.message_text import call_text, kind_of, loss_text, request_text, result_text, words
from tester.judge.trace.packet_text import SOCKET, grpc_frame_of, packet_of, packet_sentence
from tester.judge.trace.payload_decoding import err_of
from tester.judge.trace.raft_exchanges import APPEND, INSTALL, pre_vote_term
from tester.judge.trace.raft_run import MessageArrival
from tester.judge.trace.run_elements import Call, Message, Note, RunTrace
from tester.judge.trace.shard_moves import shard_in
from tester.report.causes.lock_holds import Hold, holds_of

__all__ = ["DETAIL", "KEY", "ROUTINE", "Row", "rows_of"]

ROUTINE, DETAIL, KEY = range(3)

_READ_ONLY_CALLS = (
    "counter", "decs", "done", "get_state", "outputs", "persist_bytes", "read_raft_state", "record", "snapshot_bytes",
    "threads",
)  # fmt: skip
"""Methods that a test calls only to read state. Their rows are routine, because tests call them so often."""

_LONG_NS = 100_000_000
"""A client's operation gets a row when it returns. If it took longer than this, its start gets a row too."""


_LOST = {"vote": "its vote", "append": "its append", "snapshot": "its snapshot", "heartbeat": "its heartbeat"}
"""What each kind of message is called in a row such as "loses its vote request to 2"."""

_NOTES = {  # kind of note -> (weight, format of its text)
    "boot": (KEY, "{}"),
    "crash": (KEY, "{}"),
    "shutdown": (KEY, "{}"),
    "report": (KEY, "! {}"),
    "snapshot": (DETAIL, "{}"),
    "print": (DETAIL, "prints » {}"),
    "save": (ROUTINE, "{}"),
    "saved": (ROUTINE, "{}"),
}


@dataclass(slots=True)
class Row:
    """One row of a timeline: what the host `actor` did at the time `at`, in ns.

    Attributes:
        order: the event's number in the journal.
        actor: the host that acted, or "" for the test or the network.
        text: the action, such as "votes for {targets}, term 3". `phrase` fills in the placeholders.
        kind: the type of the event, such as "commit" or "reply vote". Only rows of the same kind are merged.
        targets: the hosts that the action was aimed at, such as a message's receiver.
        span: the first and the last log index that the row is about.
        lost: whether the row is about a message that was lost.
        times: how many rows with the same text were merged into this one.
        until: the time of the last of those rows, in ns. It is None if they were all at about the same time.
        cited: whether the verdict refers to this row. The timeline marks such a row with *.
        arrival: if the row is about a message that arrived, the journal's number of the arrival.
        earlier: the journal's numbers of the earlier events that the text mentions, such as a first vote.
        is_vote: whether the row is about a granted vote. A pre-vote does not count.
        is_blocked: whether its message was lost for a reason, such as a partition, and not at random.
    """

    at: int
    order: int
    actor: str
    text: str
    weight: int
    kind: str = ""
    targets: tuple[str, ...] = ()
    term: int | None = None
    span: tuple[int, int] | None = None
    lost: bool = False
    times: int = 1
    until: int | None = None
    cited: bool = False
    arrival: int | None = None
    shard: int | None = None
    earlier: tuple[int, ...] = ()
    is_vote: bool = False
    is_blocked: bool = False

    @property
    def phrase(self) -> str:
        """The row's text as it is printed: `{span}` and `{targets}` are filled in, and repetitions are counted."""
        text = self.text
        if self.span is not None and "{span}" in text:
            first, last = self.span
            text = text.replace("{span}", str(first) if first == last else f"{first}–{last}")
        text = text.replace("{targets}", ", ".join(self.targets))
        if self.until is not None:
            return f"{text}; … {self.times - 1} more like it up to {self.until / 1e9:.4f} s"
        return f"{text} (×{self.times})" if self.times > 1 else text


def rows_of(trace: RunTrace) -> list[Row]:
    """Returns all rows of a run, in the order of their events."""
    rows = [
        *_roles(trace),
        *_commits(trace),
        *(row for note in trace.notes if (row := _note(note)) is not None),
        *(row for message in trace.messages.values() for row in _message(message, trace)),
        *_calls(trace),
        *_intervals(trace),
        *_faults(trace),
    ]
    rows.sort(key=lambda row: row.order)
    _hide_repeated_losses(rows)
    _hide_repeated_breaches(rows, trace)
    _mark_second_votes(rows)
    return rows


def _hide_repeated_losses(rows: Iterable[Row]) -> None:
    """Marks repeated losses of vote messages as routine, if a link or a host is down. Candidates keep retrying.

    The first loss on each link in each term stays visible.
    """
    shown = set()
    for row in rows:
        if row.kind == "lost vote" and row.is_blocked:
            key = row.actor, row.targets, row.term
            if key in shown:
                row.weight = ROUTINE
            shown.add(key)


def _hide_repeated_breaches(rows: Iterable[Row], trace: RunTrace) -> None:
    """Marks all breaches of Figure 2 by a server as routine, except its first and its last."""
    breaches: dict[str, list[int]] = {}
    for note in trace.notes:
        if note.kind == "report" and note.topic == "breach":
            breaches.setdefault(note.host, []).append(note.order)
    repeated = {order for orders in breaches.values() for order in orders[1:-1]}
    for row in rows if repeated else ():
        if row.order in repeated:
            row.weight = ROUTINE


def _mark_second_votes(rows: Iterable[Row]) -> None:
    """Appends ", after it voted for X" to each row in which a server votes for a second candidate in one term."""
    first: dict[tuple[str, int | None], Row] = {}
    for row in rows:
        if row.kind == "reply vote" and row.is_vote:
            earlier = first.setdefault((row.actor, row.term), row)
            if earlier.targets != row.targets:
                row.text += f", after it voted for {earlier.targets[0]}"
                row.earlier = (earlier.order,)


def _is_from_the_leader(message: Message) -> bool:
    """Whether `message` is a leader's request, and its receiver was not yet in a later term."""
    return not message.reply_to and message.method in (APPEND, INSTALL) and message.sender_term >= message.receiver_term


def _roles(trace: RunTrace) -> Iterator[Row]:
    """Yields the changes of roles. Where the messages leave a server's own role open, the row says what they show."""
    before: dict[str, str] = {}
    sizes = Counter(map(group_of, trace.servers))
    boots = {note.order for note in trace.notes if note.kind == "boot"}  # a restart may take no time
    heard = _arrivals(trace, _is_from_the_leader)
    for span in trace.roles:
        was = before.get(span.lane, "F")
        before[span.lane] = span.role
        if span.order <= trace.left_out:
            continue
        if span.role == "C":
            # A late thread of an earlier election may send a term that the server has only been told.
            text = f"{'asks for votes in' if span.was_told else 'starts an election for'} term {span.term}"
            row = Row(span.start, span.order, span.lane, text, DETAIL, term=span.term)
            if leader := _latest(heard.get(span.lane, ()), span.order):
                row.text += f", {(span.start - leader.at) / 1e9:.3f} s after hearing leader {leader.message.source}"
                row.earlier = (leader.order,)
            yield row
        elif span.role == "L":
            is_elected = span.votes >= sizes[group_of(span.lane)] // 2
            text = f"{'leads' if is_elected else 'acts as leader of'} term {span.term}"
            yield Row(span.start, span.order, span.lane, text, KEY, term=span.term)
        elif span.role == "F" and was == "L" and span.term is not None and span.order not in boots:
            text = f"{'is told of the newer' if span.is_presumed else 'steps down, in'} term {span.term}"
            yield Row(span.start, span.order, span.lane, text, KEY, term=span.term)


def _arrivals(trace: RunTrace, is_wanted: Callable[[Message], bool]) -> dict[str, list[MessageArrival]]:
    """Maps each host to the arrivals of the wanted messages there, in order. The copy of a reply does not count."""
    found: dict[str, list[MessageArrival]] = {}
    for message in filter(is_wanted, trace.messages.values()):
        for order, at in zip(message.arrival_orders, message.arrivals[: 1 if message.reply_to else None], strict=False):
            found.setdefault(message.target, []).append(MessageArrival(order, at, message))
    return {host: sorted(arrivals, key=lambda arrival: arrival.order) for host, arrivals in found.items()}


def _latest(arrivals: Sequence[MessageArrival], order: int) -> MessageArrival | None:
    """Returns the last of `arrivals` up to event `order`, or None."""
    place = bisect_right(arrivals, order, key=lambda arrival: arrival.order)
    return arrivals[place - 1] if place else None


def _commits(trace: RunTrace) -> Iterator[Row]:
    leading: dict[str, list[tuple[int, int]]] = {}
    for span in trace.roles:
        if span.role == "L":
            leading.setdefault(span.lane, []).append((span.start, span.end))
    before: dict[str, int] = {}
    for progress in trace.progress:
        index, lane = progress.commit_index, progress.lane
        was = before.get(lane, 0)
        before[lane] = index
        spans = leading.get(lane, ())
        place = bisect_right(spans, (progress.at, trace.end + 1)) - 1
        if index > was and progress.order > trace.left_out and place >= 0 and progress.at <= spans[place][1]:
            text = "commits index {span}"
            yield Row(progress.at, progress.order, lane, text, DETAIL, "commit", span=(was + 1, index))


def _note(note: Note) -> Row | None:
    at, order, host = note.at, note.order, note.host
    if note.kind == "apply":
        text = note.text if type(note.value) is int else f"applies {note.text.partition(': ')[2]}"
        return Row(at, order, host, text, DETAIL, "apply", span=_span(note.value))
    if note.kind == "annotate":
        return Row(at, order, host, f"[{note.topic}] {note.text}", DETAIL)
    weight, text = _NOTES[note.kind]
    if note.kind == "boot" and note.value == 1:
        weight = ROUTINE
    span = _span(note.value) if note.kind == "snapshot" else None
    kind = note.kind if note.kind in ("print", "report", "snapshot", "crash", "boot") else ""
    return Row(at, order, host, text.format(note.text), weight, kind, span=span)


def _span(index: Any) -> tuple[int, int] | None:
    return (index, index) if type(index) is int else None


def _message(message: Message, trace: RunTrace) -> Iterator[Row]:
    request = trace.messages.get(message.reply_to) if message.reply_to else None
    kind = kind_of(message, request)
    body = message.body.fields if isinstance(message.body, Record) else {}
    asked = request.body.fields if request is not None and isinstance(request.body, Record) else {}
    weight, text, span = _reply(kind, body, request) if message.reply_to else _request(message, kind, body)
    if not message.is_of_the_lab:
        body, span = {}, None
        weight, text = ROUTINE if trace.has_raft else DETAIL, _plain(message, request)
        if is_clerk(message.source) and message.arrivals and message.service != SOCKET:
            weight = ROUTINE  # the answer's row shows the request too
        if (packet := packet_of(message.method, message.body)) and grpc_frame_of(packet[0], *packet[2:]):
            weight = ROUTINE  # gRPC's requests and replies are not packets, and a note shows each failed call
        if message.is_retransmitted:
            weight, text = weight if message.arrivals else ROUTINE, f"{text} (retransmitted by TCP)"
    shard = None
    if trace.holdings and request is not None and group_of(message.source) and is_clerk(message.target):
        shard = shard_in(request.body)
        if "key" not in asked and err_of(message.body) != "WRONG_LEADER":
            weight = DETAIL
    term = (
        asked.get("term") if body.get("vote_granted") is True else body.get("term")
    )  # a vote is for the request's term
    is_lost = message.dropped is not None and not message.arrivals
    row = Row(
        message.sent,
        message.order,
        message.source,
        f"{text} (lost)" if is_lost else text,
        ROUTINE if is_lost else weight,
        kind=f"{'reply' if message.reply_to else 'request'} {kind}",
        targets=(message.target,),
        term=term if type(term) is int else None,
        span=span,
        arrival=message.arrival_orders[0] if message.arrivals else None,
        shard=shard,
        lost=is_lost,
        is_vote=bool(body.get("vote_granted")) and not (request is not None and pre_vote_term(request)),
    )
    yield row
    asked_in = -1 if request is None else request.sender_term
    if body.get("vote_granted") is True and 0 <= asked_in < message.receiver_term:
        late = f"receives a late vote from {message.source} for term {asked_in}"
        yield Row(
            message.arrivals[0], message.arrival_orders[0], message.target, late, DETAIL, term=message.receiver_term
        )
    if weight == DETAIL and not message.reply_to and len(message.arrivals) > 1:
        name = kind if message.is_of_the_lab else request_text(message)
        again = f"gets the {name} of {'index {span} from ' if span else ''}{message.source} once more"
        yield Row(
            message.arrivals[1], message.arrival_orders[1], message.target, again, DETAIL, term=row.term, span=span
        )
    if message.dropped is not None and is_lost:
        what = f"{_LOST.get(kind, 'its')} {'reply' if message.reply_to else 'request'} to {{targets}}"
        if kind == "append" and span is not None:
            what = "its append of index {span} to {targets}"
        is_clients = is_clerk(message.source) or is_clerk(message.target)
        if is_clients or not message.is_of_the_lab:
            name = request_text(request or message)
            what = f"its answer to {{targets}}'s {name}" if message.reply_to else f"its {name} to {{targets}}"
        matters = kind == "vote" or ((weight == DETAIL or is_clients) and message.reason == "lost")
        matters = matters or (weight == DETAIL and not message.is_of_the_lab)
        yield replace(
            row,
            at=message.dropped,
            order=message.drop_order,
            text=f"loses {what}{'' if message.reason == 'lost' else f' ({_brief(message.reason)})'}",
            weight=DETAIL if matters else ROUTINE,
            kind=f"lost {kind}",
            is_blocked=message.reason != "lost",
        )


def _plain(message: Message, request: Message | None) -> str:
    """Returns the row text for a message that belongs to neither Raft nor the key/value store."""
    if packet := packet_of(message.method, message.body):
        return packet_sentence(*packet)
    if not message.reply_to:
        return f"asks {{targets}}: {request_text(message)}"
    question = "" if request is None else f"'s {request_text(request)}"
    return f"answers {{targets}}{question}{'' if message.body is None else f': {words(message.body)}'}"


def _brief(reason: str) -> str:
    """Shortens the reason why a message was lost: "2 is down" becomes "down". The row already names the host."""
    return re.sub(r"^\S+ is (?=down|disconnected|cut)", "", loss_text(reason)) or "no reason given"


_Described = tuple[int, str, tuple[int, int] | None]


def _request(message: Message, kind: str, body: dict[str, Any]) -> _Described:
    if kind == "vote":
        return ROUTINE, f"asks {{targets}} for a {'pre-' if pre_vote_term(message) else ''}vote", None
    if kind == "heartbeat":
        return ROUTINE, "sends a heartbeat to {targets}", None
    if kind == "append":
        span = _appended(body)
        if span is not None:
            entries = body["entries"]
            in_turn = groupby([entry.fields.get("term") for entry in entries if isinstance(entry, Record)])
            terms = dict.fromkeys(words(term) for term, _ in in_turn)
            is_own = terms.keys() <= {words(body.get("term"))}
            older = "" if is_own else f" (term{'s' * (len(terms) > 1)} {', '.join(terms)})"
            return DETAIL, f"appends index {{span}}{older} to {{targets}}", span
        return DETAIL, "appends to {targets}", None
    if kind == "snapshot":
        index = body.get("last_included_index")
        return DETAIL, "sends {targets} its snapshot of index {span}", _span(index)
    return ROUTINE, f"asks {{targets}}: {request_text(message)}", None


def _appended(body: dict[str, Any]) -> tuple[int, int] | None:
    """Returns the first and the last index of the entries in an append, or None if it has no entries."""
    previous, entries = body.get("prev_log_index"), body.get("entries")
    return (previous + 1, previous + len(entries)) if type(previous) is int and entries else None


def _reply(kind: str, body: dict[str, Any], request: Message | None) -> _Described:
    asked = request.body.fields if request is not None and isinstance(request.body, Record) else {}
    term = asked.get("term", body.get("term"))
    if "vote_granted" in body and request is not None and pre_vote_term(request):
        return DETAIL, f"would {'vote for' if body['vote_granted'] else 'refuse'} {{targets}}, term {term}", None
    terms = f"term {term}"
    if body.get("term", term) != term:
        terms = f"request in term {term}, reply in term {words(body['term'])}"
    if "vote_granted" in body:
        return DETAIL, f"{'votes for' if body['vote_granted'] else 'refuses'} {{targets}}, {terms}", None
    if type(body.get("success")) is bool:
        span = _appended(asked)
        what = f"{kind if kind == 'heartbeat' else 'append'}{' of index {span}' if span else ''}, {terms}"
        if body["success"]:
            return ROUTINE, f"accepts {{targets}}'s {what}", span
        return DETAIL, f"rejects {{targets}}'s {what}", span
    if kind == "snapshot":
        span = _span(asked.get("last_included_index"))
        return ROUTINE, f"has received {{targets}}'s snapshot{' of index {span}' if span else ''}", span
    question = f"'s {request_text(request)}" if request is not None else ""
    return ROUTINE, f"answers {{targets}}{question}: {result_text(body)}", None


def _calls(trace: RunTrace) -> Iterator[Row]:
    answers = _arrivals(trace, lambda message: bool(message.reply_to) and message.is_of_the_lab)
    holds = {hold.order: hold for hold in holds_of(trace)}
    for call in trace.calls:
        if call.name == "send" and call.host.startswith("k") and trace.holdings:
            continue  # the test itself sent this request, and the group's answer already has a row
        if is_clerk(call.host):
            yield from _operation(call, trace.end, answers.get(call.host, ()), holds.get(call.end_order))
        else:
            yield _control(call)


def _operation(call: Call, end: int, answers: Sequence[MessageArrival], hold: Hold | None) -> Iterator[Row]:
    """Yields the rows of a client's operation.

    Args:
        end: the end of the run, in ns.
        answers: the arrivals of replies at the client, in order.
        hold: if the operation acquired a lock, the period in which the client then held it.
    """
    text = call_text(call.name, call.args)
    took = (end if call.end is None else call.end) - call.start
    if took > _LONG_NS or call.end is None:
        yield Row(call.start, call.order, call.host, f"{text} …", DETAIL)
    if hold is not None:
        yield Row(hold.start, hold.order, hold.clerk, _held(hold), DETAIL, earlier=hold.others_since)
    elif call.end is not None:
        answer = _latest(answers, call.end_order)
        answered_by = (answer.message.source,) if answer and answer.order > call.order else ()
        by = ", told by {targets}" if answered_by else ""
        late = f", after {took / 1e9:.3f} s" if took > _LONG_NS else ""
        text = f"{text} -> {words(call.result)}{by}{late}"
        weight = ROUTINE if call.name == "release" and not late else DETAIL  # the hold's row already shows its end
        yield Row(call.end, call.end_order, call.host, text, weight, targets=answered_by, earlier=(call.order,))


def _held(hold: Hold) -> str:
    how_long = f"for {(hold.end - hold.start) / 1e9:.3f} s" if hold.released else "from now on"
    others = f", while {' and '.join(hold.others)} {'holds' if len(hold.others) == 1 else 'hold'} it"
    return f"holds lock {words(hold.lock)} {how_long}{others if hold.others else ''}"


def _control(call: Call) -> Row:
    text = f"test: {call_text(call.name, call.args)}"
    if call.end is None:
        return Row(call.start, call.order, call.host, f"{text} …", DETAIL)
    is_routine = call.name in _READ_ONLY_CALLS or (call.name == "start" and _is_refused(call.result))
    weight = ROUTINE if is_routine else DETAIL
    return Row(call.end, call.end_order, call.host, f"{text} -> {words(call.result)}", weight)


def _is_refused(result: Any) -> bool:
    return isinstance(result, tuple) and result[-1:] == (False,)


def _intervals(trace: RunTrace) -> Iterator[Row]:
    for interval in trace.intervals:
        text = f"[{interval.topic}] {interval.text}"
        yield Row(interval.start, interval.order, interval.lane, f"{text} …", DETAIL)
        if interval.ended_by == "code":
            took = (interval.end - interval.start) / 1e9
            yield Row(interval.end, interval.end_order, interval.lane, f"{text}, ends after {took:.4f} s", DETAIL)


def _faults(trace: RunTrace) -> Iterator[Row]:
    if trace.gap is not None:
        yield Row(trace.gap.end, trace.gap.order, "", trace.gap.detail, KEY)
    for band in trace.bands:
        fault = fault_drawn_as(band.kind)
        what = f"{'{targets} ' if band.hosts else ''}{fault.split(band.detail)[1]}"
        begin, end = f"{band.kind} {what}", f"{fault.end or f'end of {band.kind}'} {what}"
        if shown := fault.describe(band.detail):
            begin, end = shown, f"ended: {shown}"
        if band.order > trace.left_out:
            yield Row(band.start, band.order, "", begin.strip(), KEY, "fault", band.hosts)
        if band.end_order is not None and band.end_order != band.order:
            yield Row(band.end, band.end_order, "", end.strip(), KEY, "fault", band.hosts)
