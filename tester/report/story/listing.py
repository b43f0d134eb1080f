"""Lists the events of a run without regard to a failure, for `tester timeline` and `tester replay --until`.

Unless all are asked for, it leaves out the routine ones: heartbeats, acknowledgements, saves, messages that a fault
blocks, and the test's calls that only read state.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from labrpc.base.host_names import group_of, host_order, is_clerk
from labrpc.base.verdict import Verdict
from tester.judge.trace.message_text import kind_of
from tester.judge.trace.packet_text import grpc_frame_of, packet_of
from tester.judge.trace.raft_exchanges import Append, exchange_of
from tester.judge.trace.run_elements import RAFT, Call, Message, Note, RunTrace
from tester.report.story import wording
from tester.report.story.events import Kind, Story, StoryEvent, in_order
from tester.report.story.labels import Detail, indices
from tester.report.story.lanes import LaneStates

__all__ = ["LAST_EVENTS", "commits", "events_of", "listing_of", "role_changes"]

LAST_EVENTS = 50
"""How many events are listed if the user has chosen no period."""

_READ_ONLY_CALLS = frozenset(
    {
        "counter",
        "decs",
        "done",
        "get_state",
        "outputs",
        "persist_bytes",
        "read_raft_state",
        "record",
        "snapshot_bytes",
        "threads",
    }
)
_AT_ONCE_NS = 10_000_000
_USUAL, _ALL = Detail(term=True), Detail(term=True, log=True, commit=True)


def listing_of(
    trace: RunTrace,
    *,
    full: bool = False,
    start: int = 0,
    end: int | None = None,
    hosts: Collection[str] = (),
    verdict: Verdict | None = None,
    most: int | None = None,
) -> Story:
    """Returns the events from `start` to `end` (ns, inclusive), as a story with a lane for each host that takes part.

    Args:
        full, hosts: see `events_of`.
        verdict: its events are listed even if they are routine, and the one that it blames is marked.
        most: if given, only this many events are listed, the last ones.
    """
    named = verdict.events if verdict else ()
    found = events_of(trace, full=full, hosts=hosts, named=named)
    events = sorted((event for event in found if start <= event.at and (end is None or event.at <= end)), key=in_order)
    if verdict is not None:
        _mark_failure(trace, events, verdict.blamed_event)
    if most is not None and len(events) > most:
        hidden = events[-most - 1]
        events = [
            StoryEvent(Kind.FOLD, hidden.at, hidden.order, "", f"{len(events) - most} earlier events"),
            *events[-most:],
        ]
    taking_part = {host for event in events for host in event.hosts}
    lanes = sorted(taking_part, key=lambda host: (host not in hosts, host_order(host)))
    return LaneStates(trace).story(lanes, events)


def _mark_failure(trace: RunTrace, events: Iterable[StoryEvent], blamed: int) -> None:
    numbers = {blamed}
    for message in trace.messages.values():  # a message has one arrow for its sending and its arrival
        if blamed in (message.order, *message.arrival_orders[:1]):
            numbers = {message.order, *message.arrival_orders[:1]}
    for event in events:
        event.is_failure = event.order in numbers and event.kind != Kind.ROLE


def events_of(
    trace: RunTrace, *, full: bool = False, hosts: Collection[str] = (), named: Collection[int] = ()
) -> Iterator[StoryEvent]:
    """Yields the events of the run, in no particular order.

    Args:
        full: whether to include the routine events.
        hosts: if not empty, an event must be a fault, or involve one of these hosts.
        named: the journal's numbers of routine events that are included all the same.
    """
    sources = (
        role_changes(trace),
        commits(trace),
        _notes(trace, full, named),
        _messages(trace, full, named),
        _calls(trace, full, named),
        _intervals(trace),
        _faults(trace),
    )
    for event in (event for source in sources for event in source):
        if not hosts or not event.host or any(host in hosts for host in event.hosts):
            yield event


# ------------------------------------------------------------------ Raft's state


def role_changes(trace: RunTrace) -> Iterator[StoryEvent]:
    """Yields an event whenever a server becomes a candidate or a leader, and when a leader becomes a follower."""
    roles: dict[str, str] = {}
    boots = {note.order for note in trace.notes if note.kind == "boot"}  # a restart may take no time
    for span in trace.roles:
        steps_down = roles.get(span.lane) == "L" and span.role == "F" and span.term is not None
        roles[span.lane] = span.role
        if span.order > trace.left_out and span.order not in boots and (span.role in ("C", "L") or steps_down):
            yield wording.role_event(trace, span)


def commits(trace: RunTrace) -> Iterator[StoryEvent]:
    """Yields an event whenever a leader shows a higher commit index."""
    states, committed = LaneStates(trace), dict[str, int]()
    for progress in trace.progress:
        before = committed.get(progress.lane, 0)
        committed[progress.lane] = progress.commit_index
        if progress.commit_index <= before or progress.order <= trace.left_out:
            continue
        span = states.role_at(progress.lane, progress.order)
        if span is not None and span.role == "L":
            text = f"commits {indices(before + 1, progress.commit_index)}"
            yield StoryEvent(Kind.ROLE, progress.at, progress.order, progress.lane, text)


# ------------------------------------------------------------------ what hosts do


def _notes(trace: RunTrace, full: bool, named: Collection[int]) -> Iterator[StoryEvent]:
    applied: list[Note] = []
    for note in trace.notes:
        if applied and not _continues(applied[-1], note, named):
            yield wording.applies(applied)
            applied = []
        if note.kind == "apply" and not full:
            applied.append(note)
        elif full or note.order in named or not _is_routine_note(note):
            yield wording.note_event(note)
    if applied:
        yield wording.applies(applied)


def _continues(last: Note, note: Note, named: Collection[int]) -> bool:
    """Whether `note` applies the next index right after `last`, so that both can share an event."""
    if note.kind != "apply" or note.host != last.host or last.order in named or note.order in named:
        return False
    return type(last.value) is int and note.value == last.value + 1 and note.at - last.at <= _AT_ONCE_NS


def _is_routine_note(note: Note) -> bool:
    return note.kind in ("save", "saved") or (note.kind == "boot" and note.value == 1)


def _calls(trace: RunTrace, full: bool, named: Collection[int]) -> Iterator[StoryEvent]:
    for call in trace.calls:
        if _is_routine_call(call) and not (full or call.end_order in named):
            continue
        if call.end is None or call.end - call.start > wording.LATE_NS:
            yield wording.call_begins(call)
        if call.end is not None:
            yield wording.call_returns(call)


def _is_routine_call(call: Call) -> bool:
    is_refused = call.name == "start" and isinstance(call.result, tuple) and call.result[-1:] == (False,)
    return call.end is not None and not is_clerk(call.host) and (call.name in _READ_ONLY_CALLS or is_refused)


def _intervals(trace: RunTrace) -> Iterator[StoryEvent]:
    for interval in trace.intervals:
        text = f"[{interval.topic}] {interval.text}"
        yield StoryEvent(Kind.OUTPUT, interval.start, interval.order, interval.lane, f"{text} begins")
        if interval.ended_by == "code":
            yield StoryEvent(Kind.OUTPUT, interval.end, interval.end_order, interval.lane, f"{text} ends")


def _faults(trace: RunTrace) -> Iterator[StoryEvent]:
    if trace.gap is not None:
        yield StoryEvent(Kind.FOLD, trace.gap.end, trace.gap.order, "", trace.gap.detail)
    for band in trace.bands:
        if band.order > trace.left_out:
            yield wording.fault_begins(band)
        if band.end_order is not None and band.end_order != band.order:
            yield wording.fault_ends(band)


# ------------------------------------------------------------------ messages


def _messages(trace: RunTrace, full: bool, named: Collection[int]) -> Iterator[StoryEvent]:
    for message in trace.messages.values():
        request = trace.messages.get(message.reply_to)
        is_named = any(number in named for number in (message.order, *message.arrival_orders))
        if full or is_named or not _is_routine_message(trace, message, request):
            for copy in range(max(len(message.arrivals), 1)):
                yield wording.arrow(message, request, copy, _ALL if full or is_named else _USUAL)


def _is_routine_message(trace: RunTrace, message: Message, request: Message | None) -> bool:
    if not message.arrivals and message.dropped is not None and message.reason != "lost":
        return True  # a fault blocks it, and that fault has an event
    if message.service == RAFT:
        return _is_routine_for_raft(message, request)
    packet = packet_of(message.method, message.body)
    if packet is not None and grpc_frame_of(packet[0], *packet[2:]):
        return True  # gRPC's requests and replies are messages of their own, and a note shows each failed call
    return message.is_retransmitted and bool(message.arrivals)


def _is_routine_for_raft(message: Message, request: Message | None) -> bool:
    if group_of(message.source):  # a sharded store has several Rafts, whose traffic would bury that of the store
        return True
    exchange = exchange_of(request, message)
    if isinstance(exchange, Append):
        return exchange.accepted
    return kind_of(message, request) == "heartbeat"
