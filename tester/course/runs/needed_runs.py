"""Decides which runs of a submission are needed: a test's runs end as soon as its points are certain.

    policy "all"    passed  passed  FAILED | not needed  not needed  …

A run is judged only by runs before it in the plan. So the same runs count in whichever order workers end them, and one
that was made needlessly, beside the run that decided, changes nothing.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from labrpc.base.code_rules import CALLS_RETURN, IS_IMPLEMENTED, NO_SPIN, STARTS
from tester.course.rules.course_rules import TestRule
from tester.course.runs.jobs_and_outcomes import Job, Outcome, Status

__all__ = ["TRIES", "NeededRuns"]

TRIES = 3
"""After so many runs in which its servers did not start, a submission is taken not to start in the others either."""

_FIRST_START_S = 0.25
"""No test restarts a server that early. Whether a restart fails may depend on the seed."""


class NeededRuns:
    """What is known of the runs of one submission.

    Args:
        rules: of its tests, in the order of the plan.
    """

    def __init__(self, rules: Iterable[TestRule], outcomes: Iterable[Outcome] = ()) -> None:
        self._rules = {rule.test: rule for rule in rules}
        self._runs: dict[str, dict[int, Outcome]] = {test: {} for test in self._rules}
        for outcome in outcomes:
            self.add(outcome)

    def add(self, outcome: Outcome) -> None:
        """Takes note of a run. One of another test is ignored."""
        if outcome.job.test in self._runs:
            self._runs[outcome.job.test][outcome.job.run] = outcome

    def __contains__(self, job: Job) -> bool:
        """Whether `job` may still count, by what is known."""
        return job.test not in self._rules or job.run < self._end(self._rules[job.test])

    def counted(self, rule: TestRule) -> list[Outcome]:
        """The known runs of a test that are needed."""
        end = self._end(rule)
        return [outcome for run, outcome in self._runs[rule.test].items() if run < end]

    def never_starts(self, rule: TestRule) -> bool:
        """Whether the other runs of a test are given up, since the servers do not start."""
        return not rule.all_runs and (self._is_not_imported(rule.part) or _is_not_built(self._runs[rule.test]))

    def _end(self, rule: TestRule) -> int:
        """The number of the first run that is not needed."""
        if rule.all_runs:
            return rule.runs
        if self._is_not_imported(rule.part):
            return 1 if rule.test in self._first_tests(rule.part) else 0
        runs = self._runs[rule.test]
        end = min(TRIES, rule.runs) if _is_not_built(runs) else rule.runs
        passed = failed = 0
        for run in sorted(run for run in runs if run < end):
            passed += runs[run].status is Status.PASSED
            failed += runs[run].status is Status.FAILED
            if rule.is_decided(passed, failed):
                return run + 1
        return end

    def _first_tests(self, part: str) -> list[str]:
        return [rule.test for rule in self._rules.values() if rule.part == part][:TRIES]

    def _is_not_imported(self, part: str) -> bool:
        """Code that cannot be imported fails all tests of a part. A constructor may work for another cluster."""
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
