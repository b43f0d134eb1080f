"""Tracks which host's code is running now, and defines the exception that ends a host.

On virtual time exactly one host runs at a time in a process, and `current` is that host. On the real clock each host
has its own threads, which call `enter` to record their host. A thread's own host takes precedence over `current`,
because the supervisor may run a virtual host while the threads of real hosts are running.

Some code runs on no host: pytest, the coordinator, and ordinary programs that import `raft` or `kvraft`.
"""

from __future__ import annotations

import threading
from typing import Any, Protocol

__all__ = ["Environment", "HostEnded", "current", "enter", "here", "require"]


class HostEnded(BaseException):
    """Raised in every thread of a host that has crashed or was stopped, to end the thread."""


class MessageTypes(Protocol):
    """The message classes that one host sends and receives; see `labrpc.wire.codec.Registry`."""

    decoder: Any
    lists: Any
    takes_strangers: bool
    types: dict[str, Any]

    def add(self, name: str, thing: Any) -> None: ...

    def named(self, thing: Any) -> str: ...

    def intern_keys(self) -> None: ...


class Environment(Protocol):
    """The interface that the public functions of `labrpc` need from the host on which they are called."""

    registry: MessageTypes
    loader: Any

    def annotate(self, tag: str, text: str) -> int: ...

    def prolong_annotation(self, number: int) -> None: ...

    def end_annotation(self, number: int) -> None: ...

    def misuse(self, text: str) -> None: ...

    def warn_of_lost_value(self, text: str) -> None: ...


class _Thread(threading.local):
    host: Environment | None = None


_thread = _Thread()

current: Environment | None = None
"""The virtual host whose code is running now."""


def enter(host: Environment) -> None:
    """Assigns the calling thread to `host` from now on."""
    _thread.host = host


def here() -> Environment | None:
    """Returns the host on which the caller runs, or None if it runs on no host."""
    return _thread.host or current


def require(what: str) -> Environment:
    """Returns the host on which the caller runs.

    Raises:
        RuntimeError: the caller runs on no host. `what` names the function that needs one.
    """
    host = _thread.host or current
    if host is None:
        raise RuntimeError(f"{what} works only in server code that runs on a host")
    return host
