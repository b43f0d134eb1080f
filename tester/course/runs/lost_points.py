"""Groups the points that a submission has lost by rule, so that one bug does not look like fifty."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from decimal import Decimal

from tester.course.runs.scores import SubmissionScore, TestScore, shown
from tester.judge.old_verdicts import OLD
from tester.report.failures.failure_kinds import rule_title

__all__ = ["Loss", "loss_lines", "losses"]


@dataclass(frozen=True)
class Loss:
    """The tests whose reported run violates one rule, with the costliest test first."""

    rule: str
    tests: tuple[TestScore, ...]

    @property
    def points(self) -> Decimal:
        return sum(map(_lost, self.tests), Decimal(0))

    @property
    def extent(self) -> str:
        """A text such as "12 tests, 10 of them with partial credit"."""
        count, partial = len(self.tests), sum(test.has_partial_credit for test in self.tests)
        tests = "1 test" if count == 1 else f"{count} tests"
        if not partial:
            return tests
        return f"{tests} with partial credit" if partial == count else f"{tests}, {partial} of them with partial credit"


def losses(tests: Iterable[TestScore]) -> list[Loss]:
    """Returns the losses, largest first. Each test counts once, and not at all if its rule was not stored."""
    by_rule: dict[str, list[TestScore]] = {}
    for test in sorted(filter(_lost, tests), key=_lost, reverse=True):
        verdict = test.failed[0].verdict if test.failed else None
        if verdict is not None and not verdict.breaks(OLD):
            by_rule.setdefault(rule_title(verdict), []).append(test)
    return sorted((Loss(rule, tuple(same)) for rule, same in by_rule.items()), key=lambda loss: -loss.points)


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


def _lost(test: TestScore) -> Decimal:
    return Decimal(0) if test.points is None else test.of - test.points
