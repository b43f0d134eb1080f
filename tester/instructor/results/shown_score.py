"""Decides which figures of a score a student may see.

A figure is shown only if it is the one that the upload uses, and if no result of a hidden test has gone into it. A part
with hidden tests therefore has a percentage instead of a late deduction, and has no total.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import NamedTuple

from tester.course.grading.one_test_score import TestScore
from tester.course.grading.scores import Grade, PartScore, Scale, SubmissionScore, sum_of


@dataclass(frozen=True)
class ShownPart:
    """What a student may see of the part `score`.

    Attributes:
        tests: the tests whose points are shown. They earn `points` of `of`.
        is_open: whether the part has no graded work, and yet does not count as 0, because work has been refused or
            the grade is withheld.
    """

    score: PartScore
    tests: tuple[TestScore, ...]
    points: Decimal
    of: Decimal
    is_open: bool

    @property
    def has_hidden_tests(self) -> bool:
        return len(self.tests) < len(self.score.tests)

    @property
    def hidden_worth(self) -> Decimal:
        return self.score.of - self.of

    @property
    def has_total(self) -> bool:
        """Whether the student may see the part's total and its late deduction."""
        if self.is_open or self.score.doubts:
            return False
        # Points that are set by hand do not depend on any test.
        return not self.has_hidden_tests or self.score.allowed.points is not None

    @property
    def pending(self) -> list[TestScore]:
        return [test for test in self.score.unresolved if test in self.tests]


class ShownGrade(NamedTuple):
    """A grade in the gradebook, for parts that are worth `of` points. `grade` is None if it is hidden or pending."""

    scale: Scale
    of: Decimal
    grade: Grade | None
    can_be_cut: bool


class ShownScore:
    """What a student may see of `score`, if the tests whose visibility is in `hidden` must stay hidden."""

    def __init__(self, score: SubmissionScore, hidden: Collection[str] = ()) -> None:
        self.score = score
        self.parts = [_shown_part(part, hidden, is_refused=bool(score.refused)) for part in score.parts]
        self.has_hidden_tests = any(part.has_hidden_tests for part in self.parts)
        self.has_total = not score.refused and all(part.has_total for part in self.parts)
        self.counted_parts = [part for part in self.parts if not part.is_open]

    @property
    def points(self) -> Decimal:
        """The total if the student may see it, and otherwise the points of the tests that are shown."""
        return self.score.total if self.has_total else sum_of(part.points for part in self.counted_parts)

    @property
    def of(self) -> Decimal:
        """The maximum that belongs to `points`."""
        return self.score.of if self.has_total else sum_of(part.of for part in self.counted_parts)

    @property
    def pending(self) -> list[TestScore]:
        return [test for part in self.parts for test in part.pending]

    @property
    def is_provisional(self) -> bool:
        return any(test.is_settled for part in self.parts for test in part.tests)

    def has_totals(self, parts: Collection[str]) -> bool:
        return all(part.has_total for part in self.parts if part.score.part in parts)

    def grades(self) -> Iterator[ShownGrade]:
        """Yields an entry for each scale by which a grade is uploaded, now or once the pending runs are made."""
        grade_by_scale = {grade.scale: grade for grade in self.score.grades}
        for scale in self.score.scales:
            if parts := self.score.parts_under(scale):
                grade = grade_by_scale.get(scale) if self.has_totals(scale.parts) else None
                can_be_cut = scale.is_capped and any(part.allowed.is_by_hand for part in parts)
                yield ShownGrade(scale, sum_of(part.of for part in parts), grade, can_be_cut)


def _shown_part(part: PartScore, hidden: Collection[str], *, is_refused: bool) -> ShownPart:
    is_open = False
    if not part.has_work:
        is_open = bool(part.doubts) or (is_refused and part.allowed.points is None)
    # Without code, a hidden test has no result to hide: it earns 0, like the other tests.
    tests = tuple(test for test in part.tests if test.absent or test.rule.visibility not in hidden)
    seen = part if len(tests) == len(part.tests) else replace(part, tests=tests)
    return ShownPart(part, tests, seen.points, seen.of, is_open)
