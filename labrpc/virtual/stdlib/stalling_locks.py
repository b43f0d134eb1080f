"""The locks of a host whose threads stall where they meet: a thread may stall just before it takes one of them."""

from __future__ import annotations

from typing import Any

from labrpc.virtual.stdlib import locks

__all__ = ["Condition", "Lock", "RLock"]


class Lock(locks.Lock):
    """See `locks.Lock`."""

    __slots__ = ()
    __module__ = "threading"

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        self._lab_host.may_stall()
        return super().acquire(blocking, timeout)

    def __enter__(self) -> bool:
        self._lab_host.may_stall()
        return super().__enter__()


class RLock(locks.RLock):
    """See `locks.RLock`."""

    __slots__ = ()
    __module__ = "_thread"

    _without_stalls = locks.RLock

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        self._lab_host.may_stall()
        return super().acquire(blocking, timeout)

    def __enter__(self) -> bool:
        self._lab_host.may_stall()
        return super().__enter__()


class Condition(locks.Condition):
    """See `locks.Condition`."""

    __module__ = "threading"

    def __init__(self, lock: Any = None) -> None:
        super().__init__(RLock() if lock is None else lock)
