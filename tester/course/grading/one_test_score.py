"""Scores one test by the outcomes of its runs: its points, and the confidence interval of its pass rate.

A run does not count if it was not made, or if the harness failed in it. If such runs could change the points, the test
is unresolved and its points are pending. The test's `lowest` and `highest` then bound its points, however those runs
would end. Where nobody can make the missing runs later, as on Gradescope, `settled` scores such a test by its finished
runs alone. Those points are provisional, because work that is slow has had fewer chances to fail.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from statistics import NormalDist

from labrpc.errors import UsageError
from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.settings.point_rules import TestRule
from tester.course.settings.rounding import rounded, shown
from tester.course.settings.run_tally import RunTally
from tester.engine.risks import cost_sentence
from tester.engine.status import Status, counts_as

_Z = NormalDist().inv_cdf(0.975)
"""95 % of a normal distribution lies within this many standard deviations."""


def wilson(passes: int, runs: int) -> tuple[float, float]:
    """Returns the 95 % Wilson score interval of the pass rate. Both bounds are in 0..1.

    Raises:
        UsageError: there are no runs, or not 0 <= passes <= runs.
    """
    if runs < 1 or not 0 <= passes <= runs:
        raise UsageError(f"there is no interval for {passes} passes in {runs} runs")
    share = passes / runs
    z2 = _Z * _Z
    scale = 1 + z2 / runs
    middle = (share + z2 / (2 * runs)) / scale
    half = _Z / scale * math.sqrt(share * (1 - share) / runs + z2 / (4 * runs * runs))
    # If no run or every run has passed, one bound is exactly 0 or 1, which floating-point arithmetic may miss.
    low = 0.0 if passes == 0 else max(0.0, middle - half)
    high = 1.0 if passes == runs else min(1.0, middle + half)
    return low, high


@dataclass(frozen=True)
class TestScore:
    """A test's score on one submission.

    Attributes:
        passed: the runs that passed, sorted by run number.
        failed: the runs that failed. Those that have only risked harm come last, so the first one explains the points.
        broken: the runs in which the harness failed.
        missing: the number of runs that were not made.
        absent: the reason why the submission has no code for the test, or "" if it has the code.
        lowest, highest: bounds of the points; equal if `points` is known.
        never_starts: whether the missing runs were skipped because the servers do not start.
        is_settled: whether the points are provisional: they come from the finished runs, and others could change them.
    """

    __test__ = False  # keeps pytest from collecting this class

    rule: TestRule
    passed: tuple[Outcome, ...]
    failed: tuple[Outcome, ...]
    broken: tuple[Outcome, ...]
    missing: int
    lowest: Decimal
    highest: Decimal
    absent: str = ""
    never_starts: bool = False
    is_settled: bool = False

    def settled(self) -> TestScore:
        """Returns the score as if only the finished runs had been planned. Without a finished run, it is 0."""
        if not self.unresolved:
            return self
        settled = replace(self, is_settled=True)
        points = Decimal(0)
        if self.counted:
            points = rounded(settled._applied_rule.earned(len(self.passed), self.risked))
        return replace(settled, lowest=points, highest=points)

    @property
    def _applied_rule(self) -> TestRule:
        """The rule that gives the points. For a settled score, it plans only the runs that have finished."""
        return replace(self.rule, runs=self.counted) if self.is_settled else self.rule

    @property
    def counted(self) -> int:
        """The number of runs that count."""
        return len(self.passed) + len(self.failed)

    @property
    def risked(self) -> int:
        """The number of failed runs that have only risked harm."""
        return sum(run.is_only_risk for run in self.failed)

    @property
    def has_partial_credit(self) -> bool:
        """Whether some of the points are earned by runs that have only risked harm."""
        if not self.risked or not self.points:
            return False
        passed = len(self.passed)
        return self._applied_rule.earned(passed, self.risked) > self._applied_rule.earned(passed)

    @property
    def is_success(self) -> bool:
        """Whether the passing runs earn all the points. Exit codes use this, so they do not depend on `risk_cost`."""
        return self.has_full_points and not self.has_partial_credit

    @property
    def has_full_points(self) -> bool:
        """Whether no points are lost. Under a threshold, or if risks cost nothing, some runs may still have failed."""
        return self.points == self.of

    @property
    def tally(self) -> RunTally | None:
        """The runs by how they have ended. It is None unless some are harmless, and cost less than other failures."""
        if not self.risked or self.rule.risk_cost == 1:
            return None
        finished = RunTally(len(self.passed), self.risked, len(self.failed) - self.risked)
        if self.unresolved or self.is_settled:
            return replace(finished, unfinished=self.lost)
        return replace(finished, needless=self.lost)

    @property
    def account(self) -> str:
        """Explains the points by all runs if there is a `tally`. Otherwise it is "", because `sentence` does so."""
        if self.tally is None:
            return ""
        if self.unresolved:  # there are no points to explain yet
            return self.tally.counts
        return self.tally.explanation(self._applied_rule)

    def cost_of(self, failure: Outcome) -> str:
        """Says what a failed run costs and why, if it has taken a risk. Returns "" if other runs decide the points."""
        if failure.is_only_risk and not self.has_partial_credit:
            return ""
        return cost_sentence(failure.verdict, self.rule.risk_cost)

    @property
    def lost(self) -> int:
        """The number of runs that do not count, because they were not made or the harness failed in them."""
        return len(self.broken) + self.missing

    @property
    def unresolved(self) -> bool:
        """Whether the points are pending, because missing runs or harness errors could still change them."""
        if self.absent or self.never_starts or self.is_settled:  # these scores do not wait for further runs
            return False
        return not self.rule.is_decided(len(self.passed), len(self.failed), self.risked)

    @property
    def ended_early(self) -> bool:
        """Whether the test has its points, although some runs were not made or ended in a harness error."""
        return bool(self.lost) and not self.unresolved

    @property
    def points(self) -> Decimal | None:
        """The test's points; None while they are pending."""
        return None if self.unresolved else self.lowest

    @property
    def of(self) -> Decimal:
        """The most points that the test can earn."""
        return self.rule.worth

    @property
    def flaky(self) -> bool:
        return bool(self.passed and self.failed)

    @property
    def interval(self) -> tuple[float, float] | None:
        """The confidence interval of the pass rate.

        It is None if the runs were stopped early, which would bias it. It is also None for fewer than two runs, because
        the interval of one run is 79 % wide, whatever the run has shown.
        """
        if self.counted < 2 or self.ended_early:
            return None
        return wilson(len(self.passed), self.counted)

    @property
    def sentence(self) -> str:
        """A sentence for reports about how often the test passes, and which runs are unresolved."""
        if self.absent:
            return f"not run: {self.absent}"
        if self.ended_early:
            return self._why_ended_early()
        if self.counted == self.rule.runs == 1:
            return "passes its only run" if self.passed else "fails its only run"
        clauses = []
        if self.interval is not None:
            low, high = self.interval
            clauses.append(
                f"passes {len(self.passed)} of {self.counted} runs, 95 % confidence interval "
                f"{percent(low)}–{percent(high)} %"
            )
        elif self.counted:
            clauses.append(f"passes {len(self.passed)} of {self.counted}")
        if self.unresolved:
            clauses.append(f"unresolved: {self._why_unresolved()}; {self._pending()}")
        return "; ".join(clauses)

    def _why_ended_early(self) -> str:
        if self.is_settled:
            finished = f"passes {len(self.passed)} of {self.counted}" if self.counted else "no run finished"
            return f"{finished}; {self._why_unresolved()}, so the points are provisional"
        if not self.counted:
            return "not run, since the code cannot be imported"
        others = "the other run" if self.lost == 1 else f"the other {self.lost} runs"
        why = "the servers do not start" if self.never_starts else f"{others} cannot change the points"
        return f"passes {len(self.passed)} of {self.counted}; stopped early because {why}"

    def _why_unresolved(self) -> str:
        runs = self.rule.runs
        reasons = []
        if self.broken:
            count = len(self.broken)
            verb = "does" if count == 1 else "do"
            reasons.append(f"the autograder's harness failed in {count} of {runs} runs, which {verb} not count")
        if self.missing:
            verb = "was" if self.missing == 1 else "were"
            reasons.append(f"{self.missing} of {runs} runs {verb} not carried out")
        return ", ".join(reasons)

    def _pending(self) -> str:
        if self.lowest == self.highest:
            return f"points pending: {shown(self.lowest)}, however those runs end"
        return f"points pending: {shown(self.lowest)} to {shown(self.highest)}"


