"""Builds the linearization of all operations from the steps that a search took.

The search records only the steps that changed the state. Every other operation merely had credit (see `stage_search`):
it could have taken effect unnoticed at some moment. This module replays the search's path with the same rules, and
places each of these operations where it first had credit.
"""

from __future__ import annotations

from typing import Any, Protocol

from tester.porcupine.model import ANY_STATE, Foresight, Traits
from tester.porcupine.model_steps import IMPOSSIBLE, Stepper
from tester.porcupine.operation_timeline import Timeline


class _Search(Protocol):
    stepper: Stepper
    timeline: Timeline
    traits: list[Traits]
    foresight: Foresight | None

    def merged(self, stage: int, state: Any) -> Any: ...


class Placement:
    """Replays the path of a finished search, and inserts the operations that took effect without a step.

    Args:
        steps: (stage, operation) of each step on the search's longest path.
    """

    def __init__(self, search: _Search, steps: list[tuple[int, int]]) -> None:
        self._search = search
        self._steps = steps
        self._placed: list[int] = []
        self._open: dict[int, None] = {}
        """The open operations that are not placed yet, except those that never return."""
        self._state = search.stepper.unboxed(search.stepper.initial)

    def walk(self, stages: int) -> list[int]:
        """Returns the linearization up to stage `stages`. The operation that returns at that stage may be missing."""
        search = self._search
        timeline = search.timeline
        visible = {index for _, index in self._steps}
        position = 0
        merged = search.merged(0, self._state)
        for stage in range(min(stages + 1, timeline.stages)):
            before, merged = merged, search.merged(stage, self._state)
            if merged != before:
                self._settle(stage, list(self._open))
            fresh = [
                index
                for index in timeline.arrivals[stage]
                if index not in visible and timeline.operations[index].return_time is not None
            ]
            self._open.update(dict.fromkeys(fresh))
            self._settle(stage, fresh)
            while position < len(self._steps) and self._steps[position][0] == stage:
                index = self._steps[position][1]
                position += 1
                if search.traits[index].blind:
                    self._place_total()
                self._place(index)
                merged = search.merged(stage, self._state)
                self._settle(stage, list(self._open))
        return self._placed

    def _place(self, index: int) -> bool:
        after = self._search.stepper.step(self._state, index)
        if after is IMPOSSIBLE:
            return False
        self._state = after
        self._placed.append(index)
        self._open.pop(index, None)
        return True

    def _place_total(self) -> None:
        """Places all open operations that are `Traits.total`. A blind operation comes next, and hides their effects."""
        traits = self._search.traits
        for index in [index for index in self._open if traits[index].total or traits[index].blind]:
            self._place(index)

    def _settle(self, stage: int, candidates: list[int]) -> None:
        """Places each of `candidates` that has no visible effect in the current state.

        Either it leaves the state unchanged, or no later operation can tell the new state from the old one.
        """
        search = self._search
        stepper, traits = search.stepper, search.traits
        for index in candidates:
            if index not in self._open:
                continue
            only_in = traits[index].only_in
            if only_in is not ANY_STATE and not stepper.boxed and only_in != self._state:
                continue
            after = stepper.step(self._state, index)
            if after is IMPOSSIBLE:
                continue
            if stepper.same(after, self._state) or (
                search.foresight is not None
                and (traits[index].total or traits[index].blind)
                and search.merged(stage, after) == search.merged(stage, self._state)
            ):
                self._place(index)
