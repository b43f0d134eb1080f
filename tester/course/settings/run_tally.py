"""Explains the points of a test that has harmless runs, so that the explanation accounts for every run.

A run is harmless if it has broken a rule but has only risked harm. Pages, autograders and pytest all use this text.
"""

from __future__ import annotations

from dataclasses import astuple, dataclass

from tester.base.text import listed
from tester.course.settings.point_rules import TestRule
from tester.course.settings.rounding import rounded, shown


@dataclass(frozen=True)
class RunTally:
    """Counts the runs of one test by how they have ended.

    Attributes:
        costly: the failed runs that are not harmless.
        needless: the runs that were left out because they could not change the points.
        unfinished: the runs that could have changed the points, but have no result.
    """

    passed: int
    harmless: int
    costly: int
    needless: int = 0
    unfinished: int = 0

    def __add__(self, other: RunTally) -> RunTally:
        return RunTally(*(own + added for own, added in zip(astuple(self), astuple(other), strict=True)))

    @property
    def counts(self) -> str:
        """A text such as "of 5 runs, 2 passed, 1 failed harmlessly and 2 failed at full cost"."""
        groups = [
            (self.passed, "passed"),
            (self.harmless, "failed harmlessly"),
            (self.costly, "failed at full cost"),
            (self.needless, "could not change the points"),
            (self.unfinished, "did not finish"),
        ]
        runs = sum(count for count, _ in groups)
        if runs == self.harmless:
            return "the run failed harmlessly" if runs == 1 else f"all {runs} runs failed harmlessly"
        return f"of {runs} runs, {listed(f'{count} {how}' for count, how in groups if count)}"

    def explanation(self, rule: TestRule) -> str:
        """Returns `counts`, and says what the harmless runs add to the points under `rule`."""
        return f"{self.counts}; {self._effect(rule)}"

    def _effect(self, rule: TestRule) -> str:
        share = f"{100 - 100 * rule.risk_cost:.4g} %"
        of_passes, total = rule.earned(self.passed), rule.earned(self.passed, self.harmless)
        if self.harmless == rule.runs:
            return f"the test keeps {share} of its points"
        if rule.policy == "fraction":
            added = rounded(total) - rounded(of_passes)  # so that the two figures add up to the points that are shown
            return (
                f"a harmless failure earns {share} as much as a pass, so the points are {shown(rounded(of_passes))} "
                f"for passes and {shown(added)} for harmless failures"
            )
        if self.passed >= rule.needed:
            return f"that is enough for all the points, which need {_passes(rule.needed)}"
        if self.passed + self.harmless >= rule.needed:
            return (
                f"the test needs {_passes(rule.needed)}, and has enough only if harmless failures count as passes, so "
                f"it keeps {share} of its points"
            )
        return f"the test needs {_passes(rule.needed)}, and has too few even if harmless failures count as passes"


def _passes(count: int) -> str:
    return "1 pass" if count == 1 else f"{count} passes"
