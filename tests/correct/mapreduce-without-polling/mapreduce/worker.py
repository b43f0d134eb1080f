"""Part 1A: a worker that writes one file for each map attempt, and reads the inputs of a reduce task in parallel."""

from __future__ import annotations

import json
import zlib
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor

from labrpc import ClientEnd
from mapreduce.messages import JobDone, MapTask, ReduceTask
from mapreduce.storage import Map, Reduce, Storage

__all__ = ["Worker"]

READERS = 8
"""The most files that a reduce task reads at once."""


def _file_of(attempt: int) -> str:
    """The name of the file that this attempt writes, and no other."""
    return f"attempt-{attempt}"


class Worker:
    """One worker. It may crash or stall at any moment.

    Args:
        coordinator: the end through which it calls the coordinator's handlers.
        map, reduce: the functions of the job.
        storage: the files that all workers share.
    """

    def __init__(self, coordinator: ClientEnd, map: Map, reduce: Reduce, storage: Storage) -> None:
        self.coordinator = coordinator
        self.map = map
        self.reduce = reduce
        self.storage = storage

    def run(self) -> None:
        """Does one task after the other. It returns when the whole job is done, and not before."""
        finished: int | None = None
        while True:
            # No timeout: the handler may wait for long, and no message is lost.
            match self.coordinator.call("Coordinator.next_task", finished):
                case MapTask() as map_task:
                    self._do_map(map_task)
                    finished = map_task.attempt
                case ReduceTask() as reduce_task:
                    self._do_reduce(reduce_task)
                    finished = reduce_task.attempt
                case JobDone():
                    return

    def _do_map(self, task: MapTask) -> None:
        """Writes all buckets into one file. It needs no rename, since nobody reads it before it is reported."""
        buckets: list[list[tuple[str, str]]] = [[] for _ in range(task.reduces)]
        for key, value in self.map(task.file, self.storage.read(task.file)):
            buckets[zlib.crc32(key.encode(errors="surrogatepass")) % task.reduces].append((key, value))
        self.storage.write(_file_of(task.attempt), json.dumps(buckets))

    def _do_reduce(self, task: ReduceTask) -> None:
        """Writes one output file. It needs a rename, since an attempt that was given up may replace it later."""
        groups: defaultdict[str, list[str]] = defaultdict(list)
        with ThreadPoolExecutor(READERS) as pool:
            for contents in pool.map(self.storage.read, [_file_of(attempt) for attempt in task.map_attempts]):
                for key, value in json.loads(contents)[task.index]:
                    groups[key].append(value)
        output = "".join(f"{key} {self.reduce(key, values)}\n" for key, values in groups.items())
        self.storage.write(_file_of(task.attempt), output)
        self.storage.rename(_file_of(task.attempt), f"out-{task.index}")
