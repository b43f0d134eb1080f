"""The faults of a run as they happened, and how long the cluster took to answer again after each of them."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

from tester.load.load_statistics import LoadStatistics
from tester.load.plans import Step

SLOW_SECONDS = 0.1
"""A fault has caused no outage if no operation took longer than this."""


@dataclass
class Happened:
    """A fault as it happened. Times are in seconds after the beginning of the run.

    Attributes:
        targets: the nodes that it hit.
        began, harmed, ended: when it began, when it took full effect, and when it ended. A kill, for instance, takes
            full effect when the process has ended. While the fault lasts, `ended` is 0.
        gap: the length of the longest period without an answer that overlaps the fault.
        recovery: how long the cluster took to answer a newly called operation; `judge_recoveries` defines the starting
            point. Unless `from_end`, it is at least `gap`. None if no answer came before the run ended.
        from_end: whether `recovery` is measured from the end of this fault and of all faults that overlap it.
        is_late: whether the recovery took longer than allowed.
        slowest: the longest duration of an operation that ended during the fault or the recovery.
        text: the fault in words.
    """

    step: Step
    targets: list[int]
    began: float
    harmed: float = 0.0
    ended: float = 0.0
    gap: float = 0.0
    recovery: float | None = None
    from_end: bool = False
    is_late: bool = False
    slowest: float = math.inf
    text: str = ""

    @property
    def is_felt(self) -> bool:
        return self.is_late or self.slowest > SLOW_SECONDS

    @property
    def recovery_text(self) -> str:
        """The recovery time as text, with an asterisk if it is measured from the end of the fault."""
        if self.recovery is None:
            return "never" if self.is_late else "not seen"  # the run ended before
        if not self.is_felt:
            return "no outage"
        # If operations are rare, most of the time passed while nobody was asking the cluster.
        is_upper_bound = self.slowest < self.recovery / 2
        return f"{'< ' if is_upper_bound else ''}{self.recovery:.2f} s{' *' if self.from_end else ''}"


def judge_recoveries(happened: Sequence[Happened], statistics: LoadStatistics, until: float, limit: float) -> None:
    """Fills in the gap and the recovery of each fault.

    For a survivable fault that overlaps no other, the recovery is measured from when the fault took full effect.
    Otherwise it is measured from when the fault and all those that overlap it have ended.

    Args:
        until: when the load ended.
        limit: seconds that a recovery may take.
    """
    for fault in happened:
        others = [other for other in happened if other is not fault]
        overlaps = any(other.began < fault.ended and fault.began < other.ended for other in others)
        fault.from_end = not fault.step.survivable or overlaps
        ready = fault.harmed
        if fault.from_end:
            ready = fault.ended
            while later := [other.ended for other in others if other.began <= ready < other.ended]:
                ready = max(later)
        answered = statistics.next_answer(ready)
        # If no answer came, the gap outlasts the fault.
        fault.gap = statistics.gap(fault.began, until if answered is None else min(max(fault.ended, ready), until))
        took = until - ready if answered is None else answered
        if not fault.from_end:
            # A leader that was cut off still answers gets while it holds its lease. The gap begins only after that.
            took = max(took, fault.gap)
        fault.recovery = None if answered is None else took
        fault.is_late = took > limit
        _, fault.slowest = statistics.answers(fault.began, max(fault.ended, ready + took) + SLOW_SECONDS)


def calm_seconds(happened: Sequence[Happened], until: float, after: float) -> list[tuple[float, float]]:
    """Returns the fault-free periods between 0 and `until`. Each fault is extended by `after` seconds."""
    fault_free, at = [], 0.0
    for fault in sorted(happened, key=lambda fault: fault.began):
        if fault.began > at:
            fault_free.append((at, fault.began))
        at = max(at, fault.ended + after)
    return [*fault_free, (at, until)] if until > at else fault_free
