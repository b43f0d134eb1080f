"""How many mutants does the default number of runs catch? `python -m benchmarks.run_counts [--seed N] [PART …]`.

It compares the default with at least 4 runs of each test, for docs/teaching/course.md. It also names the mutants that
only the further runs catch, with the test that catches each. If you give such tests more runs by default, measure again
with another seed. Mutants that are marked `survives` are left out.
"""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from rich.console import Console

from tester.clusters.run import Options
from tester.course.settings.grading_options import graded_here
from tester.course.settings.run_counts import FEW_RUNS, FULL_RUNS, run_count
from tester.engine.interrupts import STOPPED
from tester.instructor.samples import mutants
from tester.instructor.samples.mutants import Mutant
from tests.tools.matrix.kept_results import Known, Results
from tests.tools.matrix.mutant_result import MutantResult
from tests.tools.matrix.planned_runs import PlannedRuns, key_of, keys_of_tests
from tests.tools.matrix.run_missing import run_missing
from tests.tools.mutants import RESULTS, chosen_mutants, describe_catch

ROOT = Path(__file__).parents[1]
Setting = Callable[[int], int]
"""Returns a test's number of runs, given its default number."""

SETTINGS: Mapping[str, Setting] = {
    "the default": lambda default: default,
    f"at least {FEW_RUNS} runs of each test": lambda default: max(default, FEW_RUNS),
}
"""Each setting makes all runs of the one before it, so it only has to try the mutants that are left."""


def listed_catches() -> dict[str, str]:
    """Maps each mutant to the test that caught it when mutant_list.md was written."""
    page = Path(__file__).with_name("mutant_list.md").read_text(encoding="utf-8")
    return dict(re.findall(r"^\| `([\w-]+)`.* \| `(test_\w+)`", page, re.MULTILINE))


def plan_of(mutant: Mutant, setting: Setting, seed: int, likely: str | None, known: Known) -> PlannedRuns[Mutant]:
    """Plans the runs of a grading with this `setting`, whose seeds count up from `seed`, until the first failure."""
    counts = {test.name: setting(run_count(None, mutant.part, test.name, "all")) for test in graded_here(mutant.part)}
    runs = [(test, seed + number) for number in range(FULL_RUNS) for test, count in counts.items() if number < count]
    # One failure settles the question, so begin with the tests that have caught this mutant before.
    failed_tests = {likely, *(test for (test, _), result in known.items() if result.verdict)}
    runs.sort(key=lambda run: run[0] not in failed_tests)
    return PlannedRuns(mutant, {mutant.part: runs}, FULL_RUNS, full=False)


def measure(chosen: Sequence[Mutant], seed: int, workers: int) -> None:
    keys = {(mutant.name, Options.schedule): key_of(mutant, ROOT) for mutant in chosen}
    results, listed = Results(RESULTS, keys, tests=keys_of_tests()), listed_catches()
    left = chosen
    for number, (name, setting) in enumerate(SETTINGS.items()):
        plans = [
            plan_of(mutant, setting, seed, listed.get(mutant.name), results.known((mutant.name, Options.schedule)))
            for mutant in left
        ]
        if not run_missing(Console(stderr=True), ROOT, results, plans, workers, describe=describe_catch):
            sys.exit(STOPPED)
        found = [MutantResult.of(plan, results.known(plan.subject)) for plan in plans]
        left = [each.mutant for each in found if each.catch is None]
        print(f"{name}: {len(chosen) - len(left)} of {len(chosen)} mutants", flush=True)
        for each in found:
            if number and each.catch:
                trial = each.catch.trial
                print(f"  {each.mutant.name}, by run {trial.seed - seed + 1} of {trial.test}", flush=True)
    print(f"not caught: {', '.join(mutant.name for mutant in left) or 'none'}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help="measure only the mutants of these parts")
    parser.add_argument("--seed", type=int, default=3001, help="the seed of each test's first run")
    parser.add_argument("--workers", type=int, default=2, help="the number of runs that are made at a time")
    given = parser.parse_args()
    chosen = chosen_mutants(ROOT / mutants.FOLDER, [], given.parts)
    measure([mutant for mutant in chosen if not mutant.survives], given.seed, given.workers)


if __name__ == "__main__":
    main()
