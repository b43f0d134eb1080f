"""Finds out which of many items a failure needs, by delta debugging (Zeller and Hildebrandt, IEEE TSE 2002).

    all items --is_same_failure--> by kind --> samples --> by place --> halves, quarters, … --> one by one --> few items

The items form a hierarchy, and whole groups are tried before their parts. So if only two of a thousand items matter,
it takes a few dozen tries to find them.

Some runs are chaotic: when elections race, for example, any change leads to a completely different run. Leaving out one
item is then as likely to lose the failure as leaving out most items. So the search also tries keeping only random
samples of the items, the smallest samples first.

The search is deterministic: the same items and the same answers lead to the same result. The result is always a set of
items that has caused the failure. If the budget runs out, it is the smallest such set so far. Items must be hashable.
"""

from __future__ import annotations

import math
import random
import re
import time
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass

from labrpc.errors import UsageError

_FEW = 16
"""If there are at most this many groups, the search tries keeping each group alone."""

_MANY = 24
"""Random samples are drawn only from groups with at least this many items."""

_SHARES = (16, 8, 4, 2)
"""A sample contains about one item in 16, then one in 8, and so on."""

_SAMPLES = 12
_MORE_SAMPLES = 100
"""How many samples of each size are tried: `_SAMPLES` early in the search, and `_MORE_SAMPLES` when it is stuck."""


@dataclass(frozen=True)
class Budget:
    """How much a search may cost. It ends when either limit is reached.

    Attributes:
        seconds: the longest time, measured by `clock`.
        runs: the largest number of tries.
        clock: returns the current time in seconds. The default is this process's CPU time, which does not depend on how
            busy the machine is.
    """

    seconds: float = 60.0
    runs: int = 10_000
    clock: Callable[[], float] = time.process_time

    def __post_init__(self) -> None:
        if not self.seconds > 0:
            raise UsageError(f"a budget of {self.seconds:g} s is too small; give more than 0")
        if self.runs < 1:
            raise UsageError(f"a budget of {self.runs} runs is too small; give 1 or more")


def parse_budget(text: str) -> Budget:
    """Parses a budget as written on the command line: `60s`, `2m` (CPU time), or `200runs`, without a time limit.

    Raises:
        UsageError: `text` is none of these.
    """
    match = re.fullmatch(r"(\d+(?:\.\d+)?) ?(s|m|runs)?", text.strip())
    if match is None or (match[2] == "runs" and "." in match[1]):
        raise UsageError(f"cannot read the budget {text}; write it as 60s, 2m or 200runs")
    if match[2] == "runs":
        return Budget(seconds=math.inf, runs=int(match[1]))
    return Budget(seconds=float(match[1]) * (60 if match[2] == "m" else 1))


class _BudgetSpent(Exception):
    """The budget is used up."""


