"""How many mutants does a storm detect for its CPU time? `python -m benchmarks.storm_yield [--mutants N] [TEST …]`.

Each test runs alone on a random sample of its part's mutants, with other seeds for each mutant. Scripted tests catch
nearly all of these mutants anyway, so here they stand for the mistakes that no script aims at. The first table shows
how many of them a number of runs detects. The second compares storms of different lengths. The runs are made in
process, where starting a server costs less than in the sandbox.
"""

import argparse
import random
import statistics
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.storm_yield_worker import LENGTHS, length_of
from tester.course.grading.jobs_and_outcomes import Job, Task
from tester.course.grading.worker_pool import LocalPool, Worker
from tester.engine.graded import graded_test, graded_tests
from tester.engine.pool import Lost
from tester.instructor.samples import mutants
from tester.instructor.samples.mutants import Mutant
from tester.parts import ELECTIVE, PARTS
from tests.tools.matrix.run_missing import LIMITS, files_of
from tests.tools.mutants import chosen_mutants

ROOT = Path(__file__).parents[1]
RUN_COUNTS = (1, 2, 4, 8, 12, 20)

_ENOUGH_DETECTIONS = 3
"""A mutant's runs end after this many detections, so that the easy mutants do not decide between the lengths."""


@dataclass(frozen=True)
class Subject:
    """A test, the mutant that it runs on, and the seed of its first run."""

    test: str
    mutant: Mutant
    first_seed: int


@dataclass(frozen=True)
class Trial:
    """One run of a subject. Its `number` counts from 1."""

    subject: Subject
    number: int
    length: int
    is_detected: bool
    cpu_s: float


def sample(tests: Sequence[str], size: int, seed: int) -> list[Subject]:
    """Draws `size` mutants for each test."""
    draws, subjects = random.Random(seed), []
    for test in tests:
        of_part = chosen_mutants(ROOT / mutants.FOLDER, [], [graded_test(test).part])
        chosen = draws.sample([mutant for mutant in of_part if not mutant.survives], size)
        subjects += [Subject(test, mutant, draws.randrange(10_000, 1_000_000)) for mutant in chosen]
    return subjects


def trials_of(worker: Worker, subject: Subject) -> list[Trial]:
    files, digest = files_of(subject.mutant, ROOT), subject.mutant.fingerprint(ROOT)
    trials: list[Trial] = []
    for number in range(1, max(RUN_COUNTS) + 1):
        seed = subject.first_seed + number - 1
        result = worker.do(Task(Job(digest, subject.mutant.part, subject.test, 0, seed), files, explain=False))
        if isinstance(result, Lost) or result.fault:
            raise SystemExit(f"{subject.test} with seed {seed} gave no verdict on {subject.mutant.name}: {result}")
        trials.append(Trial(subject, number, length_of(seed), result.verdict is not None, result.cpu_s))
        if sum(trial.is_detected for trial in trials) == _ENOUGH_DETECTIONS:
            break
    return trials


def detected_within(runs: int, trials: Sequence[Trial]) -> int:
    """Counts the mutants that one of their first `runs` runs detects."""
    detections = [trial.subject for trial in trials if trial.is_detected and trial.number <= runs]
    return len({(subject.test, subject.mutant.name) for subject in detections})


def passing_cost(trials: Sequence[Trial]) -> float:
    """Returns the mean CPU seconds of a passing run, which is what a correct submission pays."""
    return statistics.fmean([trial.cpu_s for trial in trials if not trial.is_detected] or [float("nan")])


def detections_a_minute(trials: Sequence[Trial]) -> float:
    return 60 * statistics.fmean(trial.is_detected for trial in trials) / passing_cost(trials)


def print_tables(by_test: dict[str, list[Trial]]) -> None:
    rows = by_test | {"all": [*trials for trials in by_test.values()]}
    print(f"{'mutants detected by so many runs':34}", *(f"{runs:4}" for runs in RUN_COUNTS), " CPU seconds a run")
    for test, trials in rows.items():
        counts = (f"{detected_within(runs, trials):4}" for runs in RUN_COUNTS)
        print(f"{test:34}", *counts, f"{passing_cost(trials):5.2f}")

    storms = {test: trials for test, trials in by_test.items() if test.endswith("_storm")}
    if storms:
        print(f"\n{'detections a CPU minute, by steps':34}", *(f"{length:4}" for length in LENGTHS))
        for test, trials in (storms | {"all": [*trials for trials in storms.values()]}).items():
            by_length = ([trial for trial in trials if trial.length == length] for length in LENGTHS)
            print(f"{test:34}", *(f"{detections_a_minute(each):4.0f}" for each in by_length))


def main() -> None:
    parts = [part for part in PARTS if part not in ELECTIVE]
    storms = [test.name for part in parts for test in graded_tests(part) if test.name.endswith("_storm")]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tests", nargs="*", metavar="TEST", default=["test_many_elections", *storms])
    parser.add_argument("--mutants", type=int, default=20, help="the number of mutants for each test")
    parser.add_argument("--seed", type=int, default=1, help="the seed that draws the mutants and their seeds")
    parser.add_argument("--workers", type=int, default=2, help="the number of runs that are made at a time")
    given = parser.parse_args()

    by_test: dict[str, list[Trial]] = {test: [] for test in given.tests}
    with (
        TemporaryDirectory() as folder,
        LocalPool(given.workers, Path(folder, "work"), limits=LIMITS, program="benchmarks.storm_yield_worker") as pool,
    ):
        for subject, trials in pool.each(sample(given.tests, given.mutants, given.seed), trials_of):
            by_test[subject.test] += trials
            print(subject.test, subject.mutant.name, "".join(".F"[trial.is_detected] for trial in trials), flush=True)
    print()
    print_tables(by_test)


if __name__ == "__main__":
    main()
