"""Orders failures by how hard they are to understand, so that pytest can explain the easiest one."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from labrpc.base.code_rules import IS_IMPLEMENTED, NO_DEADLOCK, NO_MISUSE, STARTS, THREADS_SURVIVE
from labrpc.base.verdict import ERROR, Verdict
from tester.clusters.run import Run
from tester.report.compose.failure_kinds import FailedRun, FailureKind, length_of
from tester.report.topics import topic_of


class Difficulty(NamedTuple):
    """The key by which failures are sorted. The seed and the replay command only break ties.

    Attributes:
        distance: how far this kind of verdict usually is from the mistake.
        is_storm: whether the run's faults are random. The reader must then find out which of them matter, whereas
            another test arranges one situation. A storm may have few events just because its faults stop all traffic.
    """

    distance: int
    is_storm: bool
    events: int
    seed: int
    replay: str

    @classmethod
    def of(cls, verdict: Verdict, run: Run, replay: str) -> Difficulty:
        if verdict.breaks(THREADS_SURVIVE, NO_DEADLOCK, NO_MISUSE, STARTS):  # it names a line of the code under test
            distance = 0
        elif topic_of(verdict).is_safety:  # it names an event that was wrong
            distance = 1
        elif run.clusters and not verdict.breaks(IS_IMPLEMENTED, ERROR):  # it says only what did not happen
            distance = 2
        else:  # no mistake in the code under test can be shown
            distance = 3
        return cls(distance, run.is_stormy, length_of(run), run.seed, replay)


def easiest_first(runs: Iterable[FailedRun]) -> list[FailureKind]:
    """Groups runs from `failure_kinds.reported` by kind. The kinds and their runs are sorted by `Difficulty`."""
    runs_by_kind: dict[tuple[str, str], list[FailedRun]] = {}
    for run in sorted(runs, key=lambda run: run.source.raftlab_difficulty):
        runs_by_kind.setdefault(run.verdict.kind, []).append(run)
    return [FailureKind(same) for same in runs_by_kind.values()]
