"""The reports of real failures, and changes that make one of their statements false."""

from __future__ import annotations

import copy
import dataclasses
import functools
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from typing import Any, NamedTuple

from msgspec.structs import replace
from rich.text import Text

from labrpc.analysis.recording.recording import Log
from tester.report.compose.report import Report
from tester.report.story.events import Kind, Shape, StoryEvent
from tests.harness.audit import whole_report
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.failures import CATCHES, Failure, witnessed_failures
from tests.harness.solutions import plant_mutant

_EMPTIED_LOG = "handler-replaces-the-tail", "test_lost_appends"
"""Server 0 is the leader of term 1. It has committed 4 entries, and the others 2. Server 1 has lost all its entries."""
_WRONG_ENTRY = "only-the-length-of-the-log-is-checked", "test_leader_failure"
_REPLACED_ENTRIES = "sender-counts-an-old-reply", "test_rejoin"
_NO_LEADER = "vote-outlives-its-term", "test_re_election"
_LOST_VOTE = "vote-not-saved", "test_persist_basic"
_OLD_CONFIGURATION = "one-key-published-at-any-version", "test_old_controllers"
_HELD_LOCK = "acquire-waits-for-itself", CATCHES["acquire-waits-for-itself"][0]
_HALF_A_COMMIT = "decided-at-the-locked-key", CATCHES["decided-at-the-locked-key"][0]
_HELD_READER = "snapshot-thread-takes-the-lock-first", "test_rsm_snapshot"

Change = Callable[[Report], Report]


@functools.cache
def _failures_of(mutant: str, test: str) -> list[Failure]:
    """Returns the failure with a recording and the one without. Many cases share them, so they must not be changed."""
    with TemporaryDirectory() as folder:
        solution = plant_mutant(mutant, Path(folder, "mine"))
        with witnessed_failures(solution, test, 1) as failures:
            return [_detached(failure) for failure in failures]


def _detached(failure: Failure) -> Failure:
    """Copies the journal, which is emptied when its run is closed."""
    recording, recorder = failure.evidence.recording, failure.evidence.recorder
    evidence: Any = SimpleNamespace(journal=failure.events, recording=recording, recorder=recorder)
    return dataclasses.replace(failure, evidence=evidence)


def _row(of_kind: Kind, **values: Any) -> Change:
    """Gives the story's last row of a kind other values."""

    def change(report: Report) -> Report:
        last_row = [row for row in report.story.events if row.kind == of_kind][-1]
        rows = [replace(row, **values) if row is last_row else row for row in report.story.events]
        return dataclasses.replace(report, story=replace(report.story, events=rows))

    return change


def _texts(old: str, new: str) -> Change:
    """Replaces a text in the story's rows, and in the picture if there is one."""

    def change(report: Report) -> Report:
        rows = [replace(row, text=row.text.replace(old, new)) for row in report.story.events]
        if (picture := report.picture) is not None:
            lines = [Text(line.plain.replace(old, new)) for line in picture.lines]
            picture = picture._replace(title=picture.title.replace(old, new), lines=lines)
        return dataclasses.replace(report, story=replace(report.story, events=rows), picture=picture)

    return change


def _clues(old: str, new: str) -> Change:
    def change(report: Report) -> Report:
        clues = [dataclasses.replace(clue, text=clue.text.replace(old, new)) for clue in report.causes.clues]
        return dataclasses.replace(report, causes=report.causes._replace(clues=clues))

    return change


def _headings(**values: Any) -> Change:
    def change(report: Report) -> Report:
        lanes = [replace(lane, **values) for lane in report.story.lanes]
        return dataclasses.replace(report, story=replace(report.story, lanes=lanes))

    return change


def _last_state(**values: Any) -> Change:
    def change(report: Report) -> Report:
        trace = copy.copy(report.trace)
        trace.states = [*trace.states[:-1], replace(trace.states[-1], **values)]
        return dataclasses.replace(report, trace=trace)

    return change


def _verdict(text: str) -> Change:
    return lambda report: dataclasses.replace(report, verdict=replace(report.verdict, text=text))


def _mark_the_first_lines(report: Report) -> Report:
    marked_sites = {number: link.lines[0].site for number, link in enumerate(report.causes.brief_chain, 1)}
    return dataclasses.replace(report, story=replace(report.story, marked_sites=marked_sites))


