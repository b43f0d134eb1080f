"""Logical clocks that track which work of other threads happens before a thread's next step.

An epoch is the work of one thread between two releases (of a lock, for example). An epoch is numbered when it ends,
and a clock is a bit set of these numbers. Deviation: FastTrack's vector clocks have an entry for each thread, which
would be too many here, because each RPC runs on a new thread.

Clocks have a bounded size: once `window` further epochs have ended, an epoch may count as known to all threads.
"""

from __future__ import annotations

from typing import Any

OPEN = 1 << 29
"""The position of an epoch that has not ended. No clock has this bit."""


class Epoch:
    """The work of one thread between two releases.

    Attributes:
        position: the epoch's number. Its bit in a clock is `position - Clock.base`.
        label: the number that reports show for the epoch; 0 until a report needs it.
    """

    position = OPEN
    label = 0


class Clock:
    """A set of epochs. It contains all epochs below position `base`. Bit n of `bits` stands for epoch `base + n`."""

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
    """A thread's clock, with its current epoch, the locks that it holds, and the site of its latest `return`.

    `token` identifies the innermost lock that the thread holds, or the thread itself if it holds none. Two accesses
    with the same token are therefore always ordered.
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
        """Ends the current epoch of `thread`, and merges the thread's clock into `channel`."""
        self._count = thread.epoch.position = position = self._count + 1
        if position - thread.base >= 2 * self._window:
            base = position - position % self._window - self._window
            thread.base, thread.bits = base, thread.bits >> base - thread.base
        thread.bits |= 1 << position - thread.base
        thread.epoch = Epoch()
        channel.learn(thread)
