"""Adds what the test did to the hosts and the operations of a story.

That is an operation that timed out, a message that was lost or held, a crash, a closed link, and a held thread. A test
may do each of these hundreds of times, so the story tells only those that are nearest to its other events.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import pairwise

from labrpc.base.host_names import group_of, is_clerk
from labrpc.virtual.held_threads import HELD_CALL_TAG, STALL_TAG
from tester.report.causes.chain import Link
from tester.report.causes.named_events import answerers, last_timeout, span_of
from tester.report.story import wording
from tester.report.story.draft import Draft
from tester.report.story.events import Kind, StoryEvent, in_order
from tester.trace.faults import HOLD, PAUSE, POWER_LOSS, fault_of
from tester.trace.run_elements import Band, Call, Interval, Message

_RELEASE = fault_of("released message")
_RETURN_NS = 1_000_000
"""A call returns within this time of the arrival of its reply."""


def add_interventions(draft: Draft, suspects: Collection[str], links: Sequence[Link]) -> None:
    """Of `suspects`, more matters than the fate of their messages. `links` are the calls of the code section."""
    # In the lab's protocols, losses are routine, and the verdict's subject says which of them matter.
    has_own_protocol = not (draft.trace.has_raft or draft.is_concise)
    if has_own_protocol:
        if timeout := last_timeout(draft.trace, draft.last):
            draft.add_event(timeout.end_order)
        _add_disturbed_messages(draft)
    _add_released_messages(draft, suspects)
    _add_held_calls(draft)
    events = sorted(draft.events, key=in_order)
    _add_bands(draft, events, suspects)
    _add_outages(draft, events, suspects, has_own_protocol=has_own_protocol)
    _add_held_threads(draft, links)


def _accused(draft: Draft, suspects: Collection[str]) -> list[str]:
    """Returns the suspects whose last crash or pause matters, however long before the story it was."""
    servers = sorted(answerers(draft.trace, draft.verdict)) or [host for host in suspects if not is_clerk(host)][:1]
    return [*draft.verdict.hosts[:1], *servers]


# ------------------------------------------------------------------ messages


def _add_disturbed_messages(draft: Draft) -> None:
    """Adds the first message between servers that is lost or late after each operation of the story has begun."""
    events = draft.events
    hosts = {host for event in events for host in event.hosts}
    messages = (sent for sent in draft.trace.messages.values() if sent.order <= draft.last and sent.source in hosts)
    disturbed = [message for message in messages if _is_disturbed(message)]
    for call in (call for call in draft.trace.calls if _is_told(call, events)):
        if first := next((message for message in disturbed if message.order > call.order), None):
            draft.add_exchange(first)


def _is_disturbed(message: Message) -> bool:
    if is_clerk(message.source) or is_clerk(message.target):  # an operation brings its own attempts
        return False
    return wording.is_late(message, 0) if message.arrivals else message.dropped is not None


def _is_told(call: Call, events: Sequence[StoryEvent]) -> bool:
    later_events = (event for event in events if call.host in event.hosts and event.order >= call.order)
    return any(call.end is None or event.order <= call.end_order for event in later_events)


def _add_released_messages(draft: Draft, suspects: Collection[str]) -> None:
    """Adds the last held message that the test has released to a suspect during the story, on each link."""
    period = range(min(event.order for event in draft.events), draft.last)
    releases = [band for band in draft.trace.bands if band.fault == _RELEASE and band.order in period]
    for release in {band.hosts: band for band in releases}.values():
        arrival = release.order + 1
        message = draft.element(arrival)
        if isinstance(message, Message) and message.target in suspects and arrival in message.arrival_orders:
            draft.add_exchange(message, arrival)


def _add_held_calls(draft: Draft) -> None:
    """If a late reply in the story reaches a held thread, says so, or the call would seem to ignore its timeout."""
    arrows = [event for event in draft.events if event.kind == Kind.LATE]
    for note in (note for note in draft.trace.notes if note.topic == HELD_CALL_TAG and note.order <= draft.last):
        if any(arrow.target == note.host and 0 <= note.at - arrow.at < _RETURN_NS for arrow in arrows):
            draft.add_event(note.order)


# ------------------------------------------------------------------ closed links and pauses


def _add_bands(draft: Draft, events: Sequence[StoryEvent], suspects: Collection[str]) -> None:
    """Adds the faults that are in force at one of `events`, and the last one before each that has hit a suspect."""
    bands = [band for band in draft.trace.bands if band.fault.is_in_stories and band.order <= draft.last]
    for band in bands:
        if any(_touches(draft, band, event, suspects) for event in events):
            _add_band(draft, band, events[-1].order)
    for one, other in pairwise(events):
        between = (band for band in bands if one.order <= band.order < other.order and len(band.hosts) == 1)
        for band in {band.hosts: band for band in between if band.hosts[0] in suspects}.values():
            _add_band(draft, band, draft.last)
    accused, span = _accused(draft, suspects), span_of(draft.trace, draft.verdict)
    pauses = [band for band in bands if band.fault == PAUSE and band.order in span and band.hosts[0] in accused]
    for pause in pauses[-1:]:
        _add_band(draft, pause, draft.last)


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
        # One event may end a partition and begin the next, which says more.
        successor = next((other for other in draft.trace.bands if other.order == band.end_order), None)
        draft.add(wording.fault_begins(successor) if successor else wording.fault_ends(band))


# ------------------------------------------------------------------ crashes


def _add_outages(
    draft: Draft, events: Sequence[StoryEvent], suspects: Collection[str], *, has_own_protocol: bool
) -> None:
    """Adds each host's last outage before the failure and before its lost messages, and a suspect's before any event.

    An outage that is over before its host enters the story counts only if that host may be to blame.
    """
    entry_by_host = {host: event.order for event in reversed(events) for host in event.hosts}
    entry_by_host |= dict.fromkeys(suspects, events[0].order)
    if has_own_protocol:  # nothing says which server is to blame, and it may even be one without an event
        entry_by_host = dict.fromkeys([*entry_by_host, *_crashed_participants(draft)[-1:]], 0)
    else:
        entry_by_host |= dict.fromkeys(_accused(draft, suspects), span_of(draft.trace, draft.verdict).start)
    for host, entry in entry_by_host.items():
        lost_messages = [event for event in events if event.kind == Kind.LOST and host in event.hosts]
        for event in events if host in suspects else [*lost_messages, events[-1]]:
            _add_last_outage(draft, host, range(entry, min(event.order, draft.last) + 1))
        _add_power_losses(draft, host, events[0].at)


def _crashed_participants(draft: Draft) -> list[str]:
    """Returns the host of each crash before the failure. A host that has exchanged no message cannot have mattered."""
    participants = {host for message in draft.trace.messages.values() for host in (message.source, message.target)}
    crashes = (note for note in draft.trace.notes if note.kind == "crash" and note.order <= draft.last)
    return [crash.host for crash in crashes if crash.host in participants]


def _add_last_outage(draft: Draft, host: str, period: range) -> None:
    """Adds the last crash or shutdown of `host` before the end of `period`, unless it has restarted before `period`."""
    stops = [note for note in draft.run.notes(host, "crash", "shutdown") if note.order < period.stop]
    for stop in stops[-1:]:
        restarts = [note for note in draft.run.notes(host, "boot") if stop.order < note.order <= draft.last]
        if not restarts or restarts[0].order >= period.start:
            for note in (stop, *restarts[:1]):
                draft.add(wording.note_event(note))


def _add_power_losses(draft: Draft, host: str, since: int) -> None:
    """Adds all that `host` has lost from `since` ns on, or else at its last power failure. Any loss may matter."""
    bands = (band for band in draft.trace.bands if band.order <= draft.last and band.hosts == (host,))
    losses = [band for band in bands if band.fault == POWER_LOSS]
    for loss in losses:
        if loss.start >= min(since, losses[-1].start):
            draft.add(wording.fault_begins(loss))
            _add_last_outage(draft, host, range(loss.order))


# ------------------------------------------------------------------ held threads


def _add_held_threads(draft: Draft, links: Sequence[Link]) -> None:
    """Adds where the test's last hold has stopped threads, and when they continued."""
    waits = _waits_of_the_last_hold(draft)
    release_times = {link.released_at for link in links}
    # All threads wait at the same line. If the code of none is shown, the first stands for all.
    for wait in [wait for wait in waits if wait.end in release_times] or waits[:1]:
        draft.add(StoryEvent(Kind.FAULT, wait.start, wait.order, wait.lane, wait.text))
        _add_release(draft, wait)


def add_release_of(draft: Draft, link: Link) -> StoryEvent | None:
    """If `link` shows what a held thread did next, adds the end of that hold."""
    waits = (wait for wait in _waits_of_the_last_hold(draft) if wait.end == link.released_at)
    return next((_add_release(draft, wait) for wait in waits), None)


def _add_release(draft: Draft, wait: Interval) -> StoryEvent | None:
    if wait.ended_by != "code" or wait.end_order > draft.last:
        return None
    return draft.add(StoryEvent(Kind.FAULT, wait.end, wait.end_order, wait.lane, "the held thread continues"))


def _waits_of_the_last_hold(draft: Draft) -> list[Interval]:
    """The earlier holds belong to rounds of the test that have passed."""
    holds = (band.order for band in draft.trace.bands if band.fault == HOLD and band.order <= draft.last)
    since = max(holds, default=draft.last)
    return [wait for wait in draft.trace.intervals if wait.topic == STALL_TAG and since < wait.order <= draft.last]
