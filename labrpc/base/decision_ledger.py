"""The random decisions that disturbed a run. Shrinking starts from this list.

    Stream, Events, Host --record--> Ledger --> (stream, number) -> value, when, and what it was about

The ledger leaves out decisions that changed nothing: a drawn 0, a message that was not chosen to be lost, a stall that
the host could not afford. So a run with only these decisions, in which everything else is fault-free, is the same run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

__all__ = ["Decision", "Ledger"]


class Decision(NamedTuple):
    """Decision `number` of `stream` was `value`, at `at` ns. `detail` describes it, as far as is known."""

    stream: str
    number: int
    value: int
    at: int
    detail: str


class Ledger:
    """The decisions that disturbed one cluster's run, in the order in which they were taken."""

    def __init__(self) -> None:
        self.clock: Callable[[], int] = lambda: 0
        """Returns the run's time in ns. The coordinator sets it."""
        self._taken: dict[tuple[str, int], Decision] = {}

    def record(self, stream: str, number: int, value: int, *, at: int | None = None, detail: str = "") -> None:
        """Records one decision. A decision that is looked up twice is recorded once."""
        key = stream, number
        if key not in self._taken:
            self._taken[key] = Decision(stream, number, value, self.clock() if at is None else at, detail)

    def __iter__(self) -> Iterator[Decision]:
        return iter(self._taken.values())

    def __len__(self) -> int:
        return len(self._taken)
