"""The textbook search of Wing and Gong, with Lowe's memoization, for small partitions and small budgets.

Calls and returns form one linked list in the order of time. The search walks through it. If it meets a call before any
return, the operation may be linearized next: its call and return are taken out of the list, and the walk starts over.
If it meets a return, the last choice was wrong, and is undone.

The search needs no tables, so it decides easy histories before a more complex search has been set up. But its memo
holds masks as wide as the history, so it is not for long ones.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from tester.porcupine.model import CheckResult
from tester.porcupine.model_steps import IMPOSSIBLE, Stepper

__all__ = ["Prefixes", "plain_search"]


class Prefixes:
    """For each operation of a partition, the longest partial linearization found so far that contains it."""

    def __init__(self, count: int) -> None:
        self._longest: list[list[int] | None] = [None] * count

    def offer(self, order: Sequence[int]) -> None:
        """For each operation in `order`, records `order` if it is longer than the one recorded so far."""
        copy: list[int] | None = None
        length = len(order)
        for operation in order:
            longest = self._longest[operation]
            if longest is None or length > len(longest):
                if copy is None:
                    copy = list(order)
                self._longest[operation] = copy

    def distinct(self) -> list[list[int]]:
        """Returns the recorded orders without duplicates, the longest first."""
        found = {id(order): order for order in self._longest if order is not None}
        return sorted(found.values(), key=len, reverse=True)


def plain_search(
    stepper: Stepper, *, budget: int | None = None, prefixes: Prefixes | None = None
) -> tuple[CheckResult, list[int]]:
    """Returns the verdict and the linearization. The verdict is UNKNOWN after more than `budget` steps of the model.

    Args:
        prefixes: collects every partial linearization at which the search got stuck.
    """
    operations = stepper.operations
    entries: list[tuple[Any, int, int]] = []
    left = 0
    for index, operation in enumerate(operations):
        entries.append((operation.call_time, 0, index))
        if operation.return_time is not None:
            entries.append((operation.return_time, 1, index))
            left += 1
    entries.sort()  # at equal times, calls come first, because intervals are closed
    count = len(entries)
    following = [*range(1, count + 1), 0]  # entry 0 is the head; entries are numbered from 1
    preceding = [count, *range(count)]
    operation_at = [-1] * (count + 1)
    is_call = bytearray(count + 1)
    return_entry = [0] * len(operations)
    for entry, (_, kind, index) in enumerate(entries, start=1):
        operation_at[entry] = index
        if kind == 0:
            is_call[entry] = 1
        else:
            return_entry[index] = entry

    apply = stepper.apply
    state = stepper.initial
    done = 0  # the mask of linearized operations
    seen: set[tuple[int, Any]] = set()
    trail: list[tuple[int, Any]] = []  # (call entry, the state before it)
    steps = 0
    entry = following[0]
    while left:
        if is_call[entry]:
            steps += 1
            if budget is not None and steps > budget:
                return CheckResult.UNKNOWN, []
            index = operation_at[entry]
            after = apply(state, index)
            key = (done | 1 << index, after)
            if after is IMPOSSIBLE or key in seen:
                entry = following[entry]
                continue
            seen.add(key)
            trail.append((entry, state))
            done |= 1 << index
            state = after
            before, behind = preceding[entry], following[entry]
            following[before] = behind
            preceding[behind] = before
            entry = return_entry[index]
            if entry:
                before, behind = preceding[entry], following[entry]
                following[before] = behind
                preceding[behind] = before
                left -= 1
            entry = following[0]
            continue
        if prefixes is not None:
            prefixes.offer([operation_at[call] for call, _ in trail])
        if not trail:
            return CheckResult.ILLEGAL, []
        entry, state = trail.pop()
        index = operation_at[entry]
        done ^= 1 << index
        back = return_entry[index]
        if back:
            following[preceding[back]] = back
            preceding[following[back]] = back
            left += 1
        following[preceding[entry]] = entry
        preceding[following[entry]] = entry
        entry = following[entry]
    return CheckResult.OK, [operation_at[call] for call, _ in trail]
