"""Groups the students of a class by what their code does wrong.

A mistake often breaks one safety rule first, and different mistakes then end in the same harm. So a run counts for the
first rule that it breaks, and a student is in the group of each such safety rule. Almost any mistake can also stop
progress, so only a student who breaks no safety rule is grouped by a symptom: the one that fails most of their tests.

A group names what was observed, and never a cause. Two different mistakes may break the same rule.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from labrpc.base.verdict import ASSERTION, ERROR, RULES
from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.grading.one_test_score import TestScore
from tester.course.grading.scores import SubmissionScore
from tester.engine.risks import earlier_rule
from tester.instructor.results.similar_failures import verdict_of
from tester.instructor.spreadsheets.safe_text import plain
from tester.judge.old_verdicts import OLD


class _Violation(NamedTuple):
    """The first rule that a run has broken. A failure that has no rule of its own has a `place` instead."""

    rule: str
    place: str = ""

    @property
    def is_of_safety(self) -> bool:
        return self.rule in RULES and RULES[self.rule].kind == "safety"


class FailedRun(NamedTuple):
    student: SubmissionScore
    test: TestScore
    outcome: Outcome

    @property
    def is_hidden(self) -> bool:
        return self.test.rule.visibility == "hidden"

    @property
    def first_sentence(self) -> str:
        """Says how the run has broken its first rule."""
        verdict = self.outcome.verdict
        if verdict is not None and earlier_rule(verdict):
            return plain(str(verdict.facts["earlier_text"]))
        return verdict_of(self.outcome)


@dataclass(frozen=True)
class Mistake:
    """The runs that have put students into one group, in the order of the students and their tests.

    Attributes:
        rule: the name of the rule that the runs break first. It is "" for plain asserts and errors, and for failures
            whose rule was not stored, since these are grouped by their place.
    """

    rule: str
    is_of_safety: bool
    runs: tuple[FailedRun, ...]

    @property
    def claim(self) -> str:
        """The rule in plain words, or "" if it is unknown, as a course's own rule is without the course's tests."""
        return RULES[self.rule].claim if self.rule in RULES else ""

    @property
    def first_runs(self) -> list[FailedRun]:
        """One run of each student. It is the first that the student's page shows, if there is one."""
        run_by_student: dict[str, FailedRun] = {}
        for run in sorted(self.runs, key=lambda run: (run.student.name, run.is_hidden)):
            run_by_student.setdefault(run.student.name, run)
        return list(run_by_student.values())

    def example(self, has_report: Callable[[FailedRun], bool]) -> FailedRun | None:
        """Returns the run that is best for a lecture, or None if only hidden tests have failed in this way."""
        public_runs = [run for run in self.runs if not run.is_hidden]
        candidates = [run for run in public_runs if has_report(run)] or public_runs
        return min(candidates, key=_drawbacks, default=None)


def _drawbacks(run: FailedRun) -> tuple[bool, bool, bool, float]:
    """Orders the candidates for an example, with the most important criterion first."""
    return (
        not run.outcome.is_recorded,  # the report would lack the code
        bool(earlier_rule(run.outcome.verdict)),  # the report would be about the later harm
        run.test.rule.is_secret,  # nobody in the audience could replay it
        run.outcome.virtual_s,
    )


def assignments(scores: Sequence[SubmissionScore]) -> list[list[str]]:
    """Divides the graded parts into assignments, which are consecutive parts that most students handed in together."""
    found: list[list[str]] = []
    earlier_digests: list[str] = []
    for same_part in zip(*(score.parts for score in scores), strict=True):
        digests = [scored.submission.digest for scored in same_part]
        is_same_code = [new == old for new, old in zip(digests, earlier_digests, strict=False) if new and old]
        if is_same_code.count(True) > is_same_code.count(False):
            found[-1].append(same_part[0].part)
        else:
            found.append([same_part[0].part])
        earlier_digests = digests
    return found


def mistakes(scores: Iterable[SubmissionScore], parts: Sequence[str]) -> list[Mistake]:
    """Returns the groups for the tests of `parts`. The group with the most students comes first."""
    runs_by_violation: dict[_Violation, list[FailedRun]] = {}
    for score in scores:
        for violation, runs in _telling_runs(score, parts).items():
            runs_by_violation.setdefault(violation, []).extend(runs)
    found = [
        Mistake(violation.rule, violation.is_of_safety, tuple(runs)) for violation, runs in runs_by_violation.items()
    ]
    return sorted(found, key=lambda mistake: -len(mistake.first_runs))


def _telling_runs(score: SubmissionScore, parts: Sequence[str]) -> dict[_Violation, list[FailedRun]]:
    """Returns a student's runs that break a safety rule first, or else those with the student's commonest symptom."""
    runs_by_violation: dict[_Violation, list[FailedRun]] = {}
    for test in (test for test in score.tests if test.rule.part in parts):
        for outcome in test.failed:
            runs_by_violation.setdefault(_first_violation(outcome), []).append(FailedRun(score, test, outcome))
    unsafe = {violation: runs for violation, runs in runs_by_violation.items() if violation.is_of_safety}
    if unsafe or not runs_by_violation:
        return unsafe
    # Tests are counted instead of runs, because some tests have many more runs than others.
    symptom = max(runs_by_violation, key=lambda each: len({run.test.rule.test for run in runs_by_violation[each]}))
    return {symptom: runs_by_violation[symptom]}


def _first_violation(outcome: Outcome) -> _Violation:
    verdict = outcome.verdict
    if verdict is None:
        return _Violation("")
    if rule := earlier_rule(verdict):
        return _Violation(rule)
    if verdict.breaks(ASSERTION, ERROR, OLD):
        return _Violation("", verdict.place)
    return _Violation(verdict.rule)
