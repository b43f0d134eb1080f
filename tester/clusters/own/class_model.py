"""Builds a model for the linearizability checker from a plain, single-threaded class that behaves like the service."""

from __future__ import annotations

import copy
import enum
import re
from collections.abc import Callable, Hashable, Iterator, Sequence
from types import BuiltinFunctionType, FunctionType, NoneType
from typing import Any, NamedTuple

from labrpc.errors import UsageError
from tester.porcupine import Model, Operation

_NEVER_COPIED = (NoneType, int, str, bytes, type, enum.Enum, FunctionType, BuiltinFunctionType, re.Pattern)


class Asked(NamedTuple):
    """The input of an operation: a method of the client, and its arguments."""

    method: str
    args: tuple[Any, ...]


class Told(NamedTuple):
    """The output of an operation that returned."""

    result: Any


class _State:
    """A state of the model. The wrapped object never changes again, so its contents and hash are computed once."""

    __slots__ = ("_contents", "_hash", "held")

    def __init__(self, held: Any) -> None:
        self.held = held
        self._contents = _contents(held, {})
        self._hash = hash(self._contents)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _State) and self._contents == other._contents

    def __hash__(self) -> int:
        return self._hash

    def __repr__(self) -> str:
        held = self.held
        if repr(held) != object.__repr__(held) or not hasattr(held, "__dict__"):
            return repr(held)
        return ", ".join(f"{name}={value!r}" for name, value in vars(held).items())


def class_model(make: Callable[[], Any], key: Callable[..., Hashable] | None = None) -> Model:
    """Returns a model whose states are objects built by `make`. An operation calls its method on a copy of the state.

    Args:
        key: computes a key from an operation's method and arguments. Each key is checked separately.
    """

    def partition(history: Sequence[Operation]) -> list[list[Operation]]:
        by_key: dict[Hashable, list[Operation]] = {}
        for op in history:
            by_key.setdefault(None if key is None else key(op.input.method, *op.input.args), []).append(op)
        return list(by_key.values())

    def validate(history: Sequence[Operation]) -> None:
        state = make()
        for method in sorted({op.input.method for op in history}):
            if not callable(getattr(state, method, None)):
                raise UsageError(
                    f"a client called {method}(), but the model {type(state).__name__} lacks that method; add the "
                    "method to the model"
                )

    return Model(
        init=lambda: _State(make()), step=_step, partition=partition, validate=validate, describe_operation=_describe
    )


def _step(state: _State, asked: Asked, output: Told | None) -> tuple[bool, _State]:
    after, args = copy.deepcopy((state.held, asked.args))
    try:
        result = getattr(after, asked.method)(*args)
    except (LookupError, AssertionError) as error:  # the checker also tries orders that never happened
        if hasattr(error, "verdict"):  # the test's time limit
            raise
        return False, state
    return (True, _State(after)) if output is None or result == output.result else (False, state)


def _contents(value: Any, seen: dict[int, tuple[int, Any]]) -> Hashable:
    """Returns a hashable form of the whole state of `value`.

    Values that are equal by `==` get different forms if their types or the order of their dict keys differ.

    Args:
        seen: the mutable objects visited so far, as (serial number, object) by `id`.
    """
    if isinstance(value, float):
        return float, repr(value)
    if type(value) is tuple:
        return tuple, *(_contents(item, seen) for item in value)
    if isinstance(value, _NEVER_COPIED):
        return type(value), value
    if id(value) in seen:
        return seen[id(value)][0]
    seen[id(value)] = len(seen), value
    if isinstance(value, set | frozenset):
        return type(value), frozenset(_contents(item, dict(seen)) for item in value)
    parts = (tuple(part) if isinstance(part, Iterator) else part for part in value.__reduce_ex__(4)[1:])
    return type(value), *(_contents(part, seen) for part in parts)


def _describe(asked: Asked, output: Told | None) -> str:
    return f"{asked.method}({', '.join(map(repr, asked.args))}) -> {'?' if output is None else repr(output.result)}"
