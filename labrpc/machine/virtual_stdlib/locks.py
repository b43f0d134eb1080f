r"""`Lock`, `RLock` and `Condition` as server code on a host sees them.

    acquire --free--> taken
       \---held--> look for a deadlock, park in FIFO order --released--> the first waiter tries again

As in CPython, the next thread that asks gets a released lock, even if others have waited longer. A waiter that finds
the lock taken again keeps its place at the head of the queue. Each lock knows its owner, so that `diagnosis` can tell
which thread waits for which. Under some schedules a thread may stall just before it takes a lock.
"""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Callable
from types import CodeType
from typing import Any, Self

from labrpc.base.context import HostEnded
from labrpc.machine import diagnosis
from labrpc.machine.green_thread import GreenThread
from labrpc.machine.virtual_stdlib.wait_queues import (
    POLL_STEPS,
    HostObject,
    NumberedObject,
    Waiter,
    deadline_after,
    notify,
)

_OUTSIDE = GreenThread(0, "outside the host's threads")
"""Owns the locks that are taken outside the host's threads, for example by a `__del__` during garbage collection."""


class _OwnedLock(NumberedObject):
    """The common part of both kinds of lock: an owner, and a queue of threads that wait for the lock."""

    __slots__ = ("_lab_stalls", "_observer", "_waiters", "owner", "taken_at")

    is_signal: bool

    def __init__(self) -> None:
        super().__init__()
        self.owner: GreenThread | None = None
        """The thread that holds the lock; None while the lock is free."""
        self.taken_at: tuple[CodeType, int] | None = None
        """The code object and the instruction offset of the last call of `acquire`.

        Reports use it to name a function that forgot to release the lock. It is None after `with lock:`, which always
        releases.
        """
        self._waiters: deque[GreenThread] | None = None
        self._observer = self._lab_host.observer
        self._lab_stalls = self._lab_host.stalls_at_locks
        """Whether a thread may stall just before it takes this lock."""

    @classmethod
    def _without_stalls(cls) -> Self:
        """Returns a lock at which threads never stall. Queues and barriers use it, so each operation is one step."""
        lock = cls()
        lock._lab_stalls = False
        return lock

    def _may_stall(self) -> None:
        if self._lab_stalls:
            self._lab_host.may_stall()

    def _take(self) -> None:
        thread = self._lab_host.current or _OUTSIDE
        self.owner = thread
        thread.locks_held += 1
        if self._observer is not None:
            self._observer.locked(self)

    def _unlock(self, owner: GreenThread) -> None:
        self.owner = None
        owner.locks_held -= 1
        if self._observer is not None:
            self._observer.unlocked(self, owner)
        if owner.on_visible is not None:
            try:
                owner.on_visible(owner, None)
            except RecursionError:  # the watch must not change the run
                pass
        if self._waiters:
            self._lab_host.unpark(self._waiters.popleft())

    def _acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        deadline = None
        if timeout != -1:
            if not blocking:
                raise ValueError("can't specify a timeout for a non-blocking call")
            if not timeout >= 0:
                raise ValueError("timeout value must be a non-negative number")
            deadline = deadline_after(self._lab_host, timeout)
        if self.owner is not None and not (blocking and timeout != 0 and self._wait(deadline)):
            return False
        self._take()
        return True

    def _wait(self, deadline: int | None) -> bool:
        """Blocks the running thread until the lock is free or `deadline` passes. Returns whether the lock is free."""
        host = self._lab_host
        thread = host.current
        if thread is None:
            raise RuntimeError(f"{self!r} is held, and code outside the host's threads cannot wait for it")
        if host.stopped:
            owner = diagnosis.thread_name(self.owner)
            raise RuntimeError(f"{self!r} is held by thread {owner}, which does not run while the prompt is open")
        waits_for: Any = self
        if deadline is None:
            thread.waits_for = self  # for the report
            suspect = not diagnosis.examine_acquire(host, self)
            until = host.clock() + diagnosis.LOCK_WAIT_LIMIT_NS if suspect else None
        else:  # a wait with a timeout cannot deadlock, so store a phrase, which the cycle search does not follow
            waits_for = f"waits for {diagnosis.lock_name(host, self)}, with a timeout"
            until = deadline
        if self._waiters is None:
            self._waiters = deque()
        waiters = self._waiters
        waiters.append(thread)
        thread.wanted_lock = self
        late_steps = host.late_steps
        while self.owner is not None:
            if thread not in waiters:  # it was woken, but another thread was faster
                waiters.appendleft(thread)
            if host.park(until, waits_for) or self.owner is None:
                continue
            if deadline is not None:
                break
            if host.late_steps != late_steps:  # the owner could not run while the host was paused
                late_steps, until = host.late_steps, host.clock() + diagnosis.LOCK_WAIT_LIMIT_NS
                continue
            thread.waits_for = self
            diagnosis.overdue_acquire(host, self)
            until = None
        thread.wanted_lock = None
        if thread in waiters:
            waiters.remove(thread)
        return self.owner is None

    def _refuse_release(self, text: str) -> BaseException:
        """Returns the error for an invalid release: `RuntimeError`, or `HostEnded` if the host has ended."""
        return HostEnded() if self._lab_host.ended else RuntimeError(text)


