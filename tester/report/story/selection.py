"""Chooses the events that tell the story of a failure. They are chosen by cause, and have no weights.

    1. the events of the verdict, of its best clue, and the history of its entry, election or subject
    2. the message that each shown call handles or sends, and what the call changes
    3. if the failure is that nothing happened: one round of the futile attempts
    4. what the test did to the hosts and the operations of these events, and the changes of role

Only step 2 needs a recording of the code. Everything else between two events is folded into one row.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from msgspec.structs import replace

from labrpc.base import code_rules
from labrpc.base.host_names import is_clerk
from tester.base.text import shortened
from tester.judge.data_races import NO_RACE
from tester.judge.election_timers import TIMER_RESET
from tester.judge.linearizability import rival_events
from tester.judge.progress import LEADER_IN_TIME, SAME_TERM
from tester.report.case import Case
from tester.report.causes.find_causes import Causes
from tester.report.causes.named_events import answerers, blamed_session
from tester.report.story import listing, wording
from tester.report.story.background import add_roles, folds, move_overtaken_arrows
from tester.report.story.concise import concise_events, with_group_lanes
from tester.report.story.draft import Draft
from tester.report.story.earlier_events import add_earlier_events
from tester.report.story.events import Kind, Story, StoryEvent, in_order
from tester.report.story.futile_attempts import add_futile_attempts
from tester.report.story.interventions import add_interventions
from tester.report.story.labels import Detail
from tester.report.story.lanes import LaneStates
from tester.report.story.shown_calls import add_shown_calls
from tester.report.story.subject_rows import add_subject
from tester.report.subjects.choice import subject_of
from tester.report.topics import STALLED
from tester.trace.run_elements import Call, Note

_LAST_EVENTS = 5
"""How many of a run's last events are told if nothing else leads to any."""

_AT_ONCE_NS = 1_000_000


def story_of(case: Case, causes: Causes | None = None, remarked: Sequence[int] = (), scenario: str = "") -> Story:
    """Returns the story of the failure. A data race has none, because it needs no messages.

    Args:
        remarked: the journal's numbers of the events that the report's clues and findings mention.
        scenario: what the test was doing.
    """
    trace, verdict = case.trace, case.verdict
    if verdict.breaks(NO_RACE):
        return Story()
    causes = causes or Causes()
    subject = causes.subject or subject_of(case)
    is_concise = subject is not None and subject.is_concise
    draft = Draft(case, _last_event(case), _detail_for(case), is_concise=is_concise)
    _add_verdict(draft)
    if session := blamed_session(trace, verdict):  # a plain `assert` does not name it
        draft.add_event(session.end_order)
    for number in remarked:
        if number <= draft.last:
            draft.add_event(number)
    if subject is not None:
        add_subject(draft, subject, causes.effects)
    add_earlier_events(draft)
    marked_sites = add_shown_calls(draft, causes)
    _remove_reports_of_marked_writes(draft)
    if case.topic.failure == "stuck":
        add_futile_attempts(draft)
    if all(event.is_failure for event in draft.events):
        _add_last_events(draft)
    suspects = _suspects(draft, causes)
    add_interventions(draft, suspects, causes.brief_chain)
    if subject is not None and is_concise:
        move_overtaken_arrows(draft)
        events = concise_events(draft.events, subject)
        story = with_group_lanes(LaneStates(trace).story(_by_importance(events, suspects), events, scenario))
    else:
        add_roles(draft, suspects)
        move_overtaken_arrows(draft)
        events = [*draft.events, *folds(draft)]
        story = LaneStates(trace).story(_by_importance(events, suspects), events, scenario)
    return replace(story, marked_sites=marked_sites)


def _last_event(case: Case) -> int:
    """Returns the number of the event at which the story ends. A history, for example, is checked long after that."""
    return max(case.verdict.events) if case.verdict.events and _blames_an_event(case) else case.trace.events


def _blames_an_event(case: Case) -> bool:
    """The events of a stuck run only show what the test was waiting for, and those of an exception what led to it."""
    return case.topic.failure not in ("stuck", "raised")


def _detail_for(case: Case) -> Detail:
    detail = case.topic.detail
    return Detail(log=bool(detail) or case.verdict.index is not None, commit=detail == "commit")


# ------------------------------------------------------------------ the failure


