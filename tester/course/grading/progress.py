"""Shows the progress of a grading. If stderr is not a terminal, it also prints a line for each finished submission."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence

from rich.console import Console

from tester.course.commands import say, warn
from tester.course.grading.grades_database import Store
from tester.course.grading.jobs_and_outcomes import Job, Outcome
from tester.course.grading.passed_runs import PassedRuns
from tester.course.grading.run_jobs import do_jobs
from tester.course.grading.worker_pool import Pool
from tester.course.settings.course_rules import Rules
from tester.engine.progress_line import ProgressLine
from tester.engine.status import Status

_SAMPLE = 3
"""The remaining time is estimated only after this many submissions have been graded.

Before that, nothing shows how many runs will be left out. For example, a part that a student has not begun takes almost
no time.
"""


def say_reused(err: Console, reused: int, count: int) -> None:
    if reused:
        say(
            err,
            f"{reused} of {count} runs are reused, because they have passed with the same code; --fresh repeats them",
        )


class GradingProgress:
    """Runs the jobs of a grading, all at once or in batches, and shows the overall progress.

    Args:
        names: the names of the submissions, by digest. Identical submissions share a digest.
        jobs: the jobs of all batches together.
    """

    def __init__(self, err: Console, names: Mapping[str, list[str]], jobs: Sequence[Job]) -> None:
        self._err, self._names = err, names
        self._left = Counter(job.digest for job in jobs)
        self._runs: Counter[str] = Counter()
        self._failed: Counter[str] = Counter()
        self._ended, self._total, self._finished_submissions, self._doubts = 0, len(jobs), 0, 0
        self._planned = len(jobs)
        self._line = ProgressLine(err, f"0 of {len(jobs)} runs")

    def do(
        self,
        store: Store,
        jobs: Sequence[Job],
        pool: Pool,
        rules: Rules,
        passed: PassedRuns | None = None,
        *,
        is_own_code: bool = False,
        explains: bool = True,
    ) -> None:
        """Runs `jobs`, and adds their outcomes to `passed`. For the keyword arguments, see `do_jobs`."""

        def ended(outcome: Outcome) -> None:
            if passed is not None:
                passed.add(outcome)
            self.outcome(outcome)

        with self._line:
            do_jobs(
                store,
                jobs,
                pool,
                ended,
                self.doubt,
                rules=rules.tests,
                on_needless=self.needless,
                is_own_code=is_own_code,
                explains=explains,
            )

    def outcome(self, outcome: Outcome) -> None:
        job = outcome.job
        self._ended += 1
        self._runs[job.digest] += 1
        if outcome.status in (Status.FAILED, Status.HARNESS):
            self._failed[job.digest] += 1
        if outcome.status is Status.HARNESS:
            warn(self._err, f"{', '.join(self._names[job.digest])}, {job.test}, seed {job.seed}: {outcome.verdict}")
        self._count_down(job.digest)

    def needless(self, job: Job) -> None:
        """Counts a job that is left out, since it cannot change the points."""
        self._total -= 1
        self._count_down(job.digest)

    def doubt(self, job: Job) -> None:
        """Counts a job that will be tried again."""
        self._doubts += 1
        self._show()

    def _count_down(self, digest: str) -> None:
        self._left[digest] -= 1
        if self._left[digest] == 0:
            self._finished_submissions += 1
            if not self._err.is_terminal:
                place, names = f"{self._finished_submissions}/{len(self._left)}", ", ".join(self._names[digest])
                failed = f"{self._failed[digest]} failed" if self._failed[digest] else "all passed"
                say(self._err, f"[{place}] {names}: {self._runs[digest]} runs, {failed}")
        self._show()

    def _show(self) -> None:
        text = f"{self._ended} of {self._total} runs"
        if self._doubts:
            text += f" ({self._doubts} tried twice)"
        if len(self._left) > 1:
            text += f", {self._finished_submissions} of {len(self._left)} submissions"
        # Runs that were left out count as done, because a similar share of the remaining runs will be left out too.
        done = self._planned - self._left.total()
        self._line.update(text, done, self._planned, may_end_early=self._finished_submissions < _SAMPLE)
