"""The system calls on a socket, with the results and error numbers of Linux. Most options are only stored."""

from __future__ import annotations

import errno
import socket as real
import stat
import struct
from collections.abc import Callable
from typing import Any

from labrpc.machine.sockets.endpoints import BUFFER, Address, Channel, Endpoint, ListeningPort, Mailbox
from labrpc.machine.sockets.stack import ANY, Stack, Waitable
from labrpc.storage.file_system.constants import O_NONBLOCK
from labrpc.storage.file_system.descriptors import failure

AF_UNIX = getattr(real, "AF_UNIX", 1)
MSG_DONTWAIT = int(getattr(real, "MSG_DONTWAIT", 0x40))
_OOB, _PEEK, _WAITALL = map(int, (real.MSG_OOB, real.MSG_PEEK, real.MSG_WAITALL))  # the operators of enums are slow
_LONGEST_DATAGRAM = 65_507


class OpenSocket(Waitable):
    """The state of an open socket, which all of its descriptors share."""

    mode = stat.S_IFSOCK | 0o777
    type: int
    receive: Callable[..., tuple[bytes, Address | None]]
    """Takes a size and flags, and returns the data and its sender. A datagram is returned whole."""
    send: Callable[..., int]

    def __init__(self, stack: Stack, endpoint: Endpoint, family: int = real.AF_INET) -> None:
        super().__init__(stack, endpoint)
        self.family, self.address = family, (ANY, 0)
        self.options: dict[tuple[int, int], bytes] = {}
        self._bound: tuple[dict[str, Waitable], str] | None = None
        """Where the socket is registered in `Stack.ports`: the dict for its port, and its key in that dict."""

    def read(self, size: int) -> bytes:
        with self:
            return self.receive(size, 0)[0][:size] if size else b""

    def write(self, data: bytes) -> int:
        with self:
            return self.send(memoryview(data), 0, None)

    def release(self) -> None:
        if self._bound:
            del self._bound[0][self._bound[1]]
        if not self.stack.host.ended:
            self.endpoint.close(abort=self.option(real.SOL_SOCKET, real.SO_LINGER) == struct.pack("ii", 1, 0))

    def bind(self, address: Address) -> None:
        stack, (ip, port), is_udp = self.stack, address, self.type == real.SOCK_DGRAM
        if stack.host_at(ip) not in ("", stack.host.name):
            raise failure(errno.EADDRNOTAVAIL, hint=f"{ip} is not an address of host {stack.host.name}")
        if self._bound or isinstance(self.endpoint, Channel):
            raise failure(errno.EINVAL)
        port = port or stack.free_port(is_udp)
        others = stack.ports.setdefault((is_udp, port), {})
        if ip in others or ANY in others or (others and ip == ANY):
            raise failure(errno.EADDRINUSE)
        others[ip], self._bound, self.address = self, (others, ip), (ip, port)
        if is_udp:
            stack.emit("", "bind", port=port, address=ip)

    def _bind_if_unbound(self) -> None:
        if not self._bound:
            self.stack.enter()
        if not self._bound:  # another thread may have run
            self.bind((ANY, 0))

    def listen(self) -> None:
        raise failure(errno.EOPNOTSUPP)

    def accept(self) -> OpenSocket:
        raise failure(errno.EOPNOTSUPP)

    def peer(self) -> Address:
        if not self.endpoint.has_peer():
            raise failure(errno.ENOTCONN)
        return self.endpoint.peer  # type: ignore[no-any-return]

    def option(self, level: int, name: int) -> bytes:
        if (level, name) == (real.SOL_SOCKET, real.SO_ERROR):
            return struct.pack("i", self.endpoint.take_error())
        defaults: dict[int, Any] = {
            real.SO_ACCEPTCONN: ("i", isinstance(self.endpoint, ListeningPort)),
            real.SO_LINGER: ("ii", 0, 0),
            real.SO_TYPE: ("i", self.type),
            **dict.fromkeys((real.SO_RCVBUF, real.SO_SNDBUF), ("i", BUFFER)),
            **dict.fromkeys((real.SO_RCVTIMEO, real.SO_SNDTIMEO), ("ll", 0, 0)),
        }
        default = struct.pack(*defaults[name]) if level == real.SOL_SOCKET and name in defaults else bytes(4)
        return self.options.get((level, name), default)

    def poll(self, timeout: float | None, is_open: Callable[[], bool], *, writes: bool) -> bool:
        """Waits up to `timeout` seconds as the system call `poll` does. Returns whether it ended before that.

        `is_open` says whether the caller's descriptor is still open. The wait asks that only when it is woken.
        """
        end = self.endpoint
        is_woken = end.watch_shutdowns()

        def takes_a_write() -> bool:
            return end.polls_writable() or (end.has_all and end.has_sent_all) or (is_woken() and not is_open())

        return self._until(takes_a_write if writes else end.is_readable, timeout, writes=writes)

    def _until(self, ready: Callable[[], bool], timeout: float | None, *, writes: bool) -> bool:
        end = self.endpoint
        return ready() or self.stack.wait([end], ready, timeout, end.waits_for(self.address[1], writes=writes))

    def _waiter(self, flags: int = 0, *, writes: bool = False) -> Callable[[], bool]:
        """Returns a function that waits until a read (or a write) would not block, and returns whether that is so.

        Its timeout comes from the flags and the socket's options. What another thread sets later does not change it.
        """
        timeout, end = None, self.endpoint
        if flags & _OOB:
            raise failure(errno.EOPNOTSUPP, hint="urgent data is not simulated; send it as ordinary data")
        if flags & MSG_DONTWAIT or self.flags & O_NONBLOCK:
            timeout = 0
        elif option := self.options.get((real.SOL_SOCKET, real.SO_SNDTIMEO if writes else real.SO_RCVTIMEO)):
            seconds, microseconds = struct.unpack_from("ll", option)
            timeout = seconds + microseconds / 1e6 or None
        return lambda: self._until(end.is_writable if writes else end.is_readable, timeout, writes=writes)

    def _wait(self, flags: int = 0, *, writes: bool = False) -> bool:
        return self._waiter(flags, writes=writes)()


