"""The modules `_socket`, `socket` and `select` of a virtual host. CPython's own `socket` runs on our `_socket`."""

from __future__ import annotations

import builtins
import errno
import functools
import operator
import os
import socket as real
from collections.abc import Iterable
from types import CodeType, ModuleType, SimpleNamespace
from typing import Any

from labrpc.machine.kernel import Kernel
from labrpc.machine.sockets.endpoints import POLLERR, POLLHUP
from labrpc.machine.sockets.epoll import epoll_namespace
from labrpc.machine.sockets.open_sockets import MSG_DONTWAIT
from labrpc.machine.sockets.pipes import PIPE_BUF
from labrpc.machine.sockets.socket_class import checked_timeout, socket, socketpair
from labrpc.machine.sockets.stack import ANY, Waitable, stack_of
from labrpc.machine.stdlib.files import on_host
from labrpc.machine.stdlib.network import socket_constants
from labrpc.storage.file_system.descriptors import POLLIN, POLLOUT, failure

POLLPRI, POLLNVAL = 2, 32
_SELECTED = POLLIN | POLLHUP | POLLERR | POLLNVAL, POLLOUT | POLLERR | POLLNVAL, POLLPRI | POLLNVAL
"""The poll events that correspond to the three lists of `select`: read, write and urgent."""
_SERVICES = {"domain": 53, "http": 80, "https": 443}
_INTERFACES = {1: "lo", 2: "eth0"}


# ------------------------------------------------------------------ socket


def _look_up(table: dict[Any, Any], key: Any, protocol: str = "", /) -> Any:
    if key not in table:
        raise real.gaierror(real.EAI_SERVICE, f"{key!r} not found; the simulator knows {list(table)}")
    return table[key]


def getaddrinfo(host: Any, port: Any, family: int = 0, type: int = 0, proto: int = 0, flags: int = 0) -> list[Any]:
    if family not in (0, real.AF_INET):
        raise real.gaierror(real.EAI_FAMILY, "the simulator has IPv4 only")
    host, port = (part.decode() if isinstance(part, bytes) else part for part in (host, port))
    ip = ANY if not host and flags & real.AI_PASSIVE else stack_of().resolve(host)
    if (host is None and port is None) or (flags & real.AI_NUMERICHOST and host not in (None, ip)):
        raise real.gaierror(real.EAI_NONAME, "Name or service not known")
    try:
        address = ip, int(port or 0)
    except ValueError:
        address = ip, _look_up(_SERVICES, port)
    kinds = (real.SOCK_STREAM, real.IPPROTO_TCP), (real.SOCK_DGRAM, real.IPPROTO_UDP)
    return [(real.AF_INET, *kind, "", address) for kind in kinds if type in (0, kind[0]) and proto in (0, kind[1])]


def getnameinfo(address: Any, flags: int, /) -> tuple[str, str]:
    ip, port = getaddrinfo(address[0], address[1], flags=real.AI_NUMERICHOST)[0][4]
    return ip if flags & real.NI_NUMERICHOST else gethostbyname_ex(ip)[0], str(port)


def gethostbyname_ex(name: str) -> tuple[str, list[str], list[str]]:
    stack = stack_of()
    address = stack.resolve(name)
    found = stack.host_at(address)
    return address if found is None else found or "localhost", [], [address]


def if_indextoname(index: int, /) -> str:
    if not 0 <= operator.index(index) < 1 << 32:
        raise OverflowError("index is out of range")
    if index not in _INTERFACES:
        raise failure(errno.ENXIO)
    return _INTERFACES[index]


def if_nametoindex(name: str, /) -> int:
    for index, known in _INTERFACES.items():
        if known == os.fsdecode(name):
            return index
    raise OSError("no interface with this name")


@functools.cache
def lowest_namespace() -> dict[str, Any]:
    """Returns the contents of the `_socket` module, which all hosts share."""
    return {
        "MSG_DONTWAIT": MSG_DONTWAIT,
        **socket_constants(),
        "SocketType": socket,
        "close": on_host("close"),
        "dup": on_host("dup"),
        "getaddrinfo": getaddrinfo,
        "getdefaulttimeout": lambda: stack_of().default_timeout,
        "gethostbyaddr": gethostbyname_ex,
        "gethostbyname": lambda name: stack_of().resolve(name),
        "gethostbyname_ex": gethostbyname_ex,
        "gethostname": lambda: stack_of().host.name,
        "getnameinfo": getnameinfo,
        "getprotobyname": functools.partial(_look_up, {"tcp": real.IPPROTO_TCP, "udp": real.IPPROTO_UDP}),
        "getservbyname": functools.partial(_look_up, _SERVICES),
        "if_indextoname": if_indextoname,
        "if_nameindex": lambda: list(_INTERFACES.items()),
        "if_nametoindex": if_nametoindex,
        "setdefaulttimeout": lambda seconds: setattr(stack_of(), "default_timeout", checked_timeout(seconds)),
        "socket": socket,
        "socketpair": socketpair,
    }


@functools.cache
def _socket_code() -> CodeType:
    return real.__spec__.loader.get_code("socket")  # type: ignore[no-any-return, union-attr]


