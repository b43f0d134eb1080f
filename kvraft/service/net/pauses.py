"""Measures for how long the event loop is held up."""

from __future__ import annotations

import asyncio
from collections import deque

TICK_SECONDS = 0.02
"""The interval of the timer whose lateness is measured. A pause may be underestimated by up to this much."""

WINDOW_SECONDS = 60.0


class Pauses:
    """Remembers the longest pause of the last minute, while `run` runs."""

    def __init__(self) -> None:
        # Pauses as (end time, length). Invariant: each is later and shorter than the one before.
        self._pauses: deque[tuple[float, float]] = deque()

    @property
    def longest(self) -> float:
        return self._pauses[0][1] if self._pauses else 0.0

    async def run(self) -> None:
        clock, pauses = asyncio.get_running_loop().time, self._pauses
        while True:
            due = clock() + TICK_SECONDS
            await asyncio.sleep(TICK_SECONDS)
            now = clock()
            late = max(now - due, 0.0)
            while pauses and pauses[-1][1] <= late:
                pauses.pop()
            pauses.append((now, late))
            while pauses[0][0] < now - WINDOW_SECONDS:
                pauses.popleft()
