"""Lists the jobs of a grading: one for each run of each test on each submission."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping

from labrpc.errors import UsageError
from tester.course.grading.jobs_and_outcomes import Job
from tester.course.settings.course_rules import Rules
from tester.course.settings.seeds import Seeds
from tester.course.submission.submission import Submission
from tester.course.submission.submission_names import safe_name
from tester.parts import packages_of


def check_runs(rules: Rules, seeds: Seeds) -> None:
    """Raises `UsageError` if there are fewer seeds than a test has runs."""
    most = max((rule.runs for rule in rules.tests), default=0)
    if seeds.most is not None and most > seeds.most:
        raise UsageError(
            f"{most} runs of a test need {most} seeds, but the list of seeds has only {seeds.most}; add seeds, or use "
            f"--runs {seeds.most}"
        )


def jobs_of(
    rules: Rules,
    submissions: Iterable[Submission],
    seeds: Seeds,
    seeds_before: Callable[[Submission, str], Mapping[tuple[str, int], int]] = lambda submission, part: {},
) -> Iterator[Job]:
    """Yields all jobs, ordered by submission, then by run, then by part.

    So if a time limit stops the grading, no test has had a second run before every test has had its first. Identical
    submissions are run once. A part is skipped if the submission has no files for it.

    Args:
        seeds_before: returns the seeds of earlier gradings; see `Store.seeds_before`. A run keeps its earlier seed,
            even if the student has been renamed.
    """
    seen: set[str] = set()
    for submission in submissions:
        if submission.digest in seen:
            continue
        seen.add(submission.digest)
        name = safe_name(submission.original or submission.name)
        there = {path.partition("/")[0] for path in submission.files}
        before = {part: seeds_before(submission, part) for part in rules.parts if there.issuperset(packages_of(part))}
        test_rules = [rule for rule in rules.tests if rule.part in before]
        for run in range(max((rule.runs for rule in test_rules), default=0)):
            for rule in test_rules:
                if run < rule.runs:
                    seed = before[rule.part].get((rule.test, run), seeds.seed(name, rule.test, run))
                    yield Job(submission.digest, rule.part, rule.test, run, seed)
