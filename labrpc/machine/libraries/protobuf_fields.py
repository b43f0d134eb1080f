"""Makes the repeated fields and maps of protobuf's Python implementation accept whatever the native ones accept.

A host cannot use the native implementation, whose maps have a random order and whose message types are shared by the
whole process. These patches use only the containers' public methods.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partialmethod
from types import ModuleType
from typing import Any

_Method = Callable[..., Any]


def _equals(field: Any, original: _Method, other: object) -> Any:
    return original(field, other) if type(other) is type(field) else field[:] == other


def _append(field: Any, original: _Method, value: object) -> Any:
    original(field, value)
    return field[-1]


def _pop(field: Any, original: _Method, key: Any = -1) -> Any:
    """Natively, an index that is out of range removes the last element."""
    is_outside = isinstance(key, int) and not -len(field) <= key < len(field)
    return original(field, -1 if is_outside else key)


def _assign(field: Any, original: _Method, key: Any, value: Any) -> None:
    if isinstance(key, slice) and key.step is not None:
        values = field[:]
        values[key] = value
        key, value = slice(None), values
    original(field, key, value)


def _contains(field: Any, original: _Method, key: object) -> Any:
    """Natively, an empty map does not check the type of the key."""
    return len(field) > 0 and original(field, key)


def _merge(field: Any, original: _Method, other: Any) -> Any:
    return original(field, other) if isinstance(other, Mapping) else field.update(other)


def _hash(field: Any, original: None) -> int:
    return object.__hash__(field)


_OF_MAPS: dict[str, _Method] = {"__contains__": _contains, "__hash__": _hash, "MergeFrom": _merge}
_OF_MESSAGE_LISTS: dict[str, _Method] = {"__eq__": _equals, "append": _append, "pop": _pop}
_OF_SCALAR_LISTS: dict[str, _Method] = {"__setitem__": _assign, "pop": _pop}
_PATCHES = {
    "RepeatedCompositeFieldContainer": _OF_MESSAGE_LISTS,
    "RepeatedScalarFieldContainer": _OF_SCALAR_LISTS,
    "ScalarMap": _OF_MAPS,
    "MessageMap": _OF_MAPS,
}


def complete(full: str, module: ModuleType) -> None:
    """Patches the host's own copy of module `full` after its import, if it is the one with protobuf's containers."""
    if full == "google.protobuf.internal.containers":
        for class_name, patches in _PATCHES.items():
            container = getattr(module, class_name)
            for name, patch in patches.items():
                setattr(container, name, partialmethod(patch, getattr(container, name)))
