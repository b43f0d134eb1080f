"""Corrects older saved stories, which present roles that were inferred from messages as facts."""

from __future__ import annotations

from msgspec.structs import replace

from tester.report.story import wording
from tester.report.story.events import Kind, Story
from tester.report.story.lanes import LaneStates
from tester.report.story.roles import shown_by_messages
from tester.trace.run_elements import RunTrace


def without_guesses(story: Story, trace: RunTrace) -> Story:
    """Keeps every row, but says only what the messages show. Returns a newer story as it is."""
    if not story.has_guessed_roles:
        return story
    span_by_event = {(span.lane, span.order): span for span in trace.roles}
    message_by_event = {message.order: message for message in trace.messages.values()}
    events = [replace(event) for event in story.events]
    for event in events:
        if event.kind == Kind.ROLE and (span := span_by_event.get((event.host, event.order))):
            event.text = shown_by_messages(span, message_by_event.get(event.order))
        elif event.kind == Kind.MESSAGE and (message := message_by_event.get(event.order)):
            has_arrived_in_time = bool(message.arrivals) and not wording.is_late(message, 0)
            event.kind = Kind.MESSAGE if has_arrived_in_time else Kind.SENT
    return LaneStates(trace).story([lane.host for lane in story.lanes], events, story.scenario)
