"""Lets modules that all hosts share find a host's own modules in `sys.modules`.

`enum.global_enum` and `typing.get_type_hints`, for example, look a class's module up there. A host's modules are not in
the real `sys.modules`, so such code would find nothing, or the test's module of that name.

`adapt` gives a shared module a proxy for `sys`. On a host, the proxy's `modules` finds that host's modules first.
Anywhere else it is the real `sys.modules`.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import sys
from collections.abc import Iterator, Mapping, MutableMapping
from pathlib import Path
from types import ModuleType
from typing import Any

from labrpc.base import context

STANDARD = ("annotationlib", "dataclasses", "enum", "inspect", "pkgutil", "typing")
"""The shared standard modules that use `sys.modules`. A test searches Python's source for any that are missing here."""

_searched: set[str] = set()


class _Modules(MutableMapping[str, Any]):
    """The modules in `fixed`, then those of the running host, then the real ones."""

    def __init__(self, fixed: Mapping[str, ModuleType]) -> None:
        self.fixed = dict(fixed)

    def _table_for(self, name: str) -> dict[str, Any]:
        if name in self.fixed:
            return self.fixed
        own = _host_modules()
        return own if name in own else sys.modules

    def get(self, name: str, default: Any = None) -> Any:
        return self._table_for(name).get(name, default)

    def __getitem__(self, name: str) -> Any:
        return self._table_for(name)[name]

    def __setitem__(self, name: str, module: Any) -> None:
        """Replaces a module in the table that holds it. Some packages replace themselves to warn of old names."""
        self._table_for(name)[name] = module

    def __delitem__(self, name: str) -> None:
        del self._table_for(name)[name]

    def copy(self) -> dict[str, Any]:
        return {**sys.modules, **_host_modules(), **self.fixed}

    def __iter__(self) -> Iterator[str]:
        return iter(self.copy())

    def __len__(self) -> int:
        return len(self.copy())


def _host_modules() -> dict[str, Any]:
    loader = getattr(context.here(), "loader", None)
    return {} if loader is None else loader.modules


class _Sys(ModuleType):
    """A proxy for the real `sys` whose `modules` also contains the running host's modules."""

    def __init__(self, fixed: Mapping[str, ModuleType]) -> None:
        super().__init__("sys")
        vars(self)["_modules"] = _Modules(fixed)

    @property
    def modules(self) -> MutableMapping[str, ModuleType]:
        modules: _Modules = self._modules
        return modules if modules.fixed or _host_modules() else sys.modules

    def __getattr__(self, name: str) -> Any:
        return getattr(sys, name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(sys, name, value)

    def __dir__(self) -> Iterator[str]:
        return iter(dir(sys))


def adapt(module: ModuleType, **fixed: ModuleType) -> None:
    """Replaces the global `sys` of `module` by a proxy. The proxy's `modules` looks in `fixed` first."""
    if getattr(module, "__dict__", {}).get("sys") is sys:
        vars(module)["sys"] = _Sys(fixed)


@functools.cache
def adapt_standard_modules() -> None:
    for name in STANDARD:
        adapt(importlib.import_module(name))


def adapt_package(top: str) -> None:
    """Calls `adapt` on each imported module of the shared package `top` whose source mentions `sys.modules`."""
    for name in [full for full in sys.modules if full.partition(".")[0] == top and full not in _searched]:
        _searched.add(name)
        module = sys.modules[name]
        file = getattr(module, "__dict__", {}).get("__file__") or ""
        with contextlib.suppress(OSError):
            if file.endswith(".py") and b"sys.modules" in Path(file).read_bytes():
                adapt(module)
