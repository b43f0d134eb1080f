"""The future of a save on the real clock, where real threads wait for it."""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Any


class ThreadedSave:
    """A thread-safe `labrpc.storage.persister.SaveFuture`. The disk calls `finish` when the save is durable."""

    def __init__(self) -> None:
        self._mu = threading.Lock()
        self._done = threading.Event()
        self._callbacks: list[Callable[[Any], object]] = []

    def done(self) -> bool:
        return self._done.is_set()

    def result(self, timeout: float | None = None) -> None:
        if not self._wait(timeout):
            raise TimeoutError(f"the save did not complete within {timeout} s")

    def _wait(self, timeout: float | None) -> bool:
        return self._done.wait(timeout)

    def add_done_callback(self, callback: Callable[[Any], object]) -> None:
        with self._mu:
            if not self._done.is_set():
                self._callbacks.append(callback)
                return
        callback(self)

    def finish(self) -> None:
        """Marks the save as durable: wakes the threads that wait for it, and runs the callbacks on this thread."""
        self.let_go()
        for callback in self._callbacks:
            callback(self)

    def let_go(self) -> None:
        """Marks the save as done and wakes the threads that wait for it, without running the callbacks."""
        with self._mu:
            self._done.set()
