"""Selects the data races that a report shows as clues."""

from __future__ import annotations

from collections.abc import Iterable

from labrpc.wire.races import Race
from tester.report.clues.clue import JudgedRun
from tester.report.clues.relevance import Relevance

__all__ = ["relevant_races"]


def relevant_races(run: JudgedRun, races: Iterable[Race]) -> list[Race]:
    """Returns the races of hosts that the verdict concerns, in incarnations that began before the failure.

    A race can corrupt any state, so it may explain any rule.
    """
    relevance = Relevance(run)
    return [race for race in races if relevance.concerns(race.host) and _had_begun(run, race.host, race.incarnation)]


def _had_begun(run: JudgedRun, host: str, incarnation: int) -> bool:
    boots = [note.value for note in run.notes(host, "boot") if note.order <= run.failed_at]
    return incarnation <= max(boots, default=incarnation)  # the trace of a long run may lack the boot
