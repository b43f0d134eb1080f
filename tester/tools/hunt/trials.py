"""One run of a hunt: what is tried, and what comes of it. Both are plain values, which can go to another process."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

import pytest

from labrpc.base.verdict import Verdict
from labrpc.errors import HarnessError
from labrpc.hosts.code.project import Project
from tester.clusters.run import Options, Plan, Run, World
from tester.clusters.storm.small_scenario import is_small

__all__ = ["Key", "Outcome", "Target", "Trial"]

Key = tuple[str, int]
"""(stream, decision number)"""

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
    """One run of a test."""

    target: Target
    seed: int
    plan: Plan = field(default_factory=Plan)

    def run(self, options: Options) -> Run:
        """The run to give to the test."""
        return _TrialRun(self.seed, options, plan=self.plan)


class _TrialRun(Run):
    def world(self, **options: Any) -> World:
        if is_small(self) and not self.is_stormy:
            pytest.skip("only a storm has a small scenario")
        return super().world(**options)


@dataclass(frozen=True)
class Outcome:
    """What a run has shown.

    Attributes:
        verdict: why it failed; None if it passed.
        cost: its work in events. Unlike its time, that is the same whenever the run is repeated.
        is_skipped: whether the test does not run here.
        is_harness_error: whether `verdict` accuses the lab or the machine, not the code under test.
        project: the code under test, if it is no solution of the lab.
        branches: those of that code that have run; see `labrpc.hosts.code.coverage`.
        placements: see `Run.placements`.
        decisions: all that disturbed it, if its plan is recorded.
    """

    verdict: Verdict | None = None
    cost: int = 0
    is_stormy: bool = False
    is_skipped: bool = False
    is_harness_error: bool = False
    project: Project | None = None
    branches: frozenset[int] = frozenset()
    placements: tuple[Key, ...] = ()
    decisions: dict[Key, int] = field(default_factory=dict)

    @classmethod
    def of(cls, run: Run, error: BaseException | None) -> Outcome:
        """The outcome of `run`, which has ended with `error`."""
        verdict = None if error is None else Verdict.of(error)
        cost = _EVENTS_OF_A_START + sum(len(cluster.journal) for cluster in run.clusters)
        branches = run.options.coverage().take() if run.options.covers and run.clusters else frozenset()
        return cls(
            verdict,
            cost,
            run.is_stormy,
            is_harness_error=isinstance(error, HarnessError),
            project=run.options.project,
            branches=branches,
            placements=tuple(run.placements),
            decisions={(each.stream, each.number): each.value for each in run.decisions},
        )
