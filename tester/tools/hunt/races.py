"""The races that a hunt has met, and the runs in which it stalls threads at their lines to show the harm.

An aimed run repeats a run that had the race, or takes a new seed for its test. See `labrpc.virtual.line_stalls`.
An exhaustive hunt gets no aimed runs.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field

from msgspec.structs import replace

from labrpc.analysis.races.race import Race, distinct
from labrpc.wire.frames import StalledLine
from tester.clusters.run import Plan
from tester.tools.hunt.trials import FAR_SEEDS, USUAL_COST, Target, Trial, TrialResult

__all__ = ["FoundRace", "Races"]

_SHARE = 2
"""At first the hunt's strategy does so many times the work of aimed runs."""
_STORM_SHARE = 8
"""A storm gets so many times the work of another test, since it allows long stalls."""
_EAGER_RUNS = 20
"""That factor grows by one whenever each race has had so many more runs."""


@dataclass
class FoundRace:
    """The races of one missing lock.

    Attributes:
        race, first: the first of them, and its run.
        met: one of them for each line that lacks the lock.
        seeds: for each test, the latest seed under which it had such a race.
        aimed: how many runs were aimed at it.
    """

    race: Race
    first: Trial
    met: dict[str, Race] = field(default_factory=dict)
    seeds: dict[Target, int] = field(default_factory=dict)
    aimed: int = 0

    def includes(self, race: Race) -> bool:
        """Whether `race` is due to the same missing lock."""
        race = replace(race, host="")  # a host of the same name in another run is another host
        return any(len(distinct([each, race])) == 1 for each in self.met.values())


class Races:
    """Collects races, and chooses runs for them."""

    def __init__(self) -> None:
        self.found: list[FoundRace] = []
        self._credit = 0
        """The work that aimed runs may do now; see `TrialResult.cost`."""
        self._work: Counter[Target] = Counter()

    def next(self, targets: Collection[Target]) -> Trial | None:
        """Returns the next aimed run of one of `targets`; None if none is due."""
        among = [each for each in self.found if any(target in targets for target in each.seeds)]
        if not among or self._credit <= 0:
            return None
        found = min(among, key=lambda each: each.aimed)
        target = min((each for each in found.seeds if each in targets), key=self._work.__getitem__)
        # A thread that holds the lock is stalled too: the other one may then see its change half done.
        accesses = [*(each.first for each in found.met.values()), found.race.first, found.race.second]
        lines = [(each.file, each.line) for each in accesses]
        rounds, place = divmod(found.aimed, len(lines))
        found.aimed += 1
        self._credit -= USUAL_COST
        seed = found.seeds[target] + (FAR_SEEDS + found.aimed if rounds % 2 else 0)
        plan = Plan(stalled_line=StalledLine(*lines[place], found.aimed))
        return Trial(target, seed, plan, is_aimed=True, is_for_race=True)

    def learn(self, trial: Trial, result: TrialResult) -> None:
        """Takes note of a run that has passed."""
        for race in result.races:
            self._add(race, trial)
        if trial.is_for_race:
            self._credit += USUAL_COST - result.cost
            self._work[trial.target] += result.cost // (_STORM_SHARE if result.is_stormy else 1)
        elif self.found:
            self._credit += result.cost // (_SHARE + min(each.aimed for each in self.found) // _EAGER_RUNS)

    def _add(self, race: Race, trial: Trial) -> None:
        found = next((each for each in self.found if each.includes(race)), None)
        if found is None:
            self.found.append(found := FoundRace(race, trial))
        found.met.setdefault(race.first.site, race)
        if not trial.plan.calm:
            found.seeds[trial.target] = trial.seed
