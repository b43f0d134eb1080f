"""Part 1A: the coordinator, which hands out tasks (§3.1) and hands them out again if they take too long (§3.3).

It cannot tell a worker that has crashed from one that is slow. So two workers may do the same task, and the report of
either one counts.
"""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Sequence

from labrpc import rpc
from mapreduce.messages import Kind, Task

__all__ = ["Coordinator"]

TASK_TIMEOUT = 10.0
"""Seconds after which a task that is not done goes to another worker."""


class Coordinator:
    """The coordinator of one job. You may assume that it never crashes.

    Args:
        files: the names of the input files. There is one map task for each file.
        reduces: the number of reduce tasks.
    """

    def __init__(self, files: Sequence[str], reduces: int) -> None:
        self.files = files
        self.reduces = reduces
        self.mu = threading.Lock()
        # kind -> the number of each task that is not done -> the time from which it may be handed out.
        self.unfinished = {
            Kind.MAP: dict.fromkeys(range(len(files)), -math.inf),
            Kind.REDUCE: dict.fromkeys(range(reduces), -math.inf),
        }
        # How often a task has been handed out.
        self.attempts = 0

    @rpc
    def ask(self, args: None) -> Task:
        """The next thing to do for a worker that has nothing to do."""
        with self.mu:
            # A reduce task needs a file of every map task.
            kind = Kind.MAP if self.unfinished[Kind.MAP] else Kind.REDUCE
            tasks, now = self.unfinished[kind], time.monotonic()
            number = next((number for number, free_from in tasks.items() if free_from <= now), None)
            if number is None:
                return Task(Kind.WAIT if tasks else Kind.LEAVE)
            tasks[number] = now + TASK_TIMEOUT
            self.attempts += 1
            file = self.files[number] if kind is Kind.MAP else ""
            return Task(kind, number, self.attempts, file, len(self.files), self.reduces)

    @rpc
    def report(self, task: Task) -> bool:
        """All files of `task` are written. It may have been reported before, by another worker."""
        with self.mu:
            self.unfinished[task.kind].pop(task.number, None)
        return True

    def done(self) -> bool:
        """Returns immediately, with True if the job's complete output is in the storage."""
        with self.mu:
            return not self.unfinished[Kind.REDUCE]
