"""The verdict on the history of a run's clients, whatever its model."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from tester.porcupine import CheckResult, Model, Operation, check_operations, check_operations_verbose

__all__ = ["NotLinearizable", "in_seconds", "why_not_linearizable"]


class NotLinearizable(AssertionError):
    """A history is not linearizable. The text names the operation that has no place in any order, if one is known."""


def why_not_linearizable(model: Model, history: Sequence[Operation]) -> str | None:
    """The checker's explanation, with times in seconds; None if `history`, whose times are in ns, is linearizable."""
    if check_operations(model, history) is CheckResult.OK:
        return None
    return check_operations_verbose(model, [in_seconds(operation) for operation in history])[1].explanation or ""


def in_seconds(operation: Operation) -> Operation:
    """`operation` with its times in seconds, as the rest of the report gives them."""
    end = operation.return_time
    return replace(operation, call_time=operation.call_time / 1e9, return_time=None if end is None else end / 1e9)
