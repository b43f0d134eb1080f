"""`Semaphore`, `BoundedSemaphore`, `Event` and `Barrier` as server code on a host sees them."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from threading import BrokenBarrierError

from labrpc.machine.virtual_stdlib.locks import Condition, Lock
from labrpc.machine.virtual_stdlib.wait_queues import NumberedObject, Waiter, deadline_after, notify, wait_in


class Semaphore(NumberedObject):
    """A counter of permits that starts at `value`. `acquire` takes a permit, and `release` gives permits back."""

    __module__ = "threading"

    def __init__(self, value: int = 1) -> None:
        if value < 0:
            raise ValueError("semaphore initial value must be >= 0")
        super().__init__()
        self._value = value
        self._lab_waiters: deque[Waiter] = deque()

    def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        """Takes a permit, waiting for up to `timeout` seconds if `blocking`. Returns whether it got one."""
        if not blocking and timeout is not None:
            raise ValueError("can't specify timeout for non-blocking acquire")
        if not self._value and (not blocking or not self._lab_wait(timeout)):
            return False
        self._value -= 1
        if (observer := self._lab_host.observer) is not None:
            observer.acquire(self)
        return True

    def _lab_wait(self, timeout: float | None) -> bool:
        host = self._lab_host
        if timeout is None:
            while not self._value:  # another thread may take the permit before the woken one does
                wait_in(host, self._lab_waiters, None, "waits for a Semaphore")
            return True
        deadline = deadline_after(host, timeout)
        while not self._value and timeout > 0:
            wait_in(host, self._lab_waiters, timeout, "waits for a Semaphore")
            timeout = (deadline - host.clock()) / 1e9
        return self._value > 0

    def release(self, n: int = 1) -> None:
        """Gives `n` permits back and wakes as many threads."""
        if n < 1:
            raise ValueError("n must be one or more")
        self._value += n
        if (observer := self._lab_host.observer) is not None:
            observer.release(self)
        notify(self._lab_host, self._lab_waiters, n)

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        self.release()

    def __repr__(self) -> str:
        return f"<{self._lab_title()}: value={self._value}>"


class BoundedSemaphore(Semaphore):
    """A semaphore that never holds more permits than it had at first."""

    __module__ = "threading"

    def __init__(self, value: int = 1) -> None:
        super().__init__(value)
        self._initial_value = value

    def release(self, n: int = 1) -> None:
        """Gives `n` permits back.

        Raises:
            ValueError: more permits are given back than were taken.
        """
        if n >= 1 and self._value + n > self._initial_value:
            raise ValueError("Semaphore released too many times")
        super().release(n)

    def __repr__(self) -> str:
        return f"<{self._lab_title()}: value={self._value}/{self._initial_value}>"


class Event(NumberedObject):
    __module__ = "threading"

    def __init__(self) -> None:
        super().__init__()
        self._flag = False
        self._lab_waiters: deque[Waiter] = deque()

    def is_set(self) -> bool:
        if (observer := self._lab_host.observer) is not None:
            observer.acquire(self)
        return self._flag

    isSet = is_set

    def set(self) -> None:
        self._flag = True
        if (observer := self._lab_host.observer) is not None:
            observer.release(self)
        if self._lab_waiters:
            notify(self._lab_host, self._lab_waiters, len(self._lab_waiters))

    def clear(self) -> None:
        self._flag = False
        if (observer := self._lab_host.observer) is not None:
            observer.release(self)

    def wait(self, timeout: float | None = None) -> bool:
        """Waits until the flag is set or `timeout` seconds are over, and returns whether it was set.

        It returns True even if the flag is cleared again before the thread runs.
        """
        if timeout is not None and not self._flag and timeout <= 0:
            self._lab_host.on_zero_wait("wait", timeout)
        is_set = self._flag or wait_in(self._lab_host, self._lab_waiters, timeout, "waits for an Event")
        if (observer := self._lab_host.observer) is not None:
            observer.acquire(self)
        return is_set

    def __repr__(self) -> str:
        return f"<{self._lab_title()}: {'set' if self._flag else 'unset'}>"


class _Round:
    """One use of a barrier, from the arrival of the first thread until all threads are released."""

    __slots__ = ("arrived", "outcome")

    def __init__(self) -> None:
        self.arrived = 0
        self.outcome = ""
        """Empty while threads are arriving, and then "passed", "reset" or "broken"."""


class Barrier(NumberedObject):
    """Makes `parties` threads wait for each other. The last to arrive calls `action` and lets all of them go on.

    Once a round is complete, each of its threads passes, even if the barrier breaks before the thread runs again.
    """

    __module__ = "threading"

    def __init__(self, parties: int, action: Callable[[], object] | None = None, timeout: float | None = None) -> None:
        if parties < 1:
            raise ValueError("parties must be > 0")
        super().__init__()
        self._parties = parties
        self._action = action
        self._timeout = timeout
        self._cond = Condition(Lock._without_stalls())
        self._cond.waits_for = "waits at a Barrier"
        self._round = _Round()

    def wait(self, timeout: float | None = None) -> int:
        """Waits for the other parties.

        Returns how many threads of this round arrived earlier, so that each thread gets its own number.

        Raises:
            BrokenBarrierError: the barrier is broken, or it breaks or is reset while this thread waits. It breaks if a
                thread has waited for `timeout` seconds (the barrier's own timeout by default).
        """
        if timeout is None:
            timeout = self._timeout
        with self._cond:
            if self._round.outcome:
                raise BrokenBarrierError
            here = self._round
            index = here.arrived
            here.arrived += 1
            if here.arrived == self._parties:
                if self._action is not None:
                    try:
                        self._action()
                    except BaseException:
                        self._finish("broken")
                        raise
                self._finish("passed")
            elif not self._cond.wait_for(lambda: here.outcome, timeout):
                self._finish("broken")
            if here.outcome != "passed":
                raise BrokenBarrierError
            return index

    def reset(self) -> None:
        """Makes the barrier empty and repairs it. Waiting threads get `BrokenBarrierError`."""
        with self._cond:
            if self._round.arrived or self._round.outcome:
                self._finish("reset")

    def abort(self) -> None:
        """Breaks the barrier. Until it is reset, all threads that wait at it get `BrokenBarrierError`."""
        with self._cond:
            self._finish("broken")

    def _finish(self, outcome: str) -> None:
        self._round.outcome = self._round.outcome or outcome
        if outcome != "broken":
            self._round = _Round()
        self._cond.notify_all()

    @property
    def parties(self) -> int:
        return self._parties

    @property
    def n_waiting(self) -> int:
        return 0 if self._round.outcome else self._round.arrived

    @property
    def broken(self) -> bool:
        return self._round.outcome == "broken"

    def __repr__(self) -> str:
        if self.broken:
            return f"<{self._lab_title()}: broken>"
        return f"<{self._lab_title()}: waiters={self.n_waiting}/{self._parties}>"
