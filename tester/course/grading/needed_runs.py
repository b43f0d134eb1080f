"""Decides which runs of a submission are needed. A test needs no more runs once its points are certain.

    policy "all"    passed  passed  FAILED | not needed  not needed  …

Whether a run is needed depends only on the runs before it in the plan. So the order in which workers finish does not
affect which runs count. If a worker has already made a needless run, that run is ignored.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from labrpc.base.code_rules import CALLS_RETURN, IS_IMPLEMENTED, NO_SPIN, STARTS
from tester.course.grading.jobs_and_outcomes import Job, Outcome
from tester.course.settings.point_rules import TestRule
from tester.engine.status import Status

TRIES = 3
"""If a submission's servers fail to start in this many runs, they are assumed to fail in the remaining runs too."""

_FIRST_START_S = 0.25
"""Until this virtual time, no test restarts a server. A later failure to start may depend on the seed."""


class NeededRuns:
    """Collects the outcomes of one submission, and decides from them which runs are still needed.

    Args:
        rules: the rules of the graded tests, in the order of the plan.
    """

    def __init__(self, rules: Iterable[TestRule], outcomes: Iterable[Outcome] = ()) -> None:
        self._rules = {rule.test: rule for rule in rules}
        self._runs: dict[str, dict[int, Outcome]] = {test: {} for test in self._rules}
        for outcome in outcomes:
            self.add(outcome)

    def add(self, outcome: Outcome) -> None:
        """Records an outcome. It is ignored if its test has no rule here."""
        if outcome.job.test in self._runs:
            self._runs[outcome.job.test][outcome.job.run] = outcome

    def __contains__(self, job: Job) -> bool:
        """Whether `job` may still count towards the points, given the outcomes so far."""
        return job.test not in self._rules or job.run < self._end(self._rules[job.test])

    def has_only_passed(self, test: str) -> bool:
        """Whether the first run of `test` has passed, and so has every other run that has ended."""
        runs = self._runs.get(test, {})
        return 0 in runs and all(outcome.status is Status.PASSED for outcome in runs.values())

    def counted(self, rule: TestRule) -> list[Outcome]:
        """Returns the recorded outcomes of a test, without those of needless runs."""
        end = self._end(rule)
        return [outcome for run, outcome in self._runs[rule.test].items() if run < end]

    def never_starts(self, rule: TestRule) -> bool:
        """Whether the remaining runs of a test are skipped because the servers do not start."""
        return not rule.all_runs and (self._is_not_imported(rule.part) or _is_not_built(self._runs[rule.test]))

    def _end(self, rule: TestRule) -> int:
        """Returns the number of the test's first run that is not needed."""
        if rule.all_runs:
            return rule.runs
        if self._is_not_imported(rule.part):
            return 1 if rule.test in self._first_tests(rule.part) else 0
        runs = self._runs[rule.test]
        end = min(TRIES, rule.runs) if _is_not_built(runs) else rule.runs
        passed = failed = risked = 0
        for run in sorted(run for run in runs if run < end):
            outcome = runs[run]
            if outcome.status is Status.PASSED:
                passed += 1
            elif outcome.status is Status.FAILED:
                failed += 1
            if outcome.is_only_risk:
                risked += 1
            if rule.is_decided(passed, failed, risked):
                return run + 1
        return end

    def _first_tests(self, part: str) -> list[str]:
        return [rule.test for rule in self._rules.values() if rule.part == part][:TRIES]

    def _is_not_imported(self, part: str) -> bool:
        """Whether the submission cannot be imported: the part's first `TRIES` tests each began with an import error.

        Only import errors rule out a whole part. A constructor that fails in one test may work in another test.
        """
        firsts = [self._runs[test].get(0) for test in self._first_tests(part)]
        return len(firsts) == TRIES and all(map(_cannot_be_imported, firsts))


def _is_not_built(runs: Mapping[int, Outcome]) -> bool:
    return all(_cannot_be_built(runs.get(run)) for run in range(TRIES))


def _cannot_be_imported(run: Outcome | None) -> bool:
    if run is None or run.verdict is None or run.status is not Status.FAILED:
        return False
    is_import_error = run.verdict.breaks(STARTS) and bool(run.verdict.facts.get("is_import_error"))
    return is_import_error and run.virtual_s < _FIRST_START_S


def _cannot_be_built(run: Outcome | None) -> bool:
    if run is None or run.verdict is None or run.status is not Status.FAILED:
        return False
    if run.verdict.breaks(STARTS, IS_IMPLEMENTED):
        return run.virtual_s < _FIRST_START_S
    return run.verdict.breaks(CALLS_RETURN, NO_SPIN) and bool(run.verdict.facts.get("in_constructor"))
