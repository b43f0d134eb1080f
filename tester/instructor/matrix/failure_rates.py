"""Chooses the runs that show how often each test fails on a mutant. Most mutants are easy, and get few runs.

             seed 1   2   3   4   5 …
test_a            .   .                   the search: all tests, up to the first seed that fails
test_b            .   x   .   x   .  …    a test that has failed is repeated, for its rate
test_c            .   .
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from tester.instructor.matrix.kept_results import Known
from tester.instructor.matrix.planned_runs import Group, PlannedRuns
from tester.instructor.mutants import Mutant

__all__ = ["Rate", "RateRuns"]

_FAILURES, _MOST_REPEATS = 3, 7
"""A test that has failed is repeated until it has failed so often, but no more than so many times."""
_EASY_RUNS = 4
"""If the failures take no more runs than this, the mutant is easy, and no other test need catch it."""


class Rate(NamedTuple):
    """How many runs of a test failed on a mutant, and how many passed."""

    failed: int
    passed: int


class RateRuns(PlannedRuns[Mutant]):
    """Those runs of a mutant's part that its rates need. Each depends on the results of those before it."""

    def missing(self, known: Known) -> list[Group]:
        """The runs that may still be needed."""
        is_complete = all(run in known for run in self._chosen(lambda: known))
        return [[] if is_complete else [run for run in self.groups[self.planted.part] if run not in known]]

    def to_make(self, known: Callable[[], Known]) -> Iterator[tuple[str, str, int]]:
        return ((self.planted.part, *run) for run in self._chosen(known) if run not in known())

    def rates(self, known: Known) -> dict[str, Rate]:
        """Test -> its rate, for the tests that catch the mutant. Runs that other commands made do not count."""
        verdicts: dict[str, list[bool]] = {}
        for test, seed in self._chosen(lambda: known):
            verdicts.setdefault(test, []).append(bool(known[test, seed].verdict))
        return {test: Rate(sum(its), len(its) - sum(its)) for test, its in verdicts.items() if any(its)}

    def _chosen(self, known: Callable[[], Known]) -> Iterator[tuple[str, int]]:
        last_seed = self.runs
        for test, first in self.groups[self.planted.part]:
            if first > last_seed:
                return
            failed = 0
            for seed in range(first, min(first + _MOST_REPEATS, self.runs) + 1):
                yield test, seed
                failed += bool(known()[test, seed].verdict)
                if failed in (0, _FAILURES):
                    break
            if failed and seed <= _EASY_RUNS:
                return
            if failed:
                last_seed = first
