"""Adds what the chosen events of a story depend on: the changes of role, and the time in between."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from itertools import pairwise

from labrpc.base.host_names import group_of
from tester.base.text import listed
from tester.report.story import wording
from tester.report.story.draft import Draft
from tester.report.story.events import ARROWS, Kind, StoryEvent, in_order
from tester.report.story.roles import RoleChange
from tester.trace.message_text import kind_of
from tester.trace.packet_text import is_control_packet
from tester.trace.raft_exchanges import APPEND
from tester.trace.run_elements import Message, RunTrace

_FOLDED_NS = 250_000_000
"""A longer time between two events gets a row of its own."""

_FILLINGS = {"heartbeat": "heartbeat", "append": "append", "snapshot": "snapshot", "vote": "vote request"}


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
    _add_terms_of_followers(draft, changes)


def _add_terms_of_followers(draft: Draft, changes: Sequence[RoleChange]) -> None:
    """Adds the term in which a follower gets a numbered append. The arrow omits a term on which both agree."""
    for arrow in (event for event in draft.events if event.call and event.kind == Kind.MESSAGE):
        message = draft.element(arrow.order)
        if draft.states.has_roles and isinstance(message, Message) and message.method == APPEND:
            follower = message.source if message.reply_to else message.target
            earlier_changes = [change for change in changes if change.host == follower and change.at < arrow.at]
            if earlier_changes and (earlier_changes[-1].term or 0) > 1:  # the first term surprises nobody
                draft.add(earlier_changes[-1].event())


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
