"""Judges the Raft of each group of servers apart."""

from __future__ import annotations

from collections.abc import Mapping

from labrpc.coordinator import Coordinator
from labrpc.virtual.step_machine import StepMachines
from tester.judge.raft_judge import RaftJudge

__all__ = ["GroupRafts"]


class GroupRafts:
    """`sizes` maps each group to the number of its servers."""

    def __init__(self, coordinator: Coordinator, machines: StepMachines, sizes: Mapping[str, int]) -> None:
        self._judges = [
            RaftJudge(coordinator, machines, size, opaque_snapshots=True, group=group) for group, size in sizes.items()
        ]

    def close(self) -> None:
        """Must be called before the run ends."""
        for judge in self._judges:
            judge.close()
