"""Lists the events of a run without regard to a failure, for `tester timeline` and `tester replay --until`.

Unless all are asked for, it leaves out the routine ones: heartbeats, acknowledgements, saves, the lab's messages that a
fault blocks, and the test's calls that only read state.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence

from labrpc.base.host_names import host_order, is_clerk
from labrpc.base.verdict import Verdict
from tester.base.text import listed, seconds
from tester.report.causes.lock_holds import Hold, holds_of
from tester.report.state.server_states import ServerStates
from tester.report.story import wording
from tester.report.story.events import Kind, Story, StoryEvent, in_order
from tester.report.story.labels import indices
from tester.report.story.lanes import LaneStates
from tester.report.story.listed_messages import listed_messages
from tester.report.story.roles import RoleChange, role_changes_in
from tester.trace.raft_exchanges import APPEND, INSTALL
from tester.trace.raft_run import MessageArrival
from tester.trace.run_elements import Call, Note, Progress, RoleSpan, RunTrace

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
_LAST_OUTPUTS = 12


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

    The faults that are already in force come first.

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
    if not events:
        return Story()
    shown = events if most is None else _last(events, most)
    return _with_lanes(trace, shown, hosts, hidden=len(events) - len(shown))


def _with_lanes(trace: RunTrace, shown: Sequence[StoryEvent], hosts: Collection[str], hidden: int) -> Story:
    """Returns the story of `shown`, after the faults in force and the number of `hidden` events. `hosts` come first."""
    earlier = [*_faults_in_force(trace, shown[0]), *_fold(shown[0], hidden)]
    taking_part = {host for event in (*earlier, *shown) for host in event.hosts}
    story = LaneStates(trace).story(sorted(taking_part, key=lambda host: (host not in hosts, host_order(host))), shown)
    # The headings of the lanes describe the time of the first listed event, and not that of an old fault.
    for event in earlier:
        event.shapes = {lane.host: lane.shape for lane in story.lanes}
    return Story(story.lanes, [*earlier, *story.events], has_guessed_roles=False)


def _last(events: Sequence[StoryEvent], most: int) -> Sequence[StoryEvent]:
    """Returns the last `most` events. Debugging output gets only a few of the places, because it would take all."""
    if len(events) <= most:
        return events
    outputs = [place for place, event in enumerate(events) if event.kind == Kind.OUTPUT]
    hidden = set(outputs[:-_LAST_OUTPUTS])
    return [event for place, event in enumerate(events) if place not in hidden][-most:]


def _fold(first: StoryEvent, count: int) -> Iterator[StoryEvent]:
    if count:
        text = "1 earlier event" if count == 1 else f"{count:,} earlier events"
        yield StoryEvent(Kind.FOLD, first.at, first.order, "", text)


def _faults_in_force(trace: RunTrace, first: StoryEvent) -> Iterator[StoryEvent]:
    for band in trace.bands:
        if band.is_in_force(first.order - 1):
            event = wording.fault_begins(band)
            event.text += " (still in force)"
            yield event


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
        _roles(trace),
        commits(trace),
        _notes(trace, full, named),
        listed_messages(trace, full=full, named=named),
        _calls(trace, full, named),
        _intervals(trace),
    )
    for event in (event for source in sources for event in source):
        if not hosts or any(host in hosts for host in event.hosts):
            yield event
    yield from _faults(trace)


# ------------------------------------------------------------------ Raft's state


def listed_changes(trace: RunTrace) -> list[RoleChange]:
    """Returns the changes in which a server becomes a candidate or a leader, or a leader becomes a follower."""
    return [change for change in role_changes_in(trace) if change.is_news and change.order > trace.left_out]


def _roles(trace: RunTrace) -> Iterator[StoryEvent]:
    """A listing hides the heartbeats. So a candidate's event says when the last one came, to show an early election."""
    arrivals = _arrivals_from_leaders(trace)
    told: set[int] = set()
    for change in listed_changes(trace):
        event = change.event()
        count = bisect_right(arrivals[event.host], event.order, key=lambda arrival: arrival.order)
        last = arrivals[event.host][count - 1] if count else None
        if last is not None and last.order not in told and change.role == "C":
            told.add(last.order)  # the elections that follow the first one are never early
            event.text += f" ({seconds(event.at - last.at)} after hearing leader {last.message.source})"
        yield event


def _arrivals_from_leaders(trace: RunTrace) -> dict[str, list[MessageArrival]]:
    """Maps each server to the requests that reached it from a leader whose term was not outdated, in order."""
    arrivals: dict[str, list[MessageArrival]] = defaultdict(list)
    for message in trace.messages.values():
        is_from_a_leader = not message.reply_to and message.method in (APPEND, INSTALL)
        if is_from_a_leader and message.sender_term >= message.receiver_term:
            for order, at in zip(message.arrival_orders, message.arrivals, strict=True):
                arrivals[message.target].append(MessageArrival(order, at, message))
    for own in arrivals.values():
        own.sort(key=lambda arrival: arrival.order)
    return arrivals