def socket_namespace(host: Kernel, module: ModuleType) -> dict[str, Any]:
    """Executes CPython's `socket` in a host's `module`."""
    # The constants are members of enums already. To convert them again would change the real module.
    converted = SimpleNamespace(_convert_=lambda *args: None)
    imports = {
        "_socket": SimpleNamespace(**lowest_namespace()),
        "selectors": host.loader.import_late("selectors"),
        "enum": SimpleNamespace(IntEnum=converted, IntFlag=converted),
        "os": SimpleNamespace(
            name="posix",
            _get_exports_list=lambda lowest: [name for name in vars(lowest) if name[0] != "_"],
            get_inheritable=on_host("get_inheritable"),
            set_inheritable=on_host("set_inheritable"),
        ),
    }

    def find(name: str, *args: Any) -> Any:
        return imports.get(name) or host.loader.import_module(name)

    own = {**vars(builtins), "__import__": find, "__lazy_import__": find}
    vars(module).update(__builtins__=own, __file__=real.__file__)
    exec(_socket_code(), vars(module))
    return vars(module)


# ------------------------------------------------------------------ select


def _descriptor(file: Any) -> int:
    descriptor = file.fileno() if hasattr(file, "fileno") else file
    if not isinstance(descriptor, int):
        raise TypeError("argument must be an int, or have a fileno() method.")
    if descriptor < 0:
        raise ValueError(f"file descriptor cannot be a negative integer ({descriptor})")
    return descriptor


def _wait(wanted: dict[int, int], timeout: float | None, *, is_select: bool = False) -> list[tuple[int, int]]:
    """Waits until a descriptor is ready, and returns (descriptor, events) for each ready one.

    As on Linux, the wait holds its sockets and pipes open, so it does not notice that another thread closes a
    descriptor. It looks at the descriptors again when something happens to what it holds, and at the timeout.

    Args:
        wanted: maps each descriptor to the mask of the events to wait for.
        is_select: `select` refuses a descriptor that is closed at the start, and is woken by data that it does not
            wait for.
    """
    stack = stack_of()
    stack.enter()
    find = stack.table.descriptions.get
    if is_select and not all(map(find, wanted)):
        raise failure(errno.EBADF)

    def ready() -> list[tuple[int, int]]:
        return [
            (fd, events)
            for fd, mask in wanted.items()
            if (events := opened.events() & mask if (opened := find(fd)) else POLLNVAL)
        ]

    if found := ready():
        return found
    files = ((find(fd), mask) for fd, mask in wanted.items())
    held = [(file, mask, file.endpoint.watch_shutdowns()) for file, mask in files if isinstance(file, Waitable)]

    def is_woken() -> bool:
        return is_select or sum(is_shut_down() or file.events() & mask for file, mask, is_shut_down in held) > 0

    for file, _, _ in held:
        file.references += 1
    try:
        endpoints = (file.endpoint for file, _, _ in held)
        stack.wait(endpoints, lambda: is_woken() and bool(ready()), timeout, "waits in select or poll")
        return ready()
    finally:
        for file, _, _ in held:
            file.__exit__()


def select(read: Iterable[Any], write: Iterable[Any], urgent: Iterable[Any], timeout: float | None = None, /) -> Any:
    if timeout is not None and timeout < 0:
        raise ValueError("timeout must be non-negative")
    lists = [
        ([(file, _descriptor(file)) for file in files], mask)
        for files, mask in zip((read, write, urgent), _SELECTED, strict=True)
    ]
    wanted: dict[int, int] = {}
    for files, mask in lists:
        for _, descriptor in files:
            wanted[descriptor] = wanted.get(descriptor, 0) | mask
    ready = dict(_wait(wanted, timeout, is_select=True))
    return tuple([file for file, descriptor in files if ready.get(descriptor, 0) & mask] for files, mask in lists)


class poll:
    def __init__(self) -> None:
        self._wanted: dict[int, int] = {}

    def register(self, file: Any, events: int = POLLIN | POLLPRI | POLLOUT, /) -> None:
        self._wanted[_descriptor(file)] = operator.index(events) | POLLERR | POLLHUP

    def modify(self, file: Any, events: int, /) -> None:
        if _descriptor(file) not in self._wanted:
            raise failure(errno.ENOENT)
        self.register(file, events)

    def unregister(self, file: Any, /) -> None:
        del self._wanted[_descriptor(file)]

    def poll(self, milliseconds: float | None = None, /) -> list[tuple[int, int]]:
        return _wait(dict(self._wanted), None if milliseconds is None or milliseconds < 0 else milliseconds / 1000)


def select_namespace(*, has_epoll: bool) -> dict[str, Any]:
    """Returns the contents of a host's `select` module.

    `select` is a `staticmethod` so that, like the real built-in, it is not bound when a class stores it.
    """
    events = {name: value for name, value in globals().items() if name.startswith("POLL")}
    events |= epoll_namespace() if has_epoll else {}
    return {**events, "PIPE_BUF": PIPE_BUF, "error": OSError, "poll": poll, "select": staticmethod(select)}