class Lock(_OwnedLock):
    """A non-reentrant lock. Any thread may release it.

    If one thread acquires the lock and another releases it, the lock counts as a signal; see `is_signal`.
    """

    __slots__ = ("is_signal",)
    __module__ = "threading"

    def __init__(self) -> None:
        super().__init__()
        self.is_signal = False
        """Whether a thread has ever released the lock without holding it. If so, deadlock checks ignore its owner."""

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        """Takes the lock, waiting for up to `timeout` seconds if `blocking`. Returns whether it got the lock."""
        self._may_stall()
        if not self._acquire(blocking, timeout):
            return False
        caller = sys._getframe(1)
        self.taken_at = caller.f_code, caller.f_lasti
        return True

    def release(self) -> None:
        """Frees the lock and wakes the thread that has waited longest.

        Raises:
            RuntimeError: the lock is free already.
        """
        self._release_save()
        if self._lab_stalls and self._lab_host.is_holding:
            self._lab_host.may_hold()

    def _release_save(self) -> None:
        """Frees the lock in one step. A `Condition` must not be held between this and its wait."""
        owner = self.owner
        if owner is None:
            raise self._refuse_release("release unlocked lock")
        if owner is not (self._lab_host.current or _OUTSIDE):
            if self._lab_host.ended:
                raise HostEnded
            self.is_signal = True
            diagnosis.warn_of_foreign_release(self._lab_host, self)
        self._unlock(owner)

    def locked(self) -> bool:
        if self._observer is not None:
            self._observer.acquire(self)
        return self.owner is not None

    def __enter__(self) -> bool:
        self._may_stall()
        self._acquire()
        self.taken_at = None
        return True

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        self.release()

    def __repr__(self) -> str:
        state = "unlocked" if self.owner is None else "locked"
        return f"<{state} {self._lab_kind()} object at {self._lab_host.name}/{self.number}>"

    # What a Condition needs.

    def _is_owned(self) -> bool:
        return self.owner is not None  # as in CPython, the owner may be any thread

    def _acquire_restore(self, saved: None) -> None:
        self._acquire()


class RLock(_OwnedLock):
    """A lock that its owner may acquire repeatedly. It is free after as many releases."""

    __slots__ = ("_count",)
    __module__ = "_thread"  # as in CPython; trio asserts it

    is_signal = False

    def __init__(self) -> None:
        super().__init__()
        self._count = 0

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        """Like `Lock.acquire`, but succeeds at once if the running thread holds the lock already."""
        self._may_stall()
        if not self._acquire_again(blocking, timeout):
            return False
        if self._count == 1:
            caller = sys._getframe(1)
            self.taken_at = caller.f_code, caller.f_lasti
        return True

    def _acquire_again(self, blocking: bool = True, timeout: float = -1) -> bool:
        if self.owner is not (self._lab_host.current or _OUTSIDE) and not self._acquire(blocking, timeout):
            return False
        self._count += 1
        return True

    def release(self) -> None:
        """Releases the lock once.

        Raises:
            RuntimeError: the calling thread does not hold it.
        """
        owner = self.owner
        if owner is None or owner is not (self._lab_host.current or _OUTSIDE):
            raise self._refuse_release("cannot release un-acquired lock")
        self._count -= 1
        if self._count:
            return
        self._unlock(owner)
        if self._lab_stalls and self._lab_host.is_holding:
            self._lab_host.may_hold()

    def locked(self) -> bool:
        if self._observer is not None:
            self._observer.acquire(self)
        return self.owner is not None

    def __enter__(self) -> bool:
        self._may_stall()
        if self.owner is not None:
            self._may_stall()  # stored runs count a held lock as two places for a stall
        self._acquire_again()
        if self._count == 1:
            self.taken_at = None
        return True

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        self.release()

    def __repr__(self) -> str:
        state = "unlocked" if self.owner is None else "locked"
        owner = None if self.owner is None else diagnosis.thread_name(self.owner)
        place = f"{self._lab_host.name}/{self.number}"
        return f"<{state} {self._lab_kind()} object owner={owner!r} count={self._count} at {place}>"

    # What a Condition needs.

    def _is_owned(self) -> bool:
        return self.owner is (self._lab_host.current or _OUTSIDE)

    def _recursion_count(self) -> int:
        return self._count if self._is_owned() else 0

    def _release_save(self) -> int:
        owner = self.owner
        if owner is None or owner is not (self._lab_host.current or _OUTSIDE):
            raise self._refuse_release("cannot release un-acquired lock")
        count, self._count = self._count, 0
        self._unlock(owner)
        return count

    def _acquire_restore(self, count: int) -> None:
        self._acquire()
        self._count = count


