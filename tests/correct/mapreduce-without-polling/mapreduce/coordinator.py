"""Part 1A: a coordinator with one handler, which takes a report and waits until there is work.

Each handing out of a task is an attempt, with a number that is unique in the job. An attempt is given up when its task
is handed out again, and from then on its report is ignored.
"""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Sequence
from dataclasses import dataclass

from labrpc import rpc
from mapreduce.messages import JobDone, MapTask, ReduceTask

__all__ = ["Coordinator"]

PATIENCE = 10.0
"""Seconds after which a task is handed out again."""


@dataclass
class _Task:
    """A task, its latest attempt (0 before the first), and when it may be handed out."""

    index: int
    attempt: int = 0
    due: float = -math.inf
    done: bool = False


def _unfinished(tasks: list[_Task]) -> list[_Task]:
    return [task for task in tasks if not task.done]


class Coordinator:
    """The coordinator of one job. It never crashes.

    Args:
        files: the names of the input files. Each is one map task.
        reduces: the number of reduce tasks.
    """

    def __init__(self, files: Sequence[str], reduces: int) -> None:
        self._files = list(files)
        self._changed = threading.Condition()  # Its lock guards the fields below.
        self._maps = [_Task(index) for index in range(len(files))]
        self._reduces = [_Task(index) for index in range(reduces)]
        self._attempts = 0

    def done(self) -> bool:
        """Whether the whole output is in the storage. It returns at once."""
        with self._changed:
            return not _unfinished(self._reduces)

    @rpc
    def next_task(self, finished: int | None) -> MapTask | ReduceTask | JobDone:
        """Notes the attempt that the caller has finished, if any. Then waits for a task, or for the end of the job."""
        with self._changed:
            if finished is not None:
                self._accept(finished)
            while tasks := _unfinished(self._maps) or _unfinished(self._reduces):
                task = min(tasks, key=lambda task: task.due)
                remaining = task.due - time.monotonic()
                if remaining <= 0:
                    return self._hand_out(task)
                self._changed.wait(remaining)
            return JobDone()

    def _accept(self, attempt: int) -> None:
        """Marks the attempt's task as done, unless the attempt was given up. The caller holds the lock."""
        for task in self._maps + self._reduces:
            if task.attempt == attempt:
                task.done = True
                self._changed.notify_all()

    def _hand_out(self, task: _Task) -> MapTask | ReduceTask:
        """Begins a new attempt at a task of the current phase. The caller holds the lock."""
        self._attempts += 1
        task.attempt = self._attempts
        task.due = time.monotonic() + PATIENCE
        if _unfinished(self._maps):
            return MapTask(task.attempt, self._files[task.index], len(self._reduces))
        return ReduceTask(task.attempt, task.index, [source.attempt for source in self._maps])
