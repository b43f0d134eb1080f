"""Compares the schedules of `--schedule`: how soon each catches the same mutants under the same seeds."""

from __future__ import annotations

import statistics
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from rich.table import Table

from labrpc.simulation.disturbance import SCHEDULES
from tester.instructor.matrix.mutant_result import MutantResult

__all__ = ["MUCH_SOONER", "ScheduleRow", "compare", "comparison_table"]

MUCH_SOONER = 4
"""A schedule catches a mutant “much sooner” if every other schedule needs at least this many times as many seeds."""

_PURE = tuple(name for name in SCHEDULES if name != "mix")
"""The schedules that compete for `ScheduleRow.only` and `.sooner`. "mix" is left out: it combines the others."""


@dataclass(frozen=True)
class ScheduleRow:
    """How well the tests catch the mutants under one schedule.

    Attributes:
        mistakes: the number of mutants.
        runs: the number of seeds for each test.
        at_once: how many mutants are caught under seed 1.
        caught: how many mutants are caught under any seed.
        mean_runs, median_runs: the number of runs up to a mutant's first failure, over all mutants. If a mutant
            survives, all of its runs count.
        cpu_s: the total CPU time of those runs.
        only: the mutants that no other schedule catches, apart from "mix".
        sooner: the mutants that this schedule catches much sooner than the others; see `MUCH_SOONER`.
    """

    schedule: str
    mistakes: int
    runs: int
    at_once: int
    caught: int
    mean_runs: float
    median_runs: float
    cpu_s: float
    only: Sequence[str]
    sooner: Sequence[str]

    @property
    def cells(self) -> list[str]:
        runs = f"{self.mean_runs:.1f}", f"{self.median_runs:g}"
        return [self.schedule, str(self.at_once), f"{self.caught} of {self.mistakes}", *runs, f"{self.cpu_s:.0f}"]

    def as_json(self) -> dict[str, Any]:
        return {**vars(self), "only": list(self.only), "sooner": list(self.sooner)}


def compare(findings: Mapping[str, Sequence[MutantResult]]) -> list[ScheduleRow]:
    """Returns a row for each schedule.

    Args:
        findings: maps each schedule to its results. Every list must cover the same mutants, in the same order.
    """
    seeds = {
        schedule: {result.mutant.name: result.catch.trial.seed for result in found if result.catch}
        for schedule, found in findings.items()
    }
    return [_row(schedule, found, seeds) for schedule, found in findings.items()]


def _row(schedule: str, findings: Sequence[MutantResult], seeds: Mapping[str, Mapping[str, int]]) -> ScheduleRow:
    own = seeds[schedule]
    only, sooner = _strengths(schedule, seeds)
    runs = [_runs(finding) for finding in findings]
    return ScheduleRow(
        schedule=schedule,
        mistakes=len(findings),
        runs=findings[0].runs,
        at_once=sum(seed == 1 for seed in own.values()),
        caught=len(own),
        mean_runs=round(statistics.mean(runs), 1),
        median_runs=statistics.median(runs),
        cpu_s=round(sum(result.catch.cpu_s if result.catch else result.cpu_s for result in findings), 1),
        only=only,
        sooner=sooner,
    )


def _strengths(schedule: str, seeds: Mapping[str, Mapping[str, int]]) -> tuple[list[str], list[str]]:
    """Returns the mutants that only `schedule` catches, and those that it catches much sooner than its rivals.

    `seeds` has, for each schedule, the first seed under which each mutant is caught.
    """
    rivals = [caught for other, caught in seeds.items() if other != schedule and other in _PURE]
    if schedule not in _PURE or not rivals:
        return [], []
    only = []
    sooner = []
    for name, seed in seeds[schedule].items():
        rivals_seeds = [caught[name] for caught in rivals if name in caught]
        if not rivals_seeds:
            only.append(name)
        elif min(rivals_seeds) >= MUCH_SOONER * seed:
            sooner.append(name)
    return only, sooner


def _runs(finding: MutantResult) -> int:
    """Returns the number of runs up to and including the first failure, or of all runs if none failed."""
    return next((place for place, trial in enumerate(finding.own, 1) if trial.verdict), len(finding.own))


def comparison_table(rows: Sequence[ScheduleRow]) -> Table:
    shown = Table(box=None, pad_edge=False, header_style="bold")
    titles = ("schedule", "seed 1", f"{rows[0].runs} seeds", "runs, mean", "median", "CPU s", "only it", "much sooner")
    for title in titles:
        shown.add_column(title, overflow="fold")
    for row in rows:
        shown.add_row(*row.cells, ", ".join(row.only), ", ".join(row.sooner))
    return shown
