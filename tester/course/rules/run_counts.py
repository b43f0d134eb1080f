"""How many runs a test gets: a number, or what a table of tuned runs has for it.

    tests/mutants --tester tune-runs--> tuned-1.toml, beside this file <-- runs = "tuned-1" in course.toml

The numbers of a released table never change, because grades depend on them. New numbers get a new name.
"""

from __future__ import annotations

import functools
from pathlib import Path

from msgspec import Struct

from tester.base import stored_files

__all__ = ["DEFAULT_RUNS", "TunedPart", "TunedTest", "run_count", "table_names", "tuned_table"]

DEFAULT_RUNS = 20
"""The runs of a test for which nothing else is set."""


class TunedTest(Struct, frozen=True, array_like=True):
    """A test's number of runs, and the CPU time of one of them on the sandboxed reference."""

    runs: int
    cpu_s: float


class TunedPart(Struct, frozen=True):
    """The runs of a part's tests, and what they catch of the mutants that were held out from the tuning.

    Attributes:
        mutants: how many were held out.
        caught: how many of them fail one of the tuned runs.
        caught_by_equal_runs: pairs of a number of runs, and how many fail if every test has that number.
    """

    tests: dict[str, TunedTest]
    mutants: int
    caught: int
    caught_by_equal_runs: list[tuple[int, int]]

    def caught_by(self, runs: int) -> int:
        """How many of the mutants are known to fail if every test has so many runs."""
        return max((caught for count, caught in self.caught_by_equal_runs if count <= runs), default=0)


@functools.cache
def table_names() -> list[str]:
    """The names that `runs` may have in course.toml."""
    return sorted(path.stem for path in Path(__file__).parent.glob("tuned-*.toml"))


@functools.cache
def tuned_table(name: str) -> dict[str, TunedPart]:
    """Part -> its entry in the table of that name."""
    return stored_files.load(Path(__file__).with_name(f"{name}.toml"), dict[str, TunedPart])


def run_count(setting: int | str, part: str, test: str, policy: str) -> int:
    """The runs of a test whose `runs` is `setting`.

    A table is tuned to find one failing run, which is all that the policy `all` asks. The other policies measure a
    share, and few runs would change their meaning: with 3 runs, a threshold of 0.9 forgives no failure.
    """
    if isinstance(setting, int):
        return setting
    tuned = tuned_table(setting).get(part)
    return tuned.tests[test].runs if policy == "all" and tuned and test in tuned.tests else DEFAULT_RUNS
