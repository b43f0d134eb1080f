"""`socket.socket` on a virtual host: TCP and UDP over IPv4. Most options are only stored."""

from __future__ import annotations

import errno
import functools
import socket as real
import struct
from collections.abc import Callable, Iterable
from typing import Any, TypeVar, cast

from labrpc.base import context, python_internals
from labrpc.errors import UsageError
from labrpc.virtual.sockets.endpoints import BUFFER, Address, Channel, Endpoint, ListeningPort, Mailbox
from labrpc.virtual.sockets.stack import error, stack_of

__all__ = ["MSG_DONTWAIT", "socket", "socketpair"]

E = TypeVar("E", bound=Endpoint)
F = TypeVar("F", bound=Callable[..., Any])

MSG_DONTWAIT = getattr(real, "MSG_DONTWAIT", 0x40)
_SOCK_NONBLOCK = getattr(real, "SOCK_NONBLOCK", 0)
_LONGEST_DATAGRAM = 65_507


def _keeps_open(method: F) -> F:
    """As on Linux, a call that waits goes on if another thread closes the socket, which stays open until it returns."""

    @functools.wraps(method)
    def call(self: socket, /, *args: Any) -> Any:
        self._calls += 1
        try:
            return method(self, *args)
        finally:
            self._calls -= 1
            self._lab_release()

    return cast(F, call)


