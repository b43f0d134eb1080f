"""Replacements for standard modules that virtual and real hosts have in common.

    import sys --Loader--> overlay("sys", host, modules): a new module for this host

Each host gets its own copy, so what server code sets on a module affects no other host.

This folder may import the rest of `labrpc.machine`, and the layers below that package.
"""

from __future__ import annotations

import importlib
import importlib.util
import operator
import sys
import typing
import weakref
from collections.abc import Callable, Mapping, MutableMapping
from types import ModuleType, SimpleNamespace
from typing import Any

from labrpc.errors import UsageError
from labrpc.machine.allowed_modules import REFUSED
from labrpc.machine.deterministic_builtins import OrderedSet
from labrpc.machine.host_interface import CodeHost
from labrpc.machine.stdlib import (
    breakpoints,
    fcntl,
    file_modules,
    mmap,
    network,
    os_and_sys,
    pickling,
    printing,
    sqlite,
)

Modules = MutableMapping[str, ModuleType]
"""A host's modules by full name: its `sys.modules`."""

Fill = Callable[[Any, Modules, ModuleType], dict[str, Any]]
"""A function that builds a replaced module: it takes (host, modules, new module) and returns the module's contents."""


def _atexit(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    """Returns an `atexit` that never calls its callbacks, because a host ends as if its power failed."""
    return {"register": lambda function, *args, **kwargs: function, "unregister": lambda function: None}


def _idle(name: str, *functions: str) -> Fill:
    """Stubs module `name`. The stub has the real constants, but the named `functions` do nothing.

    The real functions would affect the whole process.
    """

    def fill(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
        real = vars(importlib.import_module(name))
        constants = {key: value for key, value in real.items() if key[0].isupper()}
        advise = os_and_sys.advising(name, {}, os_and_sys.OF_THE_PROCESS)
        constants |= {key: real[key] for key in real.keys() & {"valid_signals"}}
        return {**constants, **dict.fromkeys(functions, lambda *args, **kwargs: 0), "__getattr__": advise}

    return fill


def _only(name: str, advice: str, **contents: Any) -> Fill:
    """Stubs module `name` with only `contents`. Any other attribute raises an error that includes `advice`."""
    return lambda host, modules, module: {**contents, "__getattr__": os_and_sys.advising(name, {}, advice)}


def _of_files(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    return file_modules.namespace(module.__name__)


def _shelve(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    return file_modules.shelve_namespace(module, host.loader.import_module("pickle"))


def _ctypes(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    """Returns the types of `ctypes`, without anything that loads a library."""
    real = vars(importlib.import_module("ctypes"))
    types = {
        name: real[name] for name in real if name.startswith("c_") or name.endswith(("Structure", "Union", "sizeof"))
    }
    return _only("ctypes", REFUSED["ctypes"], **types)(host, modules, module)


def _importlib(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    def import_module(name: str, package: str | None = None) -> Any:
        return host.loader.import_for_server(importlib.util.resolve_name(name, package))

    return _only("importlib", "use an import statement", import_module=import_module, __path__=[])(
        host, modules, module
    )


def _metadata(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    """Returns a host's `importlib.metadata`, in which an entry point loads the host's own copy of its module."""
    real = importlib.import_module("importlib.metadata")

    def own(point: Any) -> Any:
        def load() -> Any:
            found = host.loader.import_for_server(point.module)
            return operator.attrgetter(point.attr)(found) if point.attr else found

        return SimpleNamespace(name=point.name, value=point.value, group=point.group, load=load)

    def entry_points(**selection: str) -> list[Any]:
        return [own(point) for point in real.entry_points().select(**selection)]

    contents = {name: getattr(real, name) for name in ("PackageNotFoundError", "metadata", "version")}
    return _only(module.__name__, os_and_sys.NOT_SIMULATED, entry_points=entry_points, **contents)(
        host, modules, module
    )


class WeakSet(weakref.WeakSet[Any]):
    """Iterates in insertion order. Python's own order depends on addresses."""

    def __init__(self, data: Any = None) -> None:
        super().__init__()
        self.data = OrderedSet()
        self.update(data or ())


def _typing_extensions(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    """Returns the contents of `typing`, plus stubs for newer names such as `override`, which do nothing at run time."""
    newer = {"override": lambda method: method, "deprecated": lambda *args, **kwargs: lambda thing: thing}
    return {"TypeIs": typing.TypeGuard, "ReadOnly": typing.Required, **vars(typing), **newer}


def _no_pool(name: str) -> Fill:
    """Stubs a submodule of `concurrent.futures`. Creating its executor class, `name`, raises `UsageError`.

    The package imports these submodules by itself, so the import must succeed.
    """

    class Executor:
        def __init__(self, *args: object, **kwargs: object) -> None:
            raise UsageError(f"no {name} on a host: {REFUSED['concurrent.futures.process']}")

    Executor.__name__ = Executor.__qualname__ = name
    return lambda host, modules, module: {name: Executor}


def _missing(reason: str) -> Fill:
    """Makes a module's import fail with `reason`. Use it only for modules that the standard library can do without."""

    def fill(host: CodeHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
        raise ImportError(reason)

    return fill


_FILLS: dict[str, Fill] = {
    **dict.fromkeys(("bz2", "configparser", "dbm.dumb", "glob", "lzma", "pathlib", "shutil"), _of_files),
    **dict.fromkeys(("genericpath", "grp", "pwd"), _of_files),
    "_asyncio": _missing("its tasks and its running loop belong to the whole process"),
    "_io": lambda host, modules, module: vars(sys.modules["_io"]) | file_modules.io_namespace(),
    "_warnings": _missing("it has one list of filters for the whole process"),
    "atexit": _atexit,
    "compression.zstd._zstdfile": _of_files,
    "concurrent.futures.interpreter": _no_pool("InterpreterPoolExecutor"),
    "concurrent.futures.process": _no_pool("ProcessPoolExecutor"),
    "ctypes": _ctypes,
    "dbm": lambda host, modules, module: file_modules.dbm_namespace(),
    "faulthandler": _idle(
        "faulthandler",
        "cancel_dump_traceback_later",
        "disable",
        "dump_traceback",
        "dump_traceback_later",
        "enable",
        "is_enabled",
        "register",
        "unregister",
    ),
    "fcntl": lambda host, modules, module: fcntl.namespace(),
    "gc": _idle("gc", "collect", "disable", "enable", "freeze", "isenabled", "set_threshold"),
    "importlib": _importlib,
    "importlib.metadata": _metadata,
    "io": lambda host, modules, module: file_modules.io_namespace(),
    "mmap": lambda host, modules, module: mmap.namespace(),
    "pdb": lambda host, modules, module: breakpoints.pdb_namespace(host),
    "pickle": lambda host, modules, module: pickling.namespace(host),
    "posix": lambda host, modules, module: vars(host.loader.import_module("os")) | {"__name__": "posix"},
    "posixpath": lambda host, modules, module: file_modules.path_namespace(),
    "shelve": _shelve,
    "signal": _idle("signal", "default_int_handler", "getsignal", "set_wakeup_fd", "siginterrupt", "signal"),
    "ssl": _missing("TLS is not simulated"),
    "subprocess": _only("subprocess", REFUSED["subprocess"], **network.subprocess_namespace()),
    **dict.fromkeys(("_sqlite3", "sqlite3", "sqlite3.dbapi2"), lambda host, modules, module: sqlite.namespace(host)),
    "sys": os_and_sys.sys_namespace,
    "tempfile": lambda host, modules, module: file_modules.tempfile_namespace(module),
    "traceback": lambda host, modules, module: printing.traceback_namespace(),
    "typing": lambda host, modules, module: dict(vars(typing)),
    "typing_extensions": _typing_extensions,
    "weakref": lambda host, modules, module: {**vars(weakref), "WeakSet": WeakSet},
}


def overlay(name: str, host: CodeHost, modules: Modules, fills: Mapping[str, Fill]) -> ModuleType | None:
    """Builds the replacement of module `name` for `host`. Returns None if the module is not replaced.

    `fills` has the builders of the modules that depend on the host's clock. They take precedence over those here.
    """
    fill = fills.get(name) or _FILLS.get(name)
    if fill is None:
        return None
    module = ModuleType(name)
    module.__dict__.update(fill(host, modules, module))
    return module
