"""Shares out CPU time among tests: each further run goes to the test where it catches most per second.

The model is a list of mistakes, each with the rates at which tests fail on it. Only a few mutants are hard to catch,
and the next mistake will not be one of them. So the estimates are smoothed in two ways:

- A measured rate is uncertain. It counts with its whole posterior distribution, under Jeffreys' prior.
- Every test is given unseen mistakes that only it catches. Their rates are those of all mutants together.
"""

from __future__ import annotations

import functools
import math
from collections import Counter
from collections.abc import Collection, Mapping, Sequence

from tester.instructor.matrix.failure_rates import Rate

__all__ = ["CatchModel", "allocate", "chance_to_pass"]

_UNSEEN = 0.5
"""The weight of the unseen mistakes. The mutants have the rest."""
_PRIOR_CATCHES = 0.5
"""Tests share the unseen mistakes by the mutants on which they are flaky. Each test is credited with so many more."""


@functools.cache
def chance_to_pass(rate: Rate, runs: int) -> float:
    """The probability that `runs` further runs all pass: the beta-binomial distribution at 0."""
    return math.prod((rate.passed + 0.5 + run) / (rate.passed + rate.failed + 1 + run) for run in range(runs))


class CatchModel:
    """Estimates what runs catch.

    Args:
        mutants: for each mutant, the rates of the tests that catch it. One without any is ignored.
    """

    def __init__(self, tests: Collection[str], mutants: Sequence[Mapping[str, Rate]]) -> None:
        caught = [rates for rates in mutants if rates]
        self._count = max(1, len(caught))
        self._caught_by = {test: [rates for rates in caught if test in rates] for test in tests}
        self._best_rates = Counter(min(rates.values(), key=lambda it: chance_to_pass(it, 1)) for rates in caught)
        weights = {
            test: _PRIOR_CATCHES + sum(1 / len(rates) for rates in its if rates[test].passed)
            for test, its in self._caught_by.items()
        }
        self._shares = {test: weight / sum(weights.values()) for test, weight in weights.items()}

    def gain(self, test: str, runs: Mapping[str, int]) -> float:
        """The share of all mistakes that one more run of `test` catches, and that `runs` miss."""

        def first_failure(rate: Rate) -> float:
            return chance_to_pass(rate, runs[test]) - chance_to_pass(rate, runs[test] + 1)

        seen = sum(
            first_failure(rates[test]) * math.prod(chance_to_pass(rates[it], runs[it]) for it in rates if it != test)
            for rates in self._caught_by[test]
        )
        unseen = self._shares[test] * sum(count * first_failure(rate) for rate, count in self._best_rates.items())
        return ((1 - _UNSEEN) * seen + _UNSEEN * unseen) / self._count


def allocate(
    model: CatchModel,
    cpu_s: Mapping[str, float],
    *,
    least: Mapping[str, int],
    most: int,
    share: float,
    budgeted: Collection[str],
) -> dict[str, int]:
    """Test -> its runs, from `least` to `most`. Runs are added until the best one exceeds the budget.

    Args:
        cpu_s: test -> the CPU time of one run.
        share: the budget, as a share of the time of `most` runs.
        budgeted: the tests that the budget is for. The others get every run that catches as much per second.
    """
    runs = dict(least)
    left = sum(cpu_s[test] * (share * most - runs[test]) for test in budgeted)
    while candidates := [test for test in runs if runs[test] < most]:
        best = max(candidates, key=lambda test: model.gain(test, runs) / cpu_s[test])
        left -= cpu_s[best] * (best in budgeted)
        if round(left, 6) < 0:
            break
        runs[best] += 1
    return runs
