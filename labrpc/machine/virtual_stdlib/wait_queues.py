"""The building blocks of locks, events and queues on a host: deadlines and queues of waiting threads.

The code in this package has no preemption points. So each of its functions is atomic for the code under test: a thread
lets others run only where it parks.

All hosts share this code. Each object remembers the host on which it was made.
"""

from __future__ import annotations

from collections import deque
from typing import Any

from labrpc.machine.green_thread import GreenThread
from labrpc.machine.kernel import Kernel, current_host

TIMEOUT_MAX = 9223372036.0
"""The longest timeout in seconds, as in CPython on Linux."""

TIMER_SLACK_NS = 50_000
"""The shortest timed wait, which is Linux's default timer slack. It lets time advance in a loop of tiny sleeps."""

_WELL_ABOVE_SLACK_S = 4 * TIMER_SLACK_NS / 1e9
"""A wait of this length needs no check against `TIMER_SLACK_NS`, even if the host's clock runs twice as fast."""

POLL_STEPS = 5
"""The CPU time, in preemption points, of a wait with timeout 0.

Time must pass in a library loop that polls, although library code has no preemption points.
"""


class HostObject:
    """An object that belongs to the host on which it was made.

    Server code may subclass threads, queues and events. So our own attributes begin with `_lab_`, which leaves names
    like `_host` or `_stopped` free for the subclass.
    """

    __slots__ = ("__weakref__", "_lab_host")

    def __init__(self) -> None:
        self._lab_host: Kernel = current_host()

    def __reduce__(self) -> Any:
        raise TypeError(f"cannot pickle or copy {type(self).__name__!r} object")


class NumberedObject(HostObject):
    """An object that is identified by a number, since its address would differ from run to run."""

    __slots__ = ("number",)

    def __init__(self) -> None:
        super().__init__()
        self._lab_host.lock_count += 1
        self.number = self._lab_host.lock_count

    def _lab_title(self) -> str:
        """Returns the start of the object's `repr`, such as `threading.Event at server-1/7`."""
        return f"{self._lab_kind()} at {self._lab_host.name}/{self.number}"

    def _lab_kind(self) -> str:
        return f"{type(self).__module__}.{type(self).__qualname__}"


class Waiter:
    """An entry in a queue of threads that wait to be notified. `thread` is None once the thread has stopped waiting."""

    __slots__ = ("notified", "thread")

    def __init__(self, thread: GreenThread | None) -> None:
        self.thread = thread
        self.notified = False


def deadline_after(host: Kernel, seconds: float) -> int:
    """Returns the virtual time, in ns, at which a wait of `seconds` on the host's own clock ends.

    It is at least `TIMER_SLACK_NS` from now.

    Raises:
        OverflowError: `seconds` exceeds `TIMEOUT_MAX`.
        ValueError: `seconds` is NaN.
    """
    if seconds > TIMEOUT_MAX:
        raise OverflowError("timeout value is too large")
    if seconds > _WELL_ABOVE_SLACK_S:
        return host.deadline(seconds)
    return max(host.deadline(seconds), host.clock() + TIMER_SLACK_NS)


def wait_in(host: Kernel, waiters: deque[Waiter], timeout: float | None, waits_for: str) -> bool:
    """Parks the running thread at the end of `waiters` until it is notified or `timeout` seconds are over.

    Returns whether it was notified.
    """
    deadline = None
    if timeout is not None:
        if timeout <= 0:
            host.charge(POLL_STEPS)
            return False
        deadline = deadline_after(host, timeout)
    waiter = Waiter(host.current)
    waiters.append(waiter)
    while not waiter.notified:
        if not host.park(deadline, waits_for) and not waiter.notified:
            waiters.remove(waiter)
            return False
    return True


def notify(host: Kernel, waiters: deque[Waiter], n: int) -> None:
    """Notifies the first `n` of `waiters`, or all if there are fewer."""
    while waiters and n > 0:
        waiter = waiters.popleft()
        waiter.notified = True
        if waiter.thread is not None:
            host.unpark(waiter.thread)
        n -= 1
