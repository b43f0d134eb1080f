"""The general search for a linearization: depth first over the stages of a partition (see `operation_timeline`).

    operations --> Timeline (stages, slots) --> OpenOperations (masks) --> StageSearch --> verdict, a linearization

A *configuration* is (stage, state, used, credited). All operations that returned before the stage are done. An open
operation can have one of two marks:

- *Used*: it has been linearized by a step that changed the state.
- *Credited*: since its call there was a moment at which it could have taken effect unnoticed. Either it would have left
  the state as it was, or it is total and a blind operation came right after it and hid its effect. A credited operation
  may return, and until then a step may still use it. An observer is never used, so it only needs credit. An operation
  that never returned has credit from the start, since it may not have taken effect at all.

At each stage, one operation is about to return. If it is used or credited, the search goes on to the next stage.
Otherwise the search takes steps until that operation has a mark. `Traits` defines *observer*, *total* and *blind*.

The search is complete. In any linearization, assign to each operation the earliest stage at which it, or any operation
after it in the order, returns. By then all these operations are open, and within a stage the search tries every order
of steps. Credit is complete because it is given whenever a state is reached and whenever an operation is called.

The search skips:

1. Configurations that were explored before, or are *dominated* by an earlier one. A dominates B if both have the same
   stage and state, and each open operation is credited in A or has the same mark in both. Credit is the best mark: it
   allows everything that being used or having no mark allows.
2. Interchangeable operations. Among identical operations (same input, same output) without credit, only the first to
   return is tried: in any linearization that uses a later one, the two can change places. A credited operation is
   skipped too if an identical one without credit returns earlier. The reverse does not hold: after using the credited
   one, the other would still lack credit.
3. A blind operation that need not return yet, if its resulting state is useless: no open operation gets credit in that
   state or can change it. Only two things could follow such a step. One is another blind step, which hides the
   operation and so gives it credit anyway. The other is the end of the stage, and then the operation can be taken at
   the next stage with the same result.
4. Using a credited blind operation at its return, if no later operation looks for the state that it writes, and no
   later operation is *choosy* (neither total nor possible in only one state). Staying in the current state then allows
   everything that the step would allow.
5. Steps that `Foresight` calls hopeless. States that do not matter any more count as one state.

The memo of explored configurations helps only while there are alternatives on the stack, so it is emptied when there
are none. Configurations are immutable and are kept on an explicit stack, so there is no recursion.
"""

from __future__ import annotations

import functools
from collections import Counter
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from typing import Any, TypeAlias

from tester.porcupine.build_linearization import Placement
from tester.porcupine.explored_configurations import Memo
from tester.porcupine.model import ANY_STATE, CheckResult, Model, Traits
from tester.porcupine.model_steps import IMPOSSIBLE, Stepper
from tester.porcupine.open_operations import BLIND, CHANGING, LOOKING, WAITING, OpenOperations
from tester.porcupine.operation_timeline import Timeline

__all__ = ["StageSearch", "identical", "traits_of"]

_Path: TypeAlias = "tuple[_Path, int, int] | None"
"""A linked list of the steps that changed the state, newest first: (the earlier steps, stage, operation)."""

_Configuration: TypeAlias = "tuple[int, int, Any]"
"""(used, credited, state). The stage is known from the context."""

# The next two are plain tuples, because the search builds them at each step and a named tuple is slower to build.
_Reached: TypeAlias = "tuple[int, int, int, Any, _Path]"
"""(stage, used, credited, state, path): a configuration, and the steps that have led to it."""

_Branching: TypeAlias = "tuple[int, int, int, Any, _Path, list[int]]"
"""The items of `_Reached`, followed by the candidates that have not been tried in that configuration."""

_JUST_RETURN = -1
"""A special candidate that takes no step: the operation simply returns, since it has credit."""
_PAUSE = 500
"""The search pauses after this many configurations."""

_NO_TRAITS = Traits()
_WITHOUT_PARTS = frozenset((str, int, float, bool, type(None)))


def traits_of(stepper: Stepper) -> list[Traits]:
    """Returns the traits of each operation. They are empty if the model defines no traits."""
    traits, operations = stepper.model.traits, stepper.operations
    if traits is None:
        return [_NO_TRAITS] * len(operations)
    return [traits(operation.input, operation.output) for operation in operations]


