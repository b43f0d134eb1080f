"""The evidence for a verdict: linearizations that anybody can verify, and the operation that cannot be placed."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from math import inf

from tester.porcupine.model import Model
from tester.porcupine.model_steps import Stepper, replay
from tester.porcupine.operation_timeline import Operation


@dataclass(frozen=True, slots=True)
class LinearizationInfo:
    """The linearizations that were found, and why there is no complete one.

    Attributes:
        partitions: the histories that were checked one by one.
        partial_linearizations: for each partition, a list of orders, the longest first. An order is a list of indices
            into the partition. A legal partition has one order. It holds all operations, except perhaps some that never
            returned. Any other partition has the longest orders that were found. If the search ever placed an
            operation, one of these orders contains it.
        explanation: why the history is illegal, in one sentence; None if it is legal or undecided.
        culprit: (partition, operation) of the operation that cannot be placed; None if `explanation` is None.
    """

    partitions: list[list[Operation]]
    partial_linearizations: list[list[list[int]]] = field(default_factory=list)
    explanation: str | None = None
    culprit: tuple[int, int] | None = None


def verify_linearization(
    model: Model, partition: Sequence[Operation], order: Sequence[int], *, partial: bool = False
) -> bool:
    """Whether `order` is a linearization of `partition`.

    The order must contain each operation that returned exactly once, and each other operation at most once. The model
    must allow every step. If operation A returned before B was called, A must come before B.

    Args:
        partial: an operation may be missing if nothing in `order` was called after it returned.

    Raises:
        ModelError: the model's step raised an exception.
    """
    return is_in_time(partition, order, partial=partial) and replay(Stepper(model, partition), order) is None


def is_in_time(partition: Sequence[Operation], order: Sequence[int], *, partial: bool = False) -> bool:
    """Whether `order` respects the operations' times. This is `verify_linearization` without the model."""
    present = set(order)
    if len(present) != len(order) or not present.issubset(range(len(partition))):
        return False
    latest = -inf
    for index in order:
        operation = partition[index]
        if operation.return_time is not None and operation.return_time < latest:
            return False
        if operation.call_time > latest:
            latest = operation.call_time
    for index, operation in enumerate(partition):
        end = operation.return_time
        if end is not None and index not in present and not (partial and end >= latest):
            return False
    return True
