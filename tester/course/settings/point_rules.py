"""The rules that turn runs into points (`TestRule`) and lateness into a deduction (`LateRule`), in exact arithmetic."""

from __future__ import annotations

import math
from dataclasses import dataclass
from decimal import ROUND_HALF_UP, Decimal
from fractions import Fraction

from labrpc.errors import UsageError

POLICIES = ("all", "fraction", "threshold")
VISIBILITIES = ("visible", "hidden", "after_due_date", "after_published")
"""When students see a test's result, in Gradescope's words."""


@dataclass(frozen=True)
class TestRule:
    """How a graded test earns points.

    Attributes:
        policy: `all` awards the points if every run passes. `fraction` awards them in proportion to the pass rate.
            `threshold` awards them if the pass rate is at least `threshold`.
        threshold: in (0, 1]; only used by the policy `threshold`.
        visibility: one of `VISIBILITIES`.
        all_runs: whether to make and show every run, even after the test's points are certain.
        is_secret: whether students are not given the test, and so cannot replay its runs.
        risk_cost: the share of the points for which a run that has only risked harm counts as failed. For the rest of
            the points, it counts as passed.
    """

    __test__ = False  # keeps pytest from collecting this class

    part: str
    test: str
    points: float
    runs: int
    policy: str = "all"
    threshold: float = 1.0
    visibility: str = "visible"
    all_runs: bool = True
    is_secret: bool = False
    risk_cost: float = 1.0

    @property
    def worth(self) -> Decimal:
        """The test's points as they are shown, rounded to hundredths, halves up."""
        return Decimal(str(self.points)).quantize(Decimal("0.01"), ROUND_HALF_UP)

    @property
    def condition(self) -> str:
        """Describes when the test earns its points. The text completes a sentence that begins with “the test”."""
        if self.policy == "fraction":
            return "earns points in proportion to its runs that pass"
        if self.policy == "all":
            return "earns its points if every run passes"
        return f"earns its points if at least {self.threshold * 100:.4g} % of its runs pass"

    def is_decided(self, passed: int, failed: int, risked: int = 0) -> bool:
        """Whether the test's points are certain after `passed` and `failed` runs, however the remaining runs end.

        `risked` of the failed runs have only risked harm. So may the remaining ones.
        """
        # For a share of the points, a risk counts as a pass (see `earned`). That share must be certain too.
        has_lenient_share = risked > 0 and self.risk_cost < 1
        if has_lenient_share and not self.is_decided(passed + risked, failed - risked):
            return False
        if self.policy == "fraction":
            return passed + failed >= self.runs
        most_passes = self.runs - failed
        return passed >= self.needed or most_passes < self.needed

    @property
    def needed(self) -> int:
        """How many runs must pass, under a policy that gives all points or none."""
        return self.runs if self.policy == "all" else math.ceil(_exact(self.threshold) * self.runs)

    def earned(self, passed: int, risked: int = 0) -> Fraction:
        """Returns the exact points that the test earns if `passed` runs pass, and `risked` more only risk harm.

        Raises:
            UsageError: `passed` is negative or exceeds the test's number of runs.
        """
        if not 0 <= passed <= self.runs:
            raise UsageError(f"{passed} runs of {self.test} passed, but there are only {self.runs}")
        if risked:
            cost = _exact(self.risk_cost)
            if_risks_fail = self.earned(passed)
            if_risks_pass = self.earned(passed + risked)
            return cost * if_risks_fail + (1 - cost) * if_risks_pass
        if self.policy == "fraction":
            return _exact(self.points) * Fraction(passed, self.runs)
        return _exact(self.points) if passed >= self.needed else Fraction(0)


@dataclass(frozen=True)
class LateRule:
    """The late deduction: a percentage of the earned points for each day late. A started day counts in full.

    Attributes:
        percent_per_day, most_percent: 0..100.
        grace_hours: a submission within these hours is not late; after them, its days count from the due date.
    """

    percent_per_day: float = 0.0
    most_percent: float = 100.0
    grace_hours: float = 0.0

    def taken(self, points: Fraction, days_late: float, slip_days: int = 0) -> Fraction:
        """Returns the deduction from `points` for a submission that is `days_late` days late and spends `slip_days`."""
        if days_late <= 0 or self._is_within_grace(days_late):
            return Fraction(0)
        days = max(0, math.ceil(_exact(days_late)) - slip_days)
        percent = min(_exact(self.percent_per_day) * days, _exact(self.most_percent))
        return points * percent / 100

    def _is_within_grace(self, days_late: float) -> bool:
        # Days are rounded to millionths, so lateness minus an extension can be one millionth too high.
        grace_millionths = math.ceil(_exact(self.grace_hours) / 24 * 1_000_000)
        return _exact(days_late) * 1_000_000 <= grace_millionths


def _exact(number: float) -> Fraction:
    """Converts `number` to a fraction by its decimal digits, so that 0.1 becomes exactly a tenth."""
    return Fraction(str(number))
