"""Adds what the chosen events of a story depend on: the faults, the changes of role, and the time in between."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from itertools import pairwise

from labrpc.base.host_names import group_of
from labrpc.virtual.held_threads import HELD_CALL_TAG, STALL_TAG
from tester.base.text import listed
from tester.judge.trace.faults import HOLD, POWER_LOSS
from tester.judge.trace.message_text import kind_of
from tester.judge.trace.packet_text import is_control_packet
from tester.judge.trace.run_elements import Band, Interval, Message, Note, RunTrace
from tester.report.causes.chain import Link
from tester.report.causes.named_events import last_interruption
from tester.report.story import wording
from tester.report.story.draft import Draft
from tester.report.story.events import ARROWS, Kind, StoryEvent, in_order
from tester.report.story.roles import RoleChange

__all__ = ["add_faults", "add_held_threads", "add_release_of", "add_roles", "folds", "move_overtaken_arrows"]

_RETURN_NS = 1_000_000
"""A call returns within this time of the arrival of its reply."""
_FOLDED_NS = 250_000_000
"""A longer time between two events gets a row of its own."""

_FILLINGS = {"heartbeat": "heartbeat", "append": "append", "snapshot": "snapshot", "vote": "vote request"}


# ------------------------------------------------------------------ faults


def add_faults(draft: Draft, suspects: Collection[str]) -> None:
    """Adds the faults that touch the story. Of `suspects`, more matters than the fate of their messages."""
    events = sorted(draft.events, key=in_order)
    for number in last_interruption(draft.trace, draft.verdict):
        _add_interruption(draft, number)
    bands = [band for band in draft.trace.bands if band.fault.is_in_stories and band.order <= draft.last]
    for band in bands:
        if any(_touches(draft, band, event, suspects) for event in events):
            _add_band(draft, band, events[-1].order)
    for one, other in pairwise(events):
        for host in suspects:
            _add_last_fault_between(draft, bands, host, range(one.order, other.order))
    _add_crashes_of_others(draft, events, suspects)
    _add_crashes_of_receivers(draft, events)
    _add_power_losses(draft)
    _remove_replaced_ends(draft)


def _touches(draft: Draft, band: Band, event: StoryEvent, suspects: Collection[str]) -> bool:
    """Whether the fault is in force at `event`, and affects a suspect or one of the event's hosts."""
    if not band.is_in_force(event.order):
        return False
    # Of the other hosts it only matters why their messages get lost.
    hosts = {*suspects, *event.hosts} if event.kind == Kind.LOST else set(suspects)
    if band.hosts:
        return not hosts.isdisjoint(band.hosts) and (len(band.hosts) == 1 or set(band.hosts) == set(event.hosts))
    return any(_is_cut_off(draft, band, host) for host in hosts) or band.separates(event.hosts)


def _is_cut_off(draft: Draft, partition: Band, host: str) -> bool:
    """Whether `host` is on a side of the partition that lacks a majority of its group."""
    peers = {server for server in draft.trace.servers if group_of(server) == group_of(host)}
    return partition.puts_in_minority(host, peers)


def _add_band(draft: Draft, band: Band, last: int) -> None:
    draft.add(wording.fault_begins(band))
    if band.end_order is not None and band.order < band.end_order <= last:
        draft.add(wording.fault_ends(band))


def _add_last_fault_between(draft: Draft, bands: Sequence[Band], host: str, events: range) -> None:
    """Adds the last restart of `host` among `events`, and the last other fault that began there."""
    for note in [note for note in draft.run.notes(host, "boot", "crash", "shutdown") if note.order in events][-1:]:
        _add_interruption(draft, note.order)
    for band in [band for band in bands if band.order in events and band.hosts == (host,)][-1:]:
        _add_band(draft, band, draft.last)


def _add_crashes_of_others(draft: Draft, events: Sequence[StoryEvent], suspects: Collection[str]) -> None:
    """Adds the last crash or restart of each other host, if it happens after the host has entered the story."""
    entered = {host: event.order for event in reversed(events) for host in event.hosts if host not in suspects}
    for host, order in entered.items():
        _add_last_fault_between(draft, (), host, range(order, events[-1].order))


def _add_crashes_of_receivers(draft: Draft, events: Sequence[StoryEvent]) -> None:
    """If a message is lost because its receiver is down, adds the receiver's crash or shutdown."""
    for lost in (event for event in events if event.kind == Kind.LOST):
        notes = [note for note in draft.run.notes(lost.target, "boot", "crash", "shutdown") if note.order < lost.order]
        if notes and notes[-1].kind != "boot":
            draft.add(wording.note_event(notes[-1]))


