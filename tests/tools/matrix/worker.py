"""The worker process that runs tests on the project's own solutions: the mutants and the correct solutions.

It accepts the same tasks as `tester.course.grading.worker`, but runs servers as threads of this process, without a
sandbox. That takes less CPU time, and it is safe because these solutions are trusted.
"""

from __future__ import annotations

from pathlib import Path

from tester.clusters.run import Options
from tester.course.grading.jobs_and_outcomes import Task
from tester.course.grading.worker import run_worker
from tester.engine.attempt import execute
from tester.engine.result import Result
from tester.engine.run_spec import RunSpec

CPU_LIMIT_S = 120.0
"""The CPU time that one run may take: a mutant may loop forever."""


def answer(task: Task, solution: Path) -> Result:
    options = Options(solution=solution, schedule=task.schedule)
    with execute(RunSpec(task.job.test, task.job.seed, options, cpu_s=CPU_LIMIT_S)) as made:
        return Result.of(made)


if __name__ == "__main__":
    run_worker(answer)
