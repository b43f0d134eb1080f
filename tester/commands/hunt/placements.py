"""The strategy of an exhaustive hunt: tries every way to place up to K faults in a small version of each storm.

    no fault --> its run offers a, b, c --> the run with a offers the later points x, y --> a x, a y, b …

Each run reports the points after its last fault where another fault could go. Each such point gives a new run, with one
more fault. No placement is missed, because two runs are identical up to the first fault in which they differ. Each set
of faults is tried once, and runs with fewer faults come first.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Sequence

from tester.clusters.run import Plan
from tester.clusters.storm.small_scenario import SMALL
from tester.commands.hunt.trials import Key, Target, Trial, TrialResult


def faults_of(trial: Trial) -> int:
    return len(trial.plan.overrides.keys() - {SMALL})


class Placements:
    """Enumerates the runs of `targets` that have up to `most` faults. All runs use the same `seed`."""

    def __init__(self, targets: Sequence[Target], seed: int, most: int) -> None:
        self._seed, self.most = seed, most
        self._open: list[deque[tuple[Target, tuple[Key, ...], deque[Key]]]] = [deque()]
        """One queue for each number of faults. An item is (target, the faults of a run, faults still to try next)."""
        self._open[0].extend((target, (), deque([SMALL])) for target in targets)
        self.passed: dict[Target, Counter[int]] = {target: Counter() for target in targets}
        """For each target, how many runs have passed, by number of faults."""
        self.known: dict[Target, Counter[int]] = {target: Counter({0: 1}) for target in targets}
        """For each target, how many runs are known to exist, by number of faults."""

    def next(self) -> Trial | None:
        """Returns the next run, or None if all runs known so far have been handed out."""
        for level in self._open:
            while level:
                target, placed, further = level[0]
                if further and target in self.known:
                    plan = Plan(dict.fromkeys((*placed, further.popleft()), 1), calm=True)
                    return Trial(target, self._seed, plan)
                level.popleft()
        return None

    def learn(self, trial: Trial, result: TrialResult) -> None:
        """Records a run that has passed or is undecided, and queues the runs that add one more fault to it."""
        faults = faults_of(trial)
        # An undecided run adds no pass, but it creates the counter's entry, which shows that the target has run.
        self.passed[trial.target][faults] += 0 if result.undecided else 1
        if faults < self.most and result.placements:
            if len(self._open) == faults + 1:
                self._open.append(deque())
            self._open[faults + 1].append((trial.target, tuple(trial.plan.overrides), deque(result.placements)))
            self.known[trial.target][faults + 1] += len(result.placements)

    def leave_out(self, target: Target) -> None:
        del self.known[target], self.passed[target]

    @property
    def is_finished(self) -> bool:
        """Whether all placements have run and passed. Targets that `leave_out` has removed do not count."""
        return self.passed == self.known

    @property
    def has_untried(self) -> bool:
        return any(further and target in self.known for level in self._open for target, _, further in level)

    def describe(self, target: Target) -> str:
        """Describes how many runs of `target` have passed: `1 run without a fault, 90 with 1, 12 of 4310 with 2`."""
        counts, is_exact = [], True
        for faults, known in sorted(self.known[target].items()):
            passed = self.passed[target][faults]
            count = (
                str(passed) if passed == known and is_exact else f"{passed} of {'' if is_exact else 'at least '}{known}"
            )
            counts.append(f"{count} with {faults}" if faults else f"{count} run without a fault")
            is_exact &= passed == known
        return ", ".join(counts)
