"""Tracks the operations that are open at the search's current stage, as bit masks grouped by their traits.

The stage moves forward as the search makes progress, and back when it backtracks. A move costs time only for the
operations that arrive or leave, not for all that are open. (Lists of the open operations at every stage would need
memory for the history's length times its concurrency.)
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import Any

from tester.porcupine.model import ANY_STATE, Traits
from tester.porcupine.operation_timeline import Timeline

WAITING, LOOKING, BLIND, CHANGING, PROBING = range(5)
"""The kinds of operations, by their `Traits`.

WAITING    an observer that is possible in only one state
LOOKING    any other observer
BLIND      a blind operation
CHANGING   an operation with `changes_in`: it can change only one state, or only states with one aspect
PROBING    an operation without useful traits
"""


class OpenOperations:
    """The open operations, as bit masks over the slots of `timeline`. At first, no operation is open.

    Args:
        traits: the traits of each operation.
        identical: a number for each operation. Two operations with the same number differ only in their times.
    """

    def __init__(self, timeline: Timeline, traits: Sequence[Traits], identical: Sequence[int]) -> None:
        self._timeline = timeline
        self._identical = identical
        self._changes_in: list[Any] = [trait.changes_in for trait in traits]
        self._only_in: list[Any] = [None] * len(traits)
        self.kind = bytearray(len(traits))
        for index, trait in enumerate(traits):
            if trait.observer:
                self.kind[index] = LOOKING
                if trait.only_in is not ANY_STATE:
                    self.kind[index] = WAITING
                    self._only_in[index] = trait.only_in
            elif trait.blind:
                self.kind[index] = BLIND
                self._changes_in[index] = ANY_STATE
            else:
                self.kind[index] = PROBING if trait.changes_in is ANY_STATE else CHANGING
        self._total = [trait.total or trait.blind for trait in traits]
        self._restless = [trait.restless for trait in traits]
        self.operation_in = [0] * timeline.slots
        """For each slot, the operation that occupied it last."""
        self.waiting: dict[Any, int] = {}
        """Maps a state to the observers that are possible only in that state."""
        self.probing = 0
        """Operations that must be tried to find out whether they leave the state as it is."""
        self.blind = 0
        """Operations whose result does not depend on the state."""
        self.restless = 0
        """Operations that always change the state."""
        self.idle: dict[Hashable, int] = {}
        """Maps an aspect to the total operations whose `changes_in` is that aspect. Elsewhere they have no effect."""
        self.all_idle = 0
        """All operations in `idle`."""
        self.total = 0
        """Operations that are possible in every state."""
        self.effective: dict[Any, dict[int, int]] = {}
        """The operations that may change the state. `effective[changes_in][number in identical]` is a mask of them."""

    def arrive(self, stage: int) -> None:
        """Opens the operations that were called since the previous stage."""
        for index in self._timeline.arrivals[stage]:
            self.operation_in[self._timeline.bit[index].bit_length() - 1] = index
            self._toggle(index)

    def advance(self, stage: int) -> None:
        """Moves from `stage` to the next: closes the operation that returns, and opens those that were called."""
        self._toggle(self._timeline.order[stage])
        self.arrive(stage + 1)

    def retreat(self, stage: int, target: int) -> None:
        """Moves from `stage` back to `target`."""
        order, arrivals, bit = self._timeline.order, self._timeline.arrivals, self._timeline.bit
        while stage > target:
            for index in arrivals[stage]:
                self._toggle(index)
            stage -= 1
            index = order[stage]
            self.operation_in[bit[index].bit_length() - 1] = index
            self._toggle(index)

    def _toggle(self, index: int) -> None:
        """Opens operation `index` if it is closed, and closes it if it is open."""
        bit = self._timeline.bit[index]
        kind = self.kind[index]
        if self._total[index]:
            self.total ^= bit
        if kind == WAITING:
            waiting = self.waiting
            state = self._only_in[index]
            mask = waiting.get(state, 0) ^ bit
            if mask:
                waiting[state] = mask
            else:
                del waiting[state]
            return
        if kind == BLIND:
            self.blind ^= bit
        if kind != CHANGING:
            if self._restless[index]:
                self.restless ^= bit
            else:
                self.probing ^= bit
            if kind == LOOKING:
                return
        aspect = self._changes_in[index]
        if kind == CHANGING and self._total[index]:
            self.all_idle ^= bit
            mask = self.idle.get(aspect, 0) ^ bit
            if mask:
                self.idle[aspect] = mask
            else:
                del self.idle[aspect]
        groups = self.effective.get(aspect)
        if groups is None:
            groups = self.effective[aspect] = {}
        group = self._identical[index]
        mask = groups.get(group, 0) ^ bit
        if mask:
            groups[group] = mask
        else:
            del groups[group]
            if not groups:
                del self.effective[aspect]
