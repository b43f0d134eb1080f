"""Decides how many runs a test gets: the default, a fixed number, or the test's entry in a table of tuned run counts.

A course chooses the table tuned-1.toml, beside this file, with runs = "tuned-1" in course.toml. The numbers of a
released table never change, because grades depend on them.
"""

from __future__ import annotations

import functools
from pathlib import Path

from msgspec import Struct

from tester.base import stored_files

__all__ = ["DEFAULT_RUNS", "FULL_RUNS", "TunedPart", "TunedTest", "run_count", "table_names", "tuned_table"]

DEFAULT_RUNS = 4
"""The runs of a test if the course sets no number. A few runs catch nearly as many mutants as 20 do."""

FULL_RUNS = 20
"""The runs of a test that depends on chance or measures a pass rate. Up to version 0.7.0, every test had as many."""


class TunedTest(Struct, frozen=True, array_like=True):
    """A test's number of runs, and the CPU time that one run takes with the reference solution in the sandbox."""

    runs: int
    cpu_s: float


class TunedPart(Struct, frozen=True):
    tests: dict[str, TunedTest]


@functools.cache
def table_names() -> list[str]:
    """Returns the names of the tuned tables, which are valid values of `runs` in course.toml."""
    return sorted(path.stem for path in Path(__file__).parent.glob("tuned-*.toml"))


@functools.cache
def tuned_table(name: str) -> dict[str, TunedPart]:
    """Loads the tuned table `name`, as a dict by part."""
    return stored_files.load(Path(__file__).with_name(f"{name}.toml"), dict[str, TunedPart])


def run_count(setting: int | str | None, part: str, test: str, policy: str, default: int = DEFAULT_RUNS) -> int:
    """Returns a test's number of runs. `setting` is its `runs` in course.toml: a number, a table's name or None.

    A table and the `default` are meant to find one failing run, so they apply only under the policy `all`. The other
    policies measure a pass rate and get `FULL_RUNS`: with 3 runs, a threshold of 0.9 would forgive no failure.
    """
    if isinstance(setting, int):
        return setting
    if policy != "all":
        return FULL_RUNS
    if setting is None:
        return FULL_RUNS if _depends_on_chance(test) else default
    tuned = tuned_table(setting).get(part)
    return tuned.tests[test].runs if tuned and test in tuned.tests else FULL_RUNS


def _depends_on_chance(test: str) -> bool:
    """Whether further seeds of this test have found further bugs in real solutions."""
    return test.endswith("_storm") or test == "test_many_elections"