class socket:
    """See the standard library's `socket.socket`. Only the code of a project can make one, except in pairs."""

    __module__ = "socket"

    _descriptor = -1
    makefile = real.socket.makefile
    _decref_socketios = python_internals.socket_file_closer(real.socket)

    def __init__(self, family: int = -1, type: int = -1, proto: int = -1, fileno: int | None = None) -> None:
        host: Any = stack_of().host
        if host.bundle.project is None:
            raise UsageError("no sockets here: servers talk through the ClientEnds they are given, by end.call(...)")
        kind = real.SOCK_STREAM if type == -1 else type & 0xF
        if fileno is not None or family not in (-1, real.AF_INET) or kind not in (real.SOCK_STREAM, real.SOCK_DGRAM):
            raise OSError(errno.EAFNOSUPPORT, "the simulator has new sockets of TCP and UDP over IPv4 only")
        self._lab_open(Mailbox(host) if kind == real.SOCK_DGRAM else Endpoint(host))
        if type != -1 and type & _SOCK_NONBLOCK:
            self.setblocking(False)

    def _lab_open(self, endpoint: Endpoint, address: Address = ("0.0.0.0", 0)) -> socket:
        self._stack = stack = stack_of(endpoint.host)
        self._endpoint, self._address, self._descriptor = endpoint, address, stack.add(endpoint)
        self._is_udp = isinstance(endpoint, Mailbox)
        self.family, self.proto = real.AF_INET, 0
        self.type = real.SOCK_DGRAM if self._is_udp else real.SOCK_STREAM
        self.timeout: float | None = stack.host.stdlib.get("socket timeout")
        self._options: dict[tuple[int, int], Any] = {}
        self._io_refs, self._closed = 0, False
        self._calls = 0
        self._is_connecting = False
        """Whether a `connect` has begun, and none has told its outcome."""
        return self

    def _lab_become(self, endpoint: E) -> E:
        stack, key = self._stack, (False, self._address[1])
        if stack.ports.get(key) is self._endpoint:
            stack.ports[key] = endpoint
        before, self._endpoint = self._endpoint, endpoint
        stack.descriptors[self._descriptor] = endpoint
        endpoint.waiters = before.waiters
        return endpoint

    def _lab_enter(self, kind: type[E], code: int = errno.ENOTCONN) -> E:
        """Begins a call that needs an endpoint of this `kind`."""
        self._stack.enter()
        self._lab_check_open()
        if not isinstance(self._endpoint, kind):
            raise error(code)
        return self._endpoint

    def _lab_check_open(self) -> None:
        if self._descriptor < 0:
            raise error(errno.EBADF)

    def _lab_wait(self, ready: Callable[[], bool], what: str, flags: int = 0, limit: int = real.SO_RCVTIMEO) -> None:
        """Waits until `ready()`, at most for the socket's timeout or else for that in the option `limit`."""
        timeout = 0 if flags & MSG_DONTWAIT else self.timeout
        if timeout is None and (option := self._options.get((real.SOL_SOCKET, limit))):
            seconds, microseconds = struct.unpack("ll", option)
            timeout = seconds + microseconds / 1e6 or None
        if not self._stack.wait([self._endpoint], ready, timeout, what):
            raise TimeoutError("timed out") if self.timeout and timeout else error(errno.EAGAIN)
        if self.timeout:  # CPython has waited in poll, and uses the descriptor only now
            self._lab_check_open()

    def _lab_raise_error(self) -> None:
        code, self._endpoint.error = self._endpoint.error, 0
        if code:
            raise error(code)

    def _lab_release(self) -> None:
        """Frees the port and ends the connection, if the socket is closed and no call uses it."""
        if self._descriptor >= 0 or self._calls:
            return
        stack, key = self._stack, (self._is_udp, self._address[1])
        if stack.ports.get(key) is self._endpoint:
            del stack.ports[key]
        if not stack.host.ended and not self._endpoint.is_closed:
            self._endpoint.close(abort=self._options.get((real.SOL_SOCKET, real.SO_LINGER)) == struct.pack("ii", 1, 0))

    def _lab_is_connected(self) -> bool:
        end = self._endpoint
        if not isinstance(end, Channel):
            return False
        return end.is_connected and not end.is_reset and not (end.has_sent_all and end.peer_has_sent_all)

    def _lab_resolve(self, address: Any) -> Address:
        if not isinstance(address, tuple) or len(address) != 2:
            raise TypeError(f"AF_INET address must be a pair (host, port), not {address!r}")
        if not 0 <= address[1] <= 65535:
            raise OverflowError("port must be 0-65535")
        return self._stack.resolve(address[0]), address[1]

    def _lab_sender(self, target: Address) -> Address:
        if not self._address[1] and self._is_udp:
            self.bind(("", 0))
        return self._stack.address_towards(target[0]), self._address[1] or self._stack.free_port(False)

    # -------------------------------------------------------------- setting up

    def bind(self, address: Any, /) -> None:
        endpoint, stack = self._lab_enter(Endpoint), self._stack
        ip, port = self._lab_resolve(address)
        if self._address[1]:
            raise error(errno.EINVAL)
        if stack.host_at(ip) not in ("", stack.host.name):
            raise OSError(errno.EADDRNOTAVAIL, f"{address[0]} is no address of host {stack.host.name}")
        port = port or stack.free_port(self._is_udp)
        if stack.ports.setdefault((self._is_udp, port), endpoint) is not endpoint:
            raise error(errno.EADDRINUSE)
        self._address = ip if address[0] else "0.0.0.0", port
        if self._is_udp:
            stack.emit("", "bind", port=port)

    def listen(self, backlog: int = 0, /) -> None:
        endpoint = self._lab_enter(Endpoint)
        if isinstance(endpoint, Mailbox | Channel):
            raise error(errno.EOPNOTSUPP if self._is_udp else errno.EINVAL)
        if not self._address[1]:
            self.bind(("", 0))
        if not isinstance(endpoint, ListeningPort):
            self._lab_become(ListeningPort(endpoint.host))
            self._stack.emit("", "listen", port=self._address[1])

    @_keeps_open
    def accept(self) -> tuple[socket, Address]:
        listener = self._lab_enter(ListeningPort, errno.EINVAL)
        self._lab_wait(listener.is_readable, f"waits for a connection to port {self._address[1]}")
        if listener.error:
            raise error(listener.error)
        channel = listener.backlog.popleft()
        address = self._stack.address_towards(channel.peer[0]), self._address[1]
        return object.__new__(socket)._lab_open(channel, address), channel.peer

    @_keeps_open
    def connect(self, address: Any, /) -> None:
        endpoint, target = self._lab_enter(Endpoint), self._lab_resolve(address)
        if not self._is_connecting:
            if isinstance(endpoint, ListeningPort | Channel):
                raise error(errno.EISCONN)
            self._address = self._lab_sender(target)
            if isinstance(endpoint, Mailbox):
                endpoint.peer = target
                return
            endpoint, self._is_connecting = self._lab_become(self._stack.connect(self._address, target)), True
            if self.timeout == 0:
                raise error(errno.EINPROGRESS)
        elif self.timeout is not None and not self._stack.wait([endpoint], endpoint.is_writable, 0, "connects"):
            raise error(errno.EALREADY)
        self._lab_wait(endpoint.is_writable, f"connects to {address[0]}:{target[1]}", limit=real.SO_SNDTIMEO)
        self._is_connecting = False
        if isinstance(endpoint, Channel) and not endpoint.is_connected:
            self._lab_become(Endpoint(endpoint.host))
            raise error(endpoint.error or errno.ECONNABORTED)

    def connect_ex(self, address: Any, /) -> int:
        try:
            self.connect(address)
        except real.gaierror:
            raise
        except OSError as failure:
            return failure.errno or errno.EAGAIN
        return 0

    # -------------------------------------------------------------- receiving

    @_keeps_open
    def recvfrom(self, size: int, flags: int = 0, /) -> tuple[bytes, Any]:
        if size < 0:
            raise ValueError("negative buffersize in recv")
        peek = bool(flags & real.MSG_PEEK)
        if self._is_udp:
            mailbox = self._lab_enter(Mailbox)
            self._lab_wait(mailbox.is_readable, f"waits for a datagram to port {self._address[1]}", flags)
            data, sender = mailbox.read(peek=peek)
            return data[:size], sender
        channel, data = self._lab_enter(Channel), b""
        while len(data) < size:
            self._lab_wait(channel.is_readable, "waits for data on a socket", flags)
            if not channel.received and not data and channel.error != errno.EPIPE:
                self._lab_raise_error()
            data += (more := channel.read(size - len(data), peek=peek))
            if not more or peek or not flags & real.MSG_WAITALL or self.timeout is not None:
                break
        return data, None

    def recv(self, size: int, flags: int = 0, /) -> bytes:
        return self.recvfrom(size, flags)[0]

    def recvfrom_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> tuple[int, Any]:
        view = memoryview(buffer).cast("B")
        if nbytes > len(view):
            raise ValueError("buffer too small for requested bytes")
        data, sender = self.recvfrom(nbytes or len(view), flags)
        view[: len(data)] = data
        return len(data), sender

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        return self.recvfrom_into(buffer, nbytes, flags)[0]

    # -------------------------------------------------------------- sending

    @_keeps_open
    def send(self, data: Any, flags: int = 0, /) -> int:
        """As on Linux, a socket that blocks sends all; one with a timeout sends what there is room for."""
        if self._is_udp:
            peer = self._lab_enter(Mailbox).peer
            if peer is None:
                raise error(errno.EDESTADDRREQ)
            return self.sendto(data, peer)
        view, channel, sent = memoryview(data).cast("B"), self._lab_enter(Channel, errno.EPIPE), 0
        while True:
            self._lab_wait(channel.is_writable, "waits for its peer to read from a socket", flags, real.SO_SNDTIMEO)
            self._lab_raise_error()
            if channel.has_sent_all:
                raise error(errno.EPIPE)
            sent += channel.write(view[sent:])
            if sent == len(view) or self.timeout is not None or flags & MSG_DONTWAIT:
                return sent

    def sendall(self, data: Any, flags: int = 0, /) -> None:
        view = memoryview(data).cast("B")
        while view := view[self.send(view, flags) :]:
            pass

    def sendmsg(self, buffers: Iterable[Any], ancdata: Any = (), flags: int = 0, address: Any = None, /) -> int:
        return self.sendto(b"".join(buffers), flags, address)

    def sendto(self, data: Any, *flags_and_address: Any) -> int:
        *flags, address = flags_and_address
        if not self._is_udp or address is None:
            return self.send(data, *flags)
        self._lab_enter(Mailbox)
        payload, target = bytes(memoryview(data)), self._lab_resolve(address)
        if len(payload) > _LONGEST_DATAGRAM:
            raise error(errno.EMSGSIZE)
        self._stack.send_datagram(payload, self._lab_sender(target), target)
        return len(payload)

    # -------------------------------------------------------------- closing

    def shutdown(self, how: int, /) -> None:
        endpoint = self._lab_enter(Endpoint)
        if isinstance(endpoint, ListeningPort):
            if how != real.SHUT_WR:
                endpoint.error = errno.EINVAL
                endpoint.close()
        elif isinstance(endpoint, Mailbox):  # as on Linux, it wakes its readers even if the call fails
            endpoint.is_shut_down |= how != real.SHUT_WR
            endpoint.wake()
            self.getpeername()
        elif not self._lab_is_connected():
            raise error(errno.ENOTCONN)
        elif isinstance(endpoint, Channel):
            endpoint.has_all |= how != real.SHUT_WR
            if how != real.SHUT_RD:
                endpoint.finish_sending()
        endpoint.wake()

    def close(self) -> None:
        self._closed = True
        if self._io_refs > 0 or self._descriptor < 0:  # as in CPython, its files keep it open
            return
        del self._stack.descriptors[self._descriptor]
        self._descriptor = -1
        self._lab_release()

    def __del__(self) -> None:
        # Not for the garbage collector: it runs between the host's steps.
        host: Any = self._stack.host if self._descriptor >= 0 else None
        if host is not None and host.current is not None and context.current is host:
            self.close()

    def __enter__(self) -> socket:
        return self

    def __exit__(self, *raised: object) -> None:
        self.close()

    # -------------------------------------------------------------- properties

    def fileno(self) -> int:
        return self._descriptor

    def getsockname(self) -> Address:
        self._lab_enter(Endpoint)
        return self._address

    def getpeername(self) -> Address:
        endpoint = self._lab_enter(Endpoint)
        peer: Address | None = getattr(endpoint, "peer", None) if self._is_udp or self._lab_is_connected() else None
        if peer is None:
            raise error(errno.ENOTCONN)
        return peer

    def settimeout(self, seconds: float | None, /) -> None:
        if seconds is not None and not seconds >= 0:
            raise ValueError("Timeout value out of range")
        self._lab_check_open()
        self.timeout = None if seconds is None else float(seconds)

    def gettimeout(self) -> float | None:
        return self.timeout

    def setblocking(self, blocks: bool, /) -> None:
        self.settimeout(None if blocks else 0)

    def getblocking(self) -> bool:
        return self.timeout != 0

    def setsockopt(self, level: int, name: int, value: Any, length: int = 0, /) -> None:
        self._lab_check_open()
        self._options[level, name] = int(value) if isinstance(value, int) else value

    def getsockopt(self, level: int, name: int, length: int = 0, /) -> Any:
        self._lab_check_open()
        endpoint = self._endpoint
        facts = {
            real.SO_ACCEPTCONN: isinstance(endpoint, ListeningPort),
            real.SO_ERROR: endpoint.error,
            real.SO_RCVBUF: BUFFER,
            real.SO_SNDBUF: BUFFER,
            real.SO_TYPE: self.type,
        }
        value = self._options.get((level, name), int(facts.get(name, 0)) if level == real.SOL_SOCKET else 0)
        if (level, name) == (real.SOL_SOCKET, real.SO_ERROR) and not isinstance(endpoint, ListeningPort):
            endpoint.error = 0
        return struct.pack("i", value)[:length] if length and isinstance(value, int) else value

    def set_inheritable(self, inheritable: bool, /) -> None:
        """No-op: a host has one process."""

    def __repr__(self) -> str:
        return f"<socket.socket fd={self._descriptor}, type={int(self.type)}, laddr={self._address}>"

    def __reduce__(self) -> Any:
        raise TypeError("cannot pickle 'socket' object")


def socketpair(family: int | None = None, type: int = real.SOCK_STREAM, proto: int = 0) -> tuple[socket, socket]:
    """Two sockets with a stream between them."""
    one, other = (object.__new__(socket)._lab_open(end) for end in stack_of().pair())
    return one, other
