"""The strategy of an exhaustive hunt: every placement of up to K faults in the small scenario of each storm.

    no fault --> its run offers a, b, c --> the run with a offers the later points x, y --> a x, a y, b …

Runs are equal up to the first point at which their placements differ. So what a run offers after its last fault is all
that can follow these faults, and each set of faults is tried once. Runs with fewer faults come first.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Sequence

from tester.clusters.run import Plan
from tester.clusters.storm.small_scenario import SMALL
from tester.tools.hunt.trials import Key, Target, Trial, TrialResult

__all__ = ["Placements", "faults_of"]


def faults_of(trial: Trial) -> int:
    """How many faults `trial` places."""
    return len(trial.plan.overrides.keys() - {SMALL})


class Placements:
    """Chooses runs of `targets` with up to `most` faults, all under `seed`."""

    def __init__(self, targets: Sequence[Target], seed: int, most: int) -> None:
        self._seed, self.most = seed, most
        self._open: list[deque[tuple[Target, tuple[Key, ...], deque[Key]]]] = [deque()]
        """For each number of faults: (target, the decisions of a run, those that may be added and were not yet)."""
        self._open[0].extend((target, (), deque([SMALL])) for target in targets)
        self.passed: dict[Target, Counter[int]] = {target: Counter() for target in targets}
        """Target -> number of faults -> the runs that have passed."""
        self.known: dict[Target, Counter[int]] = {target: Counter({0: 1}) for target in targets}
        """The same, of all runs that are known to exist."""

    def next(self) -> Trial | None:
        """The next run; None if all that are known have been chosen."""
        for level in self._open:
            while level:
                target, placed, further = level[0]
                if further and target in self.known:
                    plan = Plan(dict.fromkeys((*placed, further.popleft()), 1), calm=True)
                    return Trial(target, self._seed, plan)
                level.popleft()
        return None

    def learn(self, trial: Trial, result: TrialResult) -> None:
        """Takes note of a run that has passed."""
        faults = faults_of(trial)
        self.passed[trial.target][faults] += 1
        if faults < self.most and result.placements:
            if len(self._open) == faults + 1:
                self._open.append(deque())
            self._open[faults + 1].append((trial.target, tuple(trial.plan.overrides), deque(result.placements)))
            self.known[trial.target][faults + 1] += len(result.placements)

    def leave_out(self, target: Target) -> None:
        """Chooses no more runs of `target`."""
        del self.known[target], self.passed[target]

    @property
    def is_finished(self) -> bool:
        """Whether all placements have passed, in the targets that are not left out."""
        return self.passed == self.known

    def tell(self, target: Target) -> str:
        """How many runs of `target` have passed: `1 run without a fault, 90 with 1, 12 of 4310 with 2`."""
        counts, is_exact = [], True
        for faults, known in sorted(self.known[target].items()):
            passed = self.passed[target][faults]
            count = (
                str(passed) if passed == known and is_exact else f"{passed} of {'' if is_exact else 'at least '}{known}"
            )
            counts.append(f"{count} with {faults}" if faults else f"{count} run without a fault")
            is_exact &= passed == known
        return ", ".join(counts)
