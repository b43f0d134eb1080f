"""CPython's buffered streams, with an extra lock that works for simulated threads.

CPython's own lock sees all threads of a virtual host as one thread. Without the extra lock, it would raise an error if
a second thread entered a stream while the first is blocked in it.
"""

from __future__ import annotations

import errno
import io
from collections.abc import Callable
from typing import Any

from labrpc.base import context

_READS = ("peek", "read", "read1", "readinto", "readinto1", "readline", "close")
_WRITES = ("flush", "seek", "truncate", "write", "close")


def _locked(method: Callable[..., Any], lock: str) -> Callable[..., Any]:
    """Wraps `method` in a lock that takes no virtual time. The lock is a queue of threads, whose head is the holder."""

    def call(self: Any, /, *args: Any) -> Any:
        host: Any = context.here()
        thread, queue = getattr(host, "current", None), self.__dict__.setdefault(lock, [])
        if thread is None or thread in queue:
            return method(self, *args)
        queue.append(thread)
        try:
            while queue[0] is not thread:
                host.park(None, f"waits for a buffered file that thread {queue[0].name} uses")
            return method(self, *args)
        except BlockingIOError as error:  # CPython takes the errno from the last real system call
            error.errno, error.args = errno.EAGAIN, (errno.EAGAIN, *error.args[1:])
            raise
        finally:
            queue.remove(thread)
            if queue:
                host.unpark(queue[0])

    return call


def refuse_pickling(file: object) -> None:
    raise TypeError(f"cannot pickle {type(file).__name__!r} instances")


def _subclass(base: type) -> type:
    cls = type(base.__name__, (base,), {"__module__": "_io", "__slots__": (), "__getstate__": refuse_pickling})
    for names, lock in (_READS, "_lab_readers" if base is io.BufferedRWPair else "_lab_users"), (_WRITES, "_lab_users"):
        for name in filter(dir(base).__contains__, names):
            setattr(cls, name, _locked(getattr(cls, name), lock))
    return cls


BUFFERS = {
    base.__name__: _subclass(base)
    for base in (io.BufferedRandom, io.BufferedReader, io.BufferedRWPair, io.BufferedWriter)
}
