"""One run of a hunt: what is tried, and what comes of it. Both are plain values, which can go to another process."""

from __future__ import annotations

from dataclasses import dataclass, field

from labrpc.verdict import Verdict
from tester.run import Plan, Run

__all__ = ["Outcome", "Target", "Trial"]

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


@dataclass(frozen=True)
class Outcome:
    """What a run has shown.

    Attributes:
        verdict: why it failed; None if it passed.
        cost: its work in events. Unlike its time, that is the same whenever the run is repeated.
        is_skipped: whether the test does not run here.
    """

    verdict: Verdict | None = None
    cost: int = 0
    is_stormy: bool = False
    is_skipped: bool = False

    @classmethod
    def of(cls, run: Run, error: BaseException | None) -> Outcome:
        """The outcome of `run`, which has ended with `error`."""
        verdict = None if error is None else Verdict.of(error)
        cost = _EVENTS_OF_A_START + sum(len(cluster.journal) for cluster in run.clusters)
        return cls(verdict, cost, run.is_stormy)
