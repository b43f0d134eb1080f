"""A submission's score so far, from the runs that are stored."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Protocol

from tester.grade.course_rules import Course, TestRule
from tester.grade.jobs_and_outcomes import Job, Outcome, Refusal, Submission
from tester.grade.scores import SubmissionScore, score_submission
from tester.parts import packages_of

__all__ = ["Grades", "score"]


class Grades(Protocol):
    """The part of `tester.grade.grades_database.Store` that scores and results read."""

    def submissions(self) -> Sequence[Submission]: ...

    def refusals(self) -> Sequence[Refusal]: ...

    def outcomes(self, digest: str) -> Iterable[Outcome]:
        """The outcomes on the submission with this digest."""
        ...

    def artefacts(self, job: Job) -> Mapping[str, bytes]:
        """File name -> content; empty if none are stored."""
        ...


def score(submission: Submission, store: Grades, course: Course, parts: Collection[str] = ()) -> SubmissionScore:
    """The submission's score so far in `parts`; if that is empty, in all parts of the course."""
    rules = [rule for rule in course.tests if not parts or rule.part in parts]
    known = store.outcomes(submission.digest)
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
