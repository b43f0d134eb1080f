"""How far a grading is, in a log: a line now and then, and one for each submission."""

from __future__ import annotations

import io
import itertools
import re

from rich.console import Console

from tester.course.grading.jobs_and_outcomes import Job, Outcome
from tester.course.grading.progress import GradingProgress
from tester.engine import progress_line
from tester.engine.status import Status


def test_a_log_has_runs_and_submissions_without_the_runs_that_are_not_needed(monkeypatch):
    monkeypatch.setattr(progress_line, "monotonic", itertools.count(0, 60).__next__)
    jobs, log = [Job(digest, "2A", "test_a", run, seed=run) for digest in "ab" for run in range(2)], io.StringIO()
    progress = GradingProgress(Console(file=log), {"a": ["ann"], "b": ["bob", "cid"]}, jobs)

    progress.outcome(Outcome(jobs[0], Status.FAILED))
    progress.needless(jobs[1])
    progress.outcome(Outcome(jobs[2], Status.PASSED))
    progress.outcome(Outcome(jobs[3], Status.PASSED))

    assert log.getvalue().splitlines() == [
        "1 of 4 runs, 0 of 2 submissions",
        "[1/2] ann: 1 runs, 1 failed",
        "1 of 3 runs, 1 of 2 submissions",
        "2 of 3 runs, 1 of 2 submissions",
        "[2/2] bob, cid: 2 runs, all passed",
        "3 of 3 runs, 2 of 2 submissions",
    ]


def test_the_estimate_for_a_class_allows_for_the_runs_that_will_not_be_needed(monkeypatch):
    now, log = 0, io.StringIO()
    monkeypatch.setattr(progress_line, "monotonic", lambda: now)
    jobs = [Job(digest, "2A", "test_a", run, seed=run) for digest in "abcdef" for run in range(20)]
    progress = GradingProgress(Console(file=log), {digest: [digest] for digest in "abcdef"}, jobs)

    for job in jobs:  # each submission takes a minute, because it fails its first run
        if job.run == 0:
            now += 60
            progress.outcome(Outcome(job, Status.FAILED))
        else:
            progress.needless(job)

    assert re.findall(r"(\d) of 6 submissions, about (.*) left", log.getvalue()) == [
        ("3", "4 min"),
        ("4", "2 min"),
        ("5", "70 s"),
    ]
