"""Chooses the failing runs whose reports show the student's code: the first run of each kind on the student's page."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator

from tester.course.grading.jobs_and_outcomes import Job, Outcome
from tester.course.grading.one_test_score import TestScore
from tester.course.grading.scores import SubmissionScore
from tester.engine.risks import earlier_rule
from tester.instructor.results.similar_failures import MOST_KINDS, failing_alike, kinds_of
from tester.report.compose.second_run import is_worth_repeating

_MOST_IN_A_PART = 5


def runs_to_record(score: SubmissionScore, has_report: Callable[[Job], bool]) -> list[Outcome]:
    """Returns the runs of `score` that deserve a recording, whether or not they have one yet."""
    first_by_kind: dict[Hashable, Outcome] = {}
    count_by_part: Counter[str] = Counter()
    for run in _shown_runs(score, has_report):
        is_new = _kind(run) not in first_by_kind and count_by_part[run.job.part] < _MOST_IN_A_PART
        if is_new and run.verdict is not None and is_worth_repeating(run.verdict):
            first_by_kind[_kind(run)] = run
            count_by_part[run.job.part] += 1
    return list(first_by_kind.values())


def recorded_like(run: Outcome, tests: Iterable[TestScore]) -> Outcome | None:
    """Returns a recorded run of `tests` that has failed in the same way as `run`, or None if there is none."""
    recorded = (other for test in tests for other in test.failed if other.is_recorded)
    return next((other for other in recorded if _kind(other) == _kind(run)), None)


def _kind(run: Outcome) -> Hashable:
    return run.job.digest, run.verdict and run.verdict.kind, earlier_rule(run.verdict)


def _shown_runs(score: SubmissionScore, has_report: Callable[[Job], bool]) -> Iterator[Outcome]:
    """Yields the runs whose reports the student's page quotes. Tests that Gradescope shows only later come last."""
    tests = [first for first, *_ in failing_alike(score.without({"hidden"}).tests)]
    for test in sorted(tests, key=lambda test: test.rule.visibility != "visible"):
        for kind in kinds_of(test)[:MOST_KINDS]:
            if quoted := next((run for run in kind.failures if has_report(run.job)), None):
                yield quoted
