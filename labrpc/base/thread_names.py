"""Names the threads in which a test calls a server, on virtual and real hosts alike."""

from __future__ import annotations

__all__ = ["CALL", "called_method"]

CALL = "test calls "
"""The name prefix of these threads. The method's name follows it.

Never reword it: courses have older copies of tests/labs/test_3b_rsm.py, which decide points by these words.
"""


def called_method(thread: str) -> str | None:
    """Returns the method that a test calls in the thread with this name, or None for any other thread."""
    return thread.removeprefix(CALL) if thread.startswith(CALL) else None