def score_test(
    rule: TestRule, outcomes: Iterable[Outcome], *, absent: str = "", never_starts: bool = False
) -> TestScore:
    """Scores a test by the outcomes of one submission; outcomes of other tests are ignored.

    Args:
        absent: why the submission has no code for the test; then the test gets no points.
        never_starts: whether the servers do not start. The missing runs then count as failed.
    """
    runs = _planned_runs(rule, outcomes)
    if absent:
        return TestScore(rule, (), (), (), missing=0, lowest=Decimal(0), highest=Decimal(0), absent=absent)
    by_status = _by_counted_status(runs)
    passed = by_status[Status.PASSED]
    harmful = [run for run in by_status[Status.FAILED] if not run.is_only_risk]
    harmless = [run for run in by_status[Status.FAILED] if run.is_only_risk]

    # The points are lowest if all the other runs fail, and highest if they all pass.
    most_passes = rule.runs - len(harmful) - len(harmless)
    lowest = rounded(rule.earned(len(passed), len(harmless)))
    highest = rounded(rule.earned(most_passes, len(harmless)))
    return TestScore(
        rule,
        passed=tuple(passed),
        failed=(*harmful, *harmless),
        broken=tuple(by_status[Status.HARNESS]),
        missing=rule.runs - len(runs),
        lowest=lowest,
        highest=lowest if never_starts else highest,
        never_starts=never_starts,
    )


def _planned_runs(rule: TestRule, outcomes: Iterable[Outcome]) -> list[Outcome]:
    """Returns the last outcome of each run that `rule` asks for, sorted by run number."""
    by_number = {}
    for outcome in outcomes:
        job = outcome.job
        if job.part == rule.part and job.test == rule.test and job.run < rule.runs:
            by_number[job.run] = outcome
    return [by_number[number] for number in sorted(by_number)]


def _by_counted_status(runs: Sequence[Outcome]) -> dict[Status, list[Outcome]]:
    """Groups the runs of one test by the status that counts for points."""
    statuses = {run.status for run in runs}
    groups: dict[Status, list[Outcome]] = {status: [] for status in Status}
    for run in runs:
        groups[counts_as(run.status, statuses)].append(run)
    return groups


def percent(share: float) -> str:
    """Formats a fraction as a whole percentage, such as `64`. Only exactly 0 and 1 become `0` and `100`."""
    if 0 < share < 0.005:
        return "<1"
    if 0.995 <= share < 1:
        return ">99"
    return str(math.floor(share * 100 + 0.5))
