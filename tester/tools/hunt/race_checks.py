"""Chooses the runs of a hunt that use the race detector.

The detector slows a run down, but it needs no luck: it usually finds a race in the first run that reaches both lines.
So it gets a small share of the work. That share goes first to repeating runs with branches that it has not seen yet.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from labrpc.hosts.code.project import Project
from tester.tools.hunt.trials import USUAL_COST, Target, Trial, TrialResult

__all__ = ["RaceChecks"]

_SHARE = 16
"""The ratio of the work in runs without the detector to the work in runs with it."""
_ADVANCE = 4 * USUAL_COST
"""How much work repeated runs may do beyond the detector's share, so that even a short hunt repeats some."""
_DELAY = 25 * USUAL_COST
"""The work that a hunt does before it uses the detector in parts 4 to 6. Most mistakes have shown by then."""


class RaceChecks:
    """Decides which runs use the race detector. Tracks the detector's share of the work, and the branches it saw."""

    def __init__(self) -> None:
        self._credit = self._work = 0
        self._seen: dict[Project | None, set[int]] = {}
        self._waiting: list[tuple[Trial, TrialResult]] = []

    def next(self, targets: Collection[Target]) -> Trial | None:
        """Returns an earlier run of one of `targets` to repeat with the detector, or None if no repeat is due."""
        if self._credit < -_ADVANCE:
            return None
        self._waiting = [run for run in self._waiting if run[0].target in targets and self._unseen(run[1])]
        ready = [run for run in self._waiting if self._may_check(run[0])]
        if not ready:
            return None
        trial, result = max(ready, key=lambda run: self._unseen(run[1]) / max(1, run[1].cost))
        self._see(result)
        return self._checked(replace(trial, is_repeated=True))

    def sampled(self, trial: Trial) -> Trial:
        """Returns `trial`, with the race detector switched on if the detector has not used up its share of the work."""
        return self._checked(trial) if self._credit >= 0 and self._may_check(trial) else trial

    def learn(self, trial: Trial, result: TrialResult) -> None:
        """Records the cost of a run, and queues it for a repeat if it reached branches that are new to the detector."""
        self._work += result.cost
        if trial.detects_races:
            self._credit += USUAL_COST - result.cost
            self._see(result)
            return
        self._credit += result.cost // _SHARE
        if not trial.is_aimed and self._unseen(result):
            self._waiting.append((trial, result))

    def _may_check(self, trial: Trial) -> bool:
        return self._work >= _DELAY or not trial.target.part.startswith(("4", "5", "6"))

    def _checked(self, trial: Trial) -> Trial:
        self._credit -= USUAL_COST
        return replace(trial, detects_races=True)

    def _see(self, result: TrialResult) -> None:
        self._seen.setdefault(result.project, set()).update(result.branches)

    def _unseen(self, result: TrialResult) -> int:
        return len(result.branches.difference(self._seen.get(result.project, ())))
