"""One run of a hunt (`Trial`) and its result. Both are plain values, which can be sent to another process."""

from __future__ import annotations

import math
import warnings
from dataclasses import dataclass, field, replace
from typing import Any

import pytest
from msgspec.structs import asdict

from labrpc.base.project import Project
from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from tester.clusters.run import Options, Plan, Run, World
from tester.clusters.storm.small_scenario import is_small
from tester.engine.attempt import LabTest, attempt
from tester.engine.interrupts import limits
from tester.engine.result import Result, storable
from tester.judge.linearizability import Undecided

Key = tuple[str, int]
"""Identifies a random decision of a run: (name of the random stream, number of the decision in that stream)."""

USUAL_COST = 2000
"""The estimated cost of a run, in events. It is charged when the run starts, and corrected when the run ends."""

FAR_SEEDS = 1_000_000
"""The offset added to the seeds of aimed runs, to keep them apart from the seeds of the hunt's strategy."""

_DETECTOR_SLOWDOWN = 2.5
"""The factor by which a run's time limit is raised if it uses the race detector."""

_EVENTS_OF_A_START = 100
"""Building a cluster takes about as long as this many events, so it adds that much to a run's cost."""


@dataclass(frozen=True)
class Target:
    """A test that a hunt runs. `name` is unique within the hunt. `part` is "" if the test is not graded."""

    name: str
    part: str = ""


@dataclass(frozen=True)
class Trial:
    """One run of a test.

    Attributes:
        is_aimed: whether it follows up a warning or a race. Otherwise the hunt's strategy chose it.
        is_for_race: whether it was chosen to follow up a race.
        detects_races: whether it uses the race detector. The detector does not change what happens in the run.
        is_repeated: whether it has passed before, and is repeated only for the detector.
        longest_check_s: see `Run.longest_check_s`.
    """

    target: Target
    seed: int
    plan: Plan = field(default_factory=Plan)
    is_aimed: bool = False
    is_for_race: bool = False
    detects_races: bool = field(default=False, compare=False)
    is_repeated: bool = False
    longest_check_s: float = field(default=math.inf, compare=False)

    @property
    def needs_file(self) -> bool:
        """Whether replaying this run needs a file of decisions, because its seed alone does not reproduce it."""
        return bool(self.plan.overrides) or self.plan.stalled_line is not None or self.plan.spreads_delays

    def make(self, test: LabTest, options: Options, limit_s: float) -> TrialResult:
        """Executes the run, with a limit of `limit_s` CPU seconds, and returns its result.

        Raises:
            UsageError: the test misuses the lab.
        """
        if self.detects_races and options.races == "off":
            options = replace(options, races="note")
            limit_s *= _DETECTOR_SLOWDOWN
        run, limit = _TrialRun(self.seed, replace(options, covers=True), plan=self.plan), limits(cpu_s=limit_s)
        run.longest_check_s = self.longest_check_s
        with warnings.catch_warnings(action="ignore"), attempt(test, run, during=limit) as made:
            undecided = None
            if isinstance(made.error, Undecided):
                undecided, made.error = (made.error.obstacle, made.error.remedy), None
            elif isinstance(made.error, UsageError):
                raise made.error
            return TrialResult(
                **asdict(Result.of(made)),
                cost=_EVENTS_OF_A_START + sum(cluster.journal.length_without_output for cluster in run.clusters),
                is_stormy=run.is_stormy,
                undecided=undecided,
                project=run.options.project,
                branches=run.options.coverage().take() if run.clusters else frozenset(),
                suspects=tuple(map(storable, (*run.breaches, *run.waived))),
                placements=tuple(run.placements),
                decisions={(decision.stream, decision.number): decision.value for decision in run.decisions},
            )


class _TrialRun(Run):
    def world(self, **options: Any) -> World:
        if is_small(self) and not self.is_stormy:
            pytest.skip("--exhaustive applies only to storms")
        return super().world(**options)


class TrialResult(Result, frozen=True, kw_only=True):
    """The result of a run, with the extra data that a hunt needs to choose further runs.

    Attributes:
        cost: the run's work, counted in events. Unlike CPU time, this is the same whenever the run is repeated.
        undecided: if the check of a history ran out of time, the `obstacle` and the `remedy` of its `Undecided`. Such a
            run has no verdict, but has not passed either.
        project: the user's own project, if that is the code under test. None for a solution of the lab.
        branches: the branches of the code under test that have run; see `labrpc.compiler.coverage`.
        suspects: the run's warnings; see `Run.breaches` and `Run.waived`.
        placements: the points at which one more fault could be placed; see `Run.placements`.
        decisions: all random decisions that disturbed the run. It is empty unless `Plan.recorded` is set.
    """

    cost: int = 0
    is_stormy: bool = False
    undecided: tuple[str, str] | None = None
    project: Project | None = None
    branches: frozenset[int] = frozenset()
    suspects: tuple[Verdict, ...] = ()
    placements: tuple[Key, ...] = ()
    decisions: dict[Key, int] = {}  # noqa: RUF012  # msgspec copies it
