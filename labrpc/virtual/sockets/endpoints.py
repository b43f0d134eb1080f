"""What a descriptor stands for: one end of a byte stream, a port that listens, or a port for datagrams."""

from __future__ import annotations

import errno
from collections import deque
from collections.abc import Callable

from labrpc.virtual.green_thread import GreenThread
from labrpc.virtual.kernel import Kernel

__all__ = ["BUFFER", "Address", "Channel", "Endpoint", "ListeningPort", "Mailbox"]

Address = tuple[str, int]

BUFFER = 256 * 1024
"""The most bytes that are sent and not yet read, in one direction of a stream or in a port's datagrams."""
_SEGMENT = 64 * 1024


class Endpoint:
    """A socket that is neither connected nor listens."""

    def __init__(self, host: Kernel) -> None:
        self.host = host
        self.waiters: list[GreenThread] = []
        self.error = 0
        """The errno that the next call gets."""
        self.is_closed = False

    def is_readable(self) -> bool:
        return True  # as on Linux: a read fails at once

    def is_writable(self) -> bool:
        return True

    def wake(self) -> None:
        self.host.synchronize(self)
        for thread in self.waiters:
            self.host.unpark(thread)

    def close(self, *, abort: bool = False) -> None:
        """With `abort`, a connection is reset."""
        self.is_closed = True
        self.wake()


class Channel(Endpoint):
    """One end of a TCP connection, of a socket pair or of a pipe.

    Args:
        send: takes a packet's kind, number and data to the other end; see `frames.Packet`.
    """

    def __init__(self, host: Kernel, send: Callable[[str, int, bytes], None], peer: Address) -> None:
        super().__init__(host)
        self.send, self.peer = send, peer
        self.received = bytearray()
        self.is_connected = False
        self.has_all = False
        """Whether nothing more will be received."""
        self.has_sent_all = False
        self.peer_has_sent_all = False
        self.is_reset = False
        self._room = BUFFER
        self._read = 0
        """Bytes that were read since the other end was last told."""

    def is_readable(self) -> bool:
        self.host.synchronize(self)
        return bool(self.received) or self.has_all

    def is_writable(self) -> bool:
        return (self.is_connected and self._room > 0) or self.has_sent_all

    def read(self, size: int, *, peek: bool = False) -> bytes:
        data = bytes(self.received[:size])
        if not peek:
            del self.received[:size]
            self._read += len(data)
            if self._read >= _SEGMENT and not self.has_all:
                count, self._read = self._read, 0
                self.send("window", count, b"")
        return data

    def write(self, data: memoryview) -> int:
        """Sends as much as there is room for, and returns how much that was."""
        count = min(len(data), self._room)
        self._room -= count
        for start in range(0, count, _SEGMENT):
            self.send("data", 0, bytes(data[start : min(start + _SEGMENT, count)]))
        return count

    def receive(self, kind: str, number: int, data: bytes) -> None:
        """Takes what the other end has sent."""
        if self.is_closed and kind in ("accept", "data"):
            self.send("reset", 0, b"")
        elif kind == "data":
            self.received += data
        elif kind == "window":
            self._room += number
        elif kind == "accept":
            self.is_connected = True
        elif kind == "close":
            self.has_all = self.peer_has_sent_all = True
        elif not self.is_reset:
            known = errno.EPIPE if self.has_all else errno.ECONNRESET
            self.error = errno.ETIMEDOUT if kind == "timeout" else known if self.is_connected else errno.ECONNREFUSED
            self.is_reset = self.has_all = self.has_sent_all = True
        self.wake()

    def finish_sending(self) -> None:
        if not self.has_sent_all:
            self.has_sent_all = True
            self.send("close", 0, b"")
            self.wake()

    def close(self, *, abort: bool = False) -> None:
        super().close()
        if (abort or self.received or not self.is_connected) and not self.is_reset:
            self.send("reset", 0, b"")
        else:
            self.finish_sending()


class ListeningPort(Endpoint):
    """A port of TCP. Its backlog has no limit."""

    def __init__(self, host: Kernel) -> None:
        super().__init__(host)
        self.backlog: deque[Channel] = deque()

    def is_readable(self) -> bool:
        self.host.synchronize(self)
        return bool(self.backlog) or bool(self.error)

    def is_writable(self) -> bool:
        return False

    def close(self, *, abort: bool = False) -> None:
        super().close()
        while self.backlog:
            self.backlog.popleft().close(abort=True)


class Mailbox(Endpoint):
    """A socket of UDP. What arrives while it is full is lost."""

    def __init__(self, host: Kernel) -> None:
        super().__init__(host)
        self.peer: Address | None = None
        """If it is connected: the only sender whose datagrams it takes."""
        self.datagrams: deque[tuple[bytes, Address]] = deque()
        self.is_shut_down = False
        self._size = 0

    def is_readable(self) -> bool:
        self.host.synchronize(self)
        return bool(self.datagrams) or self.is_shut_down

    def receive(self, data: bytes, sender: Address) -> None:
        if self._size + len(data) <= BUFFER and (self.peer is None or self.peer[1] == sender[1]):
            self._size += len(data)
            self.datagrams.append((data, sender))
            self.wake()

    def read(self, *, peek: bool) -> tuple[bytes, Address | None]:
        if not self.datagrams:
            return b"", None
        if peek:
            return self.datagrams[0]
        self._size -= len(self.datagrams[0][0])
        return self.datagrams.popleft()
