"""Restarts the timer of pytest-timeout for each run of a lab test, so that every run gets the full timeout.

On its own, pytest-timeout sets one timer for the whole test, and cancels it at the first failure. The lab repeats a run
after it has failed, so these repetitions would have no limit.
"""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Iterator

import pytest

from tester.engine.interrupts import limit_wall_time
from tester.plugin.pytest_internals import timeout_of, uncaptured_stderr


class WallLimit:
    def __init__(self, item: pytest.Item) -> None:
        self._item = item
        self._lift: Callable[[], None] | None = None

    def start(self, seconds: float) -> bool:
        """Starts or restarts the timer. Does nothing and returns False off the main thread, since it needs signals."""
        if threading.current_thread() is not threading.main_thread():
            return False
        self.cancel()
        self._lift = limit_wall_time(seconds, stderr=uncaptured_stderr(self._item.config))
        return True

    def cancel(self) -> bool:
        """Stops the timer. Returns whether there was one."""
        lift, self._lift = self._lift, None
        if lift is not None:
            lift()
        return lift is not None

    @contextlib.contextmanager
    def renewed(self) -> Iterator[None]:
        """Restarts the timer, so that the run in this block gets the test's full timeout."""
        if (seconds := timeout_of(self._item)) > 0:
            self.start(seconds)
        try:
            yield
        finally:
            self.cancel()
