"""pytest-timeout's limit on a lab test. Each run has the whole limit, also a retry or a repetition for a report.

pytest-timeout sets one timer for a test, and cancels it at the first failure, which is when repetitions begin.
"""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Iterator

import pytest

from tester.engine.interrupts import limit_wall_time
from tester.plugin.pytest_internals import uncaptured_stderr

__all__ = ["WallLimit"]


class WallLimit:
    """The limit of one test. `seconds` is for a run with its fixtures; 0 is no limit."""

    def __init__(self, config: pytest.Config) -> None:
        self.seconds = 0.0
        self._config = config
        self._lift: Callable[[], None] | None = None

    def start(self, seconds: float) -> bool:
        """Replaces the timer. Returns False outside the main thread, which alone gets signals."""
        if threading.current_thread() is not threading.main_thread():
            return False
        self.cancel()
        self._lift = limit_wall_time(seconds, stderr=uncaptured_stderr(self._config))
        return True

    def cancel(self) -> bool:
        """Returns whether there was a timer."""
        lift, self._lift = self._lift, None
        if lift is not None:
            lift()
        return lift is not None

    @contextlib.contextmanager
    def renewed(self) -> Iterator[None]:
        """Limits the run in this block."""
        if self.seconds > 0:
            self.start(self.seconds)
        try:
            yield
        finally:
            self.cancel()
