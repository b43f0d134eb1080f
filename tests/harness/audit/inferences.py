"""Compares what a report shows of each server with the journal, and with the server's recorded fields.

    lanes, indices and logs             claim what the messages show, and are compared with the journal
    "leader", "follower", "commits"     claim the server's own state, and are compared with its fields

A faulty server's fields may differ from its messages. Those of a correct design must not, so there the lanes, votes,
indices and logs are compared with the fields too. Messages leave late, so the trace may lag. But what it shows must
have been true in that incarnation.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import Any

from labrpc.wire.journal import Sent
from tester.judge.trace.run_elements import LogEdit, Progress, RoleSpan
from tester.report.failures.evidence import Evidence
from tester.report.story.events import StoryEvent
from tester.report.story.listing import commits, role_changes
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.recorded_fields import RecordedFields, State
from tests.harness.audit.shown_by_messages import VOTE, ShownByMessages

_Claims = Iterator[tuple[Check, bool]]
"""Each check that applies, and whether it holds."""

_CLAIM = re.compile(r"(leader, term|candidate, term|follower, term|receives term|commits) (?:\d+–)?(\d+)")
_ROLES = {
    "leader, term": (Check.LEADS, "L"),
    "candidate, term": (Check.STARTS_AN_ELECTION, "C"),
    "follower, term": (Check.STEPS_DOWN, "FC"),
}
"""The words of a row -> its check, and the roles that the server may have."""


def examine(evidence: Evidence, audit: Audit, *, is_correct: bool = False) -> Counter[str]:
    """Adds the comparisons to `audit`. The trace must be whole, because any event may have shown a term or an entry.

    With `is_correct`, returns how often each value of the trace was up to date when a server sent a message.
    """
    trace, events = evidence.trace, list(evidence.journal)
    assert trace.is_whole
    times, shown_at = [event.at for event in events], defaultdict(list)
    rows = [event for event in (*role_changes(trace), *commits(trace)) if _CLAIM.fullmatch(event.text)]
    for element in (*trace.roles, *trace.progress, *rows):
        shown_at[element.order].append(element)
    for edit in trace.log_edits:
        shown_at[bisect_right(times, edit.at)].append(edit)
    comparison, up_to_date = _Comparison(evidence, is_correct), Counter[str]()
    for number, event in enumerate(events, 1):
        comparison.shown.take(event)
        is_message = is_correct and type(event) is Sent and event.message in comparison.shown.messages
        for element in (*shown_at.get(number, ()), *([event] if is_message else ())):
            for check, holds in comparison.claims_of(element, number):
                audit.add(check, holds, element)
        if is_message:
            up_to_date.update(comparison.up_to_date(event))
    return up_to_date


class _Comparison:
    def __init__(self, evidence: Evidence, is_correct: bool) -> None:
        self.shown, self._recording, self._is_correct = ShownByMessages(), evidence.recording, is_correct
        self._fields = RecordedFields(self._recording)
        self._has_role = bool(self._fields.layout and self._fields.layout.role)
        self._spans: dict[str, RoleSpan] = {}
        self._progress: dict[str, Progress] = {}

    def claims_of(self, element: Any, number: int) -> _Claims:
        match element:
            case RoleSpan():
                return self._of_lane(element, self._states(element.lane, element.start, number))
            case Progress():
                return self._of_indices(element, self._states(element.lane, element.at, number))
            case LogEdit():
                return self._of_log(element, self._states(element.lane, element.at, number))
            case StoryEvent():
                return self._of_row(element, self._states(element.host, element.at, number))
        return self._of_vote(element, self._states(element.source, element.at, number))

    def up_to_date(self, message: Sent) -> Iterator[str]:
        """Yields "messages", and the name of each value that the trace shows just as the sender has it now."""
        span, progress = self._spans[message.source], self._progress.get(message.source)
        for state in self._states(message.source, message.at, 0)[:1] if progress else ():
            values = {
                "messages": True,
                "term": span.term == state.term,
                "role": self._has_role and state.may_be(span.role),
                "commit": progress.commit_index == state.commit,
                "applied": progress.applied_index == state.applied,
                "entries": state.log is not None and progress.last_index == state.log[0],
            }
            yield from (name for name, is_same in values.items() if is_same)

    def _states(self, host: str, at: int, number: int) -> list[State]:
        """Returns the server's states so far, or none if the code behind event `number` may not be recorded."""
        own, recording = self.shown.now[host], self._recording
        if recording is None or (own.booted_at < recording.begin and number not in recording.origins):
            return []
        return self._fields.until(host, own.number, at)

    def _of_lane(self, span: RoleSpan, states: list[State]) -> _Claims:
        self._spans[span.lane], own = span, self.shown.now[span.lane]
        if span.role in ("-", "") or span.term is None:
            return
        yield Check.TERM_BY_MESSAGES, span.term in self.shown.terms[span.lane]
        if span.role != "F":
            yield Check.ROLE_BY_MESSAGES, (span.role, span.term) in own.roles
        if not self._is_correct:
            return
        if span.start == own.booted_at:  # it has not read its disk yet
            restored = self._fields.incarnations(span.lane)[own.number - 1]
            if restored and span.term in self.shown.promised[span.lane]:  # a crash may lose any other term
                yield Check.TERM_AT_A_START, any(state.term == span.term for state in restored)
        elif states and not span.is_presumed:
            yield Check.TERM_BY_FIELDS, any(state.term == span.term for state in states)
            if span.role == "L" and self._has_role:
                yield Check.ROLE_BY_FIELDS, any(state.term == span.term and state.may_be("L") for state in states)

    def _of_indices(self, progress: Progress, states: list[State]) -> _Claims:
        self._progress[progress.lane], own = progress, self.shown.now[progress.lane]
        yield Check.APPLIED_BY_MESSAGES, progress.applied_index == own.applied
        yield Check.COMMIT_BY_MESSAGES, progress.commit_index <= max(own.applied, own.announced, own.told_commit)
        log_end = max(own.applied, self.shown.log_end[progress.lane])
        yield Check.LAST_INDEX_BY_MESSAGES, progress.last_index <= log_end
        if self._is_correct and states and (said := max(own.applied, own.announced)):
            yield Check.COMMIT_BY_FIELDS, any(said <= (state.commit or 0) for state in states)

    def _of_log(self, edit: LogEdit, states: list[State]) -> _Claims:
        entries = {index: term for index, term in enumerate(edit.terms, edit.first) if term}
        yield Check.SNAPSHOT_BY_MESSAGES, edit.snapshot_index <= self.shown.may_compact[edit.lane]
        if not entries:
            return
        last = max(entries)
        is_shown = last <= self.shown.log_end[edit.lane] and entries.items() <= self.shown.entries
        yield Check.ENTRIES_BY_MESSAGES, is_shown
        # A snapshot may be acknowledged before it is installed, and an entry may be compacted before the save.
        is_own = last > max(self.shown.may_compact[edit.lane], self.shown.ever_applied[edit.lane])
        if self._is_correct and is_own and any(state.log for state in states):
            logs = (state.log for state in states if state.log)
            agrees = (
                last <= end and all(entries.get(index, term) == term for index, term in terms.items())
                for end, terms in logs
            )
            yield Check.ENTRIES_BY_FIELDS, any(agrees)

    def _of_row(self, row: StoryEvent, states: list[State]) -> _Claims:
        own, (words, number) = self.shown.now[row.host], _CLAIM.fullmatch(row.text).groups()
        if words == "commits":
            if states:
                yield Check.COMMITS, any(int(number) <= (state.commit or 0) for state in states)
        elif words == "receives term":
            is_newer = any(term < int(number) for _, term in own.roles)
            yield Check.TOLD_OF_A_TERM, int(number) in own.told_terms and is_newer
        elif states and self._has_role:
            check, roles = _ROLES[words]
            yield check, any(state.term == int(number) and any(map(state.may_be, roles)) for state in states)

    def _of_vote(self, reply: Sent, states: list[State]) -> _Claims:
        if states and reply.reply_to and reply.method == VOTE:
            request, answer = self.shown.messages[reply.reply_to][1], self.shown.messages[reply.message][1]
            is_elected = ("L", request["term"]) in self.shown.now[reply.target].roles  # such a vote changes nothing
            if answer["vote_granted"] and not request.get("pre_vote") and not is_elected:
                vote = request["term"], request["candidate_id"]
                yield Check.VOTE_BY_FIELDS, any((state.term, state.vote) == vote for state in states)
