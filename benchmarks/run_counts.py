"""How many mutants does each setting of `runs` catch? `python -m benchmarks.run_counts [PART …]`.

It takes the half of the mutants that `tester tune-runs` holds out, and seeds that the tests were not developed with.
The totals are for docs/teaching/course.md. The lines for each part replace those in tester/course/rules/tuned-1.toml,
from which `tester grade --dry-run` takes its figures.
"""

from __future__ import annotations

import sys

from rich.console import Console

from tester.course.rules.run_counts import run_count
from tester.instructor import mutants
from tester.instructor.matrix.tune_runs import COMPARED_RUNS, Campaign
from tester.parts import ELECTIVE, PARTS

TUNED = "tuned-1"
WORKERS = 2


def caught_with(setting: int | str | None, campaign: Campaign) -> set[str]:
    runs = {test: run_count(setting, part, test, "all") for part, tests in campaign.tests.items() for test in tests}
    return campaign.caught(runs)


def main() -> None:
    parts = sys.argv[1:] or PARTS
    known = mutants.load_all(mutants.checkout() / mutants.FOLDER)
    chosen = [mutant for mutant in known if mutant.part in parts and not mutant.survives]
    campaign = Campaign(Console(stderr=True), chosen, WORKERS)
    caught = {setting: caught_with(setting, campaign) for setting in (*COMPARED_RUNS, TUNED, None)}

    for part in campaign.tests:
        names = {mutant.name for mutant in campaign.held_out if mutant.part == part}
        by_equal_runs = [[count, len(names & caught[count])] for count in COMPARED_RUNS]
        print(f"[{part}]\nmutants = {len(names)}\ncaught = {len(names & caught[TUNED])}")
        print(f"caught_by_equal_runs = {by_equal_runs}\n")

    core = {mutant.name for mutant in campaign.held_out if mutant.part not in ELECTIVE}
    for setting, names in caught.items():
        print(f"runs = {setting or 'the default'}: {len(core & names)} of {len(core)} mutants of parts 2A to 4B")


if __name__ == "__main__":
    main()
