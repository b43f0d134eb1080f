"""Divides a CPU budget among tests: each further run goes to the test that catches the most mistakes per second.

How many mistakes a run catches is estimated from the rates at which the tests fail on mutants. Only a few mutants are
hard to catch, and students will make other mistakes than those. To avoid overfitting, the estimate is smoothed twice:

- A measured failure rate is uncertain. So the model uses its whole posterior distribution, under Jeffreys' prior.
- The model assumes that there are unseen mistakes, each caught by only one test. It assumes that they are as hard to
  catch as the known mutants.
"""

from __future__ import annotations

import functools
import math
from collections import Counter
from collections.abc import Collection, Mapping, Sequence

from tester.instructor.matrix.failure_rates import Rate

__all__ = ["CatchModel", "allocate", "chance_to_pass"]

_UNSEEN = 0.5
"""The assumed fraction of all mistakes that are unseen, that is, unlike any mutant."""
_PRIOR_CATCHES = 0.5
"""A pseudocount that gives every test a share of the unseen mistakes, even if the test catches no mutant.

Beyond that, a test's share grows with the number of mutants that it catches in some runs but not in all.
"""


@functools.cache
def chance_to_pass(rate: Rate, runs: int) -> float:
    """Returns the probability that a test with the measured `rate` passes `runs` further runs.

    This is the beta-binomial probability of zero failures.
    """
    return math.prod((rate.passed + 0.5 + run) / (rate.passed + rate.failed + 1 + run) for run in range(runs))


class CatchModel:
    """Estimates what fraction of mistakes a further run of a test would catch.

    Args:
        mutants: one mapping for each mutant, from the tests that catch it to their failure rates. Empty mappings are
            ignored.
    """

    def __init__(self, tests: Collection[str], mutants: Sequence[Mapping[str, Rate]]) -> None:
        caught = [rates for rates in mutants if rates]
        self._count = max(1, len(caught))
        self._caught_by = {test: [rates for rates in caught if test in rates] for test in tests}
        self._best_rates = Counter(min(rates.values(), key=lambda rate: chance_to_pass(rate, 1)) for rates in caught)
        weights = {
            test: _PRIOR_CATCHES + sum(1 / len(rates) for rates in catches if rates[test].passed)
            for test, catches in self._caught_by.items()
        }
        self._shares = {test: weight / sum(weights.values()) for test, weight in weights.items()}

    def gain(self, test: str, runs: Mapping[str, int]) -> float:
        """Returns the extra fraction of all mistakes that one more run of `test` would catch.

        `runs` holds the number of runs that each test has so far.
        """

        def first_failure(rate: Rate) -> float:
            return chance_to_pass(rate, runs[test]) - chance_to_pass(rate, runs[test] + 1)

        seen = sum(
            first_failure(rates[test])
            * math.prod(chance_to_pass(rates[name], runs[name]) for name in rates if name != test)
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
    """Returns how often to run each test.

    Starts from the counts in `least`. Then it repeatedly adds the run that catches the most mistakes per CPU second,
    and stops when that run would exceed the budget.

    Args:
        cpu_s: the CPU time of one run of each test.
        most: the maximum number of runs of a test.
        share: the budget. 0.25 means a quarter of the time that `most` runs of each budgeted test would take.
        budgeted: the tests whose time counts against the budget. The other tests compete for runs in the same way, but
            their time is not charged.
    """
    runs = dict(least)
    left = sum(cpu_s[test] * (share * most - runs[test]) for test in budgeted)
    while candidates := [test for test in runs if runs[test] < most]:
        best = max(candidates, key=lambda test: model.gain(test, runs) / cpu_s[test])
        if best in budgeted:
            left -= cpu_s[best]
        if round(left, 6) < 0:
            break
        runs[best] += 1
    return runs
