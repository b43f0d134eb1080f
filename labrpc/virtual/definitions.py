"""Resets modules to their state right after import, so that the judge can start another server from them.

    Definitions(modules) --a server runs, and ends--> restore()

A reset covers what could hold a server's state: globals, class attributes, containers, caches, and instances of the
modules' own classes. It does not cover other objects from libraries, such as a logger, a lock or a random generator.
"""

from __future__ import annotations

import functools
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Collection, Iterable, Mapping
from itertools import chain
from operator import attrgetter, is_
from types import CellType, FunctionType, MemberDescriptorType, MethodType, ModuleType, SimpleNamespace
from typing import Any

from labrpc.machine.deterministic_builtins import OrderedSet

_CONSTANTS = frozenset({type(None), type(...), type(NotImplemented), bool, int, float, complex, str, bytes})
_TABLES = frozenset({list, dict, set, OrderedSet, deque, defaultdict, Counter, OrderedDict, bytearray})
_CACHE = type(functools.cache(len))

_KEPT_BY_PYTHON = frozenset({"_abc_impl", "__annotate__", "__annotate_func__"})
"""Attributes of Python itself, which a snapshot skips. Annotations are closures over a class's names."""

_CACHES = frozenset({"__slotnames__", "__annotations_cache__"})
"""Attributes that Python caches on a class, which a reset keeps.

The codec's cache, `__wire__`, is not among them, because the classes of a new host do not have it.
"""

_defaults = attrgetter("__defaults__")


