"""Warns the user about a run that takes very long and may never end."""

from __future__ import annotations

import threading
from collections.abc import Callable

__all__ = ["LongRuns"]

LONG_S = 30.0
"""The real seconds after which a run counts as long. Graded tests take only a few seconds."""


class LongRuns:
    """Prints one warning for each run that is still going after `LONG_S` seconds.

    Args:
        say: prints a line. It is called on another thread.
        hint: advice that is appended to the warning.
    """

    def __init__(self, say: Callable[[str], None], hint: str) -> None:
        self._say, self._hint = say, hint
        self._timers: dict[str, threading.Timer] = {}

    def began(self, run: str, test: str) -> None:
        """Starts the timer of the run called `run`. The warning names `test`."""
        line = f"{test} is still running after {LONG_S:g} s; {self._hint}"
        self._timers[run] = timer = threading.Timer(LONG_S, self._say, [line])
        timer.daemon = True
        timer.start()

    def ended(self, run: str) -> None:
        timer = self._timers.pop(run, None)
        if timer is not None:
            timer.cancel()

    def close(self) -> None:
        for run in list(self._timers):
            self.ended(run)
