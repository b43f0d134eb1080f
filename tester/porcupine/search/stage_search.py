"""The general search for a linearization: depth first over the stages of a partition (see `operation_timeline`).

    operations --> Timeline (stages, slots) --> OpenOperations (masks) --> StageSearch --> verdict, a linearization

A *configuration* is (stage, state, used, credited). All operations that returned before the stage are done. An open
operation can have one of two marks:

- *Used*: it has been linearized by a step that changed the state.
- *Credited*: since its call there was a moment at which it could have taken effect unnoticed. Either it would have left
  the state as it was, or it is total and a blind operation came right after it and hid its effect. A credited operation
  may return, and until then a step may still use it. An observer is never used, so it only needs credit. An operation
  that never returned has credit from the start, since it may not have taken effect at all.

In the code, `used` and `credited` are bit masks of the operations with these marks, and `index` names an operation.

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
from typing import Any

from tester.porcupine.model import ANY_STATE, CheckResult, Model, Traits
from tester.porcupine.model_steps import IMPOSSIBLE, Stepper
from tester.porcupine.operation_timeline import Timeline
from tester.porcupine.search.build_linearization import Placement
from tester.porcupine.search.explored_configurations import Memo
from tester.porcupine.search.open_operations import BLIND, CHANGING, LOOKING, WAITING, OpenOperations

# These four are plain tuples, because the search builds them at each step and a named tuple is slower to build.
type _Path = tuple[_Path, int, int] | None
"""A linked list of the steps that changed the state, newest first: (the earlier steps, stage, operation)."""

type _Configuration = tuple[int, int, Any]
"""(used, credited, state). The stage is known from the context."""

type _Reached = tuple[int, int, int, Any, _Path]
"""(stage, used, credited, state, path): a configuration, and the steps that have led to it."""

type _Branching = tuple[int, int, int, Any, _Path, list[int]]
"""The items of `_Reached`, followed by the candidates that have not been tried in that configuration."""

_JUST_RETURN = -1
"""A special candidate that takes no step: the operation simply returns, since it has credit."""
_PAUSE = 500
"""The search pauses after this many configurations."""

_NO_TRAITS = Traits()
_TYPES_WITHOUT_PARTS = frozenset((str, int, float, bool, type(None)))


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
        self.configurations = 0
        self.last_progress = 0
        self.stepper = stepper
        operations = stepper.operations
        unanswered_observers = frozenset(
            index
            for index, operation in enumerate(operations)
            if operation.return_time is None and traits[index].observer
        )
        self.timeline = Timeline(operations, unneeded=unanswered_observers, most_pending=most_pending)
        self.traits = traits
        self.foresight = None if model.foresight is None or stepper.boxed else model.foresight(self.timeline)
        # Traits refer to unboxed states, and a state's box may be dropped and recreated, so the two cannot be compared.
        self._uses_states_of_traits = not stepper.boxed
        self._aspect = None if stepper.boxed else model.aspect
        self._look_ahead = look_ahead
        self.deepest = 0
        self._deepest_path: _Path = None
        self._state_after_blind: dict[int, Any] = {}
        """For each blind operation, the state that it leads to from every state."""

    def run(self) -> Iterator[None]:
        """Runs the search as a generator, which yields from time to time and ends when there is a verdict."""
        timeline, stepper = self.timeline, self.stepper
        if not timeline.stages:  # no operation has returned, so the empty order is a linearization
            self.verdict = CheckResult.OK
            return
        self._prepare()
        returning_at, bit_of = timeline.order, timeline.bit
        state = self.merged(0, stepper.initial)
        self._open_operations.arrive(0)
        stage = used = 0
        credited = self._credit_arrivals(stage, state, credited=0)
        reached: _Reached | None = (stage, used, credited, state, None)
        stack: list[_Branching] = []
        memo = Memo()
        while reached is not None:
            stage, used, credited, state, path = self._let_operations_return(reached)
            if stage == timeline.stages:  # every operation has returned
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
                stepper.forget([state, stepper.initial, *self._state_after_blind.values()])
            if not stack or memo.admits(stage, state, used, credited):  # skip 1
                candidates = self._candidates(stage, used, credited, state)
                if credited & bit_of[returning_at[stage]]:  # it may return on its credit, but a step could use it
                    candidates.append(_JUST_RETURN)
                if candidates:
                    stack.append((stage, used, credited, state, path, candidates))
            reached = self._take_next_step(stack, stage)
        self.verdict = CheckResult.ILLEGAL
        self.stuck = returning_at[self.deepest]

    def _prepare(self) -> None:
        """Computes what the search needs to know about the operations."""
        timeline, stepper = self.timeline, self.stepper
        traits = self.traits if self._uses_states_of_traits else [_without_states(trait) for trait in self.traits]
        for index, trait in enumerate(traits):
            if trait.blind and not trait.observer:
                next_state = stepper.apply(stepper.initial, index)  # any state would give the same result
                self._state_after_blind[index] = self.merged(timeline.call_stage[index], next_state)
        self._open_operations = OpenOperations(timeline, traits, identical(stepper, traits, self._state_after_blind))
        choosy_operations = (
            index
            for index, trait in enumerate(traits)
            if not (trait.total or trait.blind) and trait.only_in is ANY_STATE
        )
        self._last_choosy_stage = max(map(timeline.rank.__getitem__, choosy_operations), default=-1)
        """The stage at which the last choosy operation returns."""

    # -------------------------------------------------------------- from stage to stage

    def _let_operations_return(self, reached: _Reached) -> _Reached:
        """Moves on to the first stage whose operation needs a decision, or beyond the last stage."""
        stage, used, credited, state, path = reached
        timeline = self.timeline
        while stage < timeline.stages:
            index = timeline.order[stage]
            bit = timeline.bit[index]
            if used & bit:
                used ^= bit  # the mark is cleared, because a later operation gets the same bit
            elif credited & bit and (self._open_operations.kind[index] <= LOOKING or self._is_useless(stage, index)):
                # No step needs it. The kinds up to LOOKING are the observers, which are never used.
                credited ^= bit
            else:  # it has no mark yet, or it has credit and a step with it may still help
                break
            stage += 1
            if stage < timeline.stages:
                credited, state = self._enter_stage(stage, used, credited, state)
        return stage, used, credited, state, path

    def _is_useless(self, stage: int, index: int) -> bool:
        """Whether nothing is gained by using the credited operation that returns at `stage` (skip 4)."""
        if self._open_operations.kind[index] != BLIND or self.foresight is None:
            return False
        if self._last_choosy_stage > stage:  # the choosy operation may be impossible in the current state
            return False
        return not self.foresight.matters(stage + 1, self._state_after_blind[index])

    def _take_next_step(self, stack: list[_Branching], stage: int) -> _Reached | None:
        """Takes the newest step on `stack` that is possible, going back from `stage` if necessary.

        Returns None if no step is left.
        """
        while stack:
            branching_stage, used, credited, state, path, candidates = stack[-1]
            index = candidates.pop()
            if not candidates:
                stack.pop()
            if branching_stage < stage:  # backtracking reopens the operations that have returned since
                self._open_operations.retreat(stage, branching_stage)
                stage = branching_stage
            if index == _JUST_RETURN:
                credited ^= self.timeline.bit[self.timeline.order[stage]]
                stage += 1
                if stage < self.timeline.stages:
                    credited, state = self._enter_stage(stage, used, credited, state)
                return stage, used, credited, state, path
            next_configuration = self._step(stage, used, credited, state, index)
            if next_configuration is not None:
                used, credited, state = next_configuration
                return stage, used, credited, state, (path, stage, index)
        return None

    def _enter_stage(self, stage: int, used: int, credited: int, state: Any) -> tuple[int, Any]:
        """Moves on to `stage` and returns the new (credited, state). The state is merged if it no longer matters."""
        foresight = self.foresight
        self._open_operations.advance(stage - 1)
        if foresight is not None and state is not foresight.nowhere and not foresight.matters(stage, state):
            state = foresight.nowhere
            credited = self._credit_open(stage, state, used, credited)
        if self.timeline.arrivals[stage]:
            credited = self._credit_arrivals(stage, state, credited)
        return credited, state

    # -------------------------------------------------------------- steps within a stage

    def _candidates(self, stage: int, used: int, credited: int, state: Any) -> list[int]:
        """Returns the operations that may take the next step, sorted by return, latest first. The caller pops them."""
        open_operations, return_stage = self._open_operations, self.timeline.rank
        operation_in = open_operations.operation_in
        aspect = state if self._aspect is None else self._aspect(state)
        candidates: list[int] = []
        # Some operations can change only states with this aspect, and others may change any state.
        for mask_by_group in (open_operations.effective.get(aspect), open_operations.effective.get(ANY_STATE)):
            if mask_by_group is None:
                continue
            for group_mask in mask_by_group.values():  # the operations of a group are identical (skip 2)
                unused_mask = group_mask & ~used
                if not unused_mask & (unused_mask - 1):  # at most one bit is set, so there is nothing to choose
                    if unused_mask:
                        candidates.append(operation_in[unused_mask.bit_length() - 1])
                    continue
                first_unmarked = self._first_to_return(unused_mask & ~credited)
                if first_unmarked >= 0:
                    candidates.append(first_unmarked)
                # An operation with credit is tried too, unless one without credit returns before it.
                first_credited = self._first_to_return(unused_mask & credited)
                if first_credited >= 0 and (
                    first_unmarked < 0 or return_stage[first_credited] < return_stage[first_unmarked]
                ):
                    candidates.append(first_credited)
        candidates.sort(key=return_stage.__getitem__, reverse=True)
        return candidates

    def _first_to_return(self, mask: int) -> int:
        """Returns the operation in `mask` with the earliest return, or -1 if the mask is empty."""
        return_stage, operation_in = self.timeline.rank, self._open_operations.operation_in
        first_index = -1
        while mask:
            lowest_bit = mask & -mask
            mask ^= lowest_bit
            index = operation_in[lowest_bit.bit_length() - 1]
            if first_index < 0 or return_stage[index] < return_stage[first_index]:
                first_index = index
        return first_index

    def _step(self, stage: int, used: int, credited: int, state: Any, index: int) -> _Configuration | None:
        """Returns the configuration after operation `index`, or None if that step is impossible or can be skipped."""
        open_operations, foresight = self._open_operations, self.foresight
        bit = self.timeline.bit[index]
        used |= bit
        if open_operations.kind[index] == BLIND:
            next_state = self.merged(stage, self._state_after_blind[index])
            if index != self.timeline.order[stage]:  # it need not return yet, so the step must gain something (skip 3)
                if next_state == state:
                    # The only possible gain is credit for a total operation that has no mark yet.
                    if not open_operations.total & ~(used | credited):
                        return None
                elif not self._is_worth_reaching(next_state, used, credited):
                    return None
            # Each open total operation may have come just before this step, which hides its effect.
            credited = (credited | open_operations.total) & ~used
        else:
            next_state = self.stepper.apply(state, index)
            if next_state is IMPOSSIBLE:
                return None
            next_state = self.merged(stage, next_state)
            if next_state == state and credited & bit:  # the step would only trade credit for a worse mark (skip 1)
                return None
            credited &= ~bit
        if self._look_ahead and foresight is not None and foresight.hopeless(stage, state, next_state, used):  # skip 5
            return None
        if next_state != state:
            credited = self._credit_open(stage, next_state, used, credited)
        return used, credited, next_state

    def _is_worth_reaching(self, state: Any, used: int, credited: int) -> bool:
        """Whether some open operation could get credit in `state`, or could change it."""
        open_operations = self._open_operations
        if open_operations.waiting.get(state, 0) & ~credited:  # an observer needs exactly this state
            return True
        if open_operations.all_idle & ~(used | credited):  # such an operation gets credit wherever it changes nothing
            return True
        if open_operations.restless & ~used:  # such an operation changes every state in which it is possible
            return True
        aspect = state if self._aspect is None else self._aspect(state)
        mask_by_group = open_operations.effective.get(aspect)
        if mask_by_group is not None and any(group_mask & ~used for group_mask in mask_by_group.values()):
            return True  # an unused operation can change states with this aspect
        # For the remaining operations, the traits give no answer. A blind one gains nothing from any state.
        untried_mask = open_operations.probing & ~(used | open_operations.blind)
        while untried_mask:
            lowest_bit = untried_mask & -untried_mask
            untried_mask ^= lowest_bit
            index = open_operations.operation_in[lowest_bit.bit_length() - 1]
            if open_operations.kind[index] != LOOKING:  # it is no observer, so it may change the state
                return True
            if not credited & lowest_bit and self.stepper.apply(state, index) is not IMPOSSIBLE:
                return True  # the observer would get credit
        return False

    def merged(self, stage: int, state: Any) -> Any:
        """Returns `state`, or the placeholder `Foresight.nowhere` if the state no longer matters at `stage`."""
        foresight = self.foresight
        return state if foresight is None or foresight.matters(stage, state) else foresight.nowhere

    # -------------------------------------------------------------- credit

    def _credit_open(self, stage: int, state: Any, used: int, credited: int) -> int:
        """Returns `credited` with more bits set: those of the open operations that would not change the new `state`."""
        open_operations = self._open_operations
        if open_operations.waiting:  # observers that are possible in only one state get credit if it is this one
            credited |= open_operations.waiting.get(state, 0)
        if open_operations.all_idle:  # total operations with `changes_in` get credit if they can change only others
            aspect = state if self._aspect is None else self._aspect(state)
            credited |= open_operations.all_idle & ~open_operations.idle.get(aspect, 0) & ~used
        # For the remaining operations, only the model's step can tell.
        untried_mask = open_operations.probing & ~(used | credited)
        if open_operations.restless and self.foresight is not None and state is self.foresight.nowhere:
            # A restless operation changes every state, but its result may be merged into `nowhere` again.
            untried_mask |= open_operations.restless & ~(used | credited)
        while untried_mask:
            lowest_bit = untried_mask & -untried_mask
            untried_mask ^= lowest_bit
            if self._has_no_effect(stage, state, open_operations.operation_in[lowest_bit.bit_length() - 1], lowest_bit):
                credited |= lowest_bit
        return credited

    def _credit_arrivals(self, stage: int, state: Any, credited: int) -> int:
        """Like `_credit_open`, but only for the operations that are first open at `stage`."""
        timeline, open_operations = self.timeline, self._open_operations
        for index in timeline.arrivals[stage]:
            bit = timeline.bit[index]
            kind = open_operations.kind[index]
            if timeline.operations[index].return_time is None:  # it may not have taken effect at all
                credited |= bit
            elif kind == WAITING:  # it gets credit if this is the only state in which it is possible
                credited |= open_operations.waiting.get(state, 0) & bit
            elif kind == CHANGING:
                if open_operations.all_idle & bit:  # it is total, so it gets credit in a state that it cannot change
                    aspect = state if self._aspect is None else self._aspect(state)
                    credited |= bit & ~open_operations.idle.get(aspect, 0)
            elif open_operations.restless & bit and (self.foresight is None or state is not self.foresight.nowhere):
                continue  # it would surely change the state, so the model need not be asked
            elif self._has_no_effect(stage, state, index, bit):
                credited |= bit
        return credited

    def _has_no_effect(self, stage: int, state: Any, index: int, bit: int) -> bool:
        """Whether operation `index`, whose slot is `bit`, could take effect in `state` without being noticed."""
        if self._open_operations.kind[index] == BLIND:
            next_state = self._state_after_blind[index]
        else:
            next_state = self.stepper.apply(state, index)
            if next_state is IMPOSSIBLE:
                return False
        if next_state == state:
            return True
        if not self._open_operations.total & bit or self.foresight is None:
            return False
        # A total operation may also lead from one state that does not matter to another.
        return bool(self.merged(stage, next_state) == state)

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


def identical(stepper: Stepper, traits: list[Traits], state_after_blind: dict[int, Any]) -> list[int]:
    """Returns a group number for each operation. Operations with the same number differ only in their times.

    Observers are the exception. They never take a step, so all of them get 0.
    """
    group_by_key: dict[Any, int] = {}  # a new key gets the next free number
    groups = []
    for index, operation in enumerate(stepper.operations):
        if traits[index].observer:
            groups.append(0)
        elif index in state_after_blind:  # blind operations differ only in the states that they lead to
            groups.append(group_by_key.setdefault(state_after_blind[index], len(group_by_key)))
        else:
            try:
                groups.append(group_by_key.setdefault((operation.input, operation.output), len(group_by_key)))
            except TypeError:  # not hashable, so it counts as different from all others
                groups.append(group_by_key.setdefault(object(), len(group_by_key)))
    # Equal values can differ in their types. Finding these is slow, so it is done only where there are equal values.
    size_by_group = Counter(groups)
    for index, operation in enumerate(stepper.operations):
        if size_by_group[groups[index]] > 1 and not traits[index].observer and index not in state_after_blind:
            key_with_types = groups[index], _types_in(operation.input), _types_in(operation.output)
            groups[index] = group_by_key.setdefault(key_with_types, len(group_by_key))
    return groups


def _types_in(value: Any) -> Any:
    """Returns the types of `value` and its parts. `1`, `1.0` and `True` are equal, but a model may tell them apart."""
    value_type: type = type(value)
    parts = value if isinstance(value, tuple) else [getattr(value, name) for name in _compared_fields(value_type)]
    part_types = tuple(map(type, parts))
    if _TYPES_WITHOUT_PARTS.issuperset(part_types):
        return value_type, part_types
    return value_type, tuple(map(_types_in, parts))


@functools.lru_cache(maxsize=64)  # `fields` takes longer than a step of most models
def _compared_fields(kind: type) -> list[str]:
    return [field.name for field in fields(kind) if field.compare] if is_dataclass(kind) else []
