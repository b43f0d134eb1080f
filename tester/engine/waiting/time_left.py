"""Estimates how long runs will take, from what earlier ones took."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Mapping

__all__ = ["TimeLeft", "about", "announced"]

_LONG_S = 60.0
"""Less is not announced."""

_TRUST_RUNS = 2
_TRUST_S = 5.0
"""Earlier sessions count like so many runs of a test, or seconds of all tests, of this one."""


class TimeLeft:
    """The time that is left of a number of runs.

    Args:
        runs: test -> how many runs of it there are.
        workers: how many runs go on at the same time.
        known: test -> seconds that a run of it took earlier.
        clock: the time in seconds.
    """

    def __init__(
        self,
        runs: Mapping[str, int],
        workers: int,
        known: Mapping[str, float],
        *,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._left = Counter(runs)
        self._workers = max(1, min(workers, self._left.total()))
        self._known = known
        self._clock = clock
        self._ended: Counter[str] = Counter()
        self._spent: dict[str, float] = {}
        self._end = self._estimate()

    @property
    def seconds(self) -> float | None:
        """The time that is left; None if nothing is known yet."""
        return None if self._end is None else max(0.0, self._end - self._clock())

    def __str__(self) -> str:
        """For the end of a line: `, about 6 min left`, or "" if nothing is left, or known yet."""
        return "" if self.seconds is None or not self._left.total() else f", {about(self.seconds)} left"

    def ended(self, test: str, seconds: float) -> None:
        """A run of `test` has ended, after so many seconds."""
        self._left[test] -= 1
        self._ended[test] += 1
        self._spent[test] = self._spent.get(test, 0.0) + seconds
        self._end = self._estimate()

    def skipped(self, test: str) -> None:
        """A run of `test` will not be made."""
        self._left[test] -= 1
        self._end = self._estimate()

    def _estimate(self) -> float | None:
        """When the last run will end, by the clock."""
        earlier = sum(self._known[test] * count for test, count in self._ended.items() if test in self._known)
        now = sum(spent for test, spent in self._spent.items() if test in self._known)
        slower = (now + _TRUST_S) / (earlier + _TRUST_S)
        """How much slower the machine, or the code, is than it was."""
        mean = sum(self._spent.values()) / self._ended.total() if self._ended else None
        total = 0.0
        for test, count in self._left.items():
            spent, ended = self._spent.get(test, 0.0), self._ended[test]
            if test in self._known:
                each = (spent + _TRUST_RUNS * slower * self._known[test]) / (ended + _TRUST_RUNS)
            elif ended:
                each = spent / ended
            elif mean is not None:
                each = mean
            elif count:
                return None
            total += count * each
        return self._clock() + total / self._workers


def about(seconds: float) -> str:
    """A duration for people, no more exact than an estimate is: `about 40 s`, `about 6 min`, `about 2.5 h`."""
    if seconds < 95:
        return f"about {max(5, 5 * round(seconds / 5))} s" if seconds < 30 else f"about {10 * round(seconds / 10)} s"
    if seconds < 95 * 60:
        return f"about {round(seconds / 60)} min"
    return f"about {seconds / 3600:.1f} h"


def announced(runs: int, seconds: float | None, *, must_pass: bool = False) -> str:
    """The line before `runs` runs that will take long; "" if they will not, or if nobody knows.

    Args:
        must_pass: whether the time is known only of runs that pass.
    """
    if seconds is None or seconds < _LONG_S:
        return ""
    return f"{runs:,} runs will take {about(seconds)}{' if they pass' if must_pass else ''}"
