"""How long does a hunt take to find a mutant? `python -m benchmarks.hunting [--hunts 4] [--seconds 10] MUTANT …`.

Each mutant is hunted in the storm of its part, several times, from seeds that lie far apart. A hunt that finds nothing
still counts with its CPU time.
Each of `STRATEGIES` is compared with plain seeds; add a new one there. A folder of a solution is named as `2B=DIR`.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import typer

from tester.clusters.run import Options
from tester.engine.graded import graded_tests
from tester.instructor import mutants
from tester.tools.hunt.placements import Placements
from tester.tools.hunt.search import Strategy, hunt_graded
from tester.tools.hunt.seeds import Seeds
from tester.tools.hunt.trials import Target

ROOT = Path(__file__).parent.parent

STRATEGIES: dict[str, Callable[[Sequence[Target], int], Strategy]] = {
    "seeds": Seeds,
    "exhaustive": lambda targets, seed: Placements(targets, seed, 2),
}
"""The first is the one that the others are compared with."""


class Tally(NamedTuple):
    """The hunts of one strategy for one mutant."""

    found: int
    cpu_s: float


def rate_ratio(pairs: Sequence[tuple[Tally, Tally]]) -> tuple[float, float, float]:
    """How many times as fast the first of each pair finds its mutant, and the ends of the 95 % interval.

    This is the estimator of Mantel and Haenszel, with the variance of Greenland and Robins.
    """
    above = sum(new.found * old.cpu_s / (new.cpu_s + old.cpu_s) for new, old in pairs)
    below = sum(old.found * new.cpu_s / (new.cpu_s + old.cpu_s) for new, old in pairs)
    if not above or not below:
        return math.nan, 0, math.inf
    spread = sum((new.found + old.found) * new.cpu_s * old.cpu_s / (new.cpu_s + old.cpu_s) ** 2 for new, old in pairs)
    factor = math.exp(1.96 * math.sqrt(spread / (above * below)))
    return above / below, above / below / factor, above / below * factor


def measure(name: str, folder: Path, seeds: Sequence[int], seconds: float) -> dict[str, Tally]:
    """Hunts for one mutant with each strategy in turns, so that all meet the same load on the machine."""
    part, _, path = name.rpartition("=")
    solution = Path(path)
    if not part:
        mutant = mutants.find(ROOT / mutants.FOLDER, name)
        part, solution = mutant.part, mutant.plant(ROOT, folder / name)
    storms = [test.name for test in graded_tests(part) if test.name.endswith("storm")]
    options = Options(solution=solution, covers=True)
    options.bundle()  # no hunt pays for compiling it
    tallies = dict.fromkeys(STRATEGIES, Tally(0, 0.0))
    for seed in seeds:
        for title, strategy in STRATEGIES.items():
            hunt = hunt_graded(storms, options, seconds=seconds, seed=seed, strategy=strategy)
            tallies[title] = Tally(tallies[title].found + bool(hunt.finding), tallies[title].cpu_s + hunt.cpu_s)
    return tallies


def main(names: list[str], hunts: int = 4, seconds: float = 10, seed: int = 1) -> None:
    rows = []
    with TemporaryDirectory() as folder:
        for number, name in enumerate(names):
            seeds = [seed + 10_000 * (number * hunts + hunt) for hunt in range(hunts)]
            rows.append(measure(name, Path(folder), seeds, seconds))
            told = (f"{title} {found} of {hunts} in {cpu_s:.1f} s" for title, (found, cpu_s) in rows[-1].items())
            print(f"{name}: {'; '.join(told)}", flush=True)
    first, *others = STRATEGIES
    for title in STRATEGIES:
        print(
            f"{title}: {sum(row[title].found for row in rows)} found in {sum(row[title].cpu_s for row in rows):.0f} s"
        )
    for title in others:
        ratio, low, high = rate_ratio([(row[title], row[first]) for row in rows])
        print(f"{title} finds {ratio:.2f} times as fast as {first} (95 %: {low:.2f} to {high:.2f})")


if __name__ == "__main__":
    typer.run(main)
