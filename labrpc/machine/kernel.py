"""What the standard library may ask of a virtual host: the system calls of the simulation.

    threading, queue, time, … --Kernel--> Host: green threads, virtual clock, output, diagnosis

Only `park`, `yield_now`, `slow_step`, `at_variable`, `may_stall`, `may_hold` and `may_hold_at_start` let another thread
run. Any other call returns before any other thread does anything, so code that makes no such call is atomic.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Protocol, cast

from labrpc.base import context
from labrpc.base.random_streams import Streams
from labrpc.machine.green_thread import GreenThread
from labrpc.machine.host_interface import CodeHost
from labrpc.machine.observer import Observer
from labrpc.machine.thread_makers import Makers
from labrpc.wire.frames import Effect


class Kernel(CodeHost, Protocol):
    """The interface of a virtual host for the code that runs on it. `labrpc.virtual.host.Host` implements it."""

    # -------------------------------------------------------------- threads

    current: GreenThread | None
    """The running thread. None between threads, for example in a `__del__` that garbage collection calls."""
    threads: dict[int, GreenThread]
    """The threads that are alive, by number, in the order of their start."""
    observer: Observer | None
    """The host's observer, if any. It must be notified whenever threads synchronize."""
    stopped: bool
    """Whether a debugger's prompt is open: then no thread can wait."""

    def spawn(self, name: str, function: Callable[..., object], *args: Any) -> GreenThread:
        """Starts a thread that runs `function(*args)`."""

    def park(self, deadline: int | None, waits_for: Any) -> bool:
        """Blocks the running thread. Returns True after `unpark`, or False at virtual time `deadline` (in ns).

        Args:
            waits_for: a lock, or a phrase such as "sleeps", for reports.
        """

    def synchronize(self, channel: object) -> None:
        """See `HostBase.synchronize`."""

    def unpark(self, thread: GreenThread) -> None:
        """Makes `thread` ready to run if it is parked."""

    def yield_now(self) -> None:
        """Lets the other ready threads run first."""

    def on_zero_wait(self, function: str, seconds: float) -> None:
        """Called when a sleep or a timed wait is about to return at once, because `seconds` is 0 or less."""

    left: int
    """How many preemption points remain until the next stall or the end of the quantum.

    Each preemption point decrements this, and calls `slow_step` if the result is negative.
    """

    def slow_step(self) -> None:
        """Handles whatever is due at a preemption point: a stall, the end of the quantum, or the end of the host."""

    def at_variable(self, is_guarded: bool) -> None:
        """May stall the running thread, which is about to use a shared closure variable or global variable."""

    stalls_at_locks: bool
    """Whether `may_stall` must be called before a lock is taken and after a thread is started."""

    def may_stall(self) -> None:
        """May stall the running thread, which is about to take a lock or has just started a thread."""

    is_holding: bool
    """Whether `may_hold` must be called after a lock is released, and `may_hold_at_start` in a new thread."""

    def may_hold(self) -> None:
        """May hold the running thread, which has just released a lock."""

    def may_hold_at_start(self, makers: Makers) -> None:
        """May hold the running thread, which is about to begin. `makers` are the lines that have made it."""

    long_wait_sites: set[str]
    """The lines of the code under test at which a long wait for a lock has been reported."""

    # -------------------------------------------------------------- time

    late_steps: int
    """How often the host has run much later than it asked to, because the test had paused it."""

    def clock(self) -> int:
        """Returns the virtual time in ns."""

    def monotonic_ns(self) -> int:
        """Returns the host's own monotonic clock in ns, which may be skewed and may drift."""

    def deadline(self, seconds: float) -> int:
        """Returns the virtual time, in ns, at which the host's own clock will have advanced by `seconds`."""

    def charge(self, steps: int) -> None:
        """Charges the running thread the CPU time of `steps` preemption points. For work that has no such points."""

    untimed_depth: int
    """It is positive between `begin_untimed` and `end_untimed`."""

    def begin_untimed(self) -> None:
        """Stops the clock and preemption for the running thread, until it calls `end_untimed` or waits."""

    def end_untimed(self) -> None: ...

    # -------------------------------------------------------------- randomness, numbers and effects

    streams: Streams
    is_project: bool
    """Whether the code is a user's own project, not a solution of the lab. A long wait for a lock is then a warning."""
    lock_count: int
    """How many numbered objects (locks, events, …) exist so far. The next one gets the next number."""

    def emit(self, effect: Effect) -> None:
        """Sends `effect` to the coordinator."""

    # -------------------------------------------------------------- diagnosis

    def report(self, kind: str, text: str, site: str = "", detail: str = "", **facts: Any) -> None:
        """Sends a diagnosis of the code under test to the supervisor."""

    def warn(self, kind: str, text: Callable[[], str], site: str = "") -> None:
        """Reports `text()` once for each line of the code under test that causes it."""


def current_host() -> Kernel:
    """Returns the virtual host whose code is running.

    Raises:
        RuntimeError: the caller runs on no host.
    """
    return cast(Kernel, context.require("this function"))
