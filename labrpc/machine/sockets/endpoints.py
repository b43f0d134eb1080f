"""The states that a socket can be in: unconnected, one end of a byte stream, listening, or a port for datagrams."""

from __future__ import annotations

import errno
from collections import deque
from collections.abc import Callable
from typing import Any

from labrpc.machine.green_thread import GreenThread
from labrpc.machine.kernel import Kernel
from labrpc.storage.file_system.descriptors import POLLIN, POLLOUT, failure

Address = tuple[str, int]

POLLERR, POLLHUP = 8, 16
BUFFER = 256 * 1024
"""The buffer size in bytes: the limit on unread data in one direction of a stream, or at a datagram port."""
_SEGMENT = 64 * 1024


class Endpoint:
    """The state of a socket that is neither connected nor listening. Also the base class of the other states."""

    peer: Any = None
    """The address that the socket is connected to."""
    partner: Any = None
    """The other end, if this socket is one of a socket pair."""
    has_all = False
    """Whether nothing more will be received."""
    has_sent_all = False

    def __init__(self, host: Kernel) -> None:
        self.host = host
        self.waiters: list[GreenThread] = []
        self.error = 0
        """The pending error: the errno with which the next call fails, or 0."""
        self.is_closed = False

    def is_readable(self) -> bool:
        return True  # as on Linux: a read fails at once

    def is_writable(self) -> bool:
        return True

    def polls_writable(self) -> bool:
        """Whether `poll` reports room. A full socket pair has none, even if it is shut down and writes fail."""
        return self.is_writable()

    def events(self) -> int:
        if type(self) is Endpoint:
            return POLLOUT | POLLHUP
        events = 0
        if self.error:
            events |= POLLERR
        if self.has_all and self.has_sent_all:
            events |= POLLHUP
        if self.is_readable():
            events |= POLLIN
        if self.polls_writable():
            events |= POLLOUT
        return events

    def waits_for(self, port: int, *, writes: bool) -> str:
        """Describes a thread that waits here, for reports."""
        return "waits for its peer to read from a socket" if writes else "waits for data on a socket"

    def has_peer(self) -> bool:
        return self.peer is not None

    def watch_shutdowns(self) -> Callable[[], bool]:
        """Returns a function that says whether a direction has ended since its last call. That wakes every `poll`."""
        seen = self.has_all, self.has_sent_all

        def has_changed() -> bool:
            nonlocal seen
            before, seen = seen, (self.has_all, self.has_sent_all)
            return seen != before

        return has_changed

    def take_error(self) -> int:
        code, self.error = self.error, 0
        return code

    def shut_down(self, *, reads: bool, writes: bool) -> None:
        self.has_all |= reads
        self.has_sent_all |= writes
        self.wake()

    def wake(self) -> None:
        self.host.synchronize(self)
        for thread in self.waiters:
            self.host.unpark(thread)

    def close(self, *, abort: bool = False) -> None:
        """Closes the endpoint and wakes its waiters. With `abort`, a connection is reset instead of shut down."""
        self.is_closed = True
        self.wake()


class Channel(Endpoint):
    """One end of a TCP connection or of a socket pair.

    Args:
        send: a callback that sends a packet (kind, number, data) to the other end; see `frames.Packet`.
    """

    def __init__(self, host: Kernel, send: Callable[[str, int, bytes], None], peer: Address) -> None:
        super().__init__(host)
        self.send, self.peer = send, peer
        self.received = bytearray()
        self.is_connected = False
        self.consumed: Callable[[int], None] = lambda count: None
        """A callback that reports how many bytes the program has read; see `frames.Consumed`."""
        self.peer_has_sent_all = False
        self.is_reset = self._is_abandoned = False
        self._room = BUFFER
        self._read = 0
        """The bytes that were read since the last window update was sent to the other end."""

    def is_readable(self) -> bool:
        self.host.synchronize(self)
        return bool(self.received) or self.has_all

    def is_writable(self) -> bool:
        return (self.is_connected and self._room > 0) or self.has_sent_all

    def polls_writable(self) -> bool:
        return self.is_writable() if self.partner is None else self._room > 0 or self.partner.is_closed

    def waits_for(self, port: int, *, writes: bool) -> str:
        return super().waits_for(port, writes=writes) if self.is_connected else "connects to {}:{}".format(*self.peer)

    def has_peer(self) -> bool:
        return self.partner is not None or (self.is_connected and not self._is_over())

    def _is_over(self) -> bool:
        return self.is_reset or (self.has_sent_all and self.peer_has_sent_all)

    def read(self, size: int, *, peek: bool = False) -> bytes:
        data = bytes(self.received[:size])
        if data and not peek:
            del self.received[:size]
            self.consumed(len(data))
            self._read += len(data)
            if self._read >= _SEGMENT and not (self.peer_has_sent_all or self.is_reset):
                count, self._read = self._read, 0
                self.send("window", count, b"")
        return data

    def write(self, data: memoryview) -> int:
        """Sends as much of `data` as the window allows, and returns the number of bytes sent."""
        count = min(len(data), self._room)
        self._room -= count
        for start in range(0, count, _SEGMENT):
            self.send("data", 0, bytes(data[start : min(start + _SEGMENT, count)]))
        return count

    def receive(self, kind: str, number: int, data: bytes) -> None:
        if self.is_closed and kind in ("accept", "data"):
            self.send("reset", 0, b"")
        elif kind == "data" and self.has_all and self.has_sent_all and not self.is_reset:
            self.send("reset", 0, b"")
            self.receive("reset", 0, b"")
        elif kind == "data":
            self.received += data
        elif kind == "window":
            self._room += number
        elif kind == "accept":
            self.is_connected = True
        elif kind == "close":
            self.has_all = self.peer_has_sent_all = True
        elif not self._is_over():
            known = errno.EPIPE if self.peer_has_sent_all else errno.ECONNRESET
            self.error = errno.ETIMEDOUT if kind == "timeout" else known if self.is_connected else errno.ECONNREFUSED
            self.is_reset = self.has_all = self.has_sent_all = True
        self.wake()

    def shut_down(self, *, reads: bool, writes: bool) -> None:
        if self.partner is not None:
            Endpoint.shut_down(self.partner, reads=writes, writes=reads)
        elif writes and not self.has_sent_all:
            self.send("close", 0, b"")
        super().shut_down(reads=reads, writes=writes)

    def abandon(self) -> None:
        """Ends an attempt to connect, as `shutdown` does."""
        self.close(abort=True)
        self.error = errno.ECONNRESET
        self.is_reset = self._is_abandoned = self.has_all = self.has_sent_all = True

    def events(self) -> int:
        events = super().events()
        return events & ~POLLIN if self._is_abandoned else events

    def close(self, *, abort: bool = False) -> None:
        super().close()
        if (abort or self.received or not self.is_connected) and not self.is_reset:
            self.send("reset", 0, b"")
        else:
            self.shut_down(reads=True, writes=True)


