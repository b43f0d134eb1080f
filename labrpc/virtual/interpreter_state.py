"""Switches off automatic garbage collection while runs last, and afterwards restores that and the recursion limit.

Runs may overlap (a test with two clusters). So the first one changes the process, and the last one restores it.
"""

from __future__ import annotations

import gc
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

__all__ = ["collecting_afterwards", "enter", "leave"]

_LOOKS_AT_ALL_EACH_S = 10.0
"""After so much CPU time, the frozen objects are looked at, too, if memory has grown by the factor `_GROWTH`.

Runs leave megabytes of reference cycles behind. The next run collects them before it begins, and then freezes what is
left: to look at that before each run would double the time of short ones.
"""
_GROWTH = 1.25


class _Before:
    """The state of the process before the first of the runs that overlap now."""

    runs = 0
    looked_at_all = 0.0
    """The process's CPU time when the frozen objects were last due."""
    blocks = 0
    """The blocks of memory that were in use after the last collection that included them."""
    recursion_limit = 0
    collects = False


def enter() -> None:
    """Must be called when a run begins."""
    _Before.runs += 1
    if _Before.runs == 1:
        _Before.recursion_limit = sys.getrecursionlimit()
        _Before.collects = gc.isenabled()
        gc.disable()
        gc.collect()
        if time.process_time() - _Before.looked_at_all > _LOOKS_AT_ALL_EACH_S:
            _Before.looked_at_all = time.process_time()
            if sys.getallocatedblocks() >= _GROWTH * _Before.blocks:
                gc.unfreeze()
                gc.collect()
                _Before.blocks = sys.getallocatedblocks()
        gc.freeze()


def leave() -> None:
    """Must be called when a run is over."""
    _Before.runs -= 1
    if not _Before.runs:
        sys.setrecursionlimit(_Before.recursion_limit)
        if _Before.collects:
            gc.enable()


@contextmanager
def collecting_afterwards() -> Iterator[None]:
    """For a block that makes a run and drops it: puts off the automatic collection until the block ends.

    That would come as soon as the run is over, while it is still in use. The next run would look at all of it again.
    """
    collects = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if collects:
            gc.collect()
            gc.freeze()
            gc.enable()
