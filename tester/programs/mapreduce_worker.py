"""Runs one `Worker` of part 1A, with a map and a reduce that the test can watch and slow down.

The lab does not know the student's messages, so it infers tasks. A task begins with a call of map or the first call of
reduce, and ends when the same thread next calls the coordinator. The timeline shows it as a bar on the worker's lane.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Any

from labrpc import Annotation, AsyncClientEnd, annotate
from labrpc.base.public_names import known_as
from mapreduce import Worker
from tester.programs.mapreduce_jobs import JOBS
from tester.programs.mapreduce_storage import StorageClient


@known_as("ClientEnd")
class _WatchedEnd:
    """A worker's `ClientEnd` to the coordinator. It calls `on_request` before each request."""

    def __init__(self, end: AsyncClientEnd, on_request: Callable[[], None]) -> None:
        self._end = end
        self._on_request = on_request

    def call(self, method: str, args: Any, timeout: float | None = None) -> Any | None:
        self._on_request()
        return self._end.call(method, args, timeout)

    async def acall(self, method: str, args: Any, timeout: float | None = None) -> Any | None:
        self._on_request()
        return await self._end.acall(method, args, timeout)


class WatchedWorker:
    """Wraps a `Worker` and records its calls.

    Args:
        job: one of `JOBS`.
        takes: how many seconds the worker's first call of "map" and of "reduce" takes.
    """

    def __init__(self, name: str, connect: Callable[[str], AsyncClientEnd], job: str, takes: dict[str, float]) -> None:
        job_map, job_reduce = JOBS[job]
        self._takes = takes
        self._calls: list[tuple[str, str]] = []
        self._bars: dict[int, tuple[str, Annotation]] = {}
        """The current task of each thread: "map" or "reduce", and its bar in the timeline."""

        @known_as("map")
        def watched_map(name: str, contents: str) -> list[tuple[str, str]]:
            self._called("map", name, repr(name))
            return job_map(name, contents)

        @known_as("reduce")
        def watched_reduce(key: str, values: list[str]) -> str:
            self._called("reduce", key, f"{key!r} and the other keys")
            return job_reduce(key, list(values))

        coordinator = _WatchedEnd(connect("coordinator"), self._end_task)
        self._worker = Worker(coordinator, watched_map, watched_reduce, StorageClient(connect("storage"), name))

    def run(self) -> None:
        self._worker.run()

    def calls(self) -> list[tuple[str, str]]:
        """Returns ("map", file) or ("reduce", key) for each call so far."""
        return self._calls

    def _called(self, function: str, subject: str, text: str) -> None:
        self._calls.append((function, str(subject)))
        thread = threading.get_ident()
        if function == "map" or thread not in self._bars or self._bars[thread][0] == "map":
            self._end_task()
            self._bars[thread] = function, annotate(f"{function}()", text).__enter__()
        if seconds := self._takes.pop(function, 0):
            time.sleep(seconds)

    def _end_task(self) -> None:
        if (task := self._bars.pop(threading.get_ident(), None)) is not None:
            task[1].end()
