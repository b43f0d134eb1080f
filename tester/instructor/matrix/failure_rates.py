"""Chooses the runs that measure how often each test fails on a mutant.

All tests run under seed 1, then under seed 2, and so on, up to the first seed under which a test fails. Only a test
that has failed runs under further seeds, to measure its failure rate. Most mutants are easy to catch, so they need few
runs. In this example, "." is a pass and "x" is a failure:

    seed     1   2   3   4   5 …
    test_a   .   .
    test_b   .   x   .   x   .  …
    test_c   .   .
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from tester.instructor.matrix.kept_results import Known
from tester.instructor.matrix.planned_runs import Group, PlannedRuns
from tester.instructor.mutants import Mutant

__all__ = ["Rate", "RateRuns"]

_FAILURES, _MOST_REPEATS = 3, 7
"""A test that has failed is repeated until it has `_FAILURES` failures, but at most `_MOST_REPEATS` times."""
_EASY_RUNS = 4
"""If a test fails `_FAILURES` times within this many seeds, the mutant is easy, and its other tests are skipped."""


class Rate(NamedTuple):
    failed: int
    passed: int


class RateRuns(PlannedRuns[Mutant]):
    """The runs that measure a mutant's failure rates. Each run is chosen from the results of the earlier ones."""

    def missing(self, known: Known) -> list[Group]:
        """Returns the runs that may still be needed. This is an upper bound: a result may make later runs needless."""
        is_complete = all(run in known for run in self._chosen(lambda: known))
        return [[] if is_complete else [run for run in self.groups[self.planted.part] if run not in known]]

    def to_make(self, known: Callable[[], Known]) -> Iterator[tuple[str, str, int]]:
        return ((self.planted.part, *run) for run in self._chosen(known) if run not in known())

    def rates(self, known: Known) -> dict[str, Rate]:
        """Returns the failure rate of each test that catches the mutant.

        Only the runs that this plan chooses count, even if `known` has further results.
        """
        verdicts: dict[str, list[bool]] = {}
        for test, seed in self._chosen(lambda: known):
            verdicts.setdefault(test, []).append(bool(known[test, seed].verdict))
        return {test: Rate(sum(fails), len(fails) - sum(fails)) for test, fails in verdicts.items() if any(fails)}

    def _chosen(self, known: Callable[[], Known]) -> Iterator[tuple[str, int]]:
        last_seed = self.runs
        for test, first in self.groups[self.planted.part]:
            if first > last_seed:
                return
            failed = 0
            for seed in range(first, min(first + _MOST_REPEATS, self.runs) + 1):
                yield test, seed
                if known()[test, seed].verdict:
                    failed += 1
                if failed in (0, _FAILURES):
                    break
            if failed and seed <= _EASY_RUNS:
                return
            if failed:
                last_seed = first
