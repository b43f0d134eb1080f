"""`os.pipe` on a virtual host."""

from __future__ import annotations

import errno
from collections.abc import Callable

from labrpc.machine.sockets.endpoints import POLLERR, POLLHUP, Endpoint
from labrpc.machine.sockets.stack import Stack, Waitable, stack_of
from labrpc.storage.file_system.constants import O_NONBLOCK, O_RDONLY, O_WRONLY
from labrpc.storage.file_system.descriptors import POLLIN, POLLOUT, failure

PIPE_BUF = 4096
"""A write of up to this many bytes is never split."""
_CAPACITY = 65_536


class _PipeEnd(Waitable):
    """One end of a pipe. Both ends share `endpoint`, which is closed as soon as either end is closed."""

    def __init__(self, stack: Stack, endpoint: Endpoint, unread: bytearray, flags: int) -> None:
        super().__init__(stack, endpoint)
        self._unread, self.flags = unread, flags

    def events(self) -> int:
        if self.is_writable:
            has_room = len(self._unread) + PIPE_BUF <= _CAPACITY
            events = POLLOUT if has_room else 0
            return events | POLLERR if self.endpoint.is_closed else events
        self.stack.host.synchronize(self.endpoint)
        events = POLLIN if self._unread else 0
        return events | POLLHUP if self.endpoint.is_closed else events

    def _wait(self, ready: Callable[[], int], what: str) -> int:
        return self.stack.wait([self.endpoint], ready, 0 if self.flags & O_NONBLOCK else None, what)

    def read(self, size: int) -> bytes:
        with self:
            if size and not self._wait(self.events, "waits for data in a pipe"):
                raise failure(errno.EAGAIN)
            data, was_full = bytes(self._unread[:size]), len(self._unread) + PIPE_BUF > _CAPACITY
            del self._unread[:size]
            if was_full:
                self.endpoint.wake()
            return data

    def write(self, data: bytes) -> int:
        end, unread, sent = self.endpoint, self._unread, 0

        def is_ready() -> bool:
            return end.is_closed or len(unread) + min(len(data) - sent, PIPE_BUF) <= _CAPACITY

        with self:
            while sent < len(data) and self._wait(is_ready, "waits for room in a pipe") and not end.is_closed:
                unread += (part := data[sent : sent + _CAPACITY - len(unread)])
                sent += len(part)
                end.wake()
            if data and not sent:
                raise failure(errno.EPIPE if end.is_closed else errno.EAGAIN)
            return sent

    def release(self) -> None:
        if not self.stack.host.ended:
            self.endpoint.close()


def pipe(flags: int = 0, /) -> tuple[int, int]:
    """Implements `os.pipe` and `os.pipe2`."""
    stack = stack_of()
    shared, add = (stack, Endpoint(stack.host), bytearray()), stack.table.add
    return add(_PipeEnd(*shared, O_RDONLY | flags & O_NONBLOCK)), add(_PipeEnd(*shared, O_WRONLY | flags & O_NONBLOCK))