def _mark_decisions_on_an_earlier_message(report: Report) -> Report:
    """Calls each call's first condition a decision on the first message that was sent to its host."""
    links, marked_sites = [], {}
    for number, link in enumerate(report.causes.brief_chain, 1):
        messages = [message.order for message in report.trace.messages.values() if message.target == link.host]
        marked_sites[number] = next(line.site for line in link.lines if line.text.strip().startswith("if "))
        links.append(link._replace(handled=min(messages), deciding_site=marked_sites[number]))
    causes, story = report.causes._replace(brief_chain=links), replace(report.story, marked_sites=marked_sites)
    return dataclasses.replace(report, causes=causes, story=story)


def _log_row(host: str, text: str) -> Change:
    """Appends a row about the log of `host` to the story."""

    def change(report: Report) -> Report:
        last_row = report.story.events[-1]
        row = StoryEvent(Kind.CHANGE, last_row.at, last_row.order, host, text, shapes=last_row.shapes)
        return dataclasses.replace(report, story=replace(report.story, events=[*report.story.events, row]))

    return change


class Case(NamedTuple):
    """`lie` makes `check` fail. If the report of `run` has nothing for that check to examine, `truth` adds it."""

    check: Check
    lie: Change
    run: tuple[str, str] = _EMPTIED_LOG
    truth: Change = copy.copy
    is_recorded: bool = True

    def audit(self, change: Change) -> Audit:
        failure = _failures_of(*self.run)[0 if self.is_recorded else 1]
        whole_report.examine(dataclasses.replace(failure, report=change(failure.report)), audit := Audit())
        return audit


def _sentence(check: Check, text: str, *, true: object, false: object) -> Case:
    return Case(check, _verdict(text.format(false)), truth=_verdict(text.format(true)))


def _log(host: str, *, true: str, false: str, run: tuple[str, str] = _EMPTIED_LOG) -> Case:
    return Case(Check.LOG_ROW, _log_row(host, false), run, _log_row(host, true))


