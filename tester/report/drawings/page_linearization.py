"""The page's data about the order in which the clerks' operations took effect. The page marks it on their bars.

(Model, LinearizationInfo) --> for each operation: its place in the order, and the state after it

The linearization points are not computed here, but by `linearizationPoints` in tester/base/pages/operations.js.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from tester.base.text import shortened
from tester.judge.history_clock import CallFinder
from tester.porcupine.evidence.linearization_info import LinearizationInfo
from tester.porcupine.model import Model
from tester.porcupine.operation_timeline import Operation
from tester.trace.message_text import words
from tester.trace.run_elements import Call

_MOST_CHARACTERS = 240
"""Longer descriptions of a state are cut off."""


def order_of(model: Model, info: LinearizationInfo, calls: Sequence[Call], end: int) -> dict[str, Any]:
    """Returns the page's columns about the linearization, with one row for each operation that the checker saw.

    Args:
        calls: the run's calls. An operation is found among them by its client and the time of its call.
        end: the run's end in ns, for operations that never returned.
    """
    finder, numbers = CallFinder(calls), {id(call): number for number, call in enumerate(calls)}
    columns: dict[str, list[Any]] = {name: [] for name in ("call", "place", "of", "deadline", "state", "partition")}
    for partition, operations in enumerate(info.partitions):
        found = info.partial_linearizations[partition] if partition < len(info.partial_linearizations) else []
        order = found[0] if found else []
        places = {index: place for place, index in enumerate(order)}
        states = _states(model, operations, order)
        for index, operation in enumerate(operations):
            call = numbers.get(id(finder.call_of(operation)))
            if call is None:
                continue
            place = places.get(index, -1)
            columns["call"].append(call)
            columns["place"].append(place + 1)
            columns["of"].append(len(order))
            columns["deadline"].append(end if operation.return_time is None else int(operation.return_time))
            columns["state"].append(states[place] if place >= 0 else "")
            columns["partition"].append(partition)
    return {
        "is_illegal": bool(info.explanation),
        "partitions": [_name(operations, number) for number, operations in enumerate(info.partitions)],
        **columns,
    }


def _states(model: Model, operations: Sequence[Operation], order: Sequence[int]) -> list[str]:
    """Describes the state after each operation of `order`."""
    state = model.init()
    described = []
    for index in order:
        _, state = model.step(state, operations[index].input, operations[index].output)
        described.append(shortened(model.describe_state(state), _MOST_CHARACTERS))
    return described


def _name(operations: Sequence[Operation], number: int) -> str:
    keys = {getattr(operation.input, "key", None) for operation in operations}
    key = keys.pop() if len(keys) == 1 else None
    return f"partition {number + 1}" if key is None else f"key {words(key)}"