class ListeningPort(Endpoint):
    """A listening TCP socket. Its backlog has no limit."""

    def __init__(self, host: Kernel) -> None:
        super().__init__(host)
        self.backlog: deque[tuple[Channel, Address]] = deque()
        """The connections that wait for `accept`, each with its local address."""
        self._by_peer: dict[Address, Channel] = {}

    def add(self, channel: Channel, address: Address) -> None:
        """Adds a new connection to the backlog.

        All hosts share `localhost`, so an open connection may already have the same peer address. In that case the new
        connection gets another peer port.
        """
        spare_port = 32_768
        while (other_channel := self._by_peer.get(channel.peer)) is not None and not other_channel.is_closed:
            spare_port -= 1
            peer_ip = channel.peer[0]
            channel.peer = peer_ip, spare_port
        self._by_peer[channel.peer] = channel
        self.backlog.append((channel, address))
        self.wake()

    def waits_for(self, port: int, *, writes: bool) -> str:
        return f"waits for a connection to port {port}"

    def is_readable(self) -> bool:
        self.host.synchronize(self)
        return bool(self.backlog) or self.is_closed

    def is_writable(self) -> bool:
        return False

    def close(self, *, abort: bool = False) -> None:
        super().close()
        while self.backlog:
            self.backlog.popleft()[0].close(abort=True)


class Mailbox(Endpoint):
    """A datagram socket. While its buffer is full, UDP datagrams are dropped, and a sender in a socket pair blocks."""

    def __init__(self, host: Kernel) -> None:
        super().__init__(host)
        self.datagrams: deque[tuple[bytes, Address | None]] = deque()
        self._size = 0

    def is_readable(self) -> bool:
        self.host.synchronize(self)
        return bool(self.datagrams) or self.has_all

    def is_writable(self) -> bool:
        return self.polls_writable() or self.has_sent_all

    def polls_writable(self) -> bool:
        return self.partner is None or self.partner.is_closed or self.partner._size < BUFFER

    def waits_for(self, port: int, *, writes: bool) -> str:
        return f"waits for a datagram to port {port}" if port else super().waits_for(port, writes=writes)

    def receive(self, data: bytes, sender: Address | None) -> None:
        if sender is None or (self._size + len(data) <= BUFFER and self.peer in (None, sender)):
            self._size += len(data)
            self.datagrams.append((data, sender))
            self.wake()

    def send_to_partner(self, data: bytes) -> None:
        if self.has_sent_all:
            raise failure(errno.EPIPE)
        if self.partner is None:
            raise failure(errno.ENOTCONN)
        if self.partner.is_closed:
            self.partner = self.peer = None
            self.datagrams.clear()
            raise failure(errno.ECONNREFUSED)
        if self.partner.has_all:
            raise failure(errno.EPIPE)
        self.partner.receive(data, None)

    def read(self, *, peek: bool) -> tuple[bytes, Address | None]:
        if not self.datagrams:
            return b"", None
        if peek:
            return self.datagrams[0]
        self._size -= len(self.datagrams[0][0])
        if self.partner is not None:
            self.partner.wake()
        return self.datagrams.popleft()

    def close(self, *, abort: bool = False) -> None:
        super().close()
        if self.partner is not None:
            self.partner.wake()