class StreamSocket(OpenSocket):
    """A TCP socket, or one end of a stream socket pair."""

    type = real.SOCK_STREAM
    _is_connecting = False
    """Whether a connection attempt has begun, and `connect` has not yet reported its outcome."""
    _port = 0
    """The port that `connect` has reserved."""

    def _become(self, endpoint: Endpoint) -> None:
        endpoint.waiters, self.endpoint = self.endpoint.waiters, endpoint

    def release(self) -> None:
        self.stack.outgoing.discard(self._port)
        super().release()

    def listen(self) -> None:
        if isinstance(self.endpoint, Channel):
            raise failure(errno.EINVAL)
        self._bind_if_unbound()
        if not isinstance(self.endpoint, ListeningPort):
            self._become(ListeningPort(self.stack.host))
            self.stack.emit("", "listen", port=self.address[1], address=self.address[0])

    def accept(self) -> OpenSocket:
        listener = self.endpoint
        if isinstance(listener, ListeningPort) and not self._wait():
            raise failure(errno.EAGAIN)
        if not isinstance(listener, ListeningPort) or listener.is_closed:
            raise failure(errno.EINVAL)
        channel, address = listener.backlog.popleft()
        channel.consumed(1)
        accepted = StreamSocket(self.stack, channel)
        accepted.address, accepted.options = address, dict(self.options)
        return accepted

    def connect(self, target: Address) -> None:
        stack, pending = self.stack, errno.EALREADY
        if not self._is_connecting:
            if isinstance(self.endpoint, ListeningPort | Channel):
                raise failure(errno.EISCONN)
            if not self.address[1]:
                self._port = stack.free_port(False)
                stack.outgoing.add(self._port)
            self.address = stack.address_towards(target[0], self.address[0]), self.address[1] or self._port
            self._become(stack.connect(self.address, target))
            self._is_connecting, pending = True, errno.EINPROGRESS
            if self.flags & O_NONBLOCK:
                raise failure(pending)
        channel = self.endpoint
        if not self._wait(writes=True):
            raise failure(pending)
        self._is_connecting = False
        if not channel.has_peer():
            self._become(Endpoint(stack.host))
            self.address = self._bound[1] if self._bound else ANY, self.address[1]
            raise failure(channel.error or errno.ECONNABORTED)

    def receive(self, size: int, flags: int) -> tuple[bytes, None]:
        channel, data, peek = self.endpoint, b"", bool(flags & _PEEK)
        if not isinstance(channel, Channel):
            raise failure(errno.ENOTCONN)
        wait = self._waiter(flags)
        while wait():
            if not channel.received and not data and channel.error not in (0, errno.EPIPE):
                raise failure(channel.take_error())
            if not channel.received and self.family == AF_UNIX:
                channel.error = 0
            data += (more := channel.read(size - len(data), peek=peek))
            if not more or peek or not flags & _WAITALL or len(data) == size:
                return data, None
        if not data:
            raise failure(errno.EAGAIN)
        return data, None

    def send(self, data: memoryview, flags: int, target: Address | None) -> int:
        channel, sent = self.endpoint, 0
        if not isinstance(channel, Channel):
            raise failure(errno.EPIPE)
        learns_of_reset = self.family != AF_UNIX or not channel.is_writable()  # in a pair, only a call that waits does
        wait, blocks = self._waiter(flags, writes=True), not self.flags & O_NONBLOCK
        while wait() and not channel.has_sent_all:
            sent += channel.write(data[sent:])
            if sent == len(data) or not blocks:
                return sent
        if sent:
            return sent
        if not channel.has_sent_all:
            raise failure(errno.EAGAIN)
        raise failure((learns_of_reset and channel.take_error()) or errno.EPIPE)

    def shutdown(self, *, reads: bool, writes: bool) -> None:
        end = self.endpoint
        if isinstance(end, Channel) and not (end.is_connected or end.is_reset):
            end.abandon()
        elif not isinstance(end, ListeningPort):
            self.peer()
            end.shut_down(reads=reads, writes=writes)
        elif reads:
            self._become(Endpoint(self.stack.host))
            end.close()


