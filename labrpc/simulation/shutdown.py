"""Lets a test check that all threads of a server return after the server was shut down."""

from __future__ import annotations

from collections import Counter

from labrpc.base.code_rules import ENDS_AFTER_KILL
from labrpc.base.thread_names import called_method, shown_name
from labrpc.errors import CodeFault
from labrpc.simulation.event_loop import EventLoop

__all__ = ["SHUTDOWN_NS", "Shutdown"]

SHUTDOWN_NS = 11_000_000_000
"""How long a server that was shut down keeps running, so that everything in it can return."""


class Shutdown:
    """A handle for a server that was shut down. Its threads have `SHUTDOWN_NS` to return."""

    def __init__(self, coordinator: EventLoop, name: str, due: int, event: int = 0) -> None:
        self.name = name
        self._events = [event] if event else []
        self._coordinator = coordinator
        self._due = due
        self._threads: list[str] | None = None
        self._detail = ""

    def finish(self, threads: list[str], detail: str) -> None:
        self._threads, self._detail = threads, detail

    def remaining_threads(self) -> list[str]:
        """Waits until `SHUTDOWN_NS` have passed since the shutdown. Returns the names of the threads still running."""
        while self._threads is None:
            self._coordinator.sleep_ns(max(1, self._due - self._coordinator.now))
        return self._threads

    def remaining_calls(self) -> list[str | None]:
        """Returns, for each of the `remaining_threads`, the method that the test has called in it, or else None."""
        return [called_method(thread) for thread in self.remaining_threads()]

    def assert_all_returned(self) -> None:
        """Waits like `remaining_threads`, and fails the test if any thread of the server is still running.

        Raises:
            CodeFault: a thread is still running. The error names each such thread and shows where it is.
        """
        threads = self.remaining_threads()
        if threads:
            seconds = SHUTDOWN_NS // 1_000_000_000
            counts = Counter(map(shown_name, threads))
            names = (name if count == 1 else f"{name} ({count} times)" for name, count in counts.items())
            number = "1 thread" if len(threads) == 1 else f"{len(threads)} threads"
            text = f"server {self.name} still runs {number} {seconds} s after kill(): {', '.join(names)}"
            verdict = ENDS_AFTER_KILL.broken(text, self.name, events=self._events)
            raise verdict.error(CodeFault, self._detail, is_overdue=True)
