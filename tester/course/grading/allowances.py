"""A student's exceptions to the course's rules in each part: an extension, slip days, and points set by hand.

    days late - extension --beyond the grace period?--> rounded up - slip days = the days that cost points

Each student has one budget of whole slip days for the semester. They are spent on late parts in the order of the due
dates, so the order in which parts are graded does not matter.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from decimal import Decimal
from fractions import Fraction

import msgspec
from msgspec.structs import replace

from tester.course.settings.course_rules import Rules
from tester.course.submission.submission import Submission


class Allowance(msgspec.Struct, frozen=True):
    """The exceptions of one student in one part.

    Attributes:
        extension: the number of days by which the student's deadline is postponed.
        points: if not None, the part's points as set by hand. They replace the test results and the late deduction.
        adjustment: points that are added to the part's total.
        reasons: the instructor's reasons for `points` and `adjustment`.
        until: a new deadline in seconds since 1970, from which `extension` is derived.
    """

    extension: float = 0.0
    slip_days: int = 0
    points: Decimal | None = None
    adjustment: Decimal = Decimal(0)
    reasons: tuple[str, ...] = ()
    until: float | None = None

    @property
    def is_by_hand(self) -> bool:
        return self.points is not None or bool(self.adjustment)

    def days_beyond(self, days_late: float) -> float:
        return max(0.0, round(days_late - self.extension, 6))


def with_slip_days(
    exceptions: Mapping[str, Allowance], submissions: Iterable[Submission], rules: Rules
) -> tuple[dict[str, Allowance], int | None]:
    """Spends one student's slip days on late parts.

    Returns the allowance for each part, and the number of slip days left (None if the course has no slip days). Parts
    that were handed in together share the same slip days. No day is spent on a part that would lose no points.

    Args:
        exceptions: the allowances that the instructor has granted this student, by part.
        submissions: all submissions of this student.
    """
    found, left = dict(exceptions), rules.slip_days or 0
    handed_in = {part: submission for submission in submissions for part in submission.parts}
    spent: dict[object, int] = {}
    for part in sorted(
        handed_in, key=lambda part: (rules.due[part].timestamp() if part in rules.due else math.inf, part)
    ):
        allowed = found.get(part, Allowance())
        days = allowed.days_beyond(handed_in[part].days_late)
        if allowed.points is not None or not rules.late_of(part).taken(Fraction(1), days):
            continue
        together = handed_in[part].origin, rules.due.get(part), handed_in[part].days_late
        before = spent.get(together, 0)
        found[part] = replace(allowed, slip_days=min(before + left, math.ceil(days)))
        spent[together] = max(before, found[part].slip_days)
        left -= spent[together] - before
    return found, left if rules.slip_days else None