def _add_verdict(draft: Draft) -> None:
    """Adds the events of the verdict, and marks the one that is the failure."""
    verdict = draft.verdict
    events = {number: draft.add_event(number) for number in verdict.events}
    # The search for code begins at the message that should have reset the timer, but the election is the failure.
    blamed = events.get(draft.last if verdict.breaks(TIMER_RESET) else verdict.blamed_event)
    if blamed is not None and _is_report(draft, verdict.blamed_event):  # its text would only repeat the verdict
        draft.remove(blamed)
    elif blamed is not None and _blames_an_event(draft.run):
        for event in filter(None, (blamed, *map(events.get, rival_events(verdict)))):
            event.is_failure = True
        return
    host, text = _ending(draft)
    draft.add(StoryEvent(Kind.ACTION, draft.trace.end, draft.last + 1, host, text, is_failure=True))


def _is_report(draft: Draft, number: int) -> bool:
    element = draft.element(number)
    return isinstance(element, Note) and element.kind == "report"


def _remove_reports_of_marked_writes(draft: Draft) -> None:
    """If a write violates Figure 2, a clue says so and the write has its own row. A third mention adds nothing."""
    writes = [event for event in draft.events if event.kind == Kind.CHANGE and (event.is_marked or event.call)]
    for event in draft.events:
        is_plain_report = event.kind == Kind.ACTION and not event.call and _is_report(draft, event.order)
        if is_plain_report and any(
            write.host == event.host and abs(write.at - event.at) < _AT_ONCE_NS for write in writes
        ):
            draft.remove(event)


def _ending(draft: Draft) -> tuple[str, str]:
    """Returns the host and the text of the last event, for a failure that no event of the journal shows."""
    verdict, host = draft.verdict, draft.run.host
    if host and verdict.breaks(code_rules.THREADS_SURVIVE, code_rules.STARTS, code_rules.IS_IMPLEMENTED):
        return host, f"raises {shortened(str(verdict.facts.get('type', 'an exception')), 40)}"
    if host and verdict.breaks(code_rules.NO_DEADLOCK):
        return host, "a thread is blocked"  # the rule also covers a long wait for a lock, which is no deadlock
    if (call := _waiting_call(draft)) is not None:
        return call.host, wording.call_waits(call)
    if verdict.breaks(SAME_TERM):
        return "", "the servers report different terms"
    if verdict.breaks(LEADER_IN_TIME):
        return "", "the test stops waiting for a leader"
    if verdict.breaks(*STALLED):
        return "", f"the test stops waiting for index {verdict.index}" if verdict.index else "the test stops waiting"
    return "", "the test fails"


def _waiting_call(draft: Draft) -> Call | None:
    """Returns the call that the verdict is about, if it has not returned."""
    if draft.run.topic.failure != "stuck":
        return None
    waiting = [call for call in draft.trace.calls if call.end is None]
    named = [call for call in waiting if call.order in draft.verdict.events]
    return next(iter(named or [call for call in waiting if call.host == draft.run.host]), None)


def _add_last_events(draft: Draft) -> None:
    """Adds what happened last, on the verdict's hosts if it names any. A plain `assert` gives no other lead."""
    events = listing.events_of(draft.trace, hosts=draft.verdict.hosts[:1])
    actions = [event for event in events if event.kind not in (Kind.FAULT, Kind.ROLE) and event.order <= draft.last]
    for event in sorted(actions, key=in_order)[-_LAST_EVENTS:]:
        if event.kind == Kind.OUTPUT or _is_report(draft, event.order):
            continue
        if draft.add_event(event.order) is None:
            draft.add(event)


# ------------------------------------------------------------------ the hosts


def _suspects(draft: Draft, causes: Causes) -> list[str]:
    """Returns the hosts that may be at fault: those of the verdict, of the shown calls and of the failing event."""
    failing = (event.host for event in draft.events if event.is_failure)
    answering = sorted(answerers(draft.trace, draft.verdict))
    told = {host for event in draft.events for host in event.hosts}
    hosts = [*draft.verdict.hosts, *answering, *(link.host for link in causes.brief_chain), *failing]
    if draft.is_concise:  # a client that is cut off leaves its move, commit or task half done
        hosts += sorted(filter(is_clerk, told))
    return [host for host in dict.fromkeys(hosts) if host in told or (host and host == draft.run.host)]


def _by_importance(events: Sequence[StoryEvent], suspects: Sequence[str]) -> list[str]:
    """Returns the hosts of `events`: first the suspects, then those of numbered events, then the busiest."""
    counts = Counter(host for event in events for host in event.hosts)
    marked = {host for event in events if event.call or event.is_failure for host in event.hosts}
    others = sorted(counts, key=lambda host: (host not in marked, not is_clerk(host), -counts[host]))
    return list(dict.fromkeys([*(host for host in suspects if host in counts), *others]))
