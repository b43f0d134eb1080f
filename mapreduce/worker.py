"""Part 1A: a worker, which asks for a task, does it and reports it, until the job is done.

A file that others read appears whole or not at all (§3.3). Each attempt at a task writes the same contents, so a worker
that was given up does no harm when it comes back.
"""

from __future__ import annotations

import json
import time
import zlib

from labrpc import ClientEnd
from mapreduce.messages import Kind, Task
from mapreduce.storage import Map, Reduce, Storage

__all__ = ["Worker"]

POLL_INTERVAL = 0.5
"""Seconds between the questions of a worker that has to wait."""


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

    def run(self) -> None:
        """Runs one task after another, and returns only when the whole job is done."""
        while True:
            task = self.coordinator.call("Coordinator.ask", None)
            if task is None or task.kind is Kind.WAIT:
                time.sleep(POLL_INTERVAL)
            elif task.kind is Kind.LEAVE:
                return
            else:
                (self._do_map if task.kind is Kind.MAP else self._do_reduce)(task)
                self.coordinator.call("Coordinator.report", task)

    def _do_map(self, task: Task) -> None:
        shares: list[list[tuple[str, str]]] = [[] for _ in range(task.reduces)]
        for key, value in self.map(task.file, self.storage.read(task.file)):
            # Not hash(): it differs from process to process, and all workers must agree on a key's reduce task.
            shares[zlib.crc32(key.encode()) % task.reduces].append((key, value))
        for number, share in enumerate(shares):
            self._publish(task, f"map-{task.number}-{number}", json.dumps(share))

    def _do_reduce(self, task: Task) -> None:
        values: dict[str, list[str]] = {}
        for number in range(task.maps):
            for key, value in json.loads(self.storage.read(f"map-{number}-{task.number}")):
                values.setdefault(key, []).append(value)
        lines = [f"{key} {self.reduce(key, values[key])}\n" for key in sorted(values)]
        self._publish(task, f"out-{task.number}", "".join(lines))

    def _publish(self, task: Task, name: str, contents: str) -> None:
        draft = f"draft-{task.attempt}"  # of this attempt alone: another worker may be at the same task
        self.storage.write(draft, contents)
        self.storage.rename(draft, name)
