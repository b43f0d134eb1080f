"""The parts of the standard library that are the same on virtual and on real hosts, but differ from Python's own.

    import sys --Loader--> overlay("sys", host, modules): a new module for this host

Each host gets its own copy, so what server code sets on a module affects no other host.
"""

from __future__ import annotations

import sys
import typing
from collections import ChainMap
from collections.abc import Callable, MutableMapping
from types import FunctionType, ModuleType, SimpleNamespace
from typing import Any

from labrpc.code.allowed_modules import REFUSED
from labrpc.code.host_interface import CodeHost
from labrpc.code.stdlib import breakpoints, os_and_sys, printing, sqlite
from labrpc.errors import UsageError

__all__ = ["Modules", "overlay"]

Modules = MutableMapping[str, ModuleType]
"""A host's modules by full name: its `sys.modules`."""

_Fill = Callable[[CodeHost, Modules, ModuleType], dict[str, Any]]
"""Returns the contents of the module, which is its last argument."""


def _atexit(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    """`atexit` for library code that imports it. It never calls anything: a host ends as if its power failed."""
    return {"register": lambda function, *args, **kwargs: function, "unregister": lambda function: None}


def _no_pool(name: str) -> _Fill:
    """A submodule of `concurrent.futures` whose executor `name` refuses to be made.

    The package imports these submodules by itself, so the import must succeed.
    """

    class Executor:
        def __init__(self, *args: object, **kwargs: object) -> None:
            raise UsageError(f"no {name} on a host: {REFUSED['concurrent.futures.process']}")

    Executor.__name__ = Executor.__qualname__ = name
    return lambda host, modules, module: {name: Executor}


def _no_shared_filters(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    """Has `warnings` do without `_warnings`, its part in C, which has one list of filters for the whole process."""
    raise ImportError("each host has filters of its own")


def _typing(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    """The real `typing`, except that `get_type_hints` looks for a class's module among the host's modules first."""
    host_sys = SimpleNamespace(modules=ChainMap(modules, sys.modules))
    real = typing.get_type_hints
    hints = FunctionType(real.__code__, {**vars(typing), "sys": host_sys}, real.__name__, real.__defaults__)
    hints.__kwdefaults__ = real.__kwdefaults__
    return {**vars(typing), "get_type_hints": hints}


_FILLS: dict[str, _Fill] = {
    "_warnings": _no_shared_filters,
    "atexit": _atexit,
    "concurrent.futures.interpreter": _no_pool("InterpreterPoolExecutor"),
    "concurrent.futures.process": _no_pool("ProcessPoolExecutor"),
    "io": lambda host, modules, module: printing.io_namespace(),
    "pdb": lambda host, modules, module: breakpoints.pdb_namespace(host),
    "sqlite3": lambda host, modules, module: sqlite.namespace(),
    "sys": os_and_sys.sys_namespace,
    "traceback": lambda host, modules, module: printing.traceback_namespace(),
    "typing": _typing,
}


def overlay(name: str, host: CodeHost, modules: Modules) -> ModuleType | None:
    """A new module `name` for `host`; None if Python's own serves every host."""
    fill = _FILLS.get(name)
    if fill is None:
        return None
    module = ModuleType(name)
    module.__dict__.update(fill(host, modules, module))
    return module
