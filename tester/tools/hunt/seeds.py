"""The strategy of a plain hunt: new seeds, mostly for storms.

Storms get three quarters of the work, and the other tests the rest. Within each of the two all tests get the same
amount, so a cheap test runs more often. Run k of a test has seed S + k, as with `pytest --runs`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from tester.tools.hunt.trials import USUAL_COST, Target, Trial, TrialResult

__all__ = ["Seeds"]

_STORM_SHARE = 3
"""Storms get so many times the work of all other tests."""


@dataclass
class _Account:
    is_stormy: bool
    runs: int = 0
    cost: int = 0


class Seeds:
    """Chooses runs of `targets`, from `seed` on. The same results lead to the same choices."""

    def __init__(self, targets: Sequence[Target], seed: int) -> None:
        self._seed = seed
        # Only a run shows whether a test is a storm. Until then its name is the best guess.
        self._accounts = {each: _Account("storm" in each.name.rpartition("::")[2]) for each in _in_turns(targets)}

    def next(self) -> Trial | None:
        """The next run; None if no target is left."""
        storms = [each for each, account in self._accounts.items() if account.is_stormy]
        others = [each for each, account in self._accounts.items() if not account.is_stormy]
        is_a_storms_turn = self._cost(storms) <= _STORM_SHARE * self._cost(others) or not others
        is_a_storms_turn |= any(not self._accounts[each].runs for each in storms)
        among = storms if storms and is_a_storms_turn else others
        if not among:
            return None
        target = min(among, key=lambda each: self._accounts[each].cost)
        account = self._accounts[target]
        account.runs += 1
        account.cost += USUAL_COST
        return Trial(target, self._seed + account.runs - 1)

    def learn(self, trial: Trial, result: TrialResult) -> None:
        """Takes note of a run that has passed."""
        account = self._accounts[trial.target]
        account.is_stormy = result.is_stormy
        account.cost += result.cost - USUAL_COST

    def leave_out(self, target: Target) -> None:
        """Chooses no more runs of `target`."""
        del self._accounts[target]

    def _cost(self, targets: Iterable[Target]) -> int:
        return sum(self._accounts[each].cost for each in targets)


def _in_turns(targets: Sequence[Target]) -> list[Target]:
    """Storms in the order of their parts. Then the first test of each part, the second, …: the first are cheapest."""
    seen: Counter[str] = Counter()
    places = {}
    for target in targets:
        seen[target.part] += 1
        places[target] = 0 if "storm" in target.name.rpartition("::")[2] else seen[target.part]
    return sorted(targets, key=places.__getitem__)
