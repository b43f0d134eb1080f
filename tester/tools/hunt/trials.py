"""One run of a hunt: what is tried, and what comes of it. Both are plain values, which can go to another process."""

from __future__ import annotations

import warnings
from dataclasses import dataclass, field, replace
from typing import Any

import pytest
from msgspec.structs import asdict

from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from labrpc.hosts.code.project import Project
from tester.clusters.run import Options, Plan, Run, World
from tester.clusters.storm.small_scenario import is_small
from tester.engine.attempt import LabTest, attempt
from tester.engine.interrupts import limits
from tester.engine.result import Result, storable

__all__ = ["FAR_SEEDS", "USUAL_COST", "Key", "Target", "Trial", "TrialResult"]

Key = tuple[str, int]
"""(stream, decision number)"""

USUAL_COST = 2000
"""What a run is charged while it is under way."""

FAR_SEEDS = 1_000_000
"""The extra seeds of aimed runs are so far from those of the hunt's strategy."""

_DETECTOR_SLOWDOWN = 2.5
"""A run with the race detector may take so many times as long before it counts as endless."""

_EVENTS_OF_A_START = 100
"""To build a cluster takes about as long as so many events."""


@dataclass(frozen=True)
class Target:
    """A test that is hunted in.

    Attributes:
        name: tells it from all other targets.
        part: "" for a test that is not graded.
    """

    name: str
    part: str = ""


@dataclass(frozen=True)
class Trial:
    """One run of a test.

    Attributes:
        is_aimed: whether it was chosen for a warning or a race, and not by the hunt's strategy.
        is_for_race: whether it was chosen for a race.
        detects_races: whether it uses the race detector. That changes no run.
        is_repeated: whether it has passed before, and is made again only for the detector.
    """

    target: Target
    seed: int
    plan: Plan = field(default_factory=Plan)
    is_aimed: bool = False
    is_for_race: bool = False
    detects_races: bool = field(default=False, compare=False)
    is_repeated: bool = False

    @property
    def needs_file(self) -> bool:
        """Whether its seed alone does not repeat it."""
        return bool(self.plan.overrides) or self.plan.stalled_line is not None

    def make(self, test: LabTest, options: Options, limit_s: float) -> TrialResult:
        """Makes the run, and ends it after `limit_s` seconds of CPU time.

        Raises:
            UsageError: the test misuses the lab.
        """
        if self.detects_races and options.races == "off":
            options = replace(options, races="note")
            limit_s *= _DETECTOR_SLOWDOWN
        run, limit = _TrialRun(self.seed, replace(options, covers=True), plan=self.plan), limits(cpu_s=limit_s)
        with warnings.catch_warnings(action="ignore"), attempt(test, run, during=limit) as made:
            if isinstance(made.error, UsageError):
                raise made.error
            return TrialResult(
                **asdict(Result.of(made)),
                cost=_EVENTS_OF_A_START + sum(len(cluster.journal) for cluster in run.clusters),
                is_stormy=run.is_stormy,
                project=run.options.project,
                branches=run.options.coverage().take() if run.clusters else frozenset(),
                suspects=tuple(map(storable, (*run.breaches, *run.waived))),
                placements=tuple(run.placements),
                decisions={(each.stream, each.number): each.value for each in run.decisions},
            )


class _TrialRun(Run):
    def world(self, **options: Any) -> World:
        if is_small(self) and not self.is_stormy:
            pytest.skip("only a storm has a small scenario")
        return super().world(**options)


class TrialResult(Result, frozen=True, kw_only=True):
    """A result, with what a hunt learns from the run.

    Attributes:
        cost: its work in events. Unlike its time, that is the same whenever the run is repeated.
        project: the code under test, if it is no solution of the lab.
        branches: those of that code that have run; see `labrpc.hosts.code.coverage`.
        suspects: see `Run.breaches` and `Run.waived`.
        placements: see `Run.placements`.
        decisions: all that disturbed it, if its plan is recorded.
    """

    cost: int = 0
    is_stormy: bool = False
    project: Project | None = None
    branches: frozenset[int] = frozenset()
    suspects: tuple[Verdict, ...] = ()
    placements: tuple[Key, ...] = ()
    decisions: dict[Key, int] = {}  # noqa: RUF012  # msgspec copies it
