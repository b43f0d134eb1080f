"""A host's table of file descriptors, shared by files, pipes, sockets and the standard streams.

`host.folder` is the table. Each kind of open object is a subclass of `Description`. Once an object is in the table,
`os.read`, `os.write`, `os.close`, `os.dup`, `os.fstat`, `os.set_blocking`, `fcntl` and `open` work on it.
"""

from __future__ import annotations

import errno
import operator
import os
import stat
import threading
from collections.abc import Callable, Iterable
from typing import Any

from labrpc.storage.file_system.constants import O_ACCMODE, O_NONBLOCK, O_RDONLY, O_RDWR, O_WRONLY

POLLIN, POLLOUT = 1, 4
_LIMIT = 1 << 20


def failure(number: int, path: Any = None, hint: str = "") -> OSError:
    """Returns the `OSError` for the errno `number`, such as a `FileNotFoundError`. `hint` is added to its message."""
    text = os.strerror(number) + (hint and f" ({hint})")
    return OSError(number, text) if path is None else OSError(number, text, os.fspath(path))


def fileno(file: Any) -> int:
    fd = operator.index(file.fileno() if hasattr(file, "fileno") else file)
    if fd < 0:
        raise ValueError(f"file descriptor cannot be a negative integer ({fd})")
    return fd


def natural(number: int) -> int:
    if operator.index(number) < 0:
        raise failure(errno.EINVAL)
    return operator.index(number)


class Description:
    """An open file, pipe, socket or stream: POSIX's "open file description". Several descriptors may refer to it."""

    mode = stat.S_IFIFO | 0o600
    """The `st_mode` that `os.fstat` reports."""
    flags = O_RDWR
    """The flags that `F_GETFL` returns. `Descriptors` enforces the access mode, and subclasses obey `O_NONBLOCK`."""
    references = 0
    """How many descriptors refer to this description."""

    @property
    def is_readable(self) -> bool:
        return self.flags & O_ACCMODE != O_WRONLY

    @property
    def is_writable(self) -> bool:
        return self.flags & O_ACCMODE != O_RDONLY

    def read(self, size: int) -> bytes:
        """Implements `os.read`. Both this method and `write` may block."""
        raise failure(errno.EINVAL)

    def write(self, data: bytes) -> int:
        raise failure(errno.EINVAL)

    def events(self) -> int:
        """Returns the event mask that `select.poll` would report now."""
        return POLLIN | POLLOUT

    def release(self) -> None:
        """Called when the last descriptor that refers to this description is closed."""


class Descriptors:
    """The descriptor table of one incarnation.

    Hold `mu` exactly once when you call a method that is named after an `os` function, such as `close`.
    """

    def __init__(self) -> None:
        self.mu = threading.RLock()
        """Needed on real hosts only: a virtual host is never preempted in a system call, unless the call blocks."""
        self.descriptions: dict[int, Description] = {}
        self._inheritable = {0, 1, 2}

    def add(self, description: Description, lowest: int = 0) -> int:
        while lowest in self.descriptions:
            lowest += 1
        self.descriptions[lowest] = description
        description.references += 1
        return lowest

    def description(self, fd: Any) -> Description:
        """Returns the description that `fd` refers to. `fd` is an int, or an object with a `fileno` method."""
        found = self.descriptions.get(fd if isinstance(fd, int) else fileno(fd))
        if found is None:
            raise failure(errno.EBADF)
        return found

    def close(self, fd: int) -> None:
        description = self.description(fd := operator.index(fd))
        del self.descriptions[fd]
        self._inheritable.discard(fd)
        description.references -= 1
        if not description.references:
            description.release()

    def closerange(self, low: int, high: int, /) -> None:
        for fd in sorted(number for number in self.descriptions if low <= number < high):
            self.close(fd)

    def dup(self, fd: int, /) -> int:
        return self.add(self.description(fd))

    def dup2(self, fd: int, fd2: int, inheritable: bool = True) -> int:
        description = self.description(fd)
        if not 0 <= fd2 < _LIMIT:
            raise failure(errno.EBADF)
        if fd2 != fd:
            self.closerange(fd2, fd2 + 1)
            self.set_inheritable(self.add(description, fd2), inheritable)
        return fd2

    def isatty(self, fd: int, /) -> bool:
        return False

    def device_encoding(self, fd: int) -> None:
        return None

    def get_terminal_size(self, fd: int = 1, /) -> None:
        raise failure(errno.ENOTTY)

    def get_inheritable(self, fd: int, /) -> bool:
        self.description(fd)
        return fd in self._inheritable

    def set_inheritable(self, fd: int, inheritable: bool, /) -> None:
        self.description(fd)
        (self._inheritable.add if inheritable else self._inheritable.discard)(fd)

    def get_blocking(self, fd: int, /) -> bool:
        return not self.description(fd).flags & O_NONBLOCK

    def set_blocking(self, fd: int, blocking: bool, /) -> None:
        description = self.description(fd)
        description.flags = description.flags & ~O_NONBLOCK | (0 if blocking else O_NONBLOCK)

    def read(self, fd: int, length: int, /) -> bytes:
        length, description = natural(length), self.description(fd)
        if not description.is_readable:
            raise failure(errno.EBADF)
        return self._unlocked(description.read, length)

    def readinto(self, fd: int, buffer: Any, /) -> int:
        return self.readv(fd, [buffer])

    def readv(self, fd: int, buffers: Iterable[Any], /) -> int:
        views = [memoryview(buffer).cast("B") for buffer in buffers]
        data = rest = self.read(fd, sum(map(len, views)))
        for view in views:
            view[: len(rest)], rest = rest[: len(view)], rest[len(view) :]
        return len(data)

    def write(self, fd: int, data: Any, /) -> int:
        data, description = memoryview(data).tobytes(), self.description(fd)
        if not description.is_writable:
            raise failure(errno.EBADF)
        return self._unlocked(description.write, data)

    def writev(self, fd: int, buffers: Iterable[Any], /) -> int:
        return self.write(fd, b"".join(buffers))

    def _unlocked[T](self, wait: Callable[..., T], *args: Any) -> T:
        self.mu.release()
        try:
            return wait(*args)
        finally:
            self.mu.acquire()
