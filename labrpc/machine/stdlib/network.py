"""Adapts `asyncio` and the other network modules to a host, and keeps them off the real network."""

from __future__ import annotations

import weakref
from collections.abc import Callable
from types import ModuleType
from typing import Any, NoReturn

from labrpc.base import python_internals
from labrpc.errors import UsageError
from labrpc.machine.coroutines import watch_for_missing_awaits
from labrpc.machine.deterministic_builtins import OrderedSet
from labrpc.machine.host_interface import CodeHost
from labrpc.machine.stdlib.futures import annotate_exceptions

_PURE = """
    AddressFamily AddressInfo MsgFlag SocketIO SocketKind _GLOBAL_DEFAULT_TIMEOUT error gaierror herror htonl htons
    inet_aton inet_ntoa inet_ntop inet_pton ntohl ntohs timeout
    """.split()  # noqa: SIM905 - a table of words


def socket_constants() -> dict[str, Any]:
    """Returns the constants, types and pure functions of `socket`."""
    import socket

    constants = {name: value for name, value in vars(socket).items() if name.isupper() and isinstance(value, int)}
    facts = {"has_ipv6": False, "has_dualstack_ipv6": lambda: False}
    return {"AF_UNIX": 1, **constants, **{name: getattr(socket, name) for name in _PURE}, **facts}


def refusing(advice: str) -> type:
    """Returns a class whose constructor raises `UsageError` with `advice`."""

    class Refused:
        def __init__(self, *args: object, **kwargs: object) -> NoReturn:
            raise UsageError(advice)

    return Refused


def subprocess_namespace() -> dict[str, Any]:
    """Returns a stub of `subprocess` with just enough for `asyncio` to be imported."""
    popen = refusing("a server is one process; use threading")
    return {"PIPE": -1, "STDOUT": -2, "DEVNULL": -3, "Popen": popen}


def _adapt_tasks(host: Any, module: ModuleType) -> None:
    """Makes the order of `all_tasks()` independent of addresses, and notifies the host of each step of a task."""
    for value in vars(module).values():
        if isinstance(value, weakref.WeakSet):
            value.data = OrderedSet()  # type: ignore[attr-defined]
    python_internals.before_task_step(module, host.begin_task_step)


def _record_loops(host: CodeHost, module: ModuleType) -> None:
    """Makes `asyncio` record each started loop in `host.stdlib["loops"]`, for `labrpc.machine.coroutines`."""
    python_internals.before_loop_start(module, lambda loop: host.stdlib.setdefault("loops", {}).setdefault(loop))


def _adapt_loops(host: Any, module: ModuleType) -> None:
    """Makes `asyncio` report each loop iteration to the host.

    If the host has a race detector, also tells it that `call_soon_threadsafe` happens before the loop's next callback.
    """
    python_internals.before_loop_turn(module, host.begin_loop_turn)
    if (observer := getattr(host, "observer", None)) is None:
        return
    schedule = module.BaseEventLoop.call_soon_threadsafe

    def call_soon_threadsafe(loop: object, *args: Any, **options: Any) -> Any:
        observer.release(loop)
        return schedule(loop, *args, **options)

    module.BaseEventLoop.call_soon_threadsafe = call_soon_threadsafe
    python_internals.before_callback(module.events, observer.acquire)


AFTER_IMPORT: dict[str, Callable[[Any, ModuleType], None]] = {
    "asyncio": lambda host, module: watch_for_missing_awaits(),
    "asyncio.base_events": _adapt_loops,
    "asyncio.events": _record_loops,
    "asyncio.tasks": _adapt_tasks,
    "concurrent.futures._base": annotate_exceptions,
    "urllib.request": lambda host, module: vars(module).update(getproxies=dict),  # ignore the real machine's proxies
}
"""The functions that adapt a host's copy of a module after its import, by module name."""
