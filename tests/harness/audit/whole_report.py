"""Applies all checks of the audit to one failure."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory

from tests.harness.audit import (
    calls,
    clue_checks,
    finding_checks,
    inferences,
    named_events,
    story_checks,
    verdict_checks,
)
from tests.harness.audit.checks import Audit
from tests.harness.audit.failures import CATCHES, Failure, failure_of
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
    story_checks.examine(failure.report.story, failure, audit)
    sentences = [(finding.text, finding.events) for finding in causes.findings]
    for clue in causes.clues:
        named_events.examine_clue(clue, verdict, failure.events, audit)
        sentences.append((clue.text, clue.orders))
    if trace.is_whole:  # a very long run loses events, and these checks may need any of them
        inferences.examine(failure.evidence, audit)
        named_events.examine_verdict(verdict, failure.events, audit)
        sentences.append((verdict.text, verdict.events))
    for text, events in sentences:
        examine_sentence(Sentence(text, events, failure.events, failure.evidence.recording, trace.end), audit)


def audit_mutant(name: str) -> Audit:
    """Examines the report of the run that benchmarks/mutant_list.md lists for the mutant `name`.

    Raises:
        NotExamined: no run is listed, or the listed run has no report.
    """
    if name not in CATCHES:
        raise NotExamined("benchmarks/mutant_list.md lists no test that catches it")
    test, seed = CATCHES[name]
    with TemporaryDirectory() as folder, failure_of(plant_mutant(name, Path(folder, name)), test, seed) as failure:
        if failure is None:
            raise NotExamined(f"{test} gives no failure report with seed {seed}; run `make mutants` to update the list")
        examine(failure, audit := Audit())
        return audit
