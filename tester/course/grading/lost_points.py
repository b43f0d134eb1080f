"""Groups the points that a submission has lost by rule, so that one bug does not look like fifty."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import NamedTuple

from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.grading.one_test_score import TestScore
from tester.course.grading.scores import SubmissionScore
from tester.course.settings.rounding import rounded, shown
from tester.judge.old_verdicts import OLD
from tester.report.compose.failure_kinds import rule_title


class _Share(NamedTuple):
    """Points that `test` has lost by runs like `failure`."""

    test: TestScore
    failure: Outcome
    points: Decimal


@dataclass(frozen=True)
class Loss:
    """The tests that lose points by one rule, with the costliest test first. `example` is a run of that test."""

    rule: str
    tests: tuple[TestScore, ...]
    points: Decimal
    example: Outcome

    @property
    def extent(self) -> str:
        """A text such as "12 tests, 10 of them with partial credit"."""
        count, partial = len(self.tests), sum(test.has_partial_credit for test in self.tests)
        tests = "1 test" if count == 1 else f"{count} tests"
        if not partial:
            return tests
        return f"{tests} with partial credit" if partial == count else f"{tests}, {partial} of them with partial credit"


def losses(tests: Iterable[TestScore]) -> list[Loss]:
    """Returns the losses, largest first. A failure does not count if its rule was not stored."""
    shares = sorted((share for test in tests for share in _shares(test)), key=lambda share: -share.points)
    by_rule: dict[str, list[_Share]] = {}
    for share in shares:
        verdict = share.failure.verdict
        if share.points and verdict is not None and not verdict.breaks(OLD):
            by_rule.setdefault(rule_title(verdict), []).append(share)
    found = [_loss(rule, same) for rule, same in by_rule.items()]
    return sorted(found, key=lambda loss: -loss.points)


def _loss(rule: str, shares: Sequence[_Share]) -> Loss:
    tests = {share.test.rule.test: share.test for share in shares}
    return Loss(rule, tuple(tests.values()), sum((share.points for share in shares), Decimal(0)), shares[0].failure)


def _shares(test: TestScore) -> list[_Share]:
    """Divides what `test` has lost between its reported failure and, if it also has harmless runs, their rule."""
    if test.points is None or not test.failed:
        return []
    lost, reported = test.of - test.points, test.failed[0]
    if reported.is_only_risk or test.tally is None or test.is_settled:
        return [_Share(test, reported, lost)]
    # The harmless runs cost what the test would still lose if all its other runs passed.
    remaining = test.of - rounded(test.rule.earned(test.rule.runs - test.risked, test.risked))
    harmless = next(failure for failure in test.failed if failure.is_only_risk)
    return [_Share(test, reported, lost - remaining), _Share(test, harmless, remaining)]


def loss_lines(score: SubmissionScore) -> list[str]:
    """Returns a sentence for each loss. That helps only if some points were earned, and some tests share a rule."""
    found = losses(score.tests)
    if not score.earned or all(len(loss.tests) == 1 for loss in found):
        return []
    return [
        f"breaking rule {loss.rule} costs {shown(loss.points)} {'point' if loss.points == 1 else 'points'} in "
        f"{loss.extent}"
        for loss in found
    ]
