"""Names a thread that seems to spin, long before the verdict on it. The note is no part of the run or its journal.

A spinning thread fails its run after a second of virtual CPU time, which takes several seconds to simulate.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable

from labrpc.base.thread_names import thread_title
from labrpc.wire import frames

_AGAIN_AFTER_S = 60.0

busy_listeners: list[Callable[[str], None]] = []
"""Each is called with a sentence about the thread, on the thread that drives the run."""


def announce_busy(busy: frames.Busy) -> None:
    activity = f"keeps calling {busy.zero_call}" if busy.zero_call else "is"
    title = thread_title(busy.thread)
    for listener in busy_listeners:
        listener(f"{title} has run for a long time without waiting, and {activity} at {busy.site}")


class BusyNotes:
    """A listener that passes a note to `say`, at most once a minute."""

    def __init__(self, say: Callable[[str], None]) -> None:
        self._say, self._said_at = say, -math.inf

    def __call__(self, sentence: str) -> None:
        if time.monotonic() - self._said_at > _AGAIN_AFTER_S:
            self._said_at = time.monotonic()
            self._say(f"note: {sentence}; if that is a loop, press Ctrl-C and make it wait for longer than 0 s")
