"""Messages over a stream socket or a pipe, or in a file. Each is a 4-byte length, then that many bytes."""

from __future__ import annotations

import math
import socket
import time
from collections.abc import Awaitable, Callable
from typing import IO

_HEADER = 4
_PIECE = 1 << 20

LONGEST = 1 << 28
"""The most bytes that a message may have."""


def frame(message: bytes) -> bytes:
    return len(message).to_bytes(_HEADER, "big") + message


def read(file: IO[bytes]) -> bytes | None:
    """Reads one message from a buffered file or pipe. Returns None if the input ends before the message is complete."""
    head = file.read(_HEADER)
    size = int.from_bytes(head, "big")
    if len(head) < _HEADER:
        return None
    if size <= _PIECE:
        return message if len(message := file.read(size)) == size else None
    pieces = []  # `file.read(size)` would allocate all that a damaged header claims, even if the file is short
    while size and (piece := file.read(min(size, _PIECE))):
        pieces.append(piece)
        size -= len(piece)
    return None if size else b"".join(pieces)


async def read_async(read_exactly: Callable[[int], Awaitable[bytes]]) -> bytes | None:
    """Like `read`, but asynchronous. `read_exactly` is the `readexactly` method of an `asyncio.StreamReader`."""
    try:
        return await read_exactly(int.from_bytes(await read_exactly(_HEADER), "big"))
    except EOFError:
        return None


def send(connection: socket.socket, message: bytes, files: list[int] | None = None) -> None:
    """Sends one message, with open files attached to its first bytes."""
    data = frame(message)
    if files:
        data = data[socket.send_fds(connection, [data], files) :]
        if not data:
            return
    connection.sendall(data)


def receive(connection: socket.socket, most: int = LONGEST, *, within_s: float = math.inf) -> bytes | None:
    """Receives one message. Returns None if the connection has closed.

    The other side must send nothing more until it is asked again, because this function may read beyond the message.

    Args:
        within_s: seconds that the message may take after its first bytes have arrived.

    Raises:
        ValueError: the message claims more than `most` bytes.
        BlockingIOError: the socket's own timeout expired, or the message was not complete after `within_s`.
    """
    head = connection.recv(65536)
    if int.from_bytes(head[:_HEADER], "big") == len(head) - _HEADER <= most:  # nearly all arrive in one piece
        return head[_HEADER:]
    deadline = math.inf
    while 0 < len(head) < _HEADER:
        deadline = _check_deadline(deadline, within_s)
        more = connection.recv(65536)
        if not more:
            return None
        head += more
    if not head:
        return None
    size = _size_in(head, most)
    parts = [head[_HEADER:]]
    missing = size - len(parts[0])
    while missing > 0:
        deadline = _check_deadline(deadline, within_s)
        part = connection.recv(min(missing, _PIECE))
        if not part:
            return None
        parts.append(part)
        missing -= len(part)
    return b"".join(parts) if len(parts) > 1 else parts[0]


def _check_deadline(deadline: float, within_s: float) -> float:
    """Raises `BlockingIOError` if `deadline` has passed, and otherwise returns the deadline for the next check.

    The first call passes infinity. That sets the deadline to `within_s` seconds from now.
    """
    now = time.monotonic()
    if now > deadline:
        raise BlockingIOError(f"a message did not arrive completely within {within_s:g} s")
    return min(deadline, now + within_s)


class Splitter:
    """Cuts a stream of bytes, which arrives in pieces of any length, into messages of at most `most` bytes."""

    def __init__(self, most: int = LONGEST) -> None:
        self._most = most
        self._data = bytearray()
        self._needed = _HEADER
        """The fewest bytes that can complete the next message."""

    @property
    def left(self) -> int:
        """The number of buffered bytes, which belong to an incomplete message."""
        return len(self._data)

    def feed(self, piece: bytes) -> list[bytes]:
        """Adds the next `piece` of the stream, and returns the messages that are now complete.

        Raises:
            ValueError: a message claims more than `most` bytes.
        """
        data = self._data
        data += piece
        if len(data) < self._needed:
            return []
        messages = []
        start = 0
        while len(data) - start >= _HEADER:
            end = start + _HEADER + _size_in(data[start : start + _HEADER], self._most)
            if len(data) < end:
                self._needed = end - start
                break
            messages.append(bytes(data[start + _HEADER : end]))
            start = end
        else:
            self._needed = _HEADER
        del data[:start]
        return messages


def _size_in(head: bytes | bytearray, most: int) -> int:
    size = int.from_bytes(head[:_HEADER], "big")
    if size > most:
        raise ValueError(f"a frame of {size} bytes, more than {most}")
    return size
