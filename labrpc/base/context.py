"""Which host's code is running now, and the exception that ends it.

On virtual time exactly one host runs at a time in a process, and `current` is that host. On the real clock each host
has threads of its own, which call `enter` to say which host they belong to. That takes precedence over `current`,
because the supervisor steps virtual hosts while real hosts run. There is no host in pytest, in the coordinator and in
ordinary programs that import `raft` or `kvraft`.
"""

from __future__ import annotations

import threading
from typing import Any, Protocol

__all__ = ["Environment", "HostEnded", "current", "enter", "here", "require"]


class HostEnded(BaseException):
    """The host crashed or was stopped. It ends every thread of the host."""


class MessageTypes(Protocol):
    """The classes that one host sends and receives; see `labrpc.wire.codec.Registry`."""

    decoder: Any
    lists: Any
    takes_strangers: bool
    types: dict[str, Any]

    def add(self, name: str, thing: Any) -> None: ...

    def named(self, thing: Any) -> str: ...

    def intern_keys(self) -> None: ...


class Environment(Protocol):
    """What the public functions of `labrpc` need from the host they are called on."""

    registry: MessageTypes
    loader: Any

    def annotate(self, tag: str, text: str) -> int: ...

    def prolong_annotation(self, number: int) -> None: ...

    def end_annotation(self, number: int) -> None: ...

    def misuse(self, text: str) -> None: ...


class _Thread(threading.local):
    host: Environment | None = None


_thread = _Thread()

current: Environment | None = None
"""The virtual host that is being stepped."""


def enter(host: Environment) -> None:
    """Makes the calling thread one of `host`'s from now on."""
    _thread.host = host


def here() -> Environment | None:
    """The host whose code calls this, or None outside every host."""
    return _thread.host or current


def require(what: str) -> Environment:
    """The host whose code calls this.

    Raises:
        RuntimeError: the caller runs on no host. `what` names the function that needs one.
    """
    host = _thread.host or current
    if host is None:
        raise RuntimeError(f"{what} works only in server code that runs on a host")
    return host
