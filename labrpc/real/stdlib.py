"""The standard library that server code sees on the real clock: Python's own, with changes that isolate each host.

The same modules are allowed and refused as on virtual time.
"""

from __future__ import annotations

import os
import random
import select
import socket
import time
from types import ModuleType
from typing import Any

from labrpc.machine.stdlib import Fill, Modules, network, os_and_sys
from labrpc.real import threads
from labrpc.real.threads import ThreadedHost

_LONGEST_SELECT_S = 0.05


def _os(host: ThreadedHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    return os_and_sys.os_namespace(host, modules, sched_yield=lambda: time.sleep(0), urandom=os.urandom)


def _random(host: ThreadedHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    """Returns the namespace of `random`, with its functions bound to a generator of the host's own."""
    own = random.Random(f"{host.streams.path} {host.settings.key.hex()}")
    bound = {name: getattr(own, name) for name in random.__all__ if hasattr(own, name)}
    return {**vars(random), **bound, "__all__": list(random.__all__)}


def _time(host: ThreadedHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    return {**vars(time), "sleep": host.sleep}


class _End(socket.socket):
    def __del__(self) -> None:
        self.close()  # avoids a ResourceWarning: a crashed server cannot close its sockets


def _socketpair() -> tuple[socket.socket, ...]:
    return tuple(_End(fileno=end.detach()) for end in socket.socketpair())


def _socket(host: ThreadedHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    """Returns a `socket` namespace with only what an event loop needs. Network sockets are refused."""
    refused = network.refusing("sockets need the virtual clock; leave out --clock real")
    names = "create_connection", "create_server", "getaddrinfo", "gethostbyname", "socket"
    return {**network.socket_constants(), **dict.fromkeys(names, refused), "socketpair": _socketpair}


def _select(host: ThreadedHost, modules: Modules, module: ModuleType) -> dict[str, Any]:
    """Returns a `select` namespace that limits each wait, since a thread cannot be ended while it is blocked in C."""

    def briefly(read: Any, write: Any, urgent: Any, timeout: float | None = None) -> Any:
        return select.select(
            read, write, urgent, _LONGEST_SELECT_S if timeout is None else min(timeout, _LONGEST_SELECT_S)
        )

    return {"error": OSError, "select": staticmethod(briefly)}  # `selectors` makes it a class attribute


FILLS: dict[str, Fill] = {
    "os": _os,
    "random": _random,
    "select": _select,
    "socket": _socket,
    "threading": lambda host, modules, module: threads.namespace(host, module),
    "time": _time,
}