class Definitions:
    """A snapshot of the contents of `modules`.

    Args:
        libraries: further modules. Their globals are bound to the original objects again, but changes inside those
            objects are not undone.
    """

    def __init__(self, modules: Iterable[ModuleType], libraries: Iterable[ModuleType] = ()) -> None:
        own = list(modules)
        self._names = {module.__name__ for module in own}
        self._tables: list[Any] = [vars(module) for module in libraries]
        """Each list, dict and set to restore, including the `__dict__` of each module and object."""
        self._classes: list[tuple[type, Mapping[str, Any], Collection[Any], dict[str, Any]]] = []
        """For each class: (class, live view of its attributes, live view of their values, copy of its attributes)."""
        self._cells: list[CellType] = []
        self._functions: list[FunctionType] = []
        self._slots: list[tuple[MemberDescriptorType, object, Any]] = []
        """(slot descriptor, object, original value) for each slot of an object."""
        self._caches: list[Any] = []
        self._seen: set[int] = set()
        self._are_known = all(self._is_space_known(module) for module in own)
        """False if the modules hold an object that cannot be restored, such as an instance of a subclass of `list`."""
        self._empty = [table for table in self._tables if not table]
        """The tables that were empty, and so need no copy. Most are the `__dict__` of a function."""
        self._tables = list(filter(None, self._tables))
        self._copies = [table.copy() for table in self._tables]
        self._contents = _contents(self._cells)
        self._defaults = list(map(_defaults, self._functions))
        self._views = list(map(_values, self._tables))
        self._parts = list(chain.from_iterable(self._views))

    def restore(self) -> bool:
        """Resets the modules to the snapshot. Returns False, and changes nothing, if that is not possible."""
        if not (
            self._are_known
            and _are_same(_contents(self._cells), self._contents)
            and _are_same(list(map(_defaults, self._functions)), self._defaults)
        ):
            return False
        for table in filter(None, self._empty):
            table.clear()
        # Compare identities first, so that `==` calls no code under test and does not take 1 for True.
        if not _are_same(list(chain.from_iterable(self._views)), self._parts) or self._tables != self._copies:
            for table, copy in zip(self._tables, self._copies, strict=True):
                if not _are_same(_values(table), _values(copy)) or table != copy:
                    table.clear()
                    (table.extend if hasattr(table, "extend") else table.update)(copy)
        for cls, space, values, names in self._classes:
            if not all(map(is_, values, names.values(), strict=False)) or space != names:
                _restore_class(cls, names)
        for slot, owner, value in self._slots:
            slot.__set__(owner, value)
        for cache in self._caches:
            cache.cache_clear()
        return True

    def _is_space_known(self, owner: ModuleType | type) -> bool:
        space = vars(owner)
        if isinstance(owner, type):
            self._classes.append((owner, space, space.values(), space.copy()))
        else:
            self._tables.append(space)
        return all(self._is_known(value) for name, value in space.items() if not _is_internal(name, value))

    def _is_known(self, value: Any) -> bool:
        kind = type(value)
        if kind in _CONSTANTS or id(value) in self._seen:
            return True
        self._seen.add(id(value))
        if kind is FunctionType:
            return value.__module__ not in self._names or self._is_function_known(value)
        if isinstance(value, type):
            return value.__module__ not in self._names or self._is_space_known(value)
        if kind is MethodType:
            return self._is_known(value.__self__)
        if kind is _CACHE:
            self._caches.append(value)
            return self._is_known(value.__wrapped__)
        if kind is staticmethod or kind is classmethod:
            return self._is_known(value.__func__)
        if kind is property:
            return all(map(self._is_known, (value.fget, value.fset, value.fdel)))
        if isinstance(value, tuple | frozenset) and not all(map(self._is_known, value)):
            return False
        if kind.__module__ in self._names or kind is SimpleNamespace:
            return _TABLES.isdisjoint(kind.__mro__) and self._is_known(kind) and self._is_object_known(value)
        return kind not in _TABLES or self._is_table_known(value)

    def _is_object_known(self, owner: object) -> bool:
        own_classes = [base for base in type(owner).__mro__ if base.__module__ in self._names]
        for slot in (value for base in own_classes for value in vars(base).values()):
            if type(slot) is MemberDescriptorType:
                try:
                    value = slot.__get__(owner)
                except AttributeError:  # it is empty
                    return False
                self._slots.append((slot, owner, value))
                if not self._is_known(value):
                    return False
        return not type(owner).__dictoffset__ or self._is_table_known(vars(owner))

    def _is_function_known(self, function: FunctionType) -> bool:
        self._functions.append(function)
        self._cells += function.__closure__ or ()
        parts = (*_contents(function.__closure__ or ()), function.__defaults__, function.__kwdefaults__)
        return all(map(self._is_known, parts)) and self._is_table_known(vars(function))

    def _is_table_known(self, table: Any) -> bool:
        parts = [*table, *table.values()] if isinstance(table, dict) else table
        self._tables.append(table)
        return all(map(self._is_known, parts))


def _values(table: Any) -> Collection[Any]:
    values: Collection[Any] = table.values() if isinstance(table, dict) else table
    return values


def _contents(cells: Iterable[CellType]) -> list[Any]:
    contents = []
    for cell in cells:
        try:
            contents.append(cell.cell_contents)
        except ValueError:  # it is empty
            contents.append(...)
    return contents


def _are_same(found: Collection[Any], expected: Collection[Any]) -> bool:
    return len(found) == len(expected) and all(map(is_, found, expected, strict=True))


def _restore_class(cls: type, names: dict[str, Any]) -> None:
    """Resets the attributes of `cls` to the snapshot `names`, bypassing any metaclass.

    The attributes in `_CACHES` stay on the class, and are added to `names`.
    """
    space = vars(cls)
    for name in space.keys() - names.keys() - _CACHES:
        type.__delattr__(cls, name)
    for name, value in names.items():
        if space.get(name, space) is not value:
            type.__setattr__(cls, name, value)
    names.clear()
    names.update(space)


def _is_internal(name: str, value: Any) -> bool:
    """Whether this attribute belongs to Python or to a decorator, not to the code under test."""
    return name in _KEPT_BY_PYTHON or (
        name.startswith("__") and name.endswith("__") and type(value) is not FunctionType
    )