def _add_power_losses(draft: Draft) -> None:
    """Adds all that the story's hosts lose in power failures, since nothing says which loss matters.

    If a host has lost nothing during the story, its last power failure before the story is told.
    """
    begin = min(event.at for event in draft.events)
    all_losses = [band for band in draft.trace.bands if band.fault == POWER_LOSS and band.order <= draft.last]
    for host in dict.fromkeys(host for event in draft.events for host in event.hosts):
        losses = [loss for loss in all_losses if loss.hosts == (host,)]
        for loss in losses:
            if loss.start >= min(begin, losses[-1].start):
                draft.add(wording.fault_begins(loss))
                _add_outage(draft, host, loss.order)


def _add_outage(draft: Draft, host: str, number: int) -> None:
    """Adds the crash before event `number`, and the restart after it."""
    crashes = [note for note in draft.run.notes(host, "crash") if note.order < number]
    restarts = [note for note in draft.run.notes(host, "boot") if number < note.order <= draft.last]
    for note in (*crashes[-1:], *restarts[:1]):
        draft.add(wording.note_event(note))


def _add_interruption(draft: Draft, number: int) -> None:
    """Adds a pause, a crash or a restart. A restart comes with its crash, unless it follows at once."""
    match draft.element(number):
        case Band() as band:
            _add_band(draft, band, draft.last)
        case Note(kind="boot", value=1):
            pass
        case Note(kind="boot") as boot:
            draft.add(wording.note_event(boot))
            stops = [note for note in draft.run.notes(boot.host, "crash", "shutdown") if note.order < boot.order]
            for stop in stops[-1:]:
                draft.add(wording.note_event(stop))
        case Note() as stop:
            draft.add(wording.note_event(stop))


def _remove_replaced_ends(draft: Draft) -> None:
    """If one event ends a partition and begins the next, the story tells only the new one."""
    begun = {band.order: wording.fault_begins(band).text for band in draft.trace.bands}
    faults = [event for event in draft.events if event.kind == Kind.FAULT and event.order in begun]
    told = {event.order for event in faults if event.text == begun[event.order]}
    for event in faults:
        if event.order in told and event.text != begun[event.order]:
            draft.remove(event)


# ------------------------------------------------------------------ held threads


def add_held_threads(draft: Draft, links: Sequence[Link]) -> None:
    """Adds where the test's last hold has stopped threads, and when they continued."""
    waits = _waits_of_the_last_hold(draft)
    release_times = {link.released_at for link in links}
    # All threads wait at the same line. If the code of none is shown, the first stands for all.
    for wait in [wait for wait in waits if wait.end in release_times] or waits[:1]:
        draft.add(StoryEvent(Kind.FAULT, wait.start, wait.order, wait.lane, wait.text))
        _add_release(draft, wait)
    _add_held_calls(draft)


def add_release_of(draft: Draft, link: Link) -> StoryEvent | None:
    """If `link` shows what a held thread did next, adds the end of that hold."""
    waits = (wait for wait in _waits_of_the_last_hold(draft) if wait.end == link.released_at)
    return next((_add_release(draft, wait) for wait in waits), None)


def _add_release(draft: Draft, wait: Interval) -> StoryEvent | None:
    if wait.ended_by != "code" or wait.end_order > draft.last:
        return None
    return draft.add(StoryEvent(Kind.FAULT, wait.end, wait.end_order, wait.lane, "the held thread continues"))


def _add_held_calls(draft: Draft) -> None:
    """If a late reply in the story reaches a held thread, says so, or the call would seem to ignore its timeout."""
    returns = [note for note in draft.trace.notes if note.topic == HELD_CALL_TAG and note.order <= draft.last]
    for arrow in (event for event in draft.events if event.kind == Kind.LATE and returns):
        reply = draft.element(arrow.order)
        following = next((note for note in returns if note.host == arrow.target and note.order > arrow.order), None)
        if isinstance(reply, Message) and reply.reply_to and following and following.at - arrow.at < _RETURN_NS:
            draft.add_event(following.order)


def _waits_of_the_last_hold(draft: Draft) -> list[Interval]:
    """The earlier holds belong to rounds of the test that have passed."""
    holds = (band.order for band in draft.trace.bands if band.fault == HOLD and band.order <= draft.last)
    since = max(holds, default=draft.last)
    return [wait for wait in draft.trace.intervals if wait.topic == STALL_TAG and since < wait.order <= draft.last]


# ------------------------------------------------------------------ roles


def add_roles(draft: Draft, suspects: Collection[str]) -> None:
    """Adds each change of role that a later event of the same server depends on, and the newest leader."""
    events = sorted(draft.events, key=in_order)
    changes = [change for change in draft.role_changes if events[0].at <= change.at <= events[-1].at]
    for host in dict.fromkeys(change.host for change in changes):
        times = [_time_for(draft, host, event) for event in events if host in (event.hosts or suspects)]
        for change in _telling_changes([change for change in changes if change.host == host], times):
            draft.add(change.event())
    for change in _newest_leader(draft, suspects, range(events[0].at, events[-1].at + 1)):
        draft.add(change.event())


