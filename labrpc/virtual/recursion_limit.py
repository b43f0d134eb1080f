"""Gives the threads of a host the same recursion limit in every process.

A green thread inherits the stack depth of the code that starts it, which differs between pytest's process and a child
process. The limit is set relative to that depth, so the same recursion fails at the same call in both.
"""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Iterator

from labrpc.base.python_internals import recursion_depth

ALLOWANCE = 1000
"""How many calls a thread of a host may nest. This is Python's own default limit."""


def allow(levels_above: int) -> int:
    """Sets the recursion limit for the threads of hosts, and returns the previous limit.

    The threads start `levels_above` stack frames deeper than the caller. From there they may nest `ALLOWANCE` calls.
    """
    before = sys.getrecursionlimit()
    sys.setrecursionlimit(recursion_depth() - 2 + levels_above + ALLOWANCE)  # without that call and this one
    return before


@contextlib.contextmanager
def deeper(levels: int) -> Iterator[None]:
    """Raises the recursion limit by `levels` inside the `with` block.

    Use it in code that adds stack frames between a run and its hosts, so that the hosts keep their full allowance.
    """
    before = sys.getrecursionlimit()
    sys.setrecursionlimit(before + levels)
    try:
        yield
    finally:
        sys.setrecursionlimit(before)