class StageSearch:
    """The general search of one partition. Exhaust `run`, then read `verdict`, `order` and `stuck`.

    Args:
        look_ahead: whether to skip steps that `Foresight` calls hopeless. If False, the search explores more, but
            `stuck` is exact.
        most_pending: see `Timeline`. If it is given, only the verdict OK is reliable.

    Attributes:
        verdict: UNKNOWN until the search has ended.
        stuck: the operation at whose return the longest order ended; None if the partition is legal.
        configurations: how many configurations have been explored.
        deepest: the latest stage that the search has reached.
        last_progress: the value of `configurations` when the search last reached a new stage.
    """

    def __init__(
        self,
        model: Model,
        stepper: Stepper,
        traits: list[Traits],
        *,
        look_ahead: bool = True,
        most_pending: int | None = None,
    ) -> None:
        self.verdict = CheckResult.UNKNOWN
        self.stuck: int | None = None
        self.configurations = self.last_progress = 0
        self.stepper = stepper
        operations = stepper.operations
        unneeded = frozenset(
            index
            for index, operation in enumerate(operations)
            if operation.return_time is None and traits[index].observer
        )
        self.timeline = Timeline(operations, unneeded, most_pending=most_pending)
        self.traits = traits
        self.foresight = None if model.foresight is None or stepper.boxed else model.foresight(self.timeline)
        # Traits refer to unboxed states, and a state's box may be dropped and recreated, so the two cannot be compared.
        self._trusted = not stepper.boxed
        self._aspect = None if stepper.boxed else model.aspect
        self._look_ahead = look_ahead
        self.deepest = 0
        self._deepest_path: _Path = None
        self._constant: dict[int, Any] = {}

    def run(self) -> Iterator[None]:
        """Runs the search as a generator, which yields from time to time and ends when there is a verdict."""
        timeline, stepper = self.timeline, self.stepper
        if not timeline.stages:
            self.verdict = CheckResult.OK
            return
        self._prepare()
        order, bits = timeline.order, timeline.bit
        state = self.merged(0, stepper.initial)
        self._opened.arrive(0)
        reached: _Reached | None = (0, 0, self._credit_new(0, state, 0), state, None)
        stack: list[_Branching] = []
        memo = Memo()
        while reached is not None:
            stage, used, credited, state, path = self._let_operations_return(reached)
            if stage == timeline.stages:
                self._succeed(path)
                return
            if stage > self.deepest:
                self.deepest, self._deepest_path = stage, path
                self.last_progress = self.configurations
            self.configurations += 1
            if self.configurations % _PAUSE == 0:
                yield

            # With an empty stack the search never comes back to an earlier configuration, so its states can go.
            if not stack and (memo.forget() or stepper.boxed):
                stepper.forget([state, stepper.initial, *self._constant.values()])
            if not stack or memo.admits(stage, state, used, credited):
                candidates = self._candidates(stage, used, credited, state)
                if credited & bits[order[stage]]:  # the operation may return on its credit, but a step could use it
                    candidates.append(_JUST_RETURN)
                if candidates:
                    stack.append((stage, used, credited, state, path, candidates))
            reached = self._take_next_step(stack, stage)
        self.verdict = CheckResult.ILLEGAL
        self.stuck = order[self.deepest]

    def _prepare(self) -> None:
        """Computes what the search needs to know about the operations."""
        timeline, stepper = self.timeline, self.stepper
        traits = self.traits if self._trusted else [_without_states(trait) for trait in self.traits]
        for index, trait in enumerate(traits):
            if trait.blind and not trait.observer:
                self._constant[index] = self.merged(timeline.call_stage[index], stepper.apply(stepper.initial, index))
        self._opened = OpenOperations(timeline, traits, identical(stepper, traits, self._constant))
        choosy = (
            index
            for index, trait in enumerate(traits)
            if not (trait.total or trait.blind) and trait.only_in is ANY_STATE
        )
        self._last_choosy = max(map(timeline.rank.__getitem__, choosy), default=-1)
        """The stage at which the last choosy operation returns."""

    def _let_operations_return(self, reached: _Reached) -> _Reached:
        """Moves on to the first stage whose operation needs a decision, or beyond the last stage."""
        stage, used, credited, state, path = reached
        timeline = self.timeline
        while stage < timeline.stages:
            index = timeline.order[stage]
            bit = timeline.bit[index]
            if used & bit:
                used ^= bit
            elif credited & bit and (self._opened.kind[index] <= LOOKING or self._is_useless(stage, index)):
                credited ^= bit
            else:
                break
            stage += 1
            if stage < timeline.stages:
                credited, state = self._enter(stage, used, credited, state)
        return stage, used, credited, state, path

    def _is_useless(self, stage: int, index: int) -> bool:
        """Whether nothing is gained by using the credited operation that returns at `stage` (skip 4 above)."""
        if self._opened.kind[index] != BLIND or self.foresight is None:
            return False
        return self._last_choosy <= stage and not self.foresight.matters(stage + 1, self._constant[index])

    def _take_next_step(self, stack: list[_Branching], stage: int) -> _Reached | None:
        """Takes the newest step on `stack` that is possible, going back from `stage` if necessary.

        Returns None if no step is left.
        """
        while stack:
            there, used, credited, state, path, candidates = stack[-1]
            index = candidates.pop()
            if not candidates:
                stack.pop()
            if there < stage:
                self._opened.retreat(stage, there)
                stage = there
            if index == _JUST_RETURN:
                credited ^= self.timeline.bit[self.timeline.order[stage]]
                stage += 1
                if stage < self.timeline.stages:
                    credited, state = self._enter(stage, used, credited, state)
                return stage, used, credited, state, path
            after = self._step(stage, used, credited, state, index)
            if after is not None:
                used, credited, state = after
                return stage, used, credited, state, (path, stage, index)
        return None

    def _enter(self, stage: int, used: int, credited: int, state: Any) -> tuple[int, Any]:
        """Moves on to `stage` and returns the new (credited, state). The state is merged if it no longer matters."""
        foresight = self.foresight
        self._opened.advance(stage - 1)
        if foresight is not None and state is not foresight.nowhere and not foresight.matters(stage, state):
            state = foresight.nowhere
            credited = self._credit_open(stage, state, used, credited)
        return self._credit_new(stage, state, credited) if self.timeline.arrivals[stage] else credited, state

    def _candidates(self, stage: int, used: int, credited: int, state: Any) -> list[int]:
        """Returns the operations that may take the next step, sorted by return, latest first. The caller pops them."""
        opened, rank = self._opened, self.timeline.rank
        operation_in = opened.operation_in
        aspect = state if self._aspect is None else self._aspect(state)
        candidates: list[int] = []
        for groups in (opened.effective.get(aspect), opened.effective.get(ANY_STATE)):
            if groups is None:
                continue
            for mask in groups.values():
                mask &= ~used
                if not mask & (mask - 1):
                    if mask:
                        candidates.append(operation_in[mask.bit_length() - 1])
                    continue
                first = self._first(mask & ~credited)
                if first >= 0:
                    candidates.append(first)
                other = self._first(mask & credited)
                if other >= 0 and (first < 0 or rank[other] < rank[first]):
                    candidates.append(other)
        candidates.sort(key=rank.__getitem__, reverse=True)
        return candidates

    def _step(self, stage: int, used: int, credited: int, state: Any, index: int) -> _Configuration | None:
        """Returns the configuration after operation `index`, or None if that step is impossible or can be skipped."""
        opened, foresight = self._opened, self.foresight
        bit = self.timeline.bit[index]
        used |= bit
        if opened.kind[index] == BLIND:
            after = self.merged(stage, self._constant[index])
            if index != self.timeline.order[stage]:
                if after == state:
                    if not opened.total & ~(used | credited):
                        return None
                elif not self._gains(after, used, credited):
                    return None
            credited = (credited | opened.total) & ~used
        else:
            after = self.stepper.apply(state, index)
            if after is IMPOSSIBLE:
                return None
            after = self.merged(stage, after)
            if after == state and credited & bit:
                return None
            credited &= ~bit
        if self._look_ahead and foresight is not None and foresight.hopeless(stage, state, after, used):
            return None
        if after != state:
            credited = self._credit_open(stage, after, used, credited)
        return used, credited, after

    def _first(self, mask: int) -> int:
        """Returns the operation in `mask` with the earliest return, or -1 if the mask is empty."""
        rank, operation_in = self.timeline.rank, self._opened.operation_in
        best = -1
        while mask:
            low = mask & -mask
            mask ^= low
            index = operation_in[low.bit_length() - 1]
            if best < 0 or rank[index] < rank[best]:
                best = index
        return best

    def merged(self, stage: int, state: Any) -> Any:
        """Returns `state`, or the placeholder `Foresight.nowhere` if the state no longer matters at `stage`."""
        foresight = self.foresight
        return state if foresight is None or foresight.matters(stage, state) else foresight.nowhere

    def _credit_open(self, stage: int, state: Any, used: int, credited: int) -> int:
        """Returns `credited` with more bits set: those of the open operations that would not change the new `state`."""
        opened = self._opened
        if opened.waiting:
            credited |= opened.waiting.get(state, 0)
        if opened.all_idle:
            aspect = state if self._aspect is None else self._aspect(state)
            credited |= opened.all_idle & ~opened.idle.get(aspect, 0) & ~used
        mask = opened.probing & ~(used | credited)
        if opened.restless and self.foresight is not None and state is self.foresight.nowhere:
            mask |= opened.restless & ~(used | credited)
        while mask:
            low = mask & -mask
            mask ^= low
            if self._has_no_effect(stage, state, opened.operation_in[low.bit_length() - 1], low):
                credited |= low
        return credited

    def _credit_new(self, stage: int, state: Any, credited: int) -> int:
        """Returns `credited` with more bits set, for operations that are first open at `stage`.

        Such an operation gets credit if it would not change `state`, or if it never returns.
        """
        timeline, opened = self.timeline, self._opened
        for index in timeline.arrivals[stage]:
            bit = timeline.bit[index]
            kind = opened.kind[index]
            if timeline.operations[index].return_time is None:
                credited |= bit
            elif kind == WAITING:
                credited |= opened.waiting.get(state, 0) & bit
            elif kind == CHANGING:
                if opened.all_idle & bit:
                    aspect = state if self._aspect is None else self._aspect(state)
                    credited |= bit & ~opened.idle.get(aspect, 0)
            elif opened.restless & bit and (self.foresight is None or state is not self.foresight.nowhere):
                pass
            elif self._has_no_effect(stage, state, index, bit):
                credited |= bit
        return credited

    def _has_no_effect(self, stage: int, state: Any, index: int, bit: int) -> bool:
        if self._opened.kind[index] == BLIND:
            after = self._constant[index]
        else:
            after = self.stepper.apply(state, index)
            if after is IMPOSSIBLE:
                return False
        return bool(after == state) or (
            self._opened.total & bit != 0 and self.foresight is not None and self.merged(stage, after) == state
        )

    def _gains(self, state: Any, used: int, credited: int) -> bool:
        """Whether `state` is worth reaching: some open operation could get credit in it, or could change it."""
        opened = self._opened
        if opened.waiting.get(state, 0) & ~credited:
            return True
        if opened.all_idle & ~(used | credited) or opened.restless & ~used:
            return True
        aspect = state if self._aspect is None else self._aspect(state)
        groups = opened.effective.get(aspect)
        if groups is not None and any(mask & ~used for mask in groups.values()):
            return True
        mask = opened.probing & ~(used | opened.blind)
        while mask:
            low = mask & -mask
            mask ^= low
            index = opened.operation_in[low.bit_length() - 1]
            if opened.kind[index] != LOOKING:
                return True
            if not credited & low and self.stepper.apply(state, index) is not IMPOSSIBLE:
                return True
        return False

    # -------------------------------------------------------------- results

    def _succeed(self, path: _Path) -> None:
        self.verdict = CheckResult.OK
        self.deepest, self._deepest_path = self.timeline.stages, path

    def order(self) -> list[int]:
        """Returns the linearization, or the longest prefix found. Operations that never returned may be missing."""
        steps: list[tuple[int, int]] = []
        path = self._deepest_path
        while path is not None:
            path, stage, index = path
            steps.append((stage, index))
        steps.reverse()
        return Placement(self, steps).walk(self.deepest)


