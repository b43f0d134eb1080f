"""The modules `socket` and `select` of a virtual host, and what `os` and `fcntl` do with pipes."""

from __future__ import annotations

import errno
import functools
import os
import socket as real
import stat
from collections.abc import Callable, Iterable
from types import FunctionType
from typing import Any

from labrpc.hosts.code.stdlib.network import socket_constants
from labrpc.virtual.sockets.endpoints import Channel, Endpoint
from labrpc.virtual.sockets.socket_class import MSG_DONTWAIT, socket, socketpair
from labrpc.virtual.sockets.stack import FIRST_DESCRIPTOR, error, stack_of

__all__ = ["select_namespace", "socket_namespace", "with_pipes"]

POLLIN, POLLPRI, POLLOUT, POLLERR, POLLHUP, POLLNVAL = 1, 2, 4, 8, 16, 32
_F_GETFL, _F_SETFL = 3, 4


# ------------------------------------------------------------------ socket


def getaddrinfo(host: Any, port: Any, family: int = 0, type: int = 0, proto: int = 0, flags: int = 0) -> list[Any]:
    if family not in (0, real.AF_INET):
        raise real.gaierror(real.EAI_FAMILY, "the simulator has IPv4 only")
    address = "0.0.0.0" if not host and flags & real.AI_PASSIVE else stack_of().resolve(host), int(port or 0)
    kinds = (real.SOCK_STREAM, real.IPPROTO_TCP), (real.SOCK_DGRAM, real.IPPROTO_UDP)
    return [(real.AF_INET, kind, protocol, "", address) for kind, protocol in kinds if type in (0, kind)]


def gethostbyname_ex(name: str) -> tuple[str, list[str], list[str]]:
    stack = stack_of()
    address = stack.resolve(name)
    found = stack.host_at(address)
    return address if found is None else found or "localhost", [], [address]


@functools.cache
def socket_namespace() -> dict[str, Any]:
    """The contents of every host's `socket`."""
    contents = socket_constants()
    contents.update(
        MSG_DONTWAIT=MSG_DONTWAIT,
        SocketType=socket,
        getaddrinfo=getaddrinfo,
        getdefaulttimeout=lambda: stack_of().host.stdlib.get("socket timeout"),
        getfqdn=lambda name="": gethostbyname_ex(name if name.strip("0.") else stack_of().host.name)[0],
        gethostbyaddr=gethostbyname_ex,
        gethostbyname=lambda name: stack_of().resolve(name),
        gethostbyname_ex=gethostbyname_ex,
        gethostname=lambda: stack_of().host.name,
        getnameinfo=lambda address, flags: (gethostbyname_ex(address[0])[0], str(address[1])),
        setdefaulttimeout=lambda seconds: stack_of().host.stdlib.update({"socket timeout": seconds}),
        socket=socket,
        socketpair=socketpair,
    )
    for function in (real.create_connection, real.create_server):  # CPython's own, on these sockets
        own = FunctionType(function.__code__, contents, function.__name__, function.__defaults__)
        own.__kwdefaults__ = function.__kwdefaults__
        contents[function.__name__] = own
    contents["__all__"] = [name for name in contents if not name.startswith("_")]
    return contents


# ------------------------------------------------------------------ select


def _descriptor(file: Any) -> int:
    descriptor: int = file if isinstance(file, int) else file.fileno()
    if descriptor < 0:
        raise ValueError(f"file descriptor cannot be a negative integer ({descriptor})")
    return descriptor


def _events(descriptor: int, endpoint: Endpoint | None) -> int:
    if endpoint is None:  # descriptor 0 stays empty, and a file is always ready
        return POLLNVAL if descriptor >= FIRST_DESCRIPTOR else POLLOUT | (POLLIN if descriptor else 0)
    events = POLLIN * endpoint.is_readable() | POLLOUT * endpoint.is_writable() | POLLERR * bool(endpoint.error)
    return events | POLLHUP * (isinstance(endpoint, Channel) and endpoint.has_all and endpoint.has_sent_all)


