"""Makes a model for the checker from an ordinary class, which does what the service does, on one thread."""

from __future__ import annotations

import copy
from collections import deque
from collections.abc import Callable, Hashable, Sequence
from typing import Any, NamedTuple

from labrpc.errors import UsageError
from tester.porcupine import Model, Operation

__all__ = ["Asked", "Told", "class_model"]


class Asked(NamedTuple):
    """The input of an operation: a method of the client, and its arguments."""

    method: str
    args: tuple[Any, ...]


class Told(NamedTuple):
    """The output of an operation that returned."""

    result: Any


def class_model(make: Callable[[], Any], key: Callable[..., Hashable] | None = None) -> Model:
    """A model whose states are objects that `make` returns. An operation calls the method of its name on a copy.

    Args:
        key: takes an operation's method and arguments. Operations with different keys are checked apart.
    """

    def partition(history: Sequence[Operation]) -> list[list[Operation]]:
        by_key: dict[Hashable, list[Operation]] = {}
        for each in history:
            by_key.setdefault(None if key is None else key(each.input.method, *each.input.args), []).append(each)
        return list(by_key.values())

    def validate(history: Sequence[Operation]) -> None:
        state = make()
        for method in sorted({each.input.method for each in history}):
            if not callable(getattr(state, method, None)):
                raise UsageError(f"a client called {method}(), but the model {type(state).__name__} lacks it; add it")

    return Model(
        init=make,
        step=_step,
        partition=partition,
        validate=validate,
        equal=lambda one, other: bool(_contents(one) == _contents(other)),
        hash=lambda state: _hash(_contents(state)),
        describe_operation=_describe,
        describe_state=_describe_state,
    )


def _step(state: Any, asked: Asked, told: Told | None) -> tuple[bool, Any]:
    after, args = copy.deepcopy((state, asked.args))
    result = getattr(after, asked.method)(*args)
    return told is None or bool(result == told.result), after


def _contents(state: Any) -> Any:
    """All that a copy is made of: attributes, slots, and the items of a model that is a container itself."""
    is_container = isinstance(state, dict | list | set | deque)
    return state.__getstate__(), state if is_container else None


def _hash(value: Any) -> int:
    """Equal for equal values, including those that Python does not hash."""
    if isinstance(value, dict):
        return sum(hash((key, _hash(item))) for key, item in value.items())
    if isinstance(value, list | tuple):
        return hash(tuple(map(_hash, value)))
    return hash(value) if isinstance(value, str | bytes | int | float) else 0


def _describe(asked: Asked, told: Told | None) -> str:
    return f"{asked.method}({', '.join(map(repr, asked.args))}) -> {'?' if told is None else repr(told.result)}"


def _describe_state(state: Any) -> str:
    if repr(state) != object.__repr__(state) or not hasattr(state, "__dict__"):
        return repr(state)
    return ", ".join(f"{name}={value!r}" for name, value in vars(state).items())