def commits(trace: RunTrace) -> Iterator[StoryEvent]:
    """Yields an event whenever a leader's commit index rises or, if that is unknown, when it shows a higher one."""
    states = ServerStates(trace)
    is_observed = states.has_roles and any(state.commit is not None for state in trace.states)
    events = _observed_commits(trace, states) if is_observed else _shown_commits(trace)
    return (event for event in events if event.order > trace.left_out)


def _observed_commits(trace: RunTrace, states: ServerStates) -> Iterator[StoryEvent]:
    for server in trace.servers:
        for old, new in states.changes(server):
            if new.role == "L" and old.commit is not None and new.commit is not None and new.commit > old.commit:
                yield StoryEvent(Kind.ROLE, new.at, new.order, server, f"commits {indices(old.commit + 1, new.commit)}")


def _shown_commits(trace: RunTrace) -> Iterator[StoryEvent]:
    """A leader shows its commit index by applying an entry, or by the `leader_commit` of a request."""
    role_by_server: dict[str, str] = {}
    commit_by_server: dict[str, int] = {}
    elements: list[RoleSpan | Progress] = [*trace.roles, *trace.progress]
    for element in sorted(elements, key=lambda element: element.order):
        server = element.lane
        if isinstance(element, RoleSpan):
            role_by_server[server] = element.role
            continue
        old_commit = commit_by_server.get(server, 0)
        commit_by_server[server] = element.commit_index
        if element.commit_index > old_commit and role_by_server.get(server) == "L":
            text = f"treats {indices(old_commit + 1, element.commit_index)} as committed"
            yield StoryEvent(Kind.ROLE, element.at, element.order, server, text)


# ------------------------------------------------------------------ what hosts do


def _notes(trace: RunTrace, full: bool, named: Collection[int]) -> Iterator[StoryEvent]:
    applied: list[Note] = []
    repeated = _repeated_breaches(trace)
    for note in trace.notes:
        if applied and not _continues(applied[-1], note, named):
            yield wording.applies(applied)
            applied = []
        if note.kind == "apply" and not full:
            applied.append(note)
        elif full or note.order in named or not _is_routine_note(note, repeated):
            yield wording.note_event(note)
    if applied:
        yield wording.applies(applied)


def _continues(last: Note, note: Note, named: Collection[int]) -> bool:
    """Whether `note` applies the next index right after `last`, so that both can share an event."""
    if note.kind != "apply" or note.host != last.host or last.order in named or note.order in named:
        return False
    return type(last.value) is int and note.value == last.value + 1 and note.at - last.at <= _AT_ONCE_NS


def _is_routine_note(note: Note, repeated: Collection[int]) -> bool:
    return note.kind in ("save", "saved") or (note.kind == "boot" and note.value == 1) or note.order in repeated


def _repeated_breaches(trace: RunTrace) -> set[int]:
    """Returns the numbers of all violations of Figure 2, except the first and the last of each server."""
    breaches: dict[str, list[int]] = defaultdict(list)
    for note in trace.notes:
        if note.kind == "report" and note.topic == "breach":
            breaches[note.host].append(note.order)
    return {order for orders in breaches.values() for order in orders[1:-1]}


def _calls(trace: RunTrace, full: bool, named: Collection[int]) -> Iterator[StoryEvent]:
    holds = {hold.order: hold for hold in holds_of(trace)}
    for call in trace.calls:
        if _is_routine_call(call) and not (full or call.end_order in named):
            continue
        if call.end is None or call.end - call.start > wording.LATE_NS:
            yield wording.call_begins(call)
        if call.end is not None:
            event = wording.call_returns(call)
            if call.end_order in holds:
                event.text += _holding(holds[call.end_order])
            yield event


def _holding(hold: Hold) -> str:
    how_long = f"for {seconds(hold.end - hold.start)}" if hold.released else "from now on"
    if not hold.others:
        return f" (holds the lock {how_long})"
    verb = "holds" if len(hold.others) == 1 else "hold"
    return f" (holds the lock {how_long}, while {listed(hold.others)} {verb} it)"


def _is_routine_call(call: Call) -> bool:
    is_refused = call.name == "start" and isinstance(call.result, tuple) and call.result[-1:] == (False,)
    return call.end is not None and not is_clerk(call.host) and (call.name in _READ_ONLY_CALLS or is_refused)


def _intervals(trace: RunTrace) -> Iterator[StoryEvent]:
    for interval in trace.intervals:
        text = f"[{interval.topic}] {interval.text}"
        yield StoryEvent(Kind.OUTPUT, interval.start, interval.order, interval.lane, f"{text} begins")
        if interval.ended_by == "code":
            text += f" ends after {(interval.end - interval.start) / 1e9:.4f} s"
            yield StoryEvent(Kind.OUTPUT, interval.end, interval.end_order, interval.lane, text)


def _faults(trace: RunTrace) -> Iterator[StoryEvent]:
    if trace.gap is not None:
        yield StoryEvent(Kind.FOLD, trace.gap.end, trace.gap.order, "", trace.gap.detail.text)
    for band in trace.bands:
        if band.order > trace.left_out:
            yield wording.fault_begins(band)
        if band.end_order is not None and band.end_order != band.order:
            yield wording.fault_ends(band)
