"""Holds threads at the edge of a critical section, until the test has changed what they read under a lock.

    set --> the first thread to take or release a lock at a new place is held --> the test changes the state --> release

Each setting catches one place that no earlier one has caught, so repeating a script tries all its places in turn.
Threads that reach the place together are held together, unless the setting is for a single thread. A single thread may
also be held before its first statement, because it may read a field without taking a lock.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence

from labrpc.base.thread_names import CALL
from labrpc.machine.green_thread import STALLED, GreenThread

STALL_TAG = "stall"
"""The tag of the annotations on stalled threads. That of a held thread lasts until the thread continues."""

HELD_CALL_TAG = "held call"
"""The tag of the annotation on a call that returns its reply after the test has held it; see `Rpcs.hold_caller`."""

SINGLE_THREAD = 1
"""The `choice` of a "hold" fault that holds only the first thread at a place, so that the others overtake it."""

_TOGETHER_NS = 5_000_000
"""Threads that reach the place this soon after the first are held too, such as those that send to the other peers."""


class HeldThreads:
    """The threads that are held on one host. `longest_ns` limits their wait, and is 0 unless threads are to be held."""

    def __init__(self) -> None:
        self.longest_ns = 0
        self.is_single = False
        self._package = ""
        self._tried: set[Hashable] = set()
        self._place: Hashable = None
        self._since = 0
        self._held: list[GreenThread] = []
        self.annotation_by_thread: dict[GreenThread, int] = {}

    def set(self, longest_ns: int, package: str, wake: Callable[[GreenThread], None], *, is_single: bool) -> None:
        """Releases the held threads. Unless `longest_ns` is 0, the threads at the next new place will be held.

        Args:
            package: if given, only threads that run code of this package are held, including the test's calls.
            is_single: whether only the first thread at that place is held.
        """
        for thread in self._held:
            if thread.waits_for == STALLED:
                wake(thread)
        self.longest_ns, self._package, self._held = longest_ns, package, []
        self.is_single = is_single

    def holds(self, thread: GreenThread, stack: Sequence[str], place: Hashable, now: int) -> bool:
        """Decides whether to hold `thread` at `place`. `stack` has the file:line of each of its frames."""
        if not self._may_hold(thread, stack):
            return False
        if not self._held and place not in self._tried:
            self._tried.add(place)
            self._place, self._since = place, now
        elif not self._joins(place, now):
            return False
        self._held.append(thread)
        return True

    def _may_hold(self, thread: GreenThread, stack: Sequence[str]) -> bool:
        """Whether the rest of the server, and the test, can continue while `thread` is held."""
        if thread.locks_held:  # the other threads would wait for its locks
            return False
        if self._package:
            return any(site.startswith(f"{self._package}/") for site in stack)
        if thread.runs_loop:  # all tasks of its event loop would stop with it
            return False
        return not thread.name.startswith(CALL)  # the test would wait for its call to return

    def _joins(self, place: Hashable, now: int) -> bool:
        """Whether a thread at `place` waits with those that are held already."""
        if self.is_single or not self._held or place != self._place:
            return False
        # A service may start a thread for each request. If a later one went ahead, it would repair the damage.
        return bool(self._package) or now <= self._since + _TOGETHER_NS
