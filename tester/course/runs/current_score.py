"""A submission's score so far, from the runs that are stored."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from tester.course.rules.course_rules import Course, TestRule
from tester.course.runs.jobs_and_outcomes import Outcome, Submission
from tester.course.runs.scores import SubmissionScore, score_submission
from tester.parts import packages_of

__all__ = ["score"]


def score(
    submission: Submission, known: Iterable[Outcome], course: Course, parts: Collection[str] = ()
) -> SubmissionScore:
    """The submission's score so far in `parts`; if that is empty, in all parts of the course."""
    rules = [rule for rule in course.tests if not parts or rule.part in parts]
    return score_submission(submission, rules, known, late=course.late_of, absent=_absent(submission, rules))


def _absent(submission: Submission, rules: Iterable[TestRule]) -> dict[str, str]:
    """Part -> why it cannot be tested: a folder that it needs is missing."""
    there = {path.partition("/")[0] for path in submission.files if "/" in path}
    missing = {}
    for part in dict.fromkeys(rule.part for rule in rules):
        lacking = [package for package in packages_of(part) if package not in there]
        if lacking:
            missing[part] = f"{' and '.join(f'{package}/' for package in lacking)} is not in the submission"
    return missing
