"""`_socket.socket` on a virtual host. Like the class in C, it holds a descriptor and a timeout, and checks arguments.

The methods never call a public method through `self`, because a subclass may override it.
"""

from __future__ import annotations

import contextlib
import errno
import operator
import socket as real
import struct
from collections.abc import Callable, Iterable
from typing import Any

from labrpc.base import context
from labrpc.errors import UsageError
from labrpc.machine.sockets.endpoints import Address, Endpoint, Mailbox
from labrpc.machine.sockets.open_sockets import AF_UNIX, DatagramSocket, OpenSocket, StreamSocket
from labrpc.machine.sockets.stack import ANY, LOOPBACK, Stack, stack_of
from labrpc.machine.virtual_stdlib.wait_queues import TIMEOUT_MAX
from labrpc.storage.file_system.descriptors import Descriptors, failure

_SOCK_NONBLOCK = getattr(real, "SOCK_NONBLOCK", 0)
_KIND = 0xF
_RETRY_S = 0.01
_SIMULATED = "the simulator has TCP and UDP over IPv4, and socketpair()"


def checked_timeout(seconds: float | None) -> float | None:
    if seconds is None:
        return None
    if not (seconds if isinstance(seconds, float) else operator.index(seconds)) >= 0:
        raise ValueError("Timeout value out of range")
    if seconds > TIMEOUT_MAX:
        raise OverflowError("timeout doesn't fit into C timeval")
    return float(seconds)


def _view(data: Any, *, writable: bool = False) -> memoryview:
    try:
        view = memoryview(data)
    except TypeError:
        raise TypeError(f"a bytes-like object is required, not {type(data).__name__!r}") from None
    if writable and view.readonly:
        raise TypeError(f"argument must be read-write bytes-like object, not {type(data).__name__}")
    return view.cast("B")


def _is_stream(kind: int, proto: int) -> bool:
    protocols: dict[int, int] = {real.SOCK_STREAM: real.IPPROTO_TCP, real.SOCK_DGRAM: real.IPPROTO_UDP}
    if kind & _KIND not in protocols or proto not in (-1, 0, protocols[kind & _KIND]):
        raise failure(errno.EPROTONOSUPPORT, hint=_SIMULATED)
    return kind & _KIND == real.SOCK_STREAM


