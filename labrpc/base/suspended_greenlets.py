"""Keeps suspended greenlets from crashing Python, whose garbage collector and debuggers do not know about them."""

from __future__ import annotations

import sys

UNFINISHED: set[object] = set()
"""The owners of suspended greenlets, which this set keeps alive.

Python's collector frees a suspended greenlet in a reference cycle. It clears the greenlet's objects and then resumes
the greenlet to end it, which may crash the process. Preventing this has a price: a run that is never closed stays in
memory.
"""


def instrument_running_code() -> None:
    """Makes the functions that are running now, and all that are called later, report their events to a debugger.

    When a debugger starts to trace, Python does this by itself, but it misses the functions in suspended greenlets.
    """
    sys.monitoring.restart_events()


# Python crashes if it is tracing, and an exception passes through a function that has never been instrumented. Ending a
# host raises an exception in each of its suspended greenlets, so every function is instrumented from the start.
instrument_running_code()
