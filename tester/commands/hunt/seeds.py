"""The default strategy of a hunt: runs tests under new seeds, mostly storms.

Storms get three quarters of the work, and the other tests get the rest. Within each group all tests get the same amount
of work, so a cheap test runs more often. Run k of a test has seed S + k, as with `pytest --runs`. After its first run,
a plain test of a user's own servers also gets the jitter that a storm has; see `Plan.spreads_delays`.

In parts 4A, 5 and 6, running an ordinary test for the first time finds more bugs per second than one more storm. So at
the start, a storm lends most of its turns to the other tests of its part (a to f below). When such a test's own turn
comes, the storm runs in its place:

    without lending    STORM a b STORM c STORM d STORM e f STORM a b
    with lending       a b c STORM d e f STORM STORM STORM STORM a b

Lending changes only the order. A long hunt makes the same runs, and other parts keep their share.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from tester.clusters.run import Plan
from tester.commands.hunt.trials import USUAL_COST, Target, Trial, TrialResult

_STORM_SHARE = 3
"""Storms get this many times as much work as all other tests together."""

_HEAD_START = {"4A": 1} | dict.fromkeys(("5A", "5B", "5C", "6A", "6B"), 20_000)
"""Maps a part to the amount of work that its ordinary tests do before its first storm. Only these parts lend turns.

The storm of 4A is as short as most tests of 4A. The storm of 4B is shorter than most, so it lends no turns.
"""
_EARLY_TEST_SHARE = 2
"""After the head start, ordinary tests get this many times as much work as the storm, until each has run once."""


@dataclass
class _Account:
    is_stormy: bool
    runs: int = 0
    cost: int = 0
    has_own_servers: bool = False
    lender: Target | None = None
    """The storm that has lent this test a turn. `cost` counts as the storm's work until this test's own turn comes."""


class Seeds:
    """Chooses runs of `targets`, with seeds that count up from `seed`. The choices depend only on earlier results."""

    def __init__(self, targets: Sequence[Target], seed: int) -> None:
        self._seed = seed
        # Only a run shows whether a test is a storm. Until then its name is the best guess.
        self._accounts = {target: _Account("storm" in target.name.rpartition("::")[2]) for target in _in_turns(targets)}

    def next(self) -> Trial | None:
        """Returns the next run, or None if no target is left."""
        if not self._accounts:
            return None
        while self._accounts[target := self._due()].lender:
            self._accounts[target].lender = None
        if borrower := self._borrower(target):
            self._accounts[borrower].lender = target
            target = borrower
        account = self._accounts[target]
        account.runs += 1
        account.cost += USUAL_COST
        # A storm spreads its delays by itself, so its seed is enough to replay it.
        plan = Plan(spreads_delays=account.has_own_servers and not account.is_stormy)
        return Trial(target, self._seed + account.runs - 1, plan)

    def learn(self, trial: Trial, result: TrialResult) -> None:
        """Records the actual cost of a run that has passed, and what kind of test it belongs to."""
        account = self._accounts[trial.target]
        account.is_stormy = result.is_stormy
        account.has_own_servers = result.project is not None and not trial.target.part
        account.cost += result.cost - USUAL_COST

    def leave_out(self, target: Target) -> None:
        del self._accounts[target]

    def _due(self) -> Target:
        work: Counter[Target] = Counter()
        for target, account in self._accounts.items():
            work[account.lender or target] += account.cost
        storms = [test for test, account in self._accounts.items() if account.is_stormy]
        others = [test for test, account in self._accounts.items() if not account.is_stormy]
        is_a_storms_turn = sum(work[test] for test in storms) <= _STORM_SHARE * sum(work[test] for test in others)
        is_a_storms_turn |= not others or any(not self._accounts[test].runs for test in storms)
        return min(storms if storms and is_a_storms_turn else others, key=work.__getitem__)

    def _borrower(self, due: Target) -> Target | None:
        """Returns the test that borrows the turn of `due`, or None if `due` takes the turn itself."""
        if not (due.part in _HEAD_START and self._accounts[due].is_stormy):
            return None
        tests = {
            test: account for test, account in self._accounts.items() if test.part == due.part and not account.is_stormy
        }
        allowed = _HEAD_START[due.part] + _EARLY_TEST_SHARE * self._accounts[due].cost
        if sum(account.cost for account in tests.values()) >= allowed:
            return None
        return next((test for test, account in tests.items() if not account.runs), None)


def _in_turns(targets: Sequence[Target]) -> list[Target]:
    """Sorts storms first, then each part's first test, each part's second test, and so on.

    The first tests of a part are its cheapest.
    """
    seen: Counter[str] = Counter()
    places = {}
    for target in targets:
        seen[target.part] += 1
        places[target] = 0 if "storm" in target.name.rpartition("::")[2] else seen[target.part]
    return sorted(targets, key=places.__getitem__)
