"""How many mutants does each setting of `runs` catch? `python -m benchmarks.run_counts [PART …]`.

It takes a fixed half of the mutants, and seeds that the tests were not developed with. Mutants that are marked
`survives` are left out. Without arguments, it measures parts 2A to 4B, for the table in docs/teaching/course.md.
"""

from __future__ import annotations

import hashlib
import sys
from collections.abc import Sequence
from pathlib import Path

from rich.console import Console

from tester.clusters.run import Options
from tester.course.rules.grading_options import graded_here
from tester.course.rules.run_counts import FULL_RUNS, run_count
from tester.engine.interrupts import STOPPED
from tester.instructor import mutants
from tester.instructor.mutants import Mutant
from tester.parts import ELECTIVE, PARTS
from tests.tools.matrix.kept_results import Known, Results
from tests.tools.matrix.mutant_result import MutantResult
from tests.tools.matrix.planned_runs import PlannedRuns, key_of, keys_of_tests
from tests.tools.matrix.run_missing import run_missing
from tests.tools.mutants import RESULTS, chosen_mutants, describe_catch

ROOT = Path(__file__).parents[1]
SETTINGS = (3, None, 5, FULL_RUNS)
"""Values of `runs`, of which None is the default."""
SEEDS = range(1001, 1001 + FULL_RUNS)
WORKERS = 2


def is_sampled(mutant: Mutant) -> bool:
    """Whether the mutant is in the half that is measured. It stays in its half when other mutants are added."""
    return hashlib.sha256(mutant.name.encode()).digest()[0] % 2 == 1


def plan_of(mutant: Mutant, setting: int | None, known: Known) -> PlannedRuns[Mutant]:
    """Plans the runs that a grading with this `setting` would make, up to the first failure."""
    counts = {test.name: run_count(setting, mutant.part, test.name, "all") for test in graded_here(mutant.part)}
    runs = [(test, seed) for number, seed in enumerate(SEEDS) for test, count in counts.items() if number < count]
    # One failure settles the question, so begin with the runs that are known to fail, and then with their tests.
    failed_runs = {run for run, result in known.items() if result.verdict}
    failed_tests = {test for test, _ in failed_runs}
    runs.sort(key=lambda run: (run not in failed_runs, run[0] not in failed_tests))
    return PlannedRuns(mutant, {mutant.part: runs}, FULL_RUNS, full=False)


def count_caught(sample: Sequence[Mutant], setting: int | None, results: Results) -> int:
    plans = [plan_of(mutant, setting, results.known((mutant.name, Options.schedule))) for mutant in sample]
    if not run_missing(Console(stderr=True), ROOT, results, plans, WORKERS, describe=describe_catch):
        sys.exit(STOPPED)
    return sum(MutantResult.of(plan, results.known(plan.subject)).catch is not None for plan in plans)


def main() -> None:
    parts = sys.argv[1:] or [part for part in PARTS if part not in ELECTIVE]
    chosen = chosen_mutants(ROOT / mutants.FOLDER, [], parts)
    sample = [mutant for mutant in chosen if is_sampled(mutant) and not mutant.survives]
    keys = {(mutant.name, Options.schedule): key_of(mutant, ROOT) for mutant in sample}
    results = Results(RESULTS, keys, tests=keys_of_tests())
    caught = {setting: count_caught(sample, setting, results) for setting in SETTINGS}
    for setting, count in caught.items():
        print(f"runs = {setting or 'the default'}: {count} of {len(sample)} mutants")


if __name__ == "__main__":
    main()
