"""Selects the data races that a whole report lists. `relevant_remarks` decides whether one of them is a clue."""

from __future__ import annotations

from collections.abc import Iterable

from labrpc.wire.races import Race
from tester.report.case import Case
from tester.report.clues.relevance import Relevance
from tester.report.state.fields import TIMER

__all__ = ["relevant_races"]


def relevant_races(run: Case, races: Iterable[Race], failed_ns: int) -> list[Race]:
    """Returns the races that were seen before the failure, on a host that the verdict concerns.

    A race can corrupt any state, so it may explain any rule. But Raft is safe whenever its timers fire (§5.6).
    """
    relevance = Relevance(run)

    def is_relevant(race: Race) -> bool:
        if run.topic.is_rafts_safety and TIMER.search(race.variable.rpartition(".")[2]):
            return False
        return any(relevance.concerns(host) and at <= failed_ns for host, at in race.seen or [(race.host, 0)])

    return list(filter(is_relevant, races))