def _without_states(traits: Traits) -> Traits:
    return Traits(observer=traits.observer, total=traits.total, blind=traits.blind, restless=traits.restless)


def identical(stepper: Stepper, traits: list[Traits], constant: dict[int, Any]) -> list[int]:
    """Returns a group number for each operation. Operations with the same number differ only in their times.

    Observers are the exception. They never take a step, so all of them get 0.
    """
    numbers: dict[Any, int] = {}
    found = []
    for index, operation in enumerate(stepper.operations):
        if traits[index].observer:
            found.append(0)
        elif index in constant:
            found.append(numbers.setdefault(constant[index], len(numbers)))
        else:
            try:
                found.append(numbers.setdefault((operation.input, operation.output), len(numbers)))
            except TypeError:  # not hashable, so it counts as different from all others
                found.append(numbers.setdefault(_Alone(), len(numbers)))
    # Equal values can differ in their types. Finding these is slow, so it is done only where there are equal values.
    sizes = Counter(found)
    for index, operation in enumerate(stepper.operations):
        if sizes[found[index]] > 1 and not traits[index].observer and index not in constant:
            typed = found[index], _types_in(operation.input), _types_in(operation.output)
            found[index] = numbers.setdefault(typed, len(numbers))
    return found


def _types_in(value: Any) -> Any:
    """Returns the types of `value` and its parts. `1`, `1.0` and `True` are equal, but a model may tell them apart."""
    kind: type = type(value)
    parts = value if isinstance(value, tuple) else [getattr(value, name) for name in _compared_fields(kind)]
    kinds = tuple(map(type, parts))
    return kind, kinds if _WITHOUT_PARTS.issuperset(kinds) else tuple(map(_types_in, parts))


@functools.lru_cache(maxsize=64)  # `fields` takes longer than a step of most models
def _compared_fields(kind: type) -> list[str]:
    return [field.name for field in fields(kind) if field.compare] if is_dataclass(kind) else []


class _Alone:
    """Each instance is equal only to itself."""
