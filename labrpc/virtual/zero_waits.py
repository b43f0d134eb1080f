"""Finds the sleeps and timed waits that return at once in a loop, because their time is not above zero.

The author of such a loop believes that it waits, so the verdict on its thread must show the time that was passed.
"""

from __future__ import annotations

from dataclasses import dataclass

from labrpc.machine import diagnosis
from labrpc.machine.green_thread import GreenThread
from labrpc.machine.kernel import Kernel

_SAMPLE_STEPS = 1_000
"""A thread's calls are sampled this many preemption points apart, because finding a call's line takes time."""


@dataclass(frozen=True)
class ZeroWait:
    """A sampled call that has returned at once.

    Attributes:
        call: the function and its time, such as "sleep(0)".
        parks, cpu_steps: those of the calling thread at that moment.
        is_repeated: whether the previous sample had the same `site`, and the thread has not blocked in between.
    """

    call: str
    site: str
    parks: int
    cpu_steps: int
    is_repeated: bool


class ZeroWaits:
    """Samples the calls of one host's busy threads."""

    def __init__(self) -> None:
        self._latest_by_thread: dict[GreenThread, ZeroWait] = {}

    def record(self, host: Kernel, function: str, seconds: float) -> None:
        """Notes that the running thread has passed `seconds`, which is 0 or less, to `function`."""
        thread = host.current
        if thread is None or thread.cpu_steps < _SAMPLE_STEPS:
            return
        previous = self._since_blocking(thread)
        if previous is not None and thread.cpu_steps < previous.cpu_steps + _SAMPLE_STEPS:
            return
        site = diagnosis.where(host, thread)
        is_repeated = previous is not None and previous.site == site
        call = f"{function}({float(seconds):.3g})"
        self._latest_by_thread[thread] = ZeroWait(call, site, thread.parks, thread.cpu_steps, is_repeated)

    def in_the_loop_of(self, thread: GreenThread) -> ZeroWait | None:
        """Returns the call that the busy `thread` keeps making, or None if it has been busy with other code."""
        latest = self._since_blocking(thread)
        if latest is None or not latest.is_repeated or latest.cpu_steps < thread.cpu_steps / 2:
            return None
        return latest

    def _since_blocking(self, thread: GreenThread) -> ZeroWait | None:
        latest = self._latest_by_thread.get(thread)
        return latest if latest is not None and latest.parks == thread.parks else None