class DatagramSocket(OpenSocket):
    """A UDP socket, or one end of a datagram socket pair."""

    type = real.SOCK_DGRAM
    endpoint: Mailbox

    def connect(self, target: Address) -> None:
        self.address, self.endpoint.peer = self._sender(target), target

    def _sender(self, target: Address) -> Address:
        self._bind_if_unbound()
        return self.stack.address_towards(target[0], self.address[0]), self.address[1]

    def receive(self, size: int, flags: int) -> tuple[bytes, Address | None]:
        mailbox, blocks = self.endpoint, not (self.flags & O_NONBLOCK or flags & MSG_DONTWAIT)
        if not self._wait(flags) or not (mailbox.datagrams or blocks):
            raise failure(errno.EAGAIN)
        return mailbox.read(peek=bool(flags & _PEEK))

    def send(self, data: memoryview, flags: int, target: Address | None) -> int:
        mailbox = self.endpoint
        if len(data) > (BUFFER if self.family == AF_UNIX else _LONGEST_DATAGRAM):
            raise failure(errno.EMSGSIZE)
        if self.family == AF_UNIX:
            if not self._wait(flags, writes=True):
                raise failure(errno.EAGAIN)
            mailbox.send_to_partner(bytes(data))
            return len(data)
        if target is None:
            self.stack.enter()  # stored runs depend on the time that this takes
        self._bind_if_unbound()
        if (target := target or mailbox.peer) is None:
            raise failure(errno.EDESTADDRREQ)
        if not target[1] or mailbox.has_sent_all:
            raise failure(errno.EPIPE if target[1] else errno.EINVAL)
        self.stack.send_datagram(bytes(data), self._sender(target), target)
        return len(data)

    def shutdown(self, *, reads: bool, writes: bool) -> None:
        self.endpoint.shut_down(reads=reads, writes=writes)  # as on Linux, even if the call fails
        if self.family != AF_UNIX:
            self.stack.enter()
            self.peer()
