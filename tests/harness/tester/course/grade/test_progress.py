"""How far a grading is, in a log: a line now and then, with the time that is left."""

from __future__ import annotations

import io

import pytest
from rich.console import Console

from labrpc.base.verdict import ASSERTION
from tester.course.grade.jobs_and_outcomes import Job, Outcome, Status
from tester.course.grade.progress import GradingProgress, RunProgress, announce
from tester.engine.waiting.line_pace import LinePace
from tester.engine.waiting.run_times import RunTimes

JOBS = [Job("d", "2A", "test_a", run, seed=run) for run in range(4)]


@pytest.fixture
def log(monkeypatch) -> Console:
    """A console whose output is no terminal, with a line for each run."""
    monkeypatch.setattr(LinePace, "is_due", lambda _: True)
    return Console(file=io.StringIO(), width=200)


def lines(log: Console) -> list[str]:
    return log.file.getvalue().splitlines()  # type: ignore[attr-defined]


def test_a_grading_says_how_far_it_is_and_learns(log, tmp_path):
    times = RunTimes(tmp_path / "times.json", "graded", 1)
    with GradingProgress(log, {"d": ["ann"]}, JOBS, workers=1, times=times) as progress:
        for job in JOBS:
            progress.outcome(Outcome(job, Status.PASSED, wall_s=40.0))
    assert lines(log) == [
        "1 of 4 runs, about 2 min left",
        "2 of 4 runs, about 80 s left",
        "3 of 4 runs, about 40 s left",
        "4 of 4 runs",
        "[1/1] ann: 4 runs, all passed",
    ]
    times.save()
    announce(log, JOBS, 1, RunTimes(tmp_path / "times.json", "graded", 1))
    assert lines(log)[-1] == "4 runs will take about 3 min"


def test_what_was_lost_tells_nothing(log, tmp_path):
    times = RunTimes(tmp_path / "times.json", "graded", 1)
    with GradingProgress(log, {"d": ["ann"]}, JOBS[:1], times=times) as progress:
        progress.outcome(Outcome(JOBS[0], Status.HARNESS, verdict=ASSERTION.broken("the worker was lost")))
    times.save()
    assert not (tmp_path / "times.json").exists()


def test_runs_that_are_not_needed_do_not_count(log):
    with RunProgress(log, runs=10, solutions=1, kind="solutions") as progress:
        progress.run_ended("x")
        progress.skip(8)
        progress.run_ended("x")
    assert lines(log) == ["1 of 10 runs", "2 of 2 runs"]
