"""Holds threads just before a critical section, until the test has changed what they read in the previous one.

    set --> the first thread to take a lock at a new place is held --> the test deposes the server --> release

Each setting catches one place that no earlier one has caught, so repeating a script tries all its places in turn.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable

from labrpc.base.thread_names import CALL
from labrpc.virtual.green_thread import STALLED, GreenThread

__all__ = ["HeldThreads"]

_TOGETHER_NS = 5_000_000
"""Threads that reach the place this soon after the first are held too, such as those that send to the other peers."""


class HeldThreads:
    """The threads that are held on one host. `longest_ns` limits their wait, and is 0 unless threads are to be held."""

    def __init__(self) -> None:
        self.longest_ns = 0
        self._tried: set[Hashable] = set()
        self._place: Hashable = None
        self._since = 0
        self._held: list[GreenThread] = []

    def set(self, longest_ns: int, wake: Callable[[GreenThread], None]) -> None:
        """Releases the held threads. Unless `longest_ns` is 0, the threads at the next new place will be held."""
        for thread in self._held:
            if thread.waits_for == STALLED:
                wake(thread)
        self.longest_ns, self._held = longest_ns, []

    def holds(self, thread: GreenThread, place: Hashable, now: int) -> bool:
        """Decides whether to hold `thread`, which is about to take a lock at `place`."""
        if thread.locks_held or thread.name.startswith(CALL):  # the server or the test could not go on
            return False
        if not self._held and place not in self._tried:
            self._tried.add(place)
            self._place, self._since = place, now
        elif not self._held or place != self._place or now > self._since + _TOGETHER_NS:
            return False
        self._held.append(thread)
        return True
