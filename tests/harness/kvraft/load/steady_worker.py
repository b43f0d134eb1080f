"""Runs a worker of the load generator on a clock that advances only while its event loop waits.

Computing takes no time and no timer fires late, however busy the machine is. The worker's times cannot be compared with
those of another worker. Its CPU time follows the same clock, as if it were always computing.
"""

from __future__ import annotations

import asyncio
import selectors
import time
from time import monotonic
from typing import Any

from kvraft.load import worker
from kvraft.service.process.event_loop import run


class _Clock(selectors.DefaultSelector):
    now = monotonic()

    def select(self, timeout: float | None = None) -> Any:
        began = monotonic()
        events = super().select(timeout)
        if timeout:
            self.now += min(monotonic() - began, timeout)
        self.now += 1e-6  # so that rounding never leaves the clock just before a timer that has fired
        return events


if __name__ == "__main__":
    clock = _Clock()
    time.monotonic = time.process_time = lambda: clock.now
    run(worker._work(), loop_factory=lambda: asyncio.SelectorEventLoop(clock))
