"""Warns the user about a run that takes very long and may never end."""

from __future__ import annotations

import threading
from collections.abc import Callable

__all__ = ["LongRuns"]

LONG_S = 30.0
"""Graded tests take a few seconds."""


class LongRuns:
    """Says once of each run that it is still on after `LONG_S` seconds.

    Args:
        say: shows a line. It is called on another thread.
        hint: what to do about it.
    """

    def __init__(self, say: Callable[[str], None], hint: str) -> None:
        self._say, self._hint = say, hint
        self._timers: dict[str, threading.Timer] = {}

    def began(self, run: str, test: str) -> None:
        """The run of this name has begun; it is one of `test`."""
        line = f"{test} is still running after {LONG_S:g} s; {self._hint}"
        self._timers[run] = timer = threading.Timer(LONG_S, self._say, [line])
        timer.daemon = True
        timer.start()

    def ended(self, run: str) -> None:
        """The run has ended."""
        timer = self._timers.pop(run, None)
        if timer is not None:
            timer.cancel()

    def close(self) -> None:
        """Nothing is said from now on."""
        for run in list(self._timers):
            self.ended(run)
