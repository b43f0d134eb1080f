"""What workers and the coordinator say to each other."""

from __future__ import annotations

import enum
from dataclasses import dataclass

from labrpc import message

__all__ = ["Kind", "Task"]


@message
class Kind(enum.Enum):
    """What a worker is to do next."""

    MAP = enum.auto()
    REDUCE = enum.auto()
    WAIT = enum.auto()
    """Ask again later: others have all tasks that can be done now, but they may crash."""
    LEAVE = enum.auto()


@message
@dataclass(frozen=True)
class Task:
    """One attempt at a task. A worker reports it by sending it back.

    Attributes:
        number: among the tasks of its kind, from 0.
        attempt: differs each time that any task is handed out.
        file: the input of a map task.
        maps: how many map tasks the job has; `reduces` is the same for reduce tasks.
    """

    kind: Kind
    number: int = 0
    attempt: int = 0
    file: str = ""
    maps: int = 0
    reduces: int = 0
