"""CPython's own modules for files, executed on the simulated system calls.

    pathlib, shutil, tempfile, glob, … --> os, posixpath --> `posix`: the system calls of the running host

These modules keep no state. So a process executes each of them once, when a host first needs it, and every host gets a
copy of the resulting namespace.
"""

from __future__ import annotations

import builtins
import functools
import importlib
import importlib.util
import io
import itertools
import os
import sys
import threading
import weakref
from types import ModuleType
from typing import Any

from labrpc.base import context, python_internals
from labrpc.machine.stdlib import files, identity
from labrpc.machine.stdlib.buffers import BUFFERS
from labrpc.storage.file_system import constants
from labrpc.storage.file_system.folder import SYSTEM_CALLS, DirEntry

_EXECUTED = (
    "bz2",
    "compression.zstd._zstdfile",
    "configparser",
    "dbm.dumb",
    "genericpath",
    "glob",
    "lzma",
    "os",
    "pathlib",
    "posixpath",
    "shutil",
)
_MISSING = ("_winapi", "fcntl", "nt", "tarfile", "zipfile")
"""Modules that would reach the real system. Importing one from a module in `_EXECUTED` fails."""

_PURE = ("error", "fspath", "stat_result", "statvfs_result", "strerror", "terminal_size", "uname_result")
_SYSTEM = {
    **{name: files.on_host(name) for name in SYSTEM_CALLS},
    **{name: value for name, value in vars(constants).items() if name.isupper()},
    "DirEntry": DirEntry,
    **{name: getattr(os, name) for name in _PURE},
    **{name: value for name, value in vars(os).items() if name.startswith("EX_") or name == "WNOHANG"},
    **{name: staticmethod(value) if callable(value) else value for name, value in identity.POSIX.items()},
    "_have_functions": [],
}

_modules: dict[str, ModuleType] = {}
_mu = threading.RLock()
"""Guards `_modules`, because real hosts import on threads of their own."""


def namespace(name: str) -> dict[str, Any]:
    hidden = ("__builtins__", "__name__", "__path__")
    return {key: value for key, value in vars(_module(name)).items() if key not in hidden}


@functools.cache
def path_namespace() -> dict[str, Any]:
    """Returns the contents of a host's `os.path`. On Windows it can also split a real path, such as `__file__`."""
    contents = {name: value for name, value in namespace("posixpath").items() if not isinstance(value, ModuleType)}
    return contents | {name: getattr(os.path, name) for name in ("basename", "dirname", "split") if os.name == "nt"}


def io_namespace() -> dict[str, Any]:
    public = {name: value for name, value in vars(io).items() if not name.startswith("_")}
    own = {"FileIO": files.FileIO, "open": staticmethod(files.open), "open_code": lambda path: files.open(path, "rb")}
    return {**public, **own, **BUFFERS, "__all__": [name for name in io.__all__ if name in public]}


def tempfile_namespace(module: ModuleType) -> dict[str, Any]:
    """Executes `tempfile` anew in a host's `module`, because it has state.

    Temporary files get their names from a counter, so the names do not depend on the seed.
    """
    python_internals.isolate_tempfile(_execute("tempfile", module), map("{:08x}".format, itertools.count()), _finalize)
    return vars(module)


def dbm_namespace() -> dict[str, Any]:
    """Returns the contents of a host's `dbm`, which supports only the pure Python backend `dbm.dumb`."""
    dumb = _module("dbm.dumb")
    return {
        "__path__": [],
        "error": (dumb.error,),
        "open": lambda file, flag="r", mode=0o666: dumb.open(file, flag, mode),
    }


def shelve_namespace(module: ModuleType, pickle: ModuleType) -> dict[str, Any]:
    """Executes `shelve` in a host's `module`, with the host's `pickle`."""
    contents = vars(_execute("shelve", module))
    return contents | {
        name: getattr(pickle, name) for name in ("Pickler", "Unpickler", "dumps", "loads") if name in contents
    }


def warm() -> None:
    """Executes the modules that most hosts import, so that processes forked from this one need not."""
    for name in ("pathlib", "shutil"):
        _module(name)
    _code("tempfile")


def _finalize(*args: Any, **options: Any) -> Any:
    finalizer: Any = weakref.finalize(*args, **options)
    finalizer.atexit = False  # no host is running when Python exits
    return finalizer


def _module(name: str) -> ModuleType:
    with _mu:
        if not _modules:
            _modules.update(_lowest_layer())
        if name in _modules:
            return _modules[name]
        if name in _MISSING:
            raise ModuleNotFoundError(f"a server's modules for files have no {name}", name=name)
        if name == "dbm":
            vars(_modules.setdefault(name, ModuleType(name))).update(dbm_namespace())
            return _modules[name]
        if name not in _EXECUTED and not name.startswith("pathlib."):
            return importlib.import_module(name)
        if name.startswith("pathlib.") and "pathlib" not in _modules:
            _module("pathlib")
            return _module(name)
        _modules[name] = module = ModuleType(name)
        try:
            _execute(name, module)
        except BaseException:  # a Python may lack the part of `lzma` that is in C
            del _modules[name]
            raise
        if name.startswith("pathlib."):
            setattr(_modules["pathlib"], name.partition(".")[2], module)
        elif name == "os":
            vars(module).update(PathLike=os.PathLike)
        return module


def _lowest_layer() -> dict[str, ModuleType]:
    contents: dict[str, dict[str, Any]] = {
        "builtins": {**vars(builtins), "open": staticmethod(files.open), "__import__": _import},
        "io": io_namespace(),
        "grp": identity.GRP,
        "posix": _SYSTEM,
        "pwd": identity.PWD,
        "sys": {
            **vars(sys),
            "audit": lambda *args: None,
            "builtin_module_names": ("posix",),
            "modules": _modules,
            "platform": "linux",
        },
    }
    contents["builtins"]["__lazy_import__"] = _import
    modules = {name: ModuleType(name) for name in contents}
    for name, module in modules.items():
        vars(module).update(contents[name])
    return modules


def _execute(name: str, module: ModuleType) -> ModuleType:
    code, is_package = _code(name)
    package = name.partition(".")[0] if is_package else ""
    vars(module).update(__builtins__=vars(_module("builtins")), __package__=package)
    exec(code, vars(module))
    return module


@functools.cache
def _code(name: str) -> tuple[Any, bool]:
    """Returns the code of module `name`, and whether it is a package or a part of one."""
    spec: Any = importlib.util.find_spec(name)
    return spec.loader.get_code(name), bool(spec.parent)


def _import(name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0) -> ModuleType:
    full = importlib.util.resolve_name("." * level + name, globals["__package__"]) if level else name
    host: Any = context.here()
    if full in ("tarfile", "zipfile") and host and host.bundle.project:  # `shutil` imports them for each call
        return host.loader.import_module(full)  # type: ignore[no-any-return]
    module = _module(full)
    if full not in _modules:
        return __import__(full, fromlist=fromlist or ())
    return module if fromlist else _module(full.partition(".")[0])