class socket:
    """A simulated socket. Only a project's code may create one directly. Lab solutions can only use socketpair()."""

    __slots__ = ("_lab_fd", "_lab_kind", "_lab_stack", "_lab_table", "_lab_timeout")
    _lab_fd: int
    _lab_kind: tuple[int, ...]
    _lab_stack: Stack
    _lab_table: Descriptors
    _lab_timeout: float | None

    family = property(lambda self: self._lab_kind[0])
    type = property(lambda self: self._lab_kind[1])
    proto = property(lambda self: self._lab_kind[2])
    timeout = property(lambda self: self._lab_timeout)

    def __new__(cls, *args: Any, **options: Any) -> socket:
        self = object.__new__(cls)
        self._lab_fd, self._lab_kind, self._lab_timeout = -1, (0, 0, 0), None
        self._lab_stack = stack_of()
        self._lab_table = self._lab_stack.table
        return self

    def __init__(self, family: int = -1, type: int = -1, proto: int = -1, fileno: int | None = None) -> None:
        stack, given = self._lab_stack, [operator.index(value) for value in (family, type, proto)]
        host: Any = stack.host
        if fileno is None:
            if host.bundle.project is None:
                raise UsageError(
                    "no sockets here: servers talk through the ClientEnds they are given, by end.call(...)"
                )
            if family not in (-1, real.AF_INET):
                raise failure(errno.EAFNOSUPPORT, hint=_SIMULATED)
            is_stream = type == -1 or _is_stream(type, proto)
            made = StreamSocket(stack, Endpoint(host)) if is_stream else DatagramSocket(stack, Mailbox(host))
            fileno = self._lab_table.add(made)
        elif operator.index(fileno) < 0:
            raise ValueError("negative file descriptor")
        opened = self._lab_open(fileno)
        family, type, proto = (
            int(b if a == -1 else a) for a, b in zip(given, (opened.family, opened.type, 0), strict=True)
        )
        self._lab_fd, self._lab_kind = fileno, (family, type & _KIND, proto)
        if (timeout := 0 if type & _SOCK_NONBLOCK else stack.default_timeout) is not None:
            socket.settimeout(self, timeout)

    def _lab_open(self, fd: int | None = None) -> Any:
        opened = self._lab_table.description(self._lab_fd if fd is None else fd)
        if not isinstance(opened, OpenSocket):
            raise failure(errno.ENOTSOCK)
        return opened

    def _lab_call(self, call: Callable[[Any], Any], *, writes: bool | None = None, spent: float = 0) -> Any:
        """Runs the system call `call` on the open socket. A read or write with a timeout polls first, as in CPython."""
        self._lab_stack.enter()
        opened = self._lab_open()
        opened.references += 1
        try:
            return call(opened) if writes is None else self._lab_poll(opened, call, writes, spent)
        finally:
            opened.__exit__()

    def _lab_poll(self, opened: OpenSocket, call: Callable[[Any], Any], writes: bool, spent: float = 0) -> Any:
        if not (timeout := self._lab_timeout):
            return call(opened)
        now = self._lab_stack.host.monotonic_ns
        start, spent_before = now(), spent
        while spent < timeout and opened.poll(timeout - spent, lambda: self._lab_fd >= 0, writes=writes):
            with contextlib.suppress(BlockingIOError):
                return call(self._lab_open())
            # CPython tries again and again, so it notices both a datagram and a `close`.
            self._lab_stack.wait([], bool, min(_RETRY_S, timeout - spent), "waits on a socket that is shut down")
            spent = spent_before + (now() - start) / 1e9
        raise TimeoutError("timed out")

    def _lab_address(self, address: Any, caller: str) -> Address:
        if self._lab_kind[0] == AF_UNIX:
            raise failure(errno.EAFNOSUPPORT, hint=_SIMULATED)
        if not isinstance(address, tuple):
            raise TypeError(f"{caller}(): AF_INET address must be tuple, not {type(address).__name__}")
        if len(address) != 2 or not isinstance(address[0], str | bytes | bytearray):
            raise TypeError("AF_INET address must be a pair (host, port)")
        if not 0 <= (port := operator.index(address[1])) <= 65535:
            raise OverflowError(f"{caller}(): port must be 0-65535.")
        ip = self._lab_stack.resolve(address[0] or ANY)
        return LOOPBACK if ip == ANY and caller != "bind" else ip, port

    # -------------------------------------------------------------- setting up

    def bind(self, address: Any, /) -> None:
        self._lab_call(lambda opened: opened.bind(self._lab_address(address, "bind")))

    def listen(self, backlog: int = 0, /) -> None:
        operator.index(backlog)
        self._lab_call(lambda opened: opened.listen())

    def _accept(self) -> tuple[int, Address]:
        accepted = self._lab_call(lambda opened: opened.accept(), writes=False)
        return self._lab_table.add(accepted), accepted.endpoint.peer

    def connect(self, address: Any, /) -> None:
        def connect(opened: Any) -> None:
            target = self._lab_address(address, "connect")
            try:
                opened.connect(target)
                return
            except OSError as error:
                if error.errno != errno.EINPROGRESS or not self._lab_timeout:
                    raise
            self._lab_poll(opened, lambda opened: opened.connect(target), True)

        self._lab_call(connect)

    def connect_ex(self, address: Any, /) -> int:
        try:
            socket.connect(self, address)
        except real.gaierror:
            raise
        except OSError as error:
            return error.errno or errno.EAGAIN
        return 0

    # -------------------------------------------------------------- receiving

    def recvmsg(self, size: int, ancillary_size: int = 0, flags: int = 0, /) -> tuple[bytes, list[Any], int, Any]:
        if operator.index(size) < 0 or operator.index(ancillary_size) < 0:
            raise ValueError("negative buffersize in recv")
        data, sender = self._lab_call(lambda opened: opened.receive(size, int(flags)), writes=False)
        message_flags = int(real.MSG_TRUNC) if len(data) > size else 0
        return data[:size], [], message_flags, sender

    def recvmsg_into(self, buffers: Any, ancillary_size: int = 0, flags: int = 0, /) -> tuple[Any, ...]:
        with contextlib.ExitStack() as held:
            views = [held.enter_context(_view(buffer, writable=True)) for buffer in buffers]
            data, *facts = socket.recvmsg(self, sum(map(len, views)), ancillary_size, flags)
            rest = data
            for view in views:
                view[: len(rest)], rest = rest[: len(view)], rest[len(view) :]
        return len(data), *facts

    def recvfrom(self, size: int, flags: int = 0, /) -> tuple[bytes, Any]:
        return socket.recvmsg(self, size, 0, flags)[::3]

    def recv(self, size: int, flags: int = 0, /) -> bytes:
        if size == 0:
            self._lab_stack.enter()
            return b""
        return socket.recvmsg(self, size, 0, flags)[0]

    def recvfrom_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> tuple[int, Any]:
        with _view(buffer, writable=True) as view:
            if nbytes > len(view):
                raise ValueError("buffer too small for requested bytes")
            data, sender = socket.recvfrom(self, nbytes or len(view), flags)
            view[: len(data)] = data
        return len(data), sender

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        return socket.recvfrom_into(self, buffer, nbytes, flags)[0] if nbytes or _view(buffer) else 0

    # -------------------------------------------------------------- sending

    def _lab_send(self, data: Any, flags: int, target: Address | None = None, spent: float = 0) -> int:
        with _view(data) as view:  # a traceback must not keep a bytearray from being resized
            flags = int(operator.index(flags))
            return int(self._lab_call(lambda opened: opened.send(view, flags, target), writes=True, spent=spent))

    def send(self, data: Any, flags: int = 0, /) -> int:
        return self._lab_send(data, flags)

    def sendall(self, data: Any, flags: int = 0, /) -> None:
        """Sends all of `data`. The timeout applies to the whole call, not to each part."""
        now = self._lab_stack.host.monotonic_ns
        start, rest, spent = now(), memoryview(bytes(_view(data))), 0.0
        while rest := rest[self._lab_send(rest, flags, None, spent) :]:
            spent = (now() - start) / 1e9

    def sendto(self, *args: Any) -> int:
        if len(args) not in (2, 3):
            raise TypeError(f"sendto() takes 2 or 3 arguments ({len(args)} given)")
        return self._lab_send(args[0], args[1] if len(args) == 3 else 0, self._lab_address(args[-1], "sendto"))

    def sendmsg(self, buffers: Iterable[Any], ancdata: Any = (), flags: int = 0, address: Any = None, /) -> int:
        if list(ancdata):
            raise failure(errno.EOPNOTSUPP, hint="ancillary data is not simulated; put it into the message")
        target = None if address is None else self._lab_address(address, "sendmsg")
        return self._lab_send(b"".join(buffers), flags, target)

    # -------------------------------------------------------------- closing

    def shutdown(self, how: int, /) -> None:
        if operator.index(how) not in (real.SHUT_RD, real.SHUT_WR, real.SHUT_RDWR):
            raise failure(errno.EINVAL)
        self._lab_call(lambda opened: opened.shutdown(reads=how != real.SHUT_WR, writes=how != real.SHUT_RD))

    def detach(self) -> int:
        fd, self._lab_fd = self._lab_fd, -1
        return fd

    def close(self) -> None:
        if self._lab_fd >= 0:
            self._lab_table.close(socket.detach(self))

    def __del__(self) -> None:
        # Does nothing when the garbage collector calls it, because that happens between the host's steps.
        host: Any = self._lab_stack.host if self._lab_fd >= 0 else None
        if host is not None and host.current is not None and context.current is host:
            with contextlib.suppress(OSError):
                socket.close(self)

    # -------------------------------------------------------------- properties

    def fileno(self) -> int:
        return self._lab_fd

    def getsockname(self) -> Any:
        return self._lab_call(lambda opened: "" if opened.family == AF_UNIX else opened.address)

    def getpeername(self) -> Any:
        return self._lab_call(OpenSocket.peer)

    def settimeout(self, seconds: float | None, /) -> None:
        self._lab_timeout = checked_timeout(seconds)
        self._lab_table.set_blocking(self._lab_fd, seconds is None)

    def gettimeout(self) -> float | None:
        return self._lab_timeout

    def setblocking(self, blocks: bool, /) -> None:
        socket.settimeout(self, None if blocks else 0)

    def getblocking(self) -> bool:
        return self._lab_timeout != 0

    def setsockopt(self, level: int, name: int, value: Any, length: int = 0, /) -> None:
        packed = struct.pack("i", value) if isinstance(value, int) else bytes(length or _view(value))
        opened = self._lab_open()
        if level == real.SOL_SOCKET and len(packed) < len(opened.option(level, name)):
            raise failure(errno.EINVAL)
        opened.options[level, name] = packed

    def getsockopt(self, level: int, name: int, length: int = 0, /) -> Any:
        value = self._lab_open().option(level, name)
        return value[:length] if length else struct.unpack_from("i", value + bytes(4))[0]

    def __repr__(self) -> str:
        return "<socket object, fd={}, family={}, type={}, proto={}>".format(self._lab_fd, *self._lab_kind)


def socketpair(family: int = AF_UNIX, type: int = real.SOCK_STREAM, proto: int = 0, /) -> tuple[socket, ...]:
    stack, is_stream = stack_of(), _is_stream(type, proto)
    one, other = stack.pair() if is_stream else (Mailbox(stack.host), Mailbox(stack.host))
    one.partner, other.partner, one.peer, other.peer = other, one, "", ""
    opened = [(StreamSocket if is_stream else DatagramSocket)(stack, end, AF_UNIX) for end in (one, other)]
    return tuple(socket(family, type, proto, stack.table.add(sock)) for sock in opened)
