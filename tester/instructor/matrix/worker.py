"""A worker process for solutions of our own: python -P -m tester.instructor.matrix.worker FD FOLDER.

It answers the same questions as `tester.course.grade.worker`. But servers are threads of this process, without a
sandbox: the code can be trusted, and a run takes less CPU time.
"""

from __future__ import annotations

import sys
from pathlib import Path

from tester.clusters.run import Options, Run
from tester.course.grade.worker import run_worker
from tester.course.grade.worker_messages import Task
from tester.engine import interrupts
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.engine.result import Result

__all__ = ["CPU_LIMIT_S"]

CPU_LIMIT_S = 120.0
"""The CPU time that one run may take: a mutant may loop forever."""


def _answer(task: Task, solution: Path) -> Result:
    options = Options(solution=solution, schedule=task.schedule)
    limits = interrupts.limits(cpu_s=CPU_LIMIT_S)
    with attempt(graded_test(task.job.test), Run(task.job.seed, options), during=limits) as made:
        return Result.of(made)


if __name__ == "__main__":
    run_worker(sys.argv[1:], _answer)
