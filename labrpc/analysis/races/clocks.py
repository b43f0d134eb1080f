"""Which epochs of other threads happen before a thread's next step.

An epoch is what a thread does between two releases. It gets its number when it ends, and a clock has one bit for each
number. Deviation: FastTrack's vector clocks have an entry for each thread, and here each RPC is a new thread.

Epochs that have ended more than `window` releases ago may count as known to all. So clocks do not grow with the run.
"""

from __future__ import annotations

from typing import Any

__all__ = ["OPEN", "Clock", "Clocks", "Epoch", "ThreadClock"]

OPEN = 1 << 29
"""The position of an epoch that has not ended. No clock has this bit."""


class Epoch:
    """Attributes:
    position: its bit in a clock, plus `Clock.base`.
    label: a number for reports; 0 until one is needed.
    """

    position = OPEN
    label = 0


class Clock:
    """Knows the epochs before position `base`, and `base + n` for each bit n in `bits`."""

    __slots__ = ("base", "bits")

    def __init__(self) -> None:
        self.base = self.bits = 0

    def learn(self, other: Clock) -> None:
        ahead = other.base - self.base
        if not ahead:
            self.bits |= other.bits
        elif ahead > 0:
            self.base, self.bits = other.base, self.bits >> ahead | other.bits
        else:
            self.bits |= other.bits >> -ahead


class ThreadClock(Clock):
    """A thread's clock, with its open epoch, the locks that it holds, and the site of its latest `return`.

    Accesses with one `token` are ordered: it stands for the latest lock that the thread holds, or else for the thread.
    """

    __slots__ = ("epoch", "locks", "own_token", "site", "token")

    def __init__(self) -> None:
        self.base = self.bits = 0
        self.epoch = Epoch()
        self.locks: tuple[object, ...] = ()
        self.site: Any = None
        self.token = self.own_token = object()

    def knows(self, epoch: Epoch) -> bool:
        bit = epoch.position - self.base
        return epoch is self.epoch or bit < 0 or self.bits >> bit & 1 == 1


class Clocks:
    """Numbers the epochs of one host."""

    def __init__(self, window: int = 2048) -> None:
        self._window = window
        self._count = 0

    def release(self, thread: ThreadClock, channel: Clock) -> None:
        """Ends the epoch of `thread`, and passes all that it knows to `channel`."""
        self._count = thread.epoch.position = position = self._count + 1
        if position - thread.base >= 2 * self._window:
            base = position - position % self._window - self._window
            thread.base, thread.bits = base, thread.bits >> base - thread.base
        thread.bits |= 1 << position - thread.base
        thread.epoch = Epoch()
        channel.learn(thread)
