"""Part 1A: the coordinator, which assigns tasks to workers. You design its RPC handlers and their messages."""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

import threading
import time
from collections.abc import Sequence

from labrpc import rpc

__all__ = ["Coordinator"]


class Coordinator:
    """The coordinator of one job. You may assume that it never crashes.

    Args:
        files: the names of the input files. There is one map task for each file.
        reduces: the number of reduce tasks.
    """

    def __init__(self, files: Sequence[str], reduces: int) -> None:
        raise NotImplementedError(
            "1A: keep a table of the tasks, and add @rpc handlers that let workers request tasks and report results"
        )

    def done(self) -> bool:
        """Returns immediately, with True if the job's complete output is in the storage."""
        raise NotImplementedError("1A: return whether the workers have completed all the reduce tasks")