_LOCK_METHODS = ("_is_owned", "_release_save", "_acquire_restore", "locked")
"""The methods that a `Condition` copies from its lock, besides `acquire` and `release`."""


class Condition(HostObject):
    """Lets threads wait for a change that another thread makes while it holds the lock.

    Args:
        lock: any object with `acquire` and `release`; a new `RLock` by default.
    """

    __module__ = "threading"

    acquire: Callable[..., bool]
    release: Callable[[], None]
    waits_for = "waits for a Condition to be notified"
    """The phrase by which reports describe a thread that waits on this condition."""

    def __init__(self, lock: Any = None) -> None:
        super().__init__()
        self._lock: Any = RLock() if lock is None else lock
        self.acquire = self._lock.acquire
        self.release = self._lock.release
        self._waiters: deque[Waiter] = deque()
        for name in _LOCK_METHODS:
            if hasattr(self._lock, name):  # a lock class of the caller's may lack it
                setattr(self, name, getattr(self._lock, name))

    def __enter__(self) -> bool:
        entered: bool = self._lock.__enter__()
        return entered

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        self._lock.__exit__(kind, error, trace)

    def __repr__(self) -> str:
        return f"<Condition({self._lock!r}, {len(self._waiters)})>"

    def _is_owned(self) -> bool:
        if self._lock.acquire(False):
            self._lock.release()
            return False
        return True

    def _release_save(self) -> Any:
        self._lock.release()

    def _acquire_restore(self, saved: Any) -> None:
        self._lock.acquire()

    def wait(self, timeout: float | None = None) -> bool:
        """Releases the lock, waits, and takes the lock again.

        Returns True if the thread was notified, False if `timeout` seconds went by first.

        Raises:
            RuntimeError: the lock is not held.
        """
        if timeout is not None and timeout <= 0:
            self._lab_host.on_zero_wait("wait", timeout)
            return self._wait_until(None, parks=False)
        return self._wait_until(None if timeout is None else deadline_after(self._lab_host, timeout))

    def _wait_until(self, deadline: int | None, parks: bool = True) -> bool:
        """Like `wait`, but until virtual time `deadline` in ns (None for no limit).

        If `parks` is False, the timeout has expired already, and the lock is only released and taken again.
        """
        if not self._is_owned():
            raise self._refusal("cannot wait on un-acquired lock")
        host = self._lab_host
        waiter = Waiter(host.current)
        self._waiters.append(waiter)
        saved = self._release_save()
        if not parks:
            host.charge(POLL_STEPS)
        # Taking the lock back needs no `finally`: only the end of the host makes park() raise.
        while parks and not waiter.notified and host.park(deadline, self.waits_for):
            pass
        notified = waiter.notified
        waiter.thread = None
        self._acquire_restore(saved)
        if not notified and not waiter.notified:
            # Removed only now: as in CPython, a notify() may still choose this thread while it waits for the lock.
            self._waiters.remove(waiter)
        return notified

    def wait_for[T](self, predicate: Callable[[], T], timeout: float | None = None) -> T:
        """Waits until `predicate()` is true, or for `timeout` seconds, and returns the predicate's last value."""
        deadline = None if timeout is None else deadline_after(self._lab_host, max(timeout, 0))
        over = timeout is not None and timeout <= 0
        result = predicate()
        if timeout is not None and over and not result:
            self._lab_host.on_zero_wait("wait_for", timeout)
        while not result and not over:
            self._wait_until(deadline)
            result = predicate()
            over = deadline is not None and self._lab_host.clock() >= deadline
        return result

    def notify(self, n: int = 1) -> None:
        """Wakes the `n` threads that have waited longest.

        Raises:
            RuntimeError: the lock is not held.
        """
        if not self._is_owned():
            raise self._refusal("cannot notify on un-acquired lock")
        if self._waiters:
            notify(self._lab_host, self._waiters, n)

    def notify_all(self) -> None:
        self.notify(len(self._waiters))

    notifyAll = notify_all

    def _refusal(self, text: str) -> BaseException:
        return HostEnded() if self._lab_host.ended else RuntimeError(text)
