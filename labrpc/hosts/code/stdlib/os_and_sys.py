"""`os` and `sys` as server code on a host sees them: the parts that make sense there, and advice for the others."""

from __future__ import annotations

import os as real_os
import sys as real_sys
import zlib
from collections.abc import Callable, Mapping, MutableMapping
from types import MappingProxyType, ModuleType
from typing import Any, NoReturn

from labrpc.hosts.code.host_interface import CodeHost
from labrpc.hosts.code.stdlib.file_modules import os_functions, path_functions
from labrpc.hosts.code.stdlib.printing import HostInput, stderr, stdout

__all__ = ["advising", "os_namespace", "sys_namespace"]

_USE_OPEN = "a server has a simple folder of its own; use open() and pathlib"
_USE_THREADS = "a server is one process; use threading"
_USE_KILL = "a server ends when the test stops or crashes it"


def advising(module: str, advice: Mapping[str, str], default: str) -> Callable[[str], NoReturn]:
    """A `__getattr__` for `module`. For each name that the module lacks, its error says what to use instead."""

    def missing(name: str) -> NoReturn:
        if name.startswith("__"):
            raise AttributeError(f"module {module!r} has no attribute {name!r}", name=name)
        raise AttributeError(f"server code may not use {module}.{name}: {advice.get(name, default)}", name=name)

    return missing


# ------------------------------------------------------------------ os

_OS_NAMES = (
    "EX_OK", "PathLike", "altsep", "curdir", "devnull", "error", "extsep", "fsdecode", "fsencode", "fspath", "linesep",
    "name", "pardir", "pathsep", "sep", "strerror",
)  # fmt: skip
_PATH_NAMES = (
    "altsep", "basename", "commonpath", "commonprefix", "curdir", "devnull", "dirname", "extsep", "isabs", "join",
    "normcase", "normpath", "pardir", "pathsep", "sep", "split", "splitdrive", "splitext", "splitroot",
)  # fmt: skip
_OS_ADVICE = {
    **dict.fromkeys(("_exit", "abort", "kill", "killpg"), _USE_KILL),
    **dict.fromkeys(
        ("execl", "execv", "execve", "execvp", "fork", "forkpty", "popen", "posix_spawn", "register_at_fork", "spawnl",
         "spawnv", "system", "wait", "waitpid"), _USE_THREADS,
    ),
    **dict.fromkeys(("getloadavg", "times", "wait3", "wait4"), "use time.monotonic()"),
    **dict.fromkeys(("putenv", "unsetenv"), "change os.environ, which is the host's own copy"),
}  # fmt: skip


def _process_id(host: CodeHost) -> int:
    """A process ID that differs between servers and between incarnations, but is the same in every run."""
    return 2 + zlib.crc32(f"{host.name}/{host.settings.incarnation}".encode()) % 30_000


def _path_module() -> ModuleType:
    """A host's `os.path`: the functions that work on names, and those of its own folder."""
    contents = {name: getattr(real_os.path, name) for name in _PATH_NAMES if hasattr(real_os.path, name)}
    contents.update(path_functions())
    module = ModuleType("os.path")
    module.__dict__.update(contents, __all__=list(contents), __getattr__=advising("os.path", {}, _USE_OPEN))
    return module


def os_namespace(
    host: CodeHost,
    modules: MutableMapping[str, ModuleType],
    *,
    sched_yield: Callable[[], None],
    urandom: Callable[[int], bytes],
) -> dict[str, Any]:
    """The contents of a host's `os`. Adds `os.path` to the host's `modules`."""
    modules["os.path"] = path = _path_module()
    environment = dict(real_os.environ)
    process = _process_id(host)
    contents: dict[str, Any] = {name: getattr(real_os, name) for name in _OS_NAMES if hasattr(real_os, name)}
    contents.update(
        os_functions(),
        cpu_count=lambda: 1,
        environ=environment,
        getenv=environment.get,
        getpid=lambda: process,
        getppid=lambda: 1,
        path=path,
        process_cpu_count=lambda: 1,
        sched_yield=sched_yield,
        urandom=urandom,
    )
    return {**contents, "__all__": list(contents), "__getattr__": advising("os", _OS_ADVICE, _USE_OPEN)}


# ------------------------------------------------------------------ sys

_SYS_NAMES = (
    "_getframe", "api_version", "builtin_module_names", "byteorder", "copyright", "exc_info", "exception", "exit",
    "flags", "float_info", "float_repr_style", "get_int_max_str_digits", "getdefaultencoding",
    "getfilesystemencodeerrors", "getfilesystemencoding", "getrecursionlimit", "getsizeof", "hash_info", "hexversion",
    "implementation", "int_info", "intern", "is_finalizing", "maxsize", "maxunicode", "platform",
    "stdlib_module_names", "thread_info", "version", "version_info",
)  # fmt: skip
_SYS_ADVICE = {
    **dict.fromkeys(("meta_path", "path_hooks"), "a server's modules are in the packages under test"),
    **dict.fromkeys(
        ("monitoring", "setprofile", "settrace"), "tracing affects the whole process; start it outside the server"
    ),
    "getrefcount": "reference counts differ from run to run",
}


def sys_namespace(host: CodeHost, modules: MutableMapping[str, ModuleType], module: ModuleType) -> dict[str, Any]:
    """The contents of `module`, the host's own `sys`; `modules` are the host's modules by full name."""
    host.stdlib["sys"] = module
    contents: dict[str, Any] = {name: getattr(real_sys, name) for name in _SYS_NAMES if hasattr(real_sys, name)}

    def excepthook(kind: type[BaseException], error: BaseException, trace: object, /) -> None:
        host.on_death(host.current, error)

    contents.update(
        __excepthook__=excepthook,
        __stderr__=stderr(host),
        __stdout__=stdout(host),
        argv=[""],
        audit=lambda *event: None,
        get_asyncgen_hooks=lambda: (None, None),  # the hooks would be those of all hosts
        set_asyncgen_hooks=lambda *hooks, **named: None,
        get_coroutine_origin_tracking_depth=lambda: 0,
        set_coroutine_origin_tracking_depth=lambda depth: None,
        excepthook=excepthook,
        getswitchinterval=lambda: 0.005,
        modules=MappingProxyType(modules),
        path=[],
        setrecursionlimit=lambda limit: None,  # each thread of a host has a fixed allowance
        setswitchinterval=lambda seconds: None,
        stderr=stderr(host),
        stdin=HostInput(),
        stdout=stdout(host),
        warnoptions=[],
        __getattr__=advising("sys", _SYS_ADVICE, "it belongs to the whole process, not to one server"),
    )
    return contents