class Shrinker[T: Hashable]:
    """Searches for a minimal subset of `items` that still causes the same failure.

    Args:
        items: the items that may be left out, in the order in which they happened.
        is_same_failure: returns whether a run with only the given items fails in the same way. It must return True for
            the full set of items.
        levels: functions that group the items, from coarse to fine. Items with the same key are left out together.
        in_effect: called after a try that failed in the same way. Returns the items that had an effect in that try;
            the rest are dropped untested. By default, all items count as having an effect.
        expected_tries: how many tries the budget is likely to allow. The first round of sampling is sized to use at
            most a tenth of them.
        on_try: called after each try with the number of tries so far and the number of items that are left.
    """

    def __init__(
        self,
        items: Sequence[T],
        is_same_failure: Callable[[frozenset[T]], bool],
        *,
        levels: Sequence[Callable[[T], Hashable]] = (),
        in_effect: Callable[[], Iterable[T]] | None = None,
        budget: Budget | None = None,
        expected_tries: float = math.inf,
        on_try: Callable[[int, int], None] | None = None,
    ) -> None:
        if len(set(items)) != len(items):
            raise UsageError(f"the items to shrink must be distinct, but only {len(set(items))} of {len(items)} are")
        self.kept = list(items)
        """The smallest set so far that fails in the same way, in the order of the items."""
        self.runs = 0
        """The number of tries so far."""
        self.is_complete = False
        """Whether the search has finished within its budget. If so, no single item of `kept` can be left out."""
        self._is_same_failure = is_same_failure
        self._levels = levels
        self._in_effect = in_effect
        self._budget = budget or Budget()
        self._samples = int(min(_SAMPLES, expected_tries / 10 / len(_SHARES)))
        self._on_try = on_try
        self._random = random.Random(0)
        """Draws the samples. Its seed is fixed, so that the search is deterministic."""
        self._tried: set[frozenset[T]] = {frozenset(items)}
        self._deadline = self._budget.clock() + self._budget.seconds

    def shrink(self) -> list[T]:
        """Searches until it is finished or the budget is used up. Returns the items that the failure needs."""
        try:
            self._search()
            self.is_complete = True
        except _BudgetSpent:
            pass
        return self.kept

    def _search(self) -> None:
        self._keep_only([])
        has_sampled = False
        for level in self._levels:
            groups = self._groups(level)
            if len(groups) > _FEW and not has_sampled:
                has_sampled = True
                self._sample(self._samples)
                groups = self._groups(level)
            if len(groups) > 1:
                if len(groups) <= _FEW:
                    self._keep_one_of(groups)
                self._leave_out(groups)
        if not has_sampled:
            self._sample(self._samples)
        while True:
            while self._leave_out([[item] for item in self.kept]):
                pass
            if not self._sample(_MORE_SAMPLES):
                return

    def _groups(self, level: Callable[[T], Hashable]) -> list[list[T]]:
        groups: dict[Hashable, list[T]] = {}
        for item in self.kept:
            groups.setdefault(level(item), []).append(item)
        return list(groups.values())

    def _sample(self, samples: int) -> bool:
        """Tries replacing the largest top-level group with a random sample of its items. All other items stay.

        Tries up to `samples` samples of each size. Returns whether the failure remained with any sample.
        """
        progress = False
        shares = list(_SHARES)
        while shares:
            largest = max(self._groups(self._levels[0]) if self._levels else [self.kept], key=len, default=[])
            if len(largest) < _MANY:
                break
            share = shares.pop(0)
            for _ in range(samples):
                gone = {item for item in largest if self._random.randrange(share)}
                if self._keep_only([item for item in self.kept if item not in gone]):
                    progress = True
                    shares = list(_SHARES)
                    break
        return progress

    def _keep_one_of(self, groups: list[list[T]]) -> None:
        """Tries each group alone, the smallest first, until one of them causes the same failure."""
        for group in sorted(groups, key=len):
            if self._keep_only(group):
                return

    def _leave_out(self, units: list[list[T]]) -> bool:
        """Tries leaving out halves of `units`, then quarters, and so on down to single units.

        Returns whether the last pass, over single units, removed anything.
        """
        size = max(1, len(units) // 2)
        while True:
            progress = False
            end = len(units)
            while end > 0:  # from the end, since leaving out a late item changes less of the run
                start = max(0, end - size)
                gone = {item for unit in units[start:end] for item in unit}
                if self._keep_only([item for item in self.kept if item not in gone]):
                    progress = True
                    left = set(self.kept)
                    units = [rest for unit in units if (rest := [item for item in unit if item in left])]
                    end = min(start, len(units))
                else:
                    end = start
            if size == 1:
                return progress
            size = max(1, min(size // 2, len(units) // 2))

    def _keep_only(self, items: list[T]) -> bool:
        """Tries a run with only `items`, and returns whether it fails in the same way. If so, updates `kept`."""
        candidate = frozenset(items)
        if candidate in self._tried:
            return False
        if self.runs >= self._budget.runs or self._budget.clock() >= self._deadline:
            raise _BudgetSpent
        self._tried.add(candidate)
        self.runs += 1
        same = self._is_same_failure(candidate)
        if same:
            needed = candidate if self._in_effect is None else candidate.intersection(self._in_effect())
            self._tried.add(needed)
            self.kept = [item for item in self.kept if item in needed]
        if self._on_try is not None:
            self._on_try(self.runs, len(self.kept))
        return same
