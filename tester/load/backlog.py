"""The backlog of a run with a fixed rate: the operations that were due, but had to wait for a free client."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from tester.load.load_statistics import Second

MOST_DELAYED_SHARE = 0.1
"""The share of operations that may be delayed outside of faults, since a fault's backlog takes a moment to clear."""


@dataclass(frozen=True, kw_only=True)
class Backlog:
    """How far the clients fell behind their rate.

    Attributes:
        rate: the operations that were due in each second.
        begun: the number of operations that the clients began.
        never_begun: the number of operations that were still waiting when the clients stopped.
        series: the number of waiting operations at the end of each second.
        longest_wait: the most seconds by which an operation began late.
        is_missed: whether the clients failed to keep up. A backlog that a fault causes, and that clears, is expected.
            The rate is missed if some operations had not begun when the clients stopped, or if more than a tenth
            of those that began outside of faults were over 0.1 s late.
    """

    rate: float
    begun: int
    never_begun: int
    series: Sequence[int]
    longest_wait: float
    is_missed: bool

    @classmethod
    def of(
        cls,
        rate: float,
        series: Sequence[int],
        seconds: Sequence[Second],
        fault_free: Sequence[Second],
        *,
        was_stopped: bool,
    ) -> Backlog:
        """Sums up a run from all its `seconds`, and those without a fault. `series` lasts until the clients stopped."""
        never_begun = series[-1] if series else 0
        is_unfinished = never_begun > 0 and not was_stopped  # a run may be stopped in the middle of a fault
        delayed = sum(second.delayed for second in fault_free)
        is_behind = delayed > MOST_DELAYED_SHARE * sum(second.begun for second in fault_free)
        return cls(
            rate=rate,
            begun=sum(second.begun for second in seconds),
            never_begun=never_begun,
            series=series,
            longest_wait=max((second.longest_wait for second in seconds), default=0.0),
            is_missed=is_unfinished or is_behind,
        )

    @property
    def due(self) -> int:
        return self.begun + self.never_begun

    @property
    def largest(self) -> int:
        return max(self.series, default=0)

    @property
    def warning(self) -> str:
        """What a missed rate means for the user, or "" if the clients kept up."""
        if not self.is_missed:
            return ""
        facts = f"operations began up to {self.longest_wait:.1f} s late"
        if self.never_begun:
            facts = f"only {self.begun:,} of {self.due:,} operations began"
        return f"the run could not keep up with {self.rate:,.10g} op/s: {facts}"

    def figures(self) -> list[tuple[str, str]]:
        """Returns the figures as `Outcome.figures` does."""
        return [
            (f"operations that were due, at {self.rate:,.10g} op/s", f"{self.due:,}"),
            ("  never begun", f"{self.never_begun:,}"),
            ("largest backlog (operations that wait for a free client)", f"{self.largest:,}"),
            ("longest wait for a free client", f"{1e3 * self.longest_wait:,.0f} ms"),
        ]

    def as_json(self) -> dict[str, Any]:
        return {
            "rate_missed": self.is_missed,
            "due": self.due,
            "never_begun": self.never_begun,
            "largest": self.largest,
            "longest_wait": round(self.longest_wait, 3),
            "series": list(self.series),
        }
