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
from collections import ChainMap
from collections.abc import Iterator, Mapping, MutableMapping
from pathlib import Path
from types import ModuleType
from typing import Any

from labrpc.base import context

__all__ = ["STANDARD", "adapt", "adapt_package", "adapt_standard_modules"]

STANDARD = ("dataclasses", "enum", "inspect", "pkgutil", "typing", *["annotationlib"] * (sys.version_info >= (3, 14)))
"""The shared standard modules that use `sys.modules`. A test searches Python's source for any that are missing here."""

_searched: set[str] = set()


class _Modules(ChainMap[str, Any]):
    def __setitem__(self, name: str, module: Any) -> None:
        """Replaces a module in whichever map holds it. Some packages replace themselves to warn of deprecated names."""
        next((table for table in self.maps if name in table), self.maps[-1])[name] = module

    def __delitem__(self, name: str) -> None:
        del next((table for table in self.maps if name in table), self.maps[-1])[name]


class _Sys(ModuleType):
    """A proxy for the real `sys` whose `modules` also contains the running host's modules."""

    def __init__(self, fixed: Mapping[str, ModuleType]) -> None:
        super().__init__("sys")
        vars(self)["_fixed"] = dict(fixed)

    @property
    def modules(self) -> MutableMapping[str, ModuleType]:
        loader = getattr(context.here(), "loader", None)
        own = [table for table in (self._fixed, loader and loader.modules) if table]
        return _Modules(*own, sys.modules) if own else sys.modules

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
