"""Stores the detector's data about each object (its shadow), keyed by the object's `id`.

An entry must be removed before its `id` is reused. Lists, dicts and cells do not support weak references, so they are
kept alive here until nothing else refers to them. If there are more than a hundred of them, the `__del__` method of an
item may therefore run a few statements later than without the detector.
"""

from __future__ import annotations

import array
import collections
import functools
import itertools
import sys
import weakref
from collections.abc import Callable
from types import FunctionType, MappingProxyType, MemberDescriptorType
from typing import Any

PLAIN, FROZEN, OBJECT, VIEW, SEQUENCE, KEYED = range(6)
"""The kinds of values. A `FROZEN` value is immutable but may hold mutable ones. A `VIEW` reads a container."""

_SEQUENCES = list, collections.deque, bytearray, array.array, collections.UserList
_KEYED = dict, set, collections.UserDict
_SAMPLES: tuple[Any, ...] = [], collections.deque(), {}.keys(), {}.values(), {}.items()
_VIEWS = (
    *(type(sample) for sample in _SAMPLES[2:]),
    *(type(make(sample)) for sample in _SAMPLES for make in (iter, reversed)),
    *(enumerate, zip, map, filter, itertools.islice, MappingProxyType),
)
_METHODS = {name for cls in (*_SEQUENCES, *_KEYED) for name in dir(cls)} - {*dir(object)}

_LEAST_SWEPT, _MOST_HELD = 512, 200_000
_CHECKS_A_STEP = 100
_UNREFERENCED = next(map(sys.getrefcount, {0: [None]}.values()))


class Kinds(dict[type, int]):
    """A cache that maps each class to the kind of its instances, such as `OBJECT` or `SEQUENCE`."""

    def __init__(self, is_server_file: Callable[[str], bool]) -> None:
        self._is_server_file = is_server_file

    def __missing__(self, cls: type) -> int:
        functions = [(name, v) for base in cls.__mro__ for name, v in vars(base).items() if type(v) is FunctionType]
        own = {name for name, function in functions if self._is_server_file(function.__code__.co_filename)}
        bases = set(cls.__mro__)
        if not bases.isdisjoint(_VIEWS):
            kind = VIEW
        elif not bases.isdisjoint((*_SEQUENCES, *_KEYED)) and not own & _METHODS:  # own methods may take a lock
            kind = SEQUENCE if bases.isdisjoint(_KEYED) else KEYED
        elif tuple in bases or getattr(vars(cls).get("__dataclass_params__"), "frozen", False):
            kind = FROZEN
        elif any(name in ("__setattr__", "__getattribute__") for name, _ in functions):  # such as `threading.local`
            kind = PLAIN
        else:
            has_fields = cls.__dictoffset__ or class_with(cls, "__slots__")
            kind = OBJECT if has_fields and not class_with(cls, "_member_map_") else PLAIN
        self[cls] = kind
        return kind


def class_with(cls: type, name: str) -> type | None:
    return next((base for base in cls.__mro__ if name in vars(base)), None)


def is_computed(attribute: object) -> bool:
    """Whether a class attribute is a descriptor, such as a property.

    The detector does not track such an attribute. It tracks the accesses that the descriptor's code makes.
    """
    return type(attribute) not in (MemberDescriptorType, FunctionType) and hasattr(type(attribute), "__get__")


class Shadows:
    """The shadows of all tracked objects.

    A shadow is a dict; its keys are attribute names and constants of `memory`.
    """

    def __init__(self) -> None:
        self.by_id: dict[int, dict[Any, Any]] = {}
        self._held: dict[int, object] = {}
        self._sweep_at = _LEAST_SWEPT
        self._credit = 0

    def of(self, value: object) -> dict[Any, Any]:
        key = id(value)
        shadow = self.by_id.get(key)
        if shadow is not None:
            return shadow
        if type(value).__weakrefoffset__:
            shadow = {None: weakref.ref(value, functools.partial(self.by_id.pop, key))}
        else:
            if len(self._held) >= self._sweep_at:
                self._sweep()
                self._forget(list(self._held)[:-_MOST_HELD])  # garbage with cycles is never swept
                self._sweep_at = max(_LEAST_SWEPT, 2 * len(self._held))
            shadow, self._held[key] = {}, value
        self.by_id[key] = shadow
        return shadow

    def sweep_promptly(self) -> None:
        """Releases objects that only the detector still refers to.

        With many tracked objects, most calls are skipped to bound the cost.
        """
        self._credit += _CHECKS_A_STEP
        if self._credit >= len(self._held):
            self._credit = 0
            while _UNREFERENCED in map(sys.getrefcount, self._held.values()):
                self._sweep()

    def _sweep(self) -> None:
        is_garbage = map(_UNREFERENCED.__eq__, map(sys.getrefcount, self._held.values()))
        self._forget(list(itertools.compress(self._held, is_garbage)))

    def _forget(self, keys: list[int]) -> None:
        for key in keys:  # a finalizer may sweep too
            if key in self._held:
                del self.by_id[key], self._held[key]

    def clear(self) -> None:
        self.by_id.clear()
        self._held.clear()
        self._sweep_at, self._credit = _LEAST_SWEPT, 0