CASES = [
    Case(Check.STORY_IN_ORDER, _row(Kind.ROLE, is_failure=True), _NO_LEADER),
    Case(Check.ARROW_ENDS, _row(Kind.MESSAGE, target="2")),
    Case(Check.ARROW_FATE, _row(Kind.MESSAGE, kind=Kind.LOST)),
    Case(Check.ARROW_FATE, _row(Kind.MESSAGE, kind=Kind.SENT)),
    Case(Check.ARROW_FATE, _row(Kind.MESSAGE, kind=Kind.LOST, text="ok (call timed out)")),
    Case(Check.ARROW_FATE, _texts("copy from", "sent at")),
    Case(Check.ARROW_LABEL, _texts("ok", "refused")),
    Case(Check.ARROW_LABEL, _row(Kind.SENT, text="refused, retry_from 9")),
    Case(Check.NOTE_HAPPENED, _row(Kind.ACTION, text="applies 999: x")),
    Case(Check.FAULT_HAPPENED, _row(Kind.FAULT, text="paused"), _NO_LEADER),
    Case(Check.THREAD_WAS_HELD, _texts("at kvraft/rsm.py:", "at kvraft/rsm.py:1"), _HELD_READER),
    Case(Check.THREAD_WAS_HELD, _row(Kind.FAULT, at=1), _HELD_READER),
    Case(Check.CHANGE_WAS_RECORDED, _row(Kind.CHANGE, text="commit_index = 999"), _WRONG_ENTRY),
    Case(Check.CALL_OF_AN_EVENT, _row(Kind.REPEAT, call=1), _NO_LEADER),
    Case(Check.CALL_HAS_A_ROW, _row(Kind.SENT, call=0)),
    Case(Check.MARKED_STATEMENT, _mark_the_first_lines),
    Case(Check.MARKED_STATEMENT, _mark_decisions_on_an_earlier_message),
    Case(Check.FOLD_IS_TRUE, _row(Kind.FOLD, text="99.0 s later"), _WRONG_ENTRY),
    Case(Check.FOLD_IS_TRUE, _texts(" heartbeats", "0 heartbeats"), _WRONG_ENTRY),
    Case(Check.REPEAT_IS_TRUE, _row(Kind.REPEAT, text="no server asks for votes"), _NO_LEADER),
    Case(Check.SERVICE_LABEL, _texts(": OK", ": VERSION"), _OLD_CONFIGURATION),
    Case(Check.SERVICE_LABEL, _texts("commits=False", "commits=True"), _HALF_A_COMMIT),
    Case(Check.MOVE_ROW, _texts("deleted", "not deleted"), _OLD_CONFIGURATION),
    Case(Check.MOVE_ROW, _texts("from group ", "from group 9"), _OLD_CONFIGURATION),
    Case(Check.SUBJECT_TABLE, _texts("configuration 5", "configuration 9"), _OLD_CONFIGURATION),
    Case(Check.SUBJECT_TABLE, _texts("version 1", "version 8"), _HALF_A_COMMIT),
    Case(Check.SUBJECT_TABLE, _texts("clerk ", "clerk 9"), _HELD_LOCK),
    Case(Check.SUBJECT_CLUE, _clues("over configuration ", "over configuration 9"), _OLD_CONFIGURATION),
    Case(Check.SUBJECT_CLUE, _clues("clerk ", "clerk 9"), _HELD_LOCK),
    Case(Check.CHART, _last_state(role="C")),
    Case(Check.CHART, _last_state(commit=9)),
    Case(Check.CHART, _last_state(log=Log(1, ((9, 3),))), _WRONG_ENTRY),
    Case(Check.HEADING, _headings(standing="term 9")),
    Case(Check.HEADING, _headings(shape=Shape.PAUSED)),
    Case(Check.LANE_SHAPE, _row(Kind.MESSAGE, shapes={})),
    Case(Check.LANE_SHAPE, _row(Kind.MESSAGE, shapes={"0": Shape.CANDIDATE})),
    Case(Check.LANE_CONNECTION, _row(Kind.MESSAGE, disconnected=("0",))),
    Case(Check.NO_GUESSED_ROLE, _row(Kind.MESSAGE, shapes={"0": Shape.LEADER}), is_recorded=False),
    Case(Check.ROLE_ROW, _row(Kind.ROLE, text="leader, term 9"), _WRONG_ENTRY),
    Case(Check.ROLE_ROW, _row(Kind.ROLE, text="commits 1"), _WRONG_ENTRY),
    Case(Check.ROLE_ROW, _row(Kind.MESSAGE, kind=Kind.ROLE, host="0", text="leader, term 1")),  # true, but too late
    Case(Check.ROW_OF_A_MESSAGE, _texts("acts as leader", "asks for votes"), _WRONG_ENTRY, is_recorded=False),
    _log("0", true="log has 1–4", false="log has 1"),
    _log("1", true="log is empty", false="log ends at 4"),
    _log("0", true="log ends at 5, replaced from 2", false="log ends at 5, replaced from 3", run=_REPLACED_ENTRIES),
    Case(Check.PICTURE_TITLE, _texts("logs at 0.", "logs at 1.")),
    Case(Check.PICTURE_TITLE, _texts("Entries sent or acknowledged by", "The logs at"), is_recorded=False),
    *(Case(Check.BOXES, _texts("server 0   1 ", f"server 0  {box}")) for box in (" 2 ", " × ", "( )", "   ")),
    Case(Check.COMMIT_MARK, _texts("┃ ×", "  ×")),
    Case(Check.COMMIT_MARK, _texts("┃ leader", "  commit index 9; leader")),
    Case(Check.EARLIER_LOG, _texts("before 0.46", "before 0.45")),
    Case(Check.RESTARTED_COPY, _texts("voted_for = None", "voted_for = 2"), _LOST_VOTE),
    Case(Check.SENT_ENTRIES, _texts("server 0   1", "server 0   2"), is_recorded=False),
    Case(Check.PICTURE_NOTE, _texts("follower", "leader")),
    Case(Check.PICTURE_NOTE, _texts("acknowledged index 4", "acknowledged index 5")),
    Case(Check.PICTURE_NOTE, _texts("had acknowledged", "applied")),
    _sentence(Check.OWN_COMMIT_INDEX, "server 2 was told that index 4 is safe, but its commit is {}", true=2, false=1),
    _sentence(Check.OWN_LOG_LENGTH, "server 2 has applied 2 of its {} log entries", true=2, false=4),
    _sentence(Check.PRESENT_ROLE, "server 2, a {}, is waiting", true="follower", false="candidate"),
    _sentence(Check.LEADER_OF_A_TERM, "leader {} of term 1 is waiting", true=0, false=1),
    _sentence(Check.NO_CANDIDACY, "server {} never ran for term 1", true=1, false=0),
]
