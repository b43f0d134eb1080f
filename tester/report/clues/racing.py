"""Selects the data races that a whole report lists. `relevant_remarks` decides whether one of them is a clue."""

from __future__ import annotations

from collections.abc import Iterable

from labrpc.wire.races import Race
from tester.report.clues.clue import JudgedRun
from tester.report.clues.relevance import Relevance

__all__ = ["relevant_races"]


def relevant_races(run: JudgedRun, races: Iterable[Race], failed_ns: int) -> list[Race]:
    """Returns the races that were seen before the failure, on a host that the verdict concerns.

    A race can corrupt any state, so it may explain any rule.
    """
    relevance = Relevance(run)

    def is_relevant(race: Race) -> bool:
        return any(relevance.concerns(host) and at <= failed_ns for host, at in race.seen or [(race.host, 0)])

    return list(filter(is_relevant, races))
