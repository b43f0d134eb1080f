"""Looks ahead in a history, so that a search can merge states and skip dead ends.

The classes implement `tester.porcupine.model.Foresight`.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable
from itertools import accumulate
from math import inf
from typing import Any, Final

from tester.porcupine.operation_timeline import Operation, Timeline


class _Nowhere:
    def __repr__(self) -> str:
        return "a value that nothing looks for"


_NOWHERE: Final = _Nowhere()


class RegisterForesight:
    """Lookahead for registers, where an operation compares the state with at most one value and writes at most one.

    If no later operation compares the state with a value, that value does not matter: all such values count as one
    state.

    A step that overwrites a value is hopeless if a future operation needs that value and nobody can write it again.
    A future operation is one that has not been called yet. A writer is used up once it has returned or taken effect.
    """

    nowhere: Any = _NOWHERE

    def __init__(self, timeline: Timeline) -> None:
        self._rank, self._bit, self._call_stage = timeline.rank, timeline.bit, timeline.call_stage
        self._compared: dict[Any, int] = {}
        """For each value, the stage at which the last read of it, or the last cas that expects it, returns."""
        self._needed: dict[Any, int] = {}
        """For each value, the stage at which the last operation that certainly saw the value is called."""
        self._makers: dict[Any, list[int]] = {}
        """For each value, the operations that can write it, sorted by return, the latest first."""
        for index, operation in enumerate(timeline.operations):
            input, output = operation.input, operation.output
            rank = timeline.rank[index]
            if input.op == "read":
                if output is None:
                    continue
                value = output.value
                self._needed[value] = max(self._needed.get(value, -1), timeline.call_stage[index])
                self._compared[value] = max(self._compared.get(value, -1), rank)
                continue
            if input.op == "cas":
                value = input.expected
                self._compared[value] = max(self._compared.get(value, -1), rank)
                if output is not None and output.ok:
                    self._needed[value] = max(self._needed.get(value, -1), timeline.call_stage[index])
            if input.op == "write" or ((output is None or output.ok) and input.value != input.expected):
                self._makers.setdefault(input.value, []).append(index)
        for makers in self._makers.values():
            makers.sort(key=timeline.rank.__getitem__, reverse=True)

    def matters(self, stage: int, state: Any) -> bool:
        return self._compared.get(state, -1) >= stage

    def hopeless(self, stage: int, state: Any, next_state: Any, used: int) -> bool:
        if next_state == state or self._needed.get(state, -1) <= stage:
            return False
        for index in self._makers.get(state, ()):
            if self._rank[index] < stage:
                return True
            if self._call_stage[index] > stage or not used & self._bit[index]:
                return False
        return True


class RisingForesight:
    """Lookahead for states that contain a number which never falls, such as a version.

    A step is hopeless if it raises the number above the value that a later operation (one not yet called) observes.

    Args:
        level: returns the number of a state.
        found: returns the highest number at which an operation is possible, or None if there is no such bound.
    """

    nowhere: Any = _NOWHERE

    def __init__(
        self, timeline: Timeline, level: Callable[[Any], int], found: Callable[[Operation], int | None]
    ) -> None:
        self._level = level
        lowest = [inf] * (timeline.stages + 2)
        for stage, operation in zip(timeline.call_stage, timeline.operations, strict=True):
            if operation.return_time is not None and (number := found(operation)) is not None:
                lowest[stage] = min(lowest[stage], number)
        self._ceiling = list(accumulate(reversed(lowest), min))[::-1]
        """For each stage, the lowest number observed by an operation that is called at that stage or later."""

    def matters(self, stage: int, state: Any) -> bool:
        return True

    def hopeless(self, stage: int, state: Any, next_state: Any, used: int) -> bool:
        return self._level(next_state) > self._ceiling[stage + 1]


class StringForesight:
    """Lookahead for strings that grow by appends.

    A string matters only if it is a prefix of the result of a later get. All other strings count as one state.

    Only a put can shorten a string. Consider the next get that will be called. A step is hopeless if the string after
    the step is not a prefix of that get's result, unless a put can still repair this. Such a put must write a prefix of
    the result, and be able to take effect before the get returns.
    """

    def __init__(self, timeline: Timeline) -> None:
        self._timeline = timeline
        operations = timeline.operations
        last_stage_by_result: dict[str, int] = {}
        self._gets = [index for index in timeline.order if operations[index].input.op == "get"]
        for index in self._gets:
            last_stage_by_result[operations[index].output.value] = timeline.rank[index]
        self._puts = [index for index, operation in enumerate(operations) if operation.input.op == "put"]
        self._starts: dict[int, list[int]] = {}
        """For each get, the puts whose value is a prefix of the get's result."""
        self._gets.sort(key=timeline.call_stage.__getitem__)
        self._get_calls = [timeline.call_stage[index] for index in self._gets]
        self._results = sorted(last_stage_by_result)
        """The distinct results of the gets. They are sorted, so those that start with the same string are adjacent."""
        self._last_stages = [last_stage_by_result[result] for result in self._results]
        """For each of `_results`, the last stage at which a get returns it."""
        self._last_stage_by_prefix: dict[str, int] = {}
        """Caches, for each string, the last stage at which a get returns a result that starts with the string."""
        longest = max(map(len, self._results), default=0)
        self.nowhere: Any = "\0" * (longest + 1)

    def matters(self, stage: int, state: Any) -> bool:
        last_stage = self._last_stage_by_prefix.get(state)
        if last_stage is None:
            results = self._results
            start = bisect_left(results, state)
            if start == len(results) or not results[start].startswith(state):  # no get ever shows this string
                last_stage = -1
            else:  # `results[start:end]` are all the results that start with `state`
                end = bisect_left(results, state + "\U0010ffff", start)
                while end < len(results) and results[end].startswith(state):  # its next character is U+10FFFF itself
                    end += 1
                last_stage = max(self._last_stages[start:end])
            if len(self._last_stage_by_prefix) > _CACHE_SIZE:
                self._last_stage_by_prefix.clear()
            self._last_stage_by_prefix[state] = last_stage
        return last_stage >= stage

    def hopeless(self, stage: int, state: Any, next_state: Any, used: int) -> bool:
        number = bisect_right(self._get_calls, stage)
        if number == len(self._gets):
            return False
        get = self._gets[number]
        text = self._timeline.operations[get].output.value
        if text.startswith(next_state):
            return False
        starts = self._starts.get(get)
        timeline = self._timeline
        if starts is None:
            end = timeline.operations[get].return_time
            assert end is not None
            starts = self._starts[get] = [
                index
                for index in self._puts
                if timeline.operations[index].call_time <= end
                and text.startswith(timeline.operations[index].input.value)
            ]
        for index in starts:
            if timeline.rank[index] >= stage and (timeline.call_stage[index] > stage or not used & timeline.bit[index]):
                return False
        return True


_CACHE_SIZE = 10_000
