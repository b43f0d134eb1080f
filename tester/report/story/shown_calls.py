"""Ties the calls of a report's code section to the story: adds the message that each handles, and what it changes.

A call gives its number to one of its events, and no event has two numbers. If a statement of the call has made one of
those events, the code section marks that statement. If it has made none, the decision on its message is marked.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import NamedTuple

from labrpc.base.host_names import is_clerk
from tester.report.causes.chain import Link
from tester.report.causes.find_causes import Causes
from tester.report.story.draft import Draft
from tester.report.story.events import Kind, StoryEvent
from tester.report.story.interventions import add_release_of
from tester.report.story.labels import Detail, label
from tester.report.story.wording import LATE_NS
from tester.trace.run_elements import Message, Note


class _Row(NamedTuple):
    """An event of a call. `site` is the statement that made it, or "" if the call only handles it."""

    event: StoryEvent
    site: str = ""


def add_shown_calls(draft: Draft, causes: Causes) -> dict[int, str]:
    """Adds the events of the default report's calls, which are numbered from 1. Returns `Story.marked_sites`."""
    marked_sites = {}
    for number, link in enumerate(causes.brief_chain, 1):
        rows = [row for row in _rows_of(draft, link, causes) if not row.event.call]
        if not any(row.site for row in rows):
            rows += (row for row in _change_of_role(draft, link) if not row.event.call)
        numbered_event = rows[0].event if rows else _run_of(draft, link)
        numbered_event.call = number
        if marked_row := _row_to_mark(rows, link):
            marked_sites[number] = marked_row.site
            marked_row.event.is_marked = marked_row.event.kind == Kind.CHANGE and not marked_row.event.call
        elif link.place_of(link.deciding_site) is not None:
            marked_sites[number] = link.deciding_site
    return marked_sites


def _run_of(draft: Draft, link: Link) -> StoryEvent:
    """Adds a row for a call that has no event of its own. Two such calls may run in the same instant."""
    release = add_release_of(draft, link)
    if release is not None and not release.call:
        return release
    event = draft.note(Kind.ACTION, link.at, link.host, f"runs {link.name}()")
    while event.call:
        event = draft.note(Kind.ACTION, link.at, link.host, f"{event.text} again")
    return event


def _row_to_mark(rows: list[_Row], link: Link) -> _Row | None:
    """Prefers the row with the call's number. A write says more than the answer that follows it."""
    shown_rows = [row for row in rows if link.place_of(row.site) is not None]
    return max(shown_rows, key=lambda row: (bool(row.event.call), row.event.kind == Kind.CHANGE), default=None)


def _rows_of(draft: Draft, link: Link, causes: Causes) -> Iterator[_Row]:
    """Adds the events of one call. Yields them in the order in which they should get its number."""
    if link.failing_site:
        failures = (event for event in draft.events if event.is_failure and event.host == link.host)
        yield from (_Row(event, link.failing_site) for event in failures)
    if results := _result_of_the_answer(draft, link):
        yield from (_Row(event, link.event_site) for event in results)
        return
    subject_changes = _changes_of_the_subject(draft, link, causes.effects)
    yield from (_Row(event, causes.effects[link.event].origin.stack[0]) for event in subject_changes)
    made = _made(draft, link)
    if made is not None and made.is_failure:
        yield _Row(made, link.event_site)
    if made is None or not draft.is_concise:  # there the last reply that a client got is often about something else
        yield from map(_Row, _handled(draft, link))
    if made is not None:
        yield _Row(made, link.event_site)
    if made is None or not (draft.is_concise or subject_changes):
        yield from _change(draft, link, causes.deciding, has_failed=made is not None and made.is_failure)


def _changes_of_the_subject(draft: Draft, link: Link, effects: Collection[int]) -> list[StoryEvent]:
    """Returns the row for what the call has changed while it answered a request about the subject."""
    rows = (event for event in draft.events if event.kind == Kind.CHANGE)
    return [row for row in rows if (row.host, row.order) == (link.host, link.event) and link.event in effects]


def _result_of_the_answer(draft: Draft, link: Link) -> list[StoryEvent]:
    """If the call has answered a get, returns the row of that get's result, which then needs no arrows."""
    reply = draft.element(link.event)
    if not (draft.is_concise and isinstance(reply, Message) and reply.reply_to and reply.method == "KV.get"):
        return []
    ends = {call.end_order for call in draft.run.named_calls if call.host == reply.target and call.order < reply.order}
    is_drawn = any(event.order == reply.order for event in draft.events)
    return [event for event in draft.events if event.is_failure and event.order in ends and not is_drawn]


def _made(draft: Draft, link: Link) -> StoryEvent | None:
    """Adds the message that the call sent, or the entry that it applied."""
    element = draft.element(link.event)
    if link.event == link.handled or link.event > draft.last:
        return None
    # Almost every call saves, so a save is told only if the verdict is about it.
    if isinstance(element, Note) and element.kind == "save" and link.event not in draft.verdict.events:
        return None
    return draft.add_event(link.event)


def _handled(draft: Draft, link: Link) -> list[StoryEvent]:
    message = draft.element(link.arrival)
    if not isinstance(message, Message) or link.arrival > draft.last:
        return []
    arrow = draft.add_exchange(message, link.arrival, is_decisive=True)
    arrived_at = message.arrivals[message.arrival_orders.index(link.arrival)]
    if is_clerk(link.host) or link.decided_at - arrived_at <= LATE_NS:
        return [arrow]
    # The server may have changed its role in the meantime, which is a classic source of bugs.
    text = f"handles {label(message, draft.trace.messages.get(message.reply_to), Detail(term=True))}"
    return [draft.note(Kind.ACTION, link.decided_at, link.host, text)]


def _change_of_role(draft: Draft, link: Link) -> list[_Row]:
    """Adds the change of role or term that the call has made. The state may be complete some lines later."""
    write = link.role_write
    if write is None or not draft.states.has_roles:
        return []
    period = range(write.at, min(write.at + LATE_NS, draft.end) + 1)
    changes = [change for change in draft.role_changes if change.host == link.host and change.at in period]
    return [_Row(draft.add(change.event()), write.site) for change in changes[:1]]


def _change(draft: Draft, link: Link, deciding: Collection[str], *, has_failed: bool) -> list[_Row]:
    """Adds the most telling write in the shown lines: one of the decision, or else the last.

    If the call has made the failing event, that event says what the call did, and only a decision adds to it. A write
    that comes after all other events cannot have caused them.
    """
    sites = {line.site for line in link.lines}
    end = max(event.at for event in draft.events)
    shown = [write for write in link.changes if write.site in sites and min(write.at, draft.trace.end) <= end]
    decided = [write for write in shown if write.site in deciding]
    writes = decided if decided or has_failed else shown
    return [_Row(draft.note(Kind.CHANGE, write.at, link.host, write.text), write.site) for write in writes[-1:]]
