"""Shows how far a grading is: bars on a terminal; in a log a line now and then, and one for each submission."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Self

from rich.console import Console
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeElapsedColumn, TimeRemainingColumn

from tester.course.grade.commands import say, warn
from tester.course.grade.course_rules import Course
from tester.course.grade.grades_database import Store
from tester.course.grade.jobs_and_outcomes import Job, Outcome, Status
from tester.course.grade.run_jobs import do_jobs
from tester.course.grade.worker_pool import Pool
from tester.engine.waiting.changing_text import ChangingText
from tester.engine.waiting.line_pace import LinePace
from tester.engine.waiting.run_times import RunTimes
from tester.engine.waiting.time_left import TimeLeft, announced

__all__ = ["GradingProgress", "RunProgress", "announce", "do_with_progress"]


def announce(err: Console, jobs: Sequence[Job], workers: int, times: RunTimes) -> None:
    """Says how long `jobs` will take, if earlier runs predict a long time."""
    tests = Counter(job.test for job in jobs)
    known, must_pass = times.known(tests)
    line = announced(len(jobs), TimeLeft(tests, workers, known).seconds, must_pass=must_pass)
    if line:
        say(err, line)


class RunProgress:
    """Shows how many runs have ended, and on how many solutions all of them. Any thread may call its methods.

    Args:
        runs, solutions: how many there are.
        kind: what the solutions are called, for example `submissions`.
        time_left: what knows how long the runs still take; None: that is reckoned from their number alone.
    """

    def __init__(
        self, err: Console, *, runs: int, solutions: int, kind: str, time_left: TimeLeft | None = None
    ) -> None:
        self._err = err
        self._ended, self._solutions, self._kind = 0, solutions, kind
        self._runs_ended, self._all_runs, self._pace = 0, runs, LinePace()
        self._time_left = time_left
        columns = [TextColumn("{task.description}"), BarColumn(), MofNCompleteColumn(), TimeElapsedColumn()]
        if time_left is None:
            columns += [TextColumn("elapsed,"), TimeRemainingColumn(), TextColumn("left")]
        else:
            columns += [ChangingText(lambda: f"elapsed{time_left}")]
        self._bars = Progress(*columns, console=err, transient=True, disable=not err.is_terminal)
        self._runs_bar = self._bars.add_task("runs", total=runs)
        self._solutions_bar = self._bars.add_task(kind, total=solutions)

    def run_ended(self, name: str) -> None:
        """A run on the solution `name` has ended."""
        self._runs_ended += 1
        self._bars.update(self._runs_bar, advance=1, description=name)
        if self._bars.disable and self._pace.is_due():
            text = f"{self._runs_ended} of {self._all_runs} runs{self._time_left or ''}"
            say(self._err, text)

    def skip(self, runs: int) -> None:
        """So many runs need not be made."""
        self._all_runs -= runs
        self._bars.update(self._runs_bar, advance=runs)

    def solution_ended(self, name: str, result: str) -> None:
        """All runs on the solution `name` have ended, with this result."""
        self._ended += 1
        self._bars.update(self._solutions_bar, advance=1)
        if self._bars.disable:
            say(self._err, f"[{self._ended}/{self._solutions}] {name}: {result}")

    def note(self, text: str) -> None:
        """Adds `text` to the description of the solutions' bar."""
        self._bars.update(self._solutions_bar, description=f"{self._kind}, {text}")

    def __enter__(self) -> Self:
        self._bars.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._bars.live.stop()


class GradingProgress(RunProgress):
    """Follows a grading by its outcomes.

    Args:
        names: digest -> the names of the submissions that have it.
        left: the jobs to be done.
        workers: how many of them go on at the same time.
        times: what earlier runs took. It learns from these.
    """

    def __init__(
        self,
        err: Console,
        names: Mapping[str, list[str]],
        left: Iterable[Job],
        *,
        workers: int = 1,
        times: RunTimes | None = None,
    ) -> None:
        jobs = list(left)
        tests = Counter(job.test for job in jobs)
        self._names = names
        self._times = times
        self._left = Counter(job.digest for job in jobs)
        self._failed: Counter[str] = Counter()
        self._runs: Counter[str] = Counter()
        self._again = 0
        self._test_times = TimeLeft(tests, workers, {} if times is None else times.known(tests)[0])
        super().__init__(err, runs=len(jobs), solutions=len(self._left), kind="submissions", time_left=self._test_times)

    def outcome(self, outcome: Outcome) -> None:
        """One job is done."""
        digest = outcome.job.digest
        names = ", ".join(self._names[digest])
        self._runs[digest] += 1
        self._failed[digest] += outcome.status in (Status.FAILED, Status.HARNESS)
        self._test_times.ended(outcome.job.test, outcome.wall_s)
        if self._times is not None and outcome.wall_s:
            self._times.add(outcome.job.test, outcome.wall_s, passed=outcome.status is Status.PASSED)
        self.run_ended(self._names[digest][0])
        if outcome.status is Status.HARNESS:
            text = f"{names}, {outcome.job.test}, seed {outcome.job.seed}: {outcome.verdict}"
            warn(self._err, text)
        self._one_less(digest)

    def needless(self, job: Job) -> None:
        """A job is left out, since it cannot change the points."""
        self._test_times.skipped(job.test)
        self.skip(1)
        self._one_less(job.digest)

    def _one_less(self, digest: str) -> None:
        self._left[digest] -= 1
        if self._left[digest] == 0:
            failed = f"{self._failed[digest]} failed" if self._failed[digest] else "all passed"
            self.solution_ended(", ".join(self._names[digest]), f"{self._runs[digest]} runs, {failed}")

    def doubt(self, job: Job) -> None:
        """A job will be tried again."""
        self._again += 1
        self.note(f"{self._again} runs to be tried again")


def do_with_progress(
    err: Console,
    store: Store,
    pool: Pool,
    course: Course,
    names: Mapping[str, list[str]],
    jobs: Sequence[Job],
    times: RunTimes,
) -> None:
    """Does `jobs`, shows their progress, and keeps their times. `names` maps digests to the names of submissions."""
    try:
        with GradingProgress(err, names, jobs, workers=pool.size, times=times) as progress:
            do_jobs(
                store, jobs, pool, progress.outcome, progress.doubt, rules=course.tests, on_needless=progress.needless
            )
    finally:
        times.save()
