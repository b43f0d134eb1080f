"""Counts the operations of a scenario's load: their outcomes, their durations, and the periods without an answer.

To bound the memory of a long run, only a few numbers are kept for each slot of 10 ms.
"""

from __future__ import annotations

import math
from array import array
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from math import inf

from labrpc.base.histogram import Histogram

SLOT_SECONDS = 0.01

DELAYED_SECONDS = 0.1
"""An operation counts as delayed if it begins this much later than it was due. A timer alone is rarely so late."""


@dataclass
class Second:
    """The statistics of one second of the run.

    Attributes:
        done: how many operations were answered in this second.
        failed: how many operations were called in this second and never answered.
        times: the durations of the answered operations, measured from when each was due to start.
        times_from_call: the same durations without the wait for a free client.
        begun: how many operations were called in this second.
        delayed: how many of those were called more than `DELAYED_SECONDS` after they were due.
        longest_wait: the most seconds that one of those waited for a free client.
    """

    done: int = 0
    failed: int = 0
    times: Histogram = field(default_factory=Histogram)
    times_from_call: Histogram = field(default_factory=Histogram)
    begun: int = 0
    delayed: int = 0
    longest_wait: float = 0.0

    def count_call(self, waited: float) -> None:
        self.begun += 1
        self.longest_wait = max(self.longest_wait, waited)
        if waited > DELAYED_SECONDS:
            self.delayed += 1


def throughput_of(seconds: Sequence[Second]) -> float:
    """Returns the mean number of answers in `seconds`, or 0 if there are none."""
    return sum(second.done for second in seconds) / max(len(seconds), 1)


class LoadStatistics:
    """The statistics of one load. Times are in seconds after the beginning of the run.

    Attributes:
        outcomes: the number of operations with each outcome: OK, VERSION, NO_KEY, MAYBE, UNAVAILABLE or REFUSED.
        seconds: the statistics of each second, in order.
    """

    def __init__(self) -> None:
        self.outcomes: Counter[str] = Counter()
        self.seconds: list[Second] = []
        self._first_call = inf
        # For each slot: the first and the last answer in it, and the earliest answer to an operation called in it.
        self._first, self._last, self._earliest = array("d"), array("d"), array("d")
        # For each slot: the number of answers in it, and the longest duration among them.
        self._answers, self._slowest = array("I"), array("f")

    def count(self, outcome: str, due: float, called: float, returned: float | None) -> None:
        """Counts an operation that has ended. `returned` is None if it got no answer."""
        self.outcomes[outcome] += 1
        self._first_call = min(self._first_call, called)
        self._second(called).count_call(waited=called - due)
        if returned is None:
            self._second(called).failed += 1
            return
        second = self._second(returned)
        second.done += 1
        second.times.add(returned - due)
        second.times_from_call.add(returned - called)
        slot = int(returned / SLOT_SECONDS)
        while len(self._first) <= slot:
            self._first.append(inf)
            self._last.append(-inf)
            self._earliest.append(inf)
            self._answers.append(0)
            self._slowest.append(0.0)
        self._first[slot] = min(self._first[slot], returned)
        self._last[slot] = max(self._last[slot], returned)
        self._answers[slot] += 1
        self._slowest[slot] = max(self._slowest[slot], returned - due)
        slot = int(called / SLOT_SECONDS)
        self._earliest[slot] = min(self._earliest[slot], returned)

    def answers(self, begin: float, end: float) -> tuple[int, float]:
        """Returns the number of answers from `begin` to `end`, and the longest duration of those operations."""
        slots = slice(round(begin / SLOT_SECONDS), round(end / SLOT_SECONDS))
        return sum(self._answers[slots]), max(self._slowest[slots], default=0.0)

    def _second(self, at: float) -> Second:
        while len(self.seconds) <= int(at):
            self.seconds.append(Second())
        return self.seconds[int(at)]

    def gap(self, begin: float, end: float) -> float:
        """Returns the length in seconds of the longest period without an answer that overlaps [begin, end]."""
        first, last = self._first, self._last
        index = min(int(begin / SLOT_SECONDS), len(first) - 1)
        before = self._first_call if self.outcomes else 0.0
        if end < before:  # no answer is missing until somebody has asked
            return 0.0
        for slot in range(index, -1, -1):
            found = last[slot] if last[slot] <= begin else first[slot] if first[slot] <= begin else -inf
            if found > -inf:
                before = found
                break
        longest = 0.0
        for slot in range(max(index, 0), len(first)):
            for at in (first[slot], last[slot]):
                if before < at < inf:
                    longest = max(longest, at - before)
                    before = at
                    if at > end:
                        return longest
        return max(longest, end - before)

    def next_answer(self, at: float) -> float | None:
        """Returns how many seconds after `at` the cluster first answered a new operation, or None if it never did.

        An operation is new if it was called after `at`.
        """
        earliest = self._earliest
        least = inf
        for slot in range(int(at / SLOT_SECONDS) + 1, len(earliest)):
            least = min(least, earliest[slot])
            if (slot + 1) * SLOT_SECONDS > least:
                break
        return None if least == inf else least - at

    def second(self, number: int) -> Second:
        """Returns the statistics of second `number` of the run. They are empty for a second not yet recorded."""
        return self.seconds[number] if number < len(self.seconds) else Second()

    def between(self, begin: float, end: float) -> list[Second]:
        """Returns the statistics of the whole seconds in [begin, end]."""
        return [self.second(number) for number in range(math.ceil(begin), int(end))]
