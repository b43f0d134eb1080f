"""Part 3A: a distributed lock, which keeps its state in one key of the key/value service."""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

import random
import time

from kvraft.clerk import Clerk
from kvraft.rpc import Err

__all__ = ["Lock"]


class Lock:
    """A lock that is shared by all clients that use the same `name`. Only one thread may use each `Lock` object.

    If a client crashes while it holds the lock, the lock is never released, because the service does not track clients.

    Args:
        clerk: the clerk through which this object reads and writes the key.
        name: the key that stores the lock's state. No other code may write to this key.
    """

    def __init__(self, clerk: Clerk, name: str) -> None:
        self.clerk = clerk
        self.name = name

    def acquire(self) -> None:
        """Waits until the lock is free, and then acquires it."""
        raise NotImplementedError(
            "3A: wait until the lock is free, and acquire it by calling put, which may return Err.MAYBE"
        )

    def release(self) -> None:
        """Releases the lock, so that another client can acquire it."""
        raise NotImplementedError("3A: release the lock by calling put, which may return Err.MAYBE")
