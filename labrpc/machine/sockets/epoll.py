"""`select.epoll` on a virtual host, level-triggered or one-shot. Libraries such as trio demand it on Linux."""

from __future__ import annotations

import errno
from typing import Any, NoReturn

from labrpc.errors import UsageError
from labrpc.machine.sockets.endpoints import POLLERR, POLLHUP, Endpoint
from labrpc.machine.sockets.stack import Stack, Waitable, stack_of
from labrpc.storage.file_system.descriptors import POLLIN, POLLOUT, Description, failure, fileno
from labrpc.storage.file_system.open_files import FileDescription

EPOLLIN, EPOLLPRI, EPOLLOUT, EPOLLERR, EPOLLHUP = POLLIN, 2, POLLOUT, POLLERR, POLLHUP
EPOLLONESHOT, EPOLLET, EPOLL_CLOEXEC = 1 << 30, 1 << 31, 1 << 19

_Key = tuple[int, Description]


def _refuse(what: str) -> NoReturn:
    text = f"{what} is not simulated: use the module selectors"
    host: Any = stack_of().host
    host.misuse(text)
    raise UsageError(text)


class _Interests(Waitable):
    """The interest list of an `epoll`: the registered files and their event masks.

    As on Linux, an entry lasts until the last descriptor of its open file is closed.
    """

    def __init__(self, stack: Stack, *, rotates: bool = True) -> None:
        super().__init__(stack, Endpoint(stack.host))
        self._rotates = rotates
        self.masks: dict[_Key, int] = {}
        self._changes = 0

    def events(self) -> int:
        _refuse("polling the descriptor of an epoll")

    def set(self, key: _Key, mask: int) -> None:
        if mask & EPOLLET:
            _refuse("select.EPOLLET")
        self.masks[key] = mask | POLLERR | POLLHUP
        self._changes += 1
        self.endpoint.wake()

    def _ready(self) -> list[tuple[_Key, int]]:
        self.masks = {key: mask for key, mask in self.masks.items() if key[1].references}
        return [(key, events) for key, mask in self.masks.items() if (events := key[1].events() & mask)]

    def _wait_for_change(self, timeout: float | None) -> bool:
        changes = self._changes
        ends = [self.endpoint, *(file.endpoint for _, file in self.masks if isinstance(file, Waitable))]
        return self.stack.wait(ends, lambda: changes != self._changes or bool(self._ready()), timeout, "waits in epoll")

    def take(self, timeout: float | None, most: int | None) -> list[tuple[int, int]]:
        clock = self.stack.host.clock
        start_ns, left = clock(), timeout
        while self._wait_for_change(left) and not self._ready():  # another thread has changed an entry
            left = timeout and max(0, timeout - (clock() - start_ns) / 1e9)
        taken = self._ready()[:most]
        for key, _ in taken if self._rotates else ():
            mask = self.masks.pop(key)  # it moves to the end, so that no entry starves
            self.masks[key] = 0 if mask & EPOLLONESHOT else mask
        return [(fd, events) for (fd, _), events in taken]


class epoll:
    def __init__(self, sizehint: int = -1, flags: int = 0) -> None:
        self._interests = _Interests(stack := stack_of())
        self._table = stack.table
        self._fd = self._table.add(self._interests)
        self.closed = False

    def __enter__(self) -> epoll:
        self.fileno()
        return self

    def __exit__(self, *raised: object) -> None:
        self.close()

    def close(self) -> None:
        if not self.closed and not self._interests.stack.host.ended:
            self.closed = True
            self._table.close(self._fd)

    def fileno(self) -> int:
        if self.closed:
            raise ValueError("I/O operation on closed epoll object")
        return self._fd

    def _key(self, file: Any, *, is_known: bool) -> _Key:
        self.fileno()
        key = fileno(file), self._table.description(file)
        if isinstance(key[1], FileDescription):
            raise failure(errno.EPERM)
        if (key in self._interests.masks) != is_known:
            raise failure(errno.ENOENT if is_known else errno.EEXIST)
        return key

    def register(self, fd: Any, eventmask: int = EPOLLIN | EPOLLPRI | EPOLLOUT) -> None:
        self._interests.set(self._key(fd, is_known=False), eventmask)

    def modify(self, fd: Any, eventmask: int) -> None:
        self._interests.set(self._key(fd, is_known=True), eventmask)

    def unregister(self, fd: Any) -> None:
        del self._interests.masks[self._key(fd, is_known=True)]

    def poll(self, timeout: float | None = None, maxevents: int = -1) -> list[tuple[int, int]]:
        self.fileno()
        if maxevents < 1 and maxevents != -1:
            raise ValueError(f"maxevents must be greater than 0, got {maxevents}")
        with self._interests:
            return self._interests.take(
                None if timeout is None or timeout < 0 else timeout, None if maxevents < 0 else maxevents
            )


class _DefaultPoll:
    """The poller of `selectors.DefaultSelector`, which is an `epoll` on Linux.

    Like an `epoll`, it forgets a socket that is closed, and notices a registration while it waits. Stored runs depend
    on what it shares with `poll`: it takes no descriptor, and reports events in the order of registration.
    """

    def __init__(self) -> None:
        self._interests = _Interests(stack_of(), rotates=False)
        self._keys: dict[int, _Key] = {}

    def register(self, fd: int, events: int) -> None:
        self._keys[fd] = key = fd, self._interests.stack.table.description(fd)
        self._interests.set(key, events)

    def modify(self, fd: int, events: int) -> None:
        if self._keys[fd][1] is not self._interests.stack.table.description(fd):
            raise failure(errno.ENOENT)
        self._interests.set(self._keys[fd], events)

    def unregister(self, fd: int) -> None:
        self._interests.masks.pop(self._keys.pop(fd), None)

    def poll(self, milliseconds: float | None) -> list[tuple[int, int]]:
        with self._interests:
            return self._interests.take(None if milliseconds is None else milliseconds / 1000, None)


def epoll_namespace() -> dict[str, Any]:
    constants = {name: value for name, value in globals().items() if name.startswith("EPOLL")}
    return {"epoll": epoll, "_DefaultPoll": _DefaultPoll, **constants}
