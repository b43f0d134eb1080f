"""Lets modules that all hosts share find a host's own modules in `sys.modules`.

`enum.global_enum` and `typing.get_type_hints`, for example, look a class's module up there. A host's modules are not in
the real `sys.modules`, so such code would find nothing, or the test's module of that name.

`adapt` gives a shared module another `sys`. On a host, its `modules` has that host's modules first. Anywhere else it
is the real one.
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
"""The shared standard modules that look other modules up. A test searches Python's source for further ones."""

_searched: set[str] = set()


class _Modules(ChainMap[str, Any]):
    def __setitem__(self, name: str, module: Any) -> None:
        """Replaces a module where it is. Packages wrap the caller's module to warn of deprecated names, for example."""
        next((each for each in self.maps if name in each), self.maps[-1])[name] = module

    def __delitem__(self, name: str) -> None:
        del next((each for each in self.maps if name in each), self.maps[-1])[name]


class _Sys(ModuleType):
    """Passes everything on to the real `sys`, except `modules`."""

    def __init__(self, fixed: Mapping[str, ModuleType]) -> None:
        super().__init__("sys")
        vars(self)["_fixed"] = dict(fixed)

    @property
    def modules(self) -> MutableMapping[str, ModuleType]:
        loader = getattr(context.here(), "loader", None)
        own = [each for each in (self._fixed, loader and loader.modules) if each]
        return _Modules(*own, sys.modules) if own else sys.modules

    def __getattr__(self, name: str) -> Any:
        return getattr(sys, name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(sys, name, value)

    def __dir__(self) -> Iterator[str]:
        return iter(dir(sys))


def adapt(module: ModuleType, **fixed: ModuleType) -> None:
    """Replaces the `sys` of `module`, if it has the real one. `fixed` are modules that it finds before any others."""
    if getattr(module, "__dict__", {}).get("sys") is sys:
        vars(module)["sys"] = _Sys(fixed)


@functools.cache
def adapt_standard_modules() -> None:
    for name in STANDARD:
        adapt(importlib.import_module(name))


def adapt_package(top: str) -> None:
    """Adapts those imported modules of the shared package `top` whose source mentions `sys.modules`."""
    for name in [each for each in sys.modules if each.partition(".")[0] == top and each not in _searched]:
        _searched.add(name)
        module = sys.modules[name]
        file = getattr(module, "__dict__", {}).get("__file__") or ""
        with contextlib.suppress(OSError):
            if file.endswith(".py") and b"sys.modules" in Path(file).read_bytes():
                adapt(module)
