"""The first half of a transfer of leadership: the successor catches up while writes go on. Pure: no lock, no clock.

    a new entry --> committed --> the successor has it soon after --> writes stop, and it takes over (thesis §3.10)
         ^------------------------ or late: another round

Deviation: the thesis stops writes at once. The rounds here are like those for a new server (§4.2.1). Each round uses a
new entry, so that a successor with a hung disk fails the round even in an idle cluster.
"""

from __future__ import annotations

from dataclasses import dataclass

CATCH_UP_SECONDS = 5.0
"""A request to transfer leadership expires after this time, or after the longest election timeout if that is longer."""


@dataclass
class CatchUp:
    """One round of catching up: the peer `target` must have the log up to index `goal` before `deadline`.

    If `target` is None, any voter will do.
    """

    target: int | None
    goal: int
    deadline: float
    committed_at: float | None = None

    def committed(self, index: int, now: float) -> None:
        """Takes the leader's commit index. The first time that it reaches `goal`, records `now` as `committed_at`."""
        if self.committed_at is None and index >= self.goal:
            self.committed_at = now

    def is_reached_by(self, peer: int, match_index: int) -> bool:
        return self.target in (None, peer) and match_index >= self.goal

    def lag(self, now: float) -> float:
        """Returns the seconds since `goal` was committed, or 0.0 if it is not committed yet.

        A peer that reaches `goal` at the time `now` is this far behind the majority.
        """
        return 0.0 if self.committed_at is None else now - self.committed_at
