"""Finds data races in a hunt, and aims further runs at them to turn them into failures.

The race detector slows a run down, but needs no luck: it usually finds a race in the first run that reaches both lines.
So only a small share of the runs uses it. It prefers to repeat runs that reached branches that it has not seen yet.

An aimed run stalls threads at one of the race's source lines; see `labrpc.virtual.line_stalls`. It reuses the seed of a
run that had the race, or tries a new seed for the same test. An exhaustive hunt gets no aimed runs.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field, replace

from msgspec import structs

from labrpc.analysis.races.race import distinct
from labrpc.base.project import Project
from labrpc.wire.frames import StalledLine
from labrpc.wire.races import Race
from tester.clusters.run import Plan
from tester.commands.hunt.trials import FAR_SEEDS, USUAL_COST, Target, Trial, TrialResult

_SHARE = 2
"""At first, other runs get this many times as much work as the runs that are aimed at races."""
_STORM_SHARE = 8
"""Among aimed runs, a storm gets this many times as much work as another test, because a storm allows long stalls."""
_EAGER_RUNS = 20
"""Aimed runs become rarer over time: the ratio `_SHARE` grows by one after this many aimed runs for each race."""


@dataclass
class FoundRace:
    """A group of races that are due to the same missing lock.

    Attributes:
        race, first: the first race that was found, and the run that found it.
        met: one race for each source line that lacks the lock.
        seeds: for each test, the latest seed under which it had one of these races.
        aimed: how many runs were aimed at this group.
    """

    race: Race
    first: Trial
    met: dict[str, Race] = field(default_factory=dict)
    seeds: dict[Target, int] = field(default_factory=dict)
    aimed: int = 0

    def includes(self, race: Race) -> bool:
        """Whether `race` is due to the same missing lock as the races of this group."""
        race = structs.replace(race, host="")  # a host of the same name in another run is another host
        return any(len(distinct([known, race])) == 1 for known in self.met.values())


class Races:
    """Collects races, and chooses runs that are aimed at them."""

    def __init__(self) -> None:
        self.found: list[FoundRace] = []
        self._credit = 0
        """How much work aimed runs may still do, in the unit of `TrialResult.cost`."""
        self._work: Counter[Target] = Counter()

    def next(self, targets: Collection[Target]) -> Trial | None:
        """Returns the next aimed run of one of `targets`, or None if no aimed run is due."""
        among = [group for group in self.found if any(target in targets for target in group.seeds)]
        if not among or self._credit <= 0:
            return None
        found = min(among, key=lambda group: group.aimed)
        target = min((test for test in found.seeds if test in targets), key=self._work.__getitem__)
        # The thread that holds the lock is stalled too, since the other thread may then see a half-done change.
        accesses = [*(race.first for race in found.met.values()), found.race.first, found.race.second]
        lines = [(access.file, access.line) for access in accesses]
        rounds, place = divmod(found.aimed, len(lines))
        found.aimed += 1
        self._credit -= USUAL_COST
        seed = found.seeds[target] + (FAR_SEEDS + found.aimed if rounds % 2 else 0)
        plan = Plan(stalled_line=StalledLine(*lines[place], found.aimed))
        return Trial(target, seed, plan, is_aimed=True, is_for_race=True)

    def learn(self, trial: Trial, result: TrialResult) -> None:
        """Records the races of a run that has passed, and updates the work that aimed runs may do."""
        for race in result.races:
            self._add(race, trial)
        if trial.is_for_race:
            self._credit += USUAL_COST - result.cost
            self._work[trial.target] += result.cost // (_STORM_SHARE if result.is_stormy else 1)
        elif self.found:
            self._credit += result.cost // (_SHARE + min(group.aimed for group in self.found) // _EAGER_RUNS)

    def _add(self, race: Race, trial: Trial) -> None:
        found = next((group for group in self.found if group.includes(race)), None)
        if found is None:
            self.found.append(found := FoundRace(race, trial))
        found.met.setdefault(race.first.site, race)
        if not trial.plan.calm:
            found.seeds[trial.target] = trial.seed


_DETECTOR_SHARE = 16
"""Runs without the race detector get this many times as much work as runs with it."""
_ADVANCE = 4 * USUAL_COST
"""Repeated runs may exceed the detector's share by this much work, so that even a short hunt repeats a few runs."""
_DELAY = 25 * USUAL_COST
"""In parts 4 to 6, the detector stays off until the hunt has done this much work. Most bugs show up before that."""


class RaceChecks:
    """Decides which runs use the race detector, based on its share of the work and the branches that it has seen."""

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
        """Records a run's cost. Queues the run for a repeat if it reached branches that the detector has not seen."""
        self._work += result.cost
        if trial.detects_races:
            self._credit += USUAL_COST - result.cost
            self._see(result)
            return
        self._credit += result.cost // _DETECTOR_SHARE
        if not (trial.is_aimed or result.undecided) and self._unseen(result):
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
