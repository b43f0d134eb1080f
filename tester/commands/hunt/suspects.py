"""Collects the warnings that a hunt finds, and aims further runs at them to turn them into failures.

A run gives a warning if it breaches a watched variable, or breaks a rule that costs no points in its test. A warning
does not end a hunt.

If a storm gave the warning, the storm is repeated with extra faults right after that moment; see
`tester.clusters.storm.follow_up`. If only an ordinary test gave it, that test is run under extra seeds. An exhaustive
hunt gets no aimed runs, because it must control every fault itself.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace

from labrpc.base.code_rules import FIGURE_2
from labrpc.base.verdict import Verdict
from tester.clusters.storm.follow_up import follow_up
from tester.commands.hunt.trials import FAR_SEEDS, USUAL_COST, Target, Trial, TrialResult

_EAGER_RUNS = 50
"""Aimed runs start with half of the work. After this many for each suspect they get 1/3, then 1/4, and so on."""


@dataclass
class Suspect:
    """The warnings about one rule, or one line of code.

    Attributes:
        verdict, first: the first such warning, and its run.
        base: the starting point for aimed runs: the latest storm that gave this warning. If no storm did, it is the
            latest run that did.
        is_in_storm: whether `base` is a storm.
        aimed: how many runs were aimed at this suspect.
    """

    verdict: Verdict
    first: Trial
    base: Trial
    is_in_storm: bool
    aimed: int = 0


class Suspects:
    """Collects warnings, and aims runs at them. Breaches of watched variables are ignored unless `watches` is set."""

    def __init__(self, *, watches: bool = True) -> None:
        self._watches = watches
        self.found: dict[tuple[str, str], Suspect] = {}
        """The suspects by `Verdict.kind`, in the order in which they were found."""
        self._credit = 0
        """How much work aimed runs may still do, in the unit of `TrialResult.cost`."""
        self._runs = 0

    def next(self, targets: Collection[Target]) -> Trial | None:
        """Returns the next aimed run of one of `targets`, or None if no aimed run is due."""
        among = [found for found in self.found.values() if found.base.target in targets and not found.base.plan.calm]
        if not among or self._credit <= 0:
            return None
        suspect = min(among, key=lambda suspect: suspect.aimed)
        suspect.aimed += 1
        self._runs += 1
        self._credit -= USUAL_COST
        verdict, trial = suspect.verdict, replace(suspect.base, is_aimed=True, is_for_race=False, detects_races=False)
        if not suspect.is_in_storm:
            return replace(trial, seed=trial.seed + FAR_SEEDS + self._runs)
        subject = str(verdict.facts["variable"]) if verdict.breaks(FIGURE_2) else verdict.rule
        return replace(trial, plan=replace(trial.plan, overrides={follow_up(subject, self._runs): 1}))

    def learn(self, trial: Trial, result: TrialResult) -> None:
        """Records the warnings of a run that has passed, and updates the work that aimed runs may do."""
        for verdict in result.suspects:
            if self._watches or not verdict.breaks(FIGURE_2):
                suspect = self.found.setdefault(verdict.kind, Suspect(verdict, trial, trial, result.is_stormy))
                if (trial.is_for_race or not trial.is_aimed) and (result.is_stormy or not suspect.is_in_storm):
                    suspect.base, suspect.is_in_storm = trial, result.is_stormy
        if trial.is_for_race:  # `Races` accounts for its cost
            return
        if trial.is_aimed:
            self._credit += USUAL_COST - result.cost
        elif self.found:
            self._credit += result.cost // (1 + min(suspect.aimed for suspect in self.found.values()) // _EAGER_RUNS)
