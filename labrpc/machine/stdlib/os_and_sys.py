"""`os` and `sys` as server code on a host sees them: the parts that make sense there, and advice for the others."""

from __future__ import annotations

import errno
import functools
import sys as real_sys
import zlib
from collections.abc import Callable, Mapping, MutableMapping
from types import MappingProxyType, ModuleType
from typing import Any, NoReturn

from labrpc.errors import UsageError
from labrpc.machine.host_interface import CodeHost
from labrpc.machine.stdlib import file_modules
from labrpc.machine.stdlib.printing import stderr, stdin, stdout
from labrpc.machine.stdlib.terminal_commands import clearing_result
from labrpc.storage.file_system.descriptors import failure

NOT_SIMULATED = "it is not simulated; do without it in the test"
OF_THE_PROCESS = "it belongs to the whole process, not to one server; do without it in the test"
_USE_THREADS = "a server is one process; use threading"
_USE_KILL = "a server ends when the test stops or crashes it"


def advising(module: str, advice: Mapping[str, str], default: str) -> Callable[[str], NoReturn]:
    """Returns a `__getattr__` for `module` that raises `AttributeError` with advice on what to use instead."""

    def missing(name: str) -> NoReturn:
        if name.startswith("__"):
            raise AttributeError(f"module {module!r} has no attribute {name!r}", name=name)
        raise AttributeError(f"server code may not use {module}.{name}: {advice.get(name, default)}", name=name)

    return missing


# ------------------------------------------------------------------ os

_PROCESS_FUNCTIONS = (
    "execl",
    "execle",
    "execlp",
    "execlpe",
    "execv",
    "execve",
    "execvp",
    "execvpe",
    "killpg",
    "popen",
    "setsid",
    "spawnl",
    "spawnv",
    "system",
    "wait",
    "waitid",
    "waitpid",
    "waitstatus_to_exitcode",
)
"""Functions that a project may import but not call. `fork` is left out, since libraries test whether it exists."""
_RUNNING = "exec", "popen", "spawn", "system"
_OS_ADVICE = {
    **dict.fromkeys((*_PROCESS_FUNCTIONS, "fork", "forkpty", "posix_spawn", "register_at_fork"), _USE_THREADS),
    **dict.fromkeys(("_exit", "abort", "kill", "killpg"), _USE_KILL),
    **dict.fromkeys(("times", "wait3", "wait4"), "use time.monotonic()"),
}
_SIGKILL = 9


def _process_id(host: CodeHost) -> int:
    """Returns a process ID that differs between servers and between incarnations, but is the same in every run."""
    return 2 + zlib.crc32(f"{host.name}/{host.settings.incarnation}".encode()) % 30_000


def _refuse(name: str, *args: object, **options: object) -> NoReturn:
    raise UsageError(f"server code may not use os.{name}: {_OS_ADVICE[name]}")


def _run_program(name: str, /, *args: Any, **options: Any) -> Any:
    if (result := clearing_result(f"os.{name}", args, options)) is not None:
        return result
    raise UsageError(
        f"os.{name} is not simulated: a host runs no other program; do that work in Python, leave it out in the test, "
        "or give each process a Script"
    )


def _pidfd_open(pid: int, flags: int = 0) -> NoReturn:
    """Fails with ENOSYS, as on an old kernel. If the function were missing, libraries would fall back to ctypes."""
    raise failure(errno.ENOSYS, hint=_USE_THREADS)


def _kill(host: Any, process: int, signal: int, /) -> None:
    """Implements `os.kill`. A host has no other process, so a pid from an old pid file is never found."""
    if process > 1 and process != _process_id(host):
        raise failure(errno.ESRCH)
    if signal == _SIGKILL:
        host.exit(-signal, None)
    if signal:
        _refuse("kill")


@functools.cache
def _shared_os() -> dict[str, Any]:
    """Returns the contents of `os`, without the modules that it imports and the functions that hosts may not use."""
    whole = file_modules.namespace("os").items()
    return {name: value for name, value in whole if name not in _OS_ADVICE and not isinstance(value, ModuleType)}


def os_namespace(
    host: CodeHost,
    modules: MutableMapping[str, ModuleType],
    *,
    sched_yield: Callable[[], None],
    urandom: Callable[[int], bytes],
) -> dict[str, Any]:
    """Returns the contents of a host's `os`, and adds `os.path` to the host's `modules`."""
    modules["os.path"] = path = modules.setdefault("posixpath", ModuleType("posixpath"))
    vars(path).update(file_modules.path_namespace())
    process = _process_id(host)
    own: dict[str, Any] = {
        "getpid": lambda: process,
        "getrandom": lambda size, flags=0: urandom(size),
        "process_cpu_count": lambda: 1,
        "sched_getaffinity": lambda process: {0},
        "sched_yield": sched_yield,
        "urandom": urandom,
    }
    if host.bundle.project:
        for name in _PROCESS_FUNCTIONS:
            own[name] = functools.partial(_run_program if name.startswith(_RUNNING) else _refuse, name)
        own["kill"] = functools.partial(_kill, host)
        own["pidfd_open"] = _pidfd_open
    contents = {**_shared_os(), **{name: staticmethod(function) for name, function in own.items()}, "path": path}
    advise = advising("os", _OS_ADVICE, NOT_SIMULATED)
    contents["__getattr__"] = lambda name: host.loader.import_module(name) if name == "sys" else advise(name)
    contents["__all__"] = [name for name in (*contents["__all__"], *own) if name in contents]
    return contents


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
    host.stdlib["sys"] = module
    contents: dict[str, Any] = {name: getattr(real_sys, name) for name in _SYS_NAMES if hasattr(real_sys, name)}

    def excepthook(kind: type[BaseException], error: BaseException, trace: object, /) -> None:
        host.on_death(host.current, error)

    contents.update(
        __excepthook__=excepthook,
        __stderr__=stderr(host),
        __stdin__=stdin(host),
        __stdout__=stdout(host),
        argv=[""],
        audit=lambda *event: None,
        get_asyncgen_hooks=real_sys.get_asyncgen_hooks,
        set_asyncgen_hooks=real_sys.set_asyncgen_hooks,
        get_coroutine_origin_tracking_depth=lambda: 0,
        set_coroutine_origin_tracking_depth=lambda depth: None,
        excepthook=excepthook,
        getswitchinterval=lambda: 0.005,
        modules=MappingProxyType(modules),
        path=[],
        setrecursionlimit=lambda limit: None,  # each thread of a host has a fixed allowance
        setswitchinterval=lambda seconds: None,
        stderr=stderr(host),
        stdin=stdin(host),
        stdout=stdout(host),
        warnoptions=[],
        __getattr__=advising("sys", _SYS_ADVICE, OF_THE_PROCESS),
    )
    return contents
