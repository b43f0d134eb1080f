"""Checks the rows of a story that say where the test has held a thread, and when that thread continued."""

from __future__ import annotations

from labrpc.wire.journal import Annotated, AnnotationEnded, Faulted
from tester.report.story.events import StoryEvent
from tests.harness.audit.failures import Failure

_RELEASE = "the held thread continues"


def is_about_a_thread(row: StoryEvent) -> bool:
    return row.text == _RELEASE or " is held " in row.text


def is_true(row: StoryEvent, failure: Failure) -> bool:
    raw = failure.events[row.order - 1]
    if type(raw) not in (Annotated, AnnotationEnded) or (raw.at, raw.host) != (row.at, row.host):
        return False
    if row.text == _RELEASE:
        holds = (failure.events[other.order - 1] for other in failure.report.story.events if " is held " in other.text)
        return type(raw) is AnnotationEnded and any(hold.number == raw.number for hold in holds)
    faults = [event.kind for event in failure.events[: row.order] if type(event) is Faulted and "hold" in event.kind]
    return faults[-1:] == ["hold"] and raw.text == row.text
