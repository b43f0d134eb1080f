"""Applies all checks of the audit to one failure."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory

from tests.harness.audit import (
    calls,
    clue_checks,
    connection_checks,
    finding_checks,
    named_events,
    picture_checks,
    state_checks,
    statement_checks,
    story_checks,
    subject_checks,
    verdict_checks,
)
from tests.harness.audit.checks import Audit
from tests.harness.audit.failures import CATCHES, Failure, witnessed_failures
from tests.harness.audit.sentences import Sentence
from tests.harness.solutions import plant_mutant


class NotExamined(Exception):
    """A mutant has no failure report that the audit could examine. The message says why."""


def examine_sentence(sentence: Sentence, audit: Audit) -> None:
    for phrase in (*verdict_checks.PHRASES, *finding_checks.PHRASES, *clue_checks.PHRASES):
        phrase.examine(sentence, audit)


def examine(failure: Failure, audit: Audit) -> None:
    verdict, causes, trace = failure.report.verdict, failure.report.causes, failure.report.trace
    calls.examine(failure, audit)
    calls.examine_marks(failure, audit)
    story_checks.examine(failure.report.story, failure, audit)
    state_checks.examine(failure, audit)
    subject_checks.examine(failure, audit)
    connection_checks.examine(failure, audit)
    picture_checks.examine(failure, audit)
    sentences = [(finding.text, finding.events) for finding in causes.findings]
    for clue in causes.clues:
        named_events.examine_clue(clue, verdict, failure.events, audit)
        sentences.append((clue.text, clue.orders))
    if trace.is_whole:  # a very long run loses events, and these checks may need any of them
        named_events.examine_verdict(verdict, failure.events, audit)
        sentences.append((verdict.text, verdict.events))
    audit.is_checked_by_sentence.setdefault(verdict.text, False)
    for text, events in sentences:
        sentence = Sentence(text, events, failure.events, failure.witness, trace.end)
        earlier_looks = audit.looks.total()
        examine_sentence(sentence, audit)
        if trace.is_whole:
            statement_checks.examine(sentence, failure.acts, audit)
        audit.is_checked_by_sentence[text] = audit.looks.total() > earlier_looks


def _count_what_is_shown(failure: Failure, audit: Audit) -> None:
    report = failure.report
    title = report.picture.title if report.picture else ""
    if title.startswith(picture_checks.REAL_LOGS):
        audit.shown["real logs"] += 1
    elif title.startswith(picture_checks.SENT_ENTRIES):
        audit.shown["sent entries"] += 1
    servers = {lane.host for lane in report.story.lanes if failure.witness.spans[lane.host] and not lane.title}
    audit.shown["lanes"] += len(servers)
    audit.shown["lanes with roles"] += len(servers & {state.host for state in report.trace.states if state.role})


def audit_mutant(name: str) -> Audit:
    """Examines the reports of the run that benchmarks/mutant_list.md lists for the mutant `name`.

    Raises:
        NotExamined: no run is listed, or the listed run has no report.
    """
    if name not in CATCHES:
        raise NotExamined("benchmarks/mutant_list.md lists no test that catches it")
    test, seed = CATCHES[name]
    with (
        TemporaryDirectory() as folder,
        witnessed_failures(plant_mutant(name, Path(folder, name)), test, seed) as failures,
    ):
        if not failures:
            raise NotExamined(f"{test} gives no failure report with seed {seed}; run `make mutants` to update the list")
        recorded, unrecorded = failures
        examine(unrecorded, audit := Audit())
        audit.problems = [(check, f"without a recording: {subject}") for check, subject in audit.problems]
        examine(recorded, audit)
        _count_what_is_shown(recorded, audit)
        return audit
