"""The standard library that server code sees on a virtual host.

    import threading --VirtualLoader--> FILLS["threading"]: a new module for this host
                                          over one shared implementation, which finds the host that is running

This package has the modules that depend on time, threads or randomness. `labrpc.machine.stdlib` has the modules that
virtual and real hosts share. `labrpc.machine.allowed_modules` lists the modules that server code may import at all.

This folder may import the rest of `labrpc.machine`, and the layers below that package.
"""

from __future__ import annotations

import operator
import sys as real_sys
from types import ModuleType
from typing import Any, cast

from labrpc.machine.deterministic_builtins import ordering_operators
from labrpc.machine.kernel import Kernel
from labrpc.machine.stdlib import Fill, Modules, os_and_sys
from labrpc.machine.virtual_stdlib import datetime, queue, randomness, threading, time
from labrpc.machine.virtual_stdlib.async_generators import GeneratorHooks

__all__ = ["FILLS"]


def _os(host: Kernel, modules: Modules, module: ModuleType) -> dict[str, Any]:
    contents = os_and_sys.os_namespace(
        host,
        modules,
        sched_yield=lambda: time.HostTime(host).sleep(0),
        urandom=lambda size: randomness.random_bytes(host, size),
    )
    if host.is_project:
        contents.update(_exit=lambda status: cast(Any, host).exit(status, real_sys.exception()))
    return contents | {"pipe": lambda: _pipe(0), "pipe2": lambda flags: _pipe(flags)}


def _pipe(flags: int) -> tuple[int, int]:
    from labrpc.machine.sockets.pipes import pipe  # imported lazily, like the sockets

    return pipe(flags)


def _sockets() -> Any:
    from labrpc.machine.sockets import modules  # imported lazily: most runs need no sockets

    return modules


def _sys(host: Kernel, modules: Modules, module: ModuleType) -> dict[str, Any]:
    hooks = cast(Any, host).generator_hooks or GeneratorHooks(host)
    own = {"get_asyncgen_hooks": hooks.get, "set_asyncgen_hooks": hooks.set, "platform": "linux"}
    return os_and_sys.sys_namespace(host, modules, module) | own


def _queue(host: Kernel, modules: Modules, module: ModuleType) -> dict[str, Any]:
    return {"__all__": list(queue.__all__), **{name: getattr(queue, name) for name in queue.__all__}}


FILLS: dict[str, Fill] = {
    "_socket": lambda host, modules, module: _sockets().lowest_namespace(),
    "datetime": lambda host, modules, module: datetime.namespace(),
    "operator": lambda host, modules, module: {**vars(operator), **ordering_operators},
    "os": _os,
    "queue": _queue,
    "random": lambda host, modules, module: randomness.random_namespace(host),
    "secrets": lambda host, modules, module: randomness.secrets_namespace(),
    "select": lambda host, modules, module: _sockets().select_namespace(has_epoll=bool(host.loader.libraries)),
    "socket": lambda host, modules, module: _sockets().socket_namespace(host, module),
    "sys": _sys,
    "threading": lambda host, modules, module: threading.namespace(host, module),
    "time": lambda host, modules, module: time.namespace(host),
    "uuid": lambda host, modules, module: randomness.uuid_namespace(host),
}
