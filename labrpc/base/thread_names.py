"""Names the threads that the lab runs on virtual and real hosts, and says what a report calls them."""

from __future__ import annotations

CALL = "test calls "
"""The name prefix of the threads in which a test calls a server. The method's name follows it.

tests/labs/test_3b_rsm.py decides points by these words.
"""


def called_method(thread: str) -> str | None:
    """Returns the method that a test calls in the thread with this name, or None for any other thread."""
    return thread.removeprefix(CALL) if thread.startswith(CALL) else None


def is_of_the_lab(thread: str) -> bool:
    """Whether the lab has started and named this thread, so that its name means nothing to the author of the code."""
    return thread.startswith((CALL, "lab "))


def shown_name(thread: str) -> str:
    """Returns the name of a thread of the code under test, or else says what the lab's thread is for."""
    if method := called_method(thread):
        return f"the test's call of {method}()"
    if thread == "lab apply":
        return "the test's service"
    return "the simulator" if is_of_the_lab(thread) else thread


def thread_title(thread: str) -> str:
    """Names a thread as the subject of a sentence, as in "thread applier" or "the test's call of start()"."""
    return shown_name(thread) if is_of_the_lab(thread) else f"thread {thread}"
