"""The worker process of `benchmarks.storm_yield`. It gives each storm the length that its seed stands for."""

from pathlib import Path

from tester.clusters.storm import mix
from tester.course.grading.jobs_and_outcomes import Task
from tester.course.grading.worker import run_worker
from tester.engine.result import Result
from tests.tools.matrix.worker import answer

LENGTHS = mix.LENGTHS


def length_of(seed: int) -> int:
    """Returns a number of steps. Consecutive seeds take turns, so each length is as frequent as in a grading."""
    return LENGTHS[seed % len(LENGTHS)]


def _answer(task: Task, solution: Path) -> Result:
    length = length_of(task.job.seed)
    mix.LENGTHS = (length, length, length)
    return answer(task, solution)


if __name__ == "__main__":
    run_worker(_answer)
