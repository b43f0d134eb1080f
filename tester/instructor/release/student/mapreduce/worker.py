"""Part 1A: a worker, which runs the map and reduce tasks that the coordinator assigns to it."""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

import json
import time
import uuid
import zlib

from labrpc import ClientEnd
from mapreduce.storage import Map, Reduce, Storage

__all__ = ["Worker"]


class Worker:
    """One worker. It may crash or stall at any moment.

    Args:
        coordinator: a `ClientEnd` for sending RPCs to the coordinator.
        map, reduce: the job's map function and reduce function.
        storage: the files that all workers share.
    """

    def __init__(self, coordinator: ClientEnd, map: Map, reduce: Reduce, storage: Storage) -> None:
        self.coordinator = coordinator
        self.map = map
        self.reduce = reduce
        self.storage = storage
        # The tests call run() after they have created the worker.

    def run(self) -> None:
        """Runs one task after another, and returns only when the whole job is done."""
        raise NotImplementedError("1A: until the job is done, request a task, run it and report it to the coordinator")
