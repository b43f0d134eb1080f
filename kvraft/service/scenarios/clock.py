"""A clock that can run fast or slow, and jump. It replaces `time.monotonic` and `time.time` in a process.

Everything in a node reads the time from `time.monotonic`: the code in raft/, the node and its event loop. It is enough,
then, to replace that function for the whole process and to scale the event loop's sleeps. The clocks of gRPC and the
kernel are not affected.
"""

from __future__ import annotations

import asyncio
import selectors
import time
from typing import Any

_monotonic = time.monotonic
_wall = time.time


class SkewedClock:
    """A clock that follows the real one until `run_at` or `jump` changes it.

    Any thread may read the clock, but only one thread may change it.
    """

    def __init__(self) -> None:
        # (since, base, rate): the time is base + (now - since) * rate. One tuple, so that updates are atomic.
        self._line = (_monotonic(), _monotonic(), 1.0)
        self._wall_offset = 0.0

    @property
    def rate(self) -> float:
        """The number of this clock's seconds that pass in one real second."""
        return self._line[2]

    def monotonic(self) -> float:
        """Replaces `time.monotonic`. It never goes back."""
        since, base, rate = self._line
        return base + (_monotonic() - since) * rate

    def monotonic_ns(self) -> int:
        return int(self.monotonic() * 1e9)

    def wall(self) -> float:
        """Replaces `time.time`."""
        return _wall() + self._wall_offset

    def run_at(self, rate: float) -> None:
        """Makes the clock run at `rate` from now on. Raises ValueError unless `rate` is positive and finite."""
        if not 0 < rate < float("inf"):
            raise ValueError(f"a clock's rate must be more than 0, not {rate!r}")
        self._line = (_monotonic(), self.monotonic(), rate)

    def jump(self, seconds: float) -> None:
        """Moves the clock ahead by `seconds`. A negative jump affects only `time.time`, not the monotonic clock."""
        self._wall_offset += seconds
        if seconds > 0:
            self._line = (_monotonic(), self.monotonic() + seconds, self.rate)

    def install(self) -> None:
        """Patches the module `time` to use this clock for the rest of the process's life."""
        time.monotonic = self.monotonic
        time.monotonic_ns = self.monotonic_ns
        time.time = self.wall

    def new_event_loop(self) -> asyncio.AbstractEventLoop:
        """Returns an event loop whose timers follow this clock."""
        return asyncio.SelectorEventLoop(_Selector(self))


class _Selector(selectors.DefaultSelector):
    """A selector that measures `timeout` on the skewed clock instead of in real time."""

    def __init__(self, clock: SkewedClock) -> None:
        super().__init__()
        self._clock = clock

    def select(self, timeout: float | None = None) -> Any:
        return super().select(timeout if timeout is None else timeout / self._clock.rate)