def _wait(wanted: dict[int, int], timeout: float | None) -> list[tuple[int, int]]:
    """(descriptor, events) of those among `wanted` that have one of their events."""
    stack = stack_of()
    stack.enter()
    find = stack.descriptors.get

    def ready() -> list[tuple[int, int]]:
        return [(each, events) for each, mask in wanted.items() if (events := _events(each, find(each)) & mask)]

    return stack.wait(filter(None, map(find, wanted)), ready, timeout, "waits in select or poll")


def select(read: Iterable[Any], write: Iterable[Any], urgent: Iterable[Any], timeout: float | None = None, /) -> Any:
    if timeout is not None and timeout < 0:
        raise ValueError("timeout must be non-negative")
    lists = [([(file, _descriptor(file)) for file in files], bit) for files, bit in ((read, POLLIN), (write, POLLOUT))]
    wanted: dict[int, int] = {}
    for files, bit in lists:
        for _, descriptor in files:
            wanted[descriptor] = wanted.get(descriptor, POLLNVAL) | bit
    ready = dict(_wait(wanted, timeout))
    if POLLNVAL in ready.values():
        raise error(errno.EBADF)
    return *([file for file, descriptor in files if ready.get(descriptor, 0) & bit] for files, bit in lists), []


class poll:
    """See the standard library's `select.poll`."""

    def __init__(self) -> None:
        self._wanted: dict[int, int] = {}

    def register(self, file: Any, events: int = POLLIN | POLLPRI | POLLOUT, /) -> None:
        self._wanted[_descriptor(file)] = events | POLLERR | POLLHUP | POLLNVAL

    def modify(self, file: Any, events: int, /) -> None:
        if _descriptor(file) not in self._wanted:
            raise error(errno.ENOENT)
        self.register(file, events)

    def unregister(self, file: Any, /) -> None:
        del self._wanted[_descriptor(file)]

    def poll(self, milliseconds: float | None = None, /) -> list[tuple[int, int]]:
        return _wait(dict(self._wanted), None if milliseconds is None or milliseconds < 0 else milliseconds / 1000)


def select_namespace() -> dict[str, Any]:
    """The contents of a host's `select`. A class that stores a `staticmethod` does not bind it."""
    events = {name: value for name, value in globals().items() if name.startswith("POLL")}
    return {**events, "PIPE_BUF": 4096, "error": OSError, "poll": poll, "select": staticmethod(select)}


# ------------------------------------------------------------------ pipes


def _pipes() -> dict[int, socket]:
    pipes: dict[int, socket] = stack_of().host.stdlib.setdefault("pipes", {})
    return pipes


def _pipe() -> tuple[int, int]:
    read, write = socketpair()
    read.timeout = write.timeout = None
    _pipes().update({read.fileno(): read, write.fileno(): write})
    return read.fileno(), write.fileno()


def _close(end: socket) -> None:
    del _pipes()[end.fileno()]
    end.close()


def _fcntl(end: socket, command: int, flags: int = 0, *, nonblocking: int = 0o4000) -> int:
    if command == _F_SETFL:
        end.setblocking(not flags & nonblocking)
    return nonblocking if command == _F_GETFL and not end.getblocking() else 0


_OF_PIPES: dict[str, Callable[..., Any]] = {
    "close": _close,
    "fcntl": _fcntl,
    "fstat": lambda end: os.stat_result((stat.S_IFIFO | 0o600, *[0] * 9)),
    "get_blocking": socket.getblocking,
    "read": socket.recv,
    "set_blocking": socket.setblocking,
    "write": socket.send,
}


def with_pipes(contents: dict[str, Any]) -> dict[str, Any]:
    """The `contents` of `os` or `fcntl`, whose functions on descriptors now take those of pipes too."""

    def either(of_files: Callable[..., Any] | None, of_pipes: Callable[..., Any]) -> Callable[..., Any]:
        def call(descriptor: Any, /, *args: Any) -> Any:
            if type(descriptor) is int and descriptor >= FIRST_DESCRIPTOR and descriptor in _pipes():
                return of_pipes(_pipes()[descriptor], *args)
            if of_files is None:
                raise error(errno.EBADF)
            return of_files(descriptor, *args)

        return functools.partial(call)

    is_os = "getpid" in contents
    names = [name for name in _OF_PIPES if (name != "fcntl") == is_os]
    both = {name: either(contents.get(name), _OF_PIPES[name]) for name in names}
    return {**contents, **both, **({"pipe": _pipe} if is_os else {})}
