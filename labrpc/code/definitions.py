"""Tells whether modules still hold what they held right after their import, so that another server can start from them.

    Definitions(modules) --a server runs, and ends--> are_unchanged()?

That is so if they hold only functions, classes, constants and tables of constants, and all these are still the same.
Anything else, such as a lock or a cache, may have changed without a trace.
"""

from __future__ import annotations

import enum
import typing
from collections.abc import Iterable, Mapping
from operator import is_
from types import (
    BuiltinFunctionType,
    FunctionType,
    GenericAlias,
    GetSetDescriptorType,
    MemberDescriptorType,
    MethodType,
    ModuleType,
    UnionType,
)
from typing import Any

from labrpc.code.deterministic_builtins import OrderedSet

__all__ = ["Definitions"]

_CONSTANTS = frozenset({type(None), type(...), type(NotImplemented), bool, int, float, complex, str, bytes})
_TABLES = frozenset({list, dict, set, OrderedSet})
_field_of_a_tuple = type(vars(typing.NamedTuple("_Sample", [("field", int)]))["field"])
_FIXED = (
    BuiltinFunctionType, GenericAlias, GetSetDescriptorType, MemberDescriptorType, ModuleType, UnionType, enum.Enum,
    _field_of_a_tuple,
)  # fmt: skip
_OF_PYTHON = frozenset(
    {"__future__", "_struct", "dataclasses", "enum", "operator", "re", "struct", "typing", "typing_extensions"}
)
"""Modules whose objects hold nothing that a server changes."""

_KEPT_BY_PYTHON = frozenset({"_abc_impl", "__annotate__", "__annotate_func__"})
"""From Python 3.14 on, annotations are functions that close over their class's names."""


class Definitions:
    """What `modules` hold now. What they import from elsewhere counts as fixed."""

    def __init__(self, modules: Iterable[ModuleType]) -> None:
        own = list(modules)
        self._names = {module.__name__ for module in own}
        self._spaces: list[tuple[Mapping[str, Any], tuple[str, ...], tuple[Any, ...]]] = []
        """Each module and each class: its names, and what they stood for."""
        self._tables: list[tuple[Any, Any]] = []
        """Each list, dict and set of constants, with a copy of it."""
        self._seen: set[int] = set()
        self._are_known = all(self._is_space_known(vars(module)) for module in own)

    def are_unchanged(self) -> bool:
        """Whether everything is still as it was. False also if nobody can know."""
        return (
            self._are_known
            and all(_is_same(*space) for space in self._spaces)
            and all(table == copy for table, copy in self._tables)
        )

    def _is_space_known(self, space: Mapping[str, Any]) -> bool:
        self._spaces.append((space, tuple(space), tuple(space.values())))
        return all(self._is_known(value) for name, value in space.items() if not _is_pythons(name, value))

    def _is_known(self, value: Any) -> bool:
        kind = type(value)
        if kind in _CONSTANTS or isinstance(value, _FIXED) or kind.__module__ in _OF_PYTHON:
            return True
        if id(value) in self._seen:
            return True
        self._seen.add(id(value))
        if kind is FunctionType:
            return value.__module__ not in self._names or self._is_function_known(value)
        if isinstance(value, type):
            return value.__module__ not in self._names or self._is_space_known(vars(value))
        if kind is MethodType:
            return type(value.__self__).__module__ not in self._names
        if kind is staticmethod or kind is classmethod:
            return self._is_known(value.__func__)
        if kind is property:
            return all(map(self._is_known, (value.fget, value.fset, value.fdel)))
        if isinstance(value, tuple | frozenset):
            return all(map(self._is_known, value))
        if kind.__module__ in self._names and type(getattr(value, "__dict__", None)) is dict:
            return self._is_known(kind) and self._is_table_known(vars(value))
        return kind in _TABLES and self._is_table_known(value)

    def _is_function_known(self, function: FunctionType) -> bool:
        cells = [cell.cell_contents for cell in function.__closure__ or ()]
        defaults = (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())
        return all(map(self._is_known, (*cells, *defaults))) and self._is_table_known(vars(function))

    def _is_table_known(self, table: Any) -> bool:
        parts = [*table, *table.values()] if type(table) is dict else table
        if any(type(part) in _TABLES or not self._is_known(part) for part in parts):
            return False
        self._tables.append((table, table.copy()))
        return True


def _is_same(space: Mapping[str, Any], names: tuple[str, ...], values: tuple[Any, ...]) -> bool:
    if len(space) != len(names) and any(not _is_pythons(name, None) for name in space.keys() - set(names)):
        return False
    return all(map(is_, map(space.get, names), values))


def _is_pythons(name: str, value: Any) -> bool:
    """Whether Python itself, or a decorator, keeps `value` under `name`, and code under test has no business there."""
    return name in _KEPT_BY_PYTHON or (
        name.startswith("__") and name.endswith("__") and type(value) is not FunctionType
    )
