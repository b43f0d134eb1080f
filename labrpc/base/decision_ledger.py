"""The random decisions that disturbed a run. Shrinking starts from this list.

    Stream, Events, Host --record--> Ledger --> (stream, number) -> value, time and description

The ledger leaves out decisions that changed nothing, such as a drawn 0, the decision not to lose a message, or a stall
that the host could not afford. Replaying the recorded decisions, with no other faults, reproduces the run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple


class Decision(NamedTuple):
    """One random decision: the `number`th of `stream`. `at` is its time in ns, and `detail` may describe it."""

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