def _time_for(draft: Draft, host: str, event: StoryEvent) -> int:
    """Returns when `host` met `event`. A message may change the role of its receiver, but only once it has arrived."""
    message = draft.element(event.order)
    if event.kind == Kind.MESSAGE and host == event.target and isinstance(message, Message):
        return message.arrivals[0] - 1
    return event.at


def _telling_changes(changes: Sequence[RoleChange], times: Sequence[int]) -> Iterator[RoleChange]:
    """Yields those of one server's `changes` that give it its role at one of `times`, or end a leadership there."""
    for since, until in pairwise([-1, *sorted(times)]):
        between = [change for change in changes if since < change.at <= until]
        if not between:
            continue
        has_won = since >= 0 and between[0].role == "L"  # the previous event belongs to that election
        if has_won:
            yield between[0]
        # Without this row, a server that is elected twice would seem to have been the leader all the time.
        if has_won or between[0].old_role == "L":
            yield from [change for change in between if change.role != "L" and change.is_news][:1]
        if between[-1].is_news:
            yield between[-1]


def _newest_leader(draft: Draft, suspects: Collection[str], period: range) -> list[RoleChange]:
    """If a suspect has been a leader in `period`, returns the election of its group's newest leader in that period."""
    changes = [change for change in draft.role_changes if change.at < period.stop]
    at_the_start = {change.host: change for change in changes if change.at < period.start}
    in_force = [*at_the_start.values(), *(change for change in changes if change.at in period)]
    groups = {group_of(change.host) for change in in_force if change.host in suspects and change.role == "L"}
    leaders = [change for change in changes if change.role == "L" and group_of(change.host) in groups]
    # If two servers claim the newest term, the first of them is the one that was elected.
    leaders.sort(key=lambda change: (change.term or 0, -change.at))
    return [change for change in leaders[-1:] if change.at in period]


# ------------------------------------------------------------------ the order on each lane


def move_overtaken_arrows(draft: Draft) -> None:
    """Draws an arrow at its arrival if something else happens to its receiver while the message is on its way."""
    notes = [event for event in draft.events if event.kind not in ARROWS]
    for arrow in draft.events:
        message = draft.element(arrow.order)
        if arrow.kind != Kind.MESSAGE or not isinstance(message, Message):
            continue
        if arrow.is_failure or message.arrivals[0] > draft.end:  # the story ends before the arrival
            continue
        if any(note.host == arrow.target and arrow.at <= note.at < message.arrivals[0] for note in notes):
            draft.remove(arrow)
            draft.add(wording.arrow_at_arrival(message, arrow.text)).call = arrow.call


# ------------------------------------------------------------------ the time in between


def folds(draft: Draft) -> Iterator[StoryEvent]:
    """Yields an event for each long time between two events. What repeats until the end has its own events."""
    for one, other in pairwise(sorted(draft.events, key=in_order)):
        if other.at - one.at > _FOLDED_NS and other.kind != Kind.REPEAT:
            text = f"{(other.at - one.at) / 1e9:.1f} s {_filling(draft, one, other)}"
            at = one.at + 1  # another host may have crashed or restarted in the same instant as `one`
            yield StoryEvent(Kind.FOLD, at, max(one.order, draft.event_at(at)), "", text.strip())


def _are_messages_known(trace: RunTrace, one: StoryEvent, other: StoryEvent) -> bool:
    """The trace of a very long run lacks its beginning or its middle."""
    is_across_the_gap = trace.gap is not None and one.order <= trace.gap.order <= other.order
    return bool(trace.messages) and one.at >= trace.begin and not is_across_the_gap


def _requests_between(trace: RunTrace, one: StoryEvent, other: StoryEvent, told: Collection[int]) -> list[Message]:
    """A call of the code section may come after the verdict's last event, so all requests of the run count."""
    between = (sent for sent in trace.messages.values() if one.at < sent.sent < other.at)
    requests = (sent for sent in between if not sent.reply_to and not is_control_packet(sent.method, sent.body))
    return [request for request in requests if request.order not in told]


def _filling(draft: Draft, one: StoryEvent, other: StoryEvent) -> str:
    """Counts the requests that were sent between two events, and are not drawn."""
    if not _are_messages_known(draft.trace, one, other):
        return "later"
    drawn_messages = (draft.element(event.order) for event in draft.events if event.kind in ARROWS)
    told = {message.order for message in drawn_messages if message is not None}
    kinds = (kind_of(request, None) for request in _requests_between(draft.trace, one, other, told))
    # In the story of a service, the kinds of Raft's requests would only distract.
    nouns = dict.fromkeys(_FILLINGS, "Raft request") if draft.run.is_above_raft else _FILLINGS
    counts = Counter(nouns.get(kind, "other request") for kind in kinds)
    if not counts:
        return "without other requests"
    phrases = [f"{count:,} {noun}{'' if count == 1 else 's'}" for noun, count in counts.most_common()]
    return f"with {listed(phrases)}"
