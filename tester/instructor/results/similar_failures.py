"""Groups similar failures. Two failures are similar if they break the same rule at the same place."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.grading.one_test_score import TestScore
from tester.engine.risks import risk_of
from tester.instructor.spreadsheets.safe_text import plain
from tester.report.compose.failure_kinds import alike

MOST_KINDS = 3
"""At most this many kinds of failure are described for one test. Each kind is shown with one example run."""

NO_VERDICT = "the run failed without a verdict"


@dataclass(frozen=True)
class SimilarFailures:
    """Similar failures in their original order; the first serves as the example."""

    failures: tuple[Outcome, ...]
    are_harmless: bool = False

    @property
    def verdict(self) -> str:
        return verdict_of(self.failures[0])

    @property
    def runs(self) -> str:
        """A text such as "3 runs" or "1 harmless run"."""
        noun = "harmless run" if self.are_harmless else "run"
        return f"1 {noun}" if len(self.failures) == 1 else f"{len(self.failures)} {noun}s"


def kinds(failures: Iterable[Outcome]) -> list[SimilarFailures]:
    """Groups similar failures, largest group first. Groups of equal size keep their order of appearance."""
    return [SimilarFailures(tuple(same)) for same in alike(failures, lambda failure: failure.verdict)]


def kinds_of(test: TestScore) -> list[SimilarFailures]:
    """Groups a test's failures like `kinds`. If harmless runs cost less, they come last, in groups of their own."""
    if test.tally is None:
        return kinds(test.failed)
    costly = [failure for failure in test.failed if not failure.is_only_risk]
    harmless = [failure for failure in test.failed if failure.is_only_risk]
    return [*kinds(costly), *(replace(kind, are_harmless=True) for kind in kinds(harmless))]


def failing_alike(tests: Iterable[TestScore]) -> list[list[TestScore]]:
    """Groups the failing tests, so that a failure which many tests share can be shown once.

    Tests share a group if every run of each of them fails with the same kind of verdict, and at the same cost. For
    example, if the code does not even start, all tests form one group. Any other failing test is alone in its group.
    """
    found: dict[object, list[TestScore]] = {}
    for test in tests:
        if test.failed:
            is_always = not test.passed and len(kinds_of(test)) == 1
            verdict = test.failed[0].verdict
            shared = verdict and verdict.kind, risk_of(verdict)
            found.setdefault(shared if is_always else test.rule.test, []).append(test)
    return list(found.values())


def verdict_of(failure: Outcome) -> str:
    return plain(str(failure.verdict or "")) or NO_VERDICT
