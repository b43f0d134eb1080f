"""Groups the points that a submission has lost by their cause, so that one bug does not look like fifty."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import NamedTuple

from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.grading.one_test_score import TestScore
from tester.course.grading.scores import SubmissionScore, sum_of
from tester.course.settings.rounding import rounded, shown
from tester.judge.old_verdicts import OLD
from tester.report.compose.failure_kinds import rule_title

_PENDING = "some runs are missing, so these points are pending and not yet lost"
_UNKNOWN_RULE = "failures whose rule was not stored"


class _Share(NamedTuple):
    """Points that `test` has lost by runs like `failure`, or without a failing run if that is None."""

    test: TestScore
    failure: Outcome | None
    points: Decimal


class _Cause(NamedTuple):
    """The title of a broken rule, or else a text that says why points are missing."""

    rule: str = ""
    text: str = ""


@dataclass(frozen=True)
class Loss:
    """The tests that lose points for one reason, with the costliest test first.

    Attributes:
        rule: the rule that the tests have found broken. If it is "", `cause` gives the reason in words.
        example: a failing run, or None if no run has caused the loss.
    """

    rule: str
    cause: str
    tests: tuple[TestScore, ...]
    points: Decimal
    example: Outcome | None

    @property
    def extent(self) -> str:
        """A text such as "12 tests, 10 of them with partial credit"."""
        count, partial = len(self.tests), sum(test.has_partial_credit for test in self.tests)
        tests = "1 test" if count == 1 else f"{count} tests"
        if not partial:
            return tests
        return f"{tests} with partial credit" if partial == count else f"{tests}, {partial} of them with partial credit"


def losses(tests: Iterable[TestScore]) -> list[Loss]:
    """Returns the losses, largest first. They add up to all the points that `tests` have not earned."""
    tests = list(tests)
    # Tests that never ran lose their points by the failure that stopped the part, such as a syntax error.
    stopper_by_part: dict[str, Outcome] = {}
    for test in tests:
        if test.never_starts and test.failed:
            stopper_by_part.setdefault(test.rule.part, test.failed[0])
    shares = [share for test in tests for share in _shares(test, stopper_by_part) if share.points]
    shares_by_cause: dict[_Cause, list[_Share]] = {}
    for share in sorted(shares, key=lambda share: -share.points):
        shares_by_cause.setdefault(_cause(share), []).append(share)
    found = [_loss(cause, same) for cause, same in shares_by_cause.items()]
    return sorted(found, key=lambda loss: -loss.points)


def _cause(share: _Share) -> _Cause:
    if share.failure is None:
        return _Cause(text=_PENDING if share.test.unresolved else share.test.sentence)
    verdict = share.failure.verdict
    if verdict is None or verdict.breaks(OLD):
        return _Cause(text=_UNKNOWN_RULE)
    return _Cause(rule=rule_title(verdict))


def _loss(cause: _Cause, shares: Sequence[_Share]) -> Loss:
    tests = {share.test.rule.test: share.test for share in shares}
    points = sum_of(share.points for share in shares)
    return Loss(cause.rule, cause.text, tuple(tests.values()), points, shares[0].failure)


def _shares(test: TestScore, stopper_by_part: Mapping[str, Outcome]) -> list[_Share]:
    """Divides what `test` has lost between its reported failure and, if it also has harmless runs, their rule."""
    points = test.points
    if points is None:
        return [_Share(test, None, test.of)]
    if not test.failed:
        stopper = stopper_by_part.get(test.rule.part) if test.never_starts else None
        return [_Share(test, stopper, test.of - points)]
    lost, reported = test.of - points, test.failed[0]
    if reported.is_only_risk or test.tally is None or test.is_settled:
        return [_Share(test, reported, lost)]
    # The harmless runs cost what the test would still lose if all its other runs passed.
    remaining = test.of - rounded(test.rule.earned(test.rule.runs - test.risked, test.risked))
    harmless = next(failure for failure in test.failed if failure.is_only_risk)
    return [_Share(test, reported, lost - remaining), _Share(test, harmless, remaining)]


def loss_lines(score: SubmissionScore) -> list[str]:
    """Returns a sentence for each broken rule, if some points were earned and some tests share a rule."""
    found = [loss for loss in losses(score.tests) if loss.rule]
    if not score.earned or all(len(loss.tests) == 1 for loss in found):
        return []
    return [
        f"breaking rule {loss.rule} costs {shown(loss.points)} {'point' if loss.points == 1 else 'points'} in "
        f"{loss.extent}"
        for loss in found
    ]
