"""Groups similar failures. Two failures are similar if they break the same rule at the same place."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from tester.course.runs.jobs_and_outcomes import Outcome
from tester.course.runs.scores import TestScore
from tester.engine.risks import risk_of
from tester.instructor.lists.safe_text import plain
from tester.report.failures.failure_kinds import alike

__all__ = ["NO_VERDICT", "SimilarFailures", "failing_alike", "kinds", "kinds_of", "verdict_of"]

NO_VERDICT = "the run failed without a verdict"


@dataclass(frozen=True)
class SimilarFailures:
    """Similar failures in their original order; the first serves as the example."""

    failures: tuple[Outcome, ...]

    @property
    def verdict(self) -> str:
        return verdict_of(self.failures[0])


def kinds(failures: Iterable[Outcome]) -> list[SimilarFailures]:
    """Groups similar failures, largest group first. Groups of equal size keep their order of appearance."""
    return [SimilarFailures(tuple(same)) for same in alike(failures, lambda failure: failure.verdict)]


def kinds_of(test: TestScore) -> list[SimilarFailures]:
    """Groups a test's failures like `kinds`, but the groups that have only risked harm come last."""
    return sorted(kinds(test.failed), key=lambda kind: kind.failures[0].is_only_risk)


def failing_alike(tests: Iterable[TestScore]) -> list[list[TestScore]]:
    """Groups the failing tests, so that a failure which many tests share can be shown once.

    Tests share a group if every run of each of them fails with the same kind of verdict. For example, if the code does
    not even start, all tests form one group. Any other failing test is alone in its group.
    """
    found: dict[object, list[TestScore]] = {}
    for test in tests:
        if test.failed:
            verdict_kinds = {failure.verdict and failure.verdict.kind for failure in test.failed}
            is_always = not test.passed and len(verdict_kinds) == 1
            shared = verdict_kinds.pop(), risk_of(test.failed[0].verdict)
            found.setdefault(shared if is_always else test.rule.test, []).append(test)
    return list(found.values())


def verdict_of(failure: Outcome) -> str:
    return plain(str(failure.verdict or "")) or NO_VERDICT
