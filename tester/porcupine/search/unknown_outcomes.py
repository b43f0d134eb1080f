"""Searches a partition in which many operations never returned, for a model that has no traits to guide the search.

Such an *unknown* operation may take effect at any time after its call, or never. A depth-first search therefore tries
all subsets of them, in all orders. The two searches here try short sequences before long ones, and skip the rest:

1. Configuration A *dominates* B if they are equal except that A has used only a subset of B's unknown operations. B is
   then skipped. So the search never keeps an unknown operation that changes nothing, or whose effect nobody sees.
2. Of identical unknown operations, only the earliest that is still unused is tried. None of them has to return, so
   they can change places in any linearization.

    Dive     advances with the operations that returned. Where it is stuck, it tries the simplest explanations first:
             few unknown operations, recent ones, and little backtracking. It is fast at finding a linearization.
    Sweep    finishes each stage (see `operation_timeline`) before the next. It is fast at proving that there is none.

Both are exact. If unknown operations overwrite each other, like writes, a refutation takes a number of steps that is
quadratic in the history's length. If each order of them leads to another state, as with appends, it is exponential.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator
from heapq import heappop, heappush
from itertools import count
from typing import Any, NamedTuple

from tester.porcupine.model import CheckResult
from tester.porcupine.model_steps import IMPOSSIBLE, Stepper
from tester.porcupine.operation_timeline import Timeline
from tester.porcupine.search.stage_search import identical, traits_of

_NO_STATE = -1
_MOST_STEPS, _MOST_CONFIGURATIONS = 2_000_000, 300_000
"""A search gives up when it would have to keep more steps of the model, or more configurations, in memory."""


class StateGraph:
    """Numbers the states of one partition and caches the steps between them, so the model takes each step only once.

    Attributes:
        timeline: the timeline of the operations that returned.
        open: for each stage, the open operations of `timeline`. The one that returns first comes last.
        groups: the unknown operations, in groups of identical ones. The groups and their members are sorted by call.
        called: for each stage, how many groups have a member that was called by then.
        steps: how many steps the model has taken.
    """

    def __init__(self, stepper: Stepper) -> None:
        self.stepper = stepper
        operations = stepper.operations
        self._kind = identical(stepper, traits_of(stepper), {})
        self._calls = calls = [operation.call_time for operation in operations]
        unknown = [index for index, operation in enumerate(operations) if operation.return_time is None]
        self.timeline = timeline = Timeline(operations, frozenset(unknown))
        self._ends: list[Any] = [operations[index].return_time for index in timeline.order]
        self.open: list[list[int]] = []
        staying: list[int] = []
        for arrivals in timeline.arrivals:
            self.open.append(sorted(staying + arrivals, key=timeline.rank.__getitem__, reverse=True))
            staying = self.open[-1][:-1]
        groups = defaultdict(list)
        for place, index in enumerate(sorted(unknown, key=calls.__getitem__)):
            groups[self._kind[index]].append((index, 1 << place))
        self.groups = list(groups.values())
        first_calls = [calls[group[0][0]] for group in self.groups]
        self.called = [bisect_right(first_calls, end) for end in self._ends]
        self.states = [stepper.initial]
        self.steps = 0
        self._numbers = {stepper.initial: 0, IMPOSSIBLE: _NO_STATE}
        self._following: defaultdict[int, dict[int, int]] = defaultdict(dict)
        self._rows: defaultdict[int, list[int]] = defaultdict(list)

    def after(self, state: int, operation: int) -> int:
        """Returns the number of the state after `operation`, or `_NO_STATE` if the operation is impossible."""
        following, kind = self._following[state], self._kind[operation]
        number = following.get(kind)
        if number is None:
            self.steps += 1
            reached = self.stepper.apply(self.states[state], operation)
            number = following[kind] = self._numbers.setdefault(reached, len(self.states))
            if number == len(self.states):
                self.states.append(reached)
        return number

    def row(self, state: int, stage: int) -> list[int]:
        """Applies one operation of each group to `state`, and returns the resulting states.

        Only the groups of unknown operations that have a member called by `stage` are included.
        """
        row, called = self._rows[state], self.called[stage]
        row += [self.after(state, group[0][0]) for group in self.groups[len(row) : called]]
        return row[:called]

    def unused(self, group: int, stage: int, used: int) -> tuple[int, int] | None:
        """Returns (operation, bit) for the first member of `group` that is not in the mask `used`.

        Returns None if all members are used, or if that member has not been called by `stage`.
        """
        for index, bit in self.groups[group]:
            if not used & bit:
                return (index, bit) if self._calls[index] <= self._ends[stage] else None
        return None


class _Configuration(NamedTuple):
    """The end of a partial linearization.

    Attributes:
        stage: the stage of the first return whose operation is not linearized yet.
        done: a bit mask of the slots of the open operations that are linearized.
        used: a bit mask of the unknown operations that are linearized.
        operation, before: the last operation, and the configuration before it.
    """

    stage: int
    done: int
    state: int
    used: int
    operation: int
    before: _Configuration | None


class _Search:
    """The base class of `Dive` and `Sweep`. It takes the steps from a configuration, and skips dominated results.

    Attributes:
        verdict: UNKNOWN until the search has ended. It stays UNKNOWN if the search gives up.
        deepest: the first configuration that reached the latest stage.
    """

    most_states: int
    """The search gives up when the graph has more states than this."""
    turn: int
    """The search pauses after this much work, counted as configurations plus steps of the model."""

    def __init__(self, graph: StateGraph) -> None:
        self.graph = graph
        self.verdict = CheckResult.UNKNOWN
        self.deepest = _Configuration(0, 0, 0, 0, -1, None)
        # stage -> (done, state) -> the values of `used` that no other one dominates
        self._least: defaultdict[int, dict[tuple[int, int], list[int]]] = defaultdict(dict, {0: {(0, 0): [0]}})
        self._held = 0
        self._queue: list[tuple[Any, ...]] = []
        self._sequence = count(0, -1)
        self._run = self._turns()

    def advance(self) -> None:
        next(self._run, None)

    def order(self) -> list[int]:
        """Returns the linearization, or the longest prefix that was found."""
        order, at = [], self.deepest
        while at.before is not None:
            order.append(at.operation)
            at = at.before
        return order[::-1]

    def _turns(self) -> Iterator[None]:
        graph = self.graph
        self._add(self.deepest)
        left = self.turn
        while self._queue and self.deepest.stage < graph.timeline.stages:
            steps = graph.steps
            self._explore(*heappop(self._queue))
            left -= 1 + graph.steps - steps
            if left <= 0:
                if len(graph.states) > self.most_states or steps > _MOST_STEPS or self._held > _MOST_CONFIGURATIONS:
                    break
                left = self.turn
                yield
        else:
            self.verdict = CheckResult.OK if self.deepest.stage == graph.timeline.stages else CheckResult.ILLEGAL
        self._queue.clear()
        self._least.clear()

    def _add(self, at: _Configuration) -> None:
        raise NotImplementedError

    def _explore(self, *entry: Any) -> None:
        """Takes the steps for one entry of the queue."""
        raise NotImplementedError

    def _is_dominated(self, at: _Configuration) -> bool:
        return at.used not in self._least[at.stage][at.done, at.state]

    def _step_known(self, at: _Configuration) -> None:
        """Tries a step from `at` with each open operation that has a known outcome."""
        graph, timeline = self.graph, self.graph.timeline
        bits, order = timeline.bit, timeline.order
        for index in graph.open[at.stage]:
            if not at.done & bits[index] and (state := graph.after(at.state, index)) != _NO_STATE:
                stage, done = at.stage, at.done | bits[index]
                while done and done & bits[order[stage]]:
                    done ^= bits[order[stage]]
                    stage += 1
                self._reach(stage, done, state, at.used, index, at)

    def _step_unknown(self, at: _Configuration, group: int) -> None:
        if (member := self.graph.unused(group, at.stage, at.used)) is not None:
            index, bit = member
            if (state := self.graph.after(at.state, index)) != _NO_STATE:
                self._reach(at.stage, at.done, state, at.used | bit, index, at)

    def _reach(self, stage: int, done: int, state: int, used: int, operation: int, before: _Configuration) -> None:
        least = self._least[stage].setdefault((done, state), [])
        for other in least:
            if other & used == other:
                return
        self._held -= len(least)
        least[:] = [other for other in least if other & used != used] + [used]
        self._held += len(least)
        at = _Configuration(stage, done, state, used, operation, before)
        if stage > self.deepest.stage:
            self.deepest = at
        self._add(at)


class Dive(_Search):
    """Explores the configuration with the lowest cost first.

    The cost measures how far-fetched a configuration is. It grows with the distance back from the deepest stage reached
    so far, and with the number and the age of the unknown operations that were used. It is roughly the logarithm of the
    number of configurations that are no more far-fetched. A configuration that reaches a new deepest stage has passed
    the obstacle that stopped the search, so its cost is reset to 0.
    """

    most_states, turn = 100_000, 1_000
    _spent = 0
    """The cost of the unknown operations on the path to the configuration that is being explored."""

    def _add(self, at: _Configuration) -> None:
        self._push(at, 0 if at is self.deepest else self._spent, None)

    def _push(self, at: _Configuration, spent: int, tried: int | None) -> None:
        """Queues the next steps from `at`.

        If `tried` is None, these are the steps of the known operations. Otherwise the `tried` newest groups of unknown
        operations have been tried, and older groups are next.
        """
        heappush(self._queue, (self._cost(at, spent), -at.stage, next(self._sequence), at, spent, tried))

    def _cost(self, at: _Configuration, spent: int) -> int:
        return spent + (self.deepest.stage - at.stage).bit_length()

    def _explore(self, *entry: Any) -> None:
        cost, _, _, at, spent, tried = entry
        if self._is_dominated(at):
            return
        if cost < self._cost(at, spent):  # the deepest stage has moved on since it was queued
            self._push(at, spent, tried)
            return
        self._spent, called = spent, self.graph.called[at.stage]
        if tried is None:
            self._step_known(at)
            spent, until = spent + 3, 0
        else:
            spent, until = spent + 1, min(2 * tried + 2, called)
            for age in reversed(range(tried, until)):
                self._step_unknown(at, called - 1 - age)
        if until < called:
            self._push(at, spent, until)


class Sweep(_Search):
    """Explores the stages in order. Within a stage, configurations with fewer used unknown operations come first."""

    most_states, turn = 20_000, 10_000
    _stage = 0

    def _add(self, at: _Configuration) -> None:
        heappush(self._queue, (at.stage, at.used.bit_count(), next(self._sequence), at))

    def _explore(self, *entry: Any) -> None:
        stage, _, _, at = entry
        if stage > self._stage:
            self._held -= sum(map(len, self._least.pop(self._stage).values()))
            self._stage = stage
        if self._is_dominated(at):
            return
        self._step_known(at)
        row, before = self.graph.row(at.state, stage), at.before
        # Skip a step that has the same result without the previous unknown operation: its configuration is dominated.
        without = None if before is None or before.used == at.used else self.graph.row(before.state, stage)
        if row != without:
            for group, state in enumerate(row):
                if without is None or state != without[group]:
                    self._step_unknown(at, group)
