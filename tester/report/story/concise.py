"""Shortens the story of a job, a sharded store or a transaction, after its events have been chosen.

A request shares a row with its answer, and the steps of a move share a row, unless something else happens in between.
A group has one lane, and so the search for its leader is left out.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from labrpc.base.host_names import group_of, is_clerk
from tester.report.story.events import Kind, Lane, Story, StoryEvent, in_order
from tester.report.story.service_labels import is_a_read
from tester.report.subjects.shard import DONE
from tester.report.subjects.subject import Subject
from tester.report.subjects.traffic import Exchange
from tester.trace.shard_moves import INSTALL


class _Row(NamedTuple):
    """`exchange` is set if the row stands for a request together with its answer."""

    event: StoryEvent
    exchange: Exchange | None = None
    is_the_servers: bool = False
    """Whether the row has the number of a call of the server, and so must reach that server's lane."""


def concise_events(events: Sequence[StoryEvent], subject: Subject) -> list[StoryEvent]:
    rows = _with_joined_answers(subject, sorted(events, key=in_order))
    return list(_with_joined_steps(rows, subject))


def _is_marked(event: StoryEvent) -> bool:
    return bool(event.call) or event.is_failure


# ------------------------------------------------------------------ a request and its answer


def _with_joined_answers(subject: Subject, events: Sequence[StoryEvent]) -> list[_Row]:
    exchange_by_reply = {each.order: each for each in subject.case.exchanges if each.reply}
    rows: list[_Row] = []
    for event in events:
        exchange = exchange_by_reply.get(event.order) if event.kind == Kind.MESSAGE else None
        place = _place_of_the_request(rows, exchange, event) if exchange else None
        if exchange is None or place is None:
            rows.append(_Row(event))
        elif is_a_read(exchange.request) and not _is_marked(rows[place].event):
            request = rows.pop(place).event
            rows.append(_Row(replace(event, text=f"{request.text}: {event.text}")))
        elif event.is_failure or (event.call and _is_marked(rows[place].event)):
            rows.append(_Row(event))
        else:
            request = rows[place].event
            # Any other answer could be taken for one more field of the request.
            text = f"{request.text}: OK" if event.text == "OK" else f"{request.text} (answered {event.text})"
            joined = replace(request, text=text, call=request.call or event.call)
            rows[place] = _Row(joined, exchange, is_the_servers=bool(event.call))
    return rows


def _place_of_the_request(rows: Sequence[_Row], exchange: Exchange, reply: StoryEvent) -> int | None:
    """Returns None if the request has no plain arrow, or if anything but its changes has reached its hosts since."""
    for place in reversed(range(len(rows))):
        event = rows[place].event
        if (event.kind, event.order) == (Kind.MESSAGE, exchange.request.order):
            return None if rows[place].exchange else place
        if event.kind != Kind.CHANGE and not (event.hosts and set(event.hosts).isdisjoint(reply.hosts)):
            return None
    return None


# ------------------------------------------------------------------ moves


def _with_joined_steps(rows: Sequence[_Row], subject: Subject) -> Iterator[StoryEvent]:
    run: list[_Row] = []
    held_changes: list[StoryEvent] = []
    for row in rows:
        if run and row.event.kind == Kind.CHANGE:
            held_changes.append(row.event)
            continue
        has_two_numbers = bool(row.event.call) and any(other.event.call for other in run)
        if run and (_move_in(row) != _move_in(run[0]) or has_two_numbers):
            yield from (_move_row(run, subject), *held_changes)
            run, held_changes = [], []
        if _move_in(row):
            run.append(row)
        else:
            yield row.event
    if run:
        yield from (_move_row(run, subject), *held_changes)


def _move_in(row: _Row) -> tuple[str, int, int] | None:
    """If `row` is an answered step that a controller has sent, returns that controller, the shard and the number."""
    step = row.exchange
    if step is None or step.move is None or row.event.is_failure or row.is_the_servers:
        return None
    if step.call is None or step.call.name == "send":  # the test's own requests are out of order on purpose
        return None
    return step.sender, step.move.shard, step.move.number


def _move_row(rows: Sequence[_Row], subject: Subject) -> StoryEvent:
    steps = [row.exchange for row in rows if row.exchange]
    shard, number = steps[0].asked["shard"], steps[0].asked["number"]
    all_steps = [each for each in subject.case.exchanges if each.move and each.move[2:] == (shard, number)]
    # A row may show a request to a follower, but the outcome of a step is the leader's answer.
    answer_by_purpose = {step.purpose: step for step in all_steps if step.is_answered}
    steps = [step if step.is_answered else answer_by_purpose.get(step.purpose, step) for step in steps]
    outcomes = [*dict.fromkeys(map(_outcome, steps)), *_missing_steps(steps[-1], all_steps)]
    first_event = rows[0].event
    # A controller may send one shard to two groups, so the row's own steps come first.
    route = _route([step for step in (*steps, *all_steps) if step.sender == first_event.host])
    text = f"shard {shard} {route}, config {number}: {', '.join(outcomes)}"
    call = max(row.event.call for row in rows)
    return StoryEvent(Kind.ACTION, first_event.at, first_event.order, first_event.host, text, call=call)


def _missing_steps(last_told: Exchange, all_steps: Sequence[Exchange]) -> list[str]:
    """If the move got no further than `last_told`, names the steps that no group has accepted."""
    accepted_steps = [step for step in all_steps if step.err == "OK"]
    if last_told is not all_steps[-1] and last_told not in accepted_steps[-1:]:
        return []
    accepted_kinds = {step.name for step in accepted_steps}
    return [f"not {done}" for kind, done in DONE.items() if kind not in accepted_kinds]


def _route(steps: Sequence[Exchange]) -> str:
    """Returns a text such as "from group 1 to 2". It names only the groups that were sent one of `steps`."""
    source = next((step.group for step in steps if step.name != INSTALL), "")
    target = next((step.group for step in steps if step.name == INSTALL), "")
    if source and target:
        return f"from group {source} to {target}"
    return f"from group {source}" if source else f"to group {target}"


def _outcome(step: Exchange) -> str:
    return DONE[step.name] if step.err == "OK" else f"{step.name} gets {step.err}"


# ------------------------------------------------------------------ lanes


def with_group_lanes(story: Story) -> Story:
    """Names the lanes of a sharded store. A clerk that only reports its results needs no lane."""
    active_hosts = {host for event in story.events if event.kind != Kind.ACTION for host in event.hosts}
    lanes = []
    for lane in story.lanes:
        if group := group_of(lane.host):
            lanes.append(Lane(lane.host, title=f"group {group}"))
        elif lane.host == "0":
            lanes.append(replace(lane, title="configurations"))
        else:
            lanes.append(
                replace(
                    lane, is_drawn=lane.host in active_hosts or not lane.host.startswith("c") or not is_clerk(lane.host)
                )
            )
    return replace(story, lanes=lanes)
