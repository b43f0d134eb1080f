"""Stubs for modules that cannot be simulated. A project may import them, but gets an error when it calls them."""

from __future__ import annotations

import sys
from enum import Enum
from types import ModuleType
from typing import Any

from labrpc.errors import UsageError
from labrpc.machine.libraries.quiet_refusals import caller_on
from labrpc.machine.stdlib.terminal_commands import clearing_result

ABSENT = {
    "_elementtree",
    "_overlapped",
    "_uuid",
    "_winapi",
    "aiodns",
    "greenlet",
    "httptools",
    "msvcrt",
    "nt",
    "watchfiles",
    "winreg",
}
"""Native modules that count as not installed. Libraries can do without them."""

LOWEST = {"_io", "_queue", "_random", "_signal", "_socket", "_sqlite3", "posix"}
"""The native modules beneath simulated ones. Such a module is refused unless the host has its own version."""

_FAKE = (
    "replace it with a fake on the host, for example in a Script that then runs your program (a patch in the test "
    "does not reach a host)"
)

ADVICE = {
    name: advice
    for names, advice in {
        "_ssl ssl": "turn TLS off in the test",
        "_multiprocessing _posixsubprocess _posixshmem subprocess": (
            "a server is one process; use threading, or give each process a Script"
        ),
        "psutil": f"it would look at the real machine and its processes; {_FAKE}",
        "_ctypes cffi ctypes": "if {code} only computes, {exempt} to raftlab_imports; otherwise " + _FAKE,
        "_curses _tkinter": "a host has no screen; start the server without its user interface in the test",
        "resource syslog termios": f"it would read or change the state of the test's process; {_FAKE}",
        "eventlet gevent": "use threading or asyncio",
        "MySQLdb confluent_kafka psycopg psycopg2 pycurl pynng pyuv zmq": (
            "its native code opens real sockets; use a library that is built on socket or asyncio"
        ),
        "_dbm _gdbm apsw berkeleydb duckdb h5py leveldb lmdb plyvel rocksdb rocksdict": (
            "its native code opens real files; use sqlite3, dbm or open()"
        ),
    }.items()
    for name in names.split()
}

_PROBED = ("ctypes", "resource", "subprocess", "termios")
"""Libraries call these modules to probe the platform, and carry on if the call fails."""

_HARMLESS = ("CompletedProcess", "POINTER", "Structure", "Union", "list2cmdline", "sizeof")


class NotSimulatedError(UsageError, OSError):
    """Raised by a stub. It is also an `OSError`, because libraries that probe the platform catch that."""


def _explanation(host: Any, name: str, advice: str = "") -> str:
    """Says that the running code cannot have `name`, and what to do about it."""
    caller = caller_on(host)
    library = caller.library if caller else ""
    remedy = (advice or ADVICE.get(name.partition(".")[0], "use the public module")).format(
        code=library or "that code",
        exempt=f"add {library}" if library else "put it in a module that the test can import, and add that",
    )
    return (
        f"{library} uses {name}, which is not simulated: {remedy}" if library else f"{name} is not simulated: {remedy}"
    )


def _withhold(host: Any, name: str, advice: str = "") -> str:
    """Records a refusal that does not fail the run, and returns its explanation."""
    host.loader.libraries.quiet_refusals.record(text := _explanation(host, name, advice))
    return text


def refusal(host: Any, name: str, advice: str = "") -> Any:
    """Returns a stub class that raises `NotSimulatedError` when it is called.

    The call also fails the run, unless it happens during an import or a library is only probing the platform.
    """

    def refuse(cls: type, /, *args: object, **kwargs: object) -> Any:
        if (result := clearing_result(name, args, kwargs)) is not None:
            return result
        is_probe = name.startswith(_PROBED) and sys._getframe(1).f_code.co_filename in host.loader.library_files
        if is_probe or host.loader.libraries.importing:
            raise NotSimulatedError(_withhold(host, name, advice))
        host.misuse(text := _explanation(host, name, advice))
        raise NotSimulatedError(text)

    return _Refused(name.rpartition(".")[2], (), {"__new__": refuse})


def inert(host: Any, real: ModuleType, subject: str = "", advice: str = "") -> ModuleType:
    """Returns a stub of module `real`. It keeps the constants and exceptions, but its functions raise when called.

    The error says that `subject` is not simulated. By default, the subject is the function that was called.
    """
    full = real.__name__
    module = ModuleType(full)

    def get(name: str) -> Any:
        if name == "pythonapi":  # most libraries do without it, as on PyPy
            raise AttributeError(_withhold(host, f"{full}.{name}"))
        value = getattr(real, name)
        if isinstance(value, ModuleType):
            return host.loader.import_module(value.__name__)
        is_data = issubclass(value, (BaseException, Enum)) if isinstance(value, type) else not callable(value)
        is_kept = (is_data and not name.endswith("dll")) or name.startswith("c_") or name.endswith(_HARMLESS)
        return vars(module).setdefault(name, value if is_kept else refusal(host, subject or f"{full}.{name}", advice))

    vars(module).update(
        __getattr__=get,
        __all__=getattr(real, "__all__", [name for name in dir(real) if name[0] != "_" and name != "pythonapi"]),
    )
    if full == "ssl":
        vars(module).update(_contexts(host, real))
    elif full == "ctypes.util":

        def find_library(name: str) -> None:  # a host has no native libraries
            _withhold(host, f"{full}.find_library({name!r})")

        vars(module)["find_library"] = find_library
    elif full == "resource":
        vars(module).update(_limits(real))
    return module


def _limits(resource: Any) -> dict[str, Any]:
    """Returns stubs for `resource` that store limits but enforce none. Servers often raise their limits at start."""
    limits = {resource.RLIMIT_NOFILE: (1024, 1 << 20)}

    def getrlimit(kind: int, /) -> tuple[int, int]:
        return limits.get(kind, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))

    def setrlimit(kind: int, values: tuple[int, int], /) -> None:
        soft, hard = values
        if hard != resource.RLIM_INFINITY and not 0 <= soft <= hard:
            raise ValueError("current limit exceeds maximum limit")
        limits[kind] = soft, hard

    return {"getpagesize": lambda: 4096, "getrlimit": getrlimit, "setrlimit": setrlimit}


class _Refused(type):
    def __getitem__(cls, item: object) -> type:
        return cls

    def __getattr__(cls, name: str) -> type:
        if name.startswith("_"):
            raise AttributeError(name)
        return cls


def _no_op(*args: object, **kwargs: object) -> None:
    pass


def _contexts(host: Any, ssl: Any) -> dict[str, Any]:
    """Returns stubs for `ssl` that create contexts but refuse connections.

    HTTP clients create a context even if they do not use TLS.
    """
    idle = {name: _no_op for name in dir(ssl.SSLContext) if name.startswith(("load_", "set_default", "keylog"))}
    wrappers = {name: refusal(host, f"ssl.SSLContext.{name}") for name in ("wrap_bio", "wrap_socket")}
    context = type("SSLContext", (ssl.SSLContext,), idle | wrappers)
    makers = "create_default_context", "_create_default_https_context", "_create_unverified_context"
    return {"SSLContext": context, **dict.fromkeys(makers, lambda *args, **kwargs: context(ssl.PROTOCOL_TLS_CLIENT))}
