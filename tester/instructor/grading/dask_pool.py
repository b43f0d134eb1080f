"""Grades on a Dask cluster. Each thread of a Dask worker has its own worker process, as in `LocalPool`.

    Task --> DaskPool --scheduler--> do_task in a Dask worker --> Worker (a process) --Result--> DaskPool

Submissions never run in Dask's own processes. If a Dask worker dies, Dask gives its jobs to another one. A job is lost
if its Dask workers keep dying; like any lost job, it is then repeated alone.
"""

from __future__ import annotations

import itertools
import os
import platform
import tempfile
import threading
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from labrpc.errors import UsageError
from tester.base.course_parts import VARIABLE, use_inherited_course
from tester.course.grade import grading_options
from tester.course.grade.jobs_and_outcomes import Job
from tester.course.grade.worker_pool import Limits, Lost, Task, Worker
from tester.engine.result import Result

__all__ = ["DaskPool", "do_task"]

_PATIENCE = "30s"
_AHEAD = 2
"""How many jobs are sent to the cluster for each of its threads, so that a thread never waits for the next one."""

_of_this_thread = threading.local()


def do_task(task: Task, *, limits: Limits, suite: str, allow_unsandboxed: bool) -> Result | Lost:
    """Runs one job. Dask calls this in its workers; each of their threads keeps its own worker process.

    Raises:
        UsageError: this machine has another version of the tester than the one where the grading began, or no sandbox.
    """
    use_inherited_course()
    if grading_options.suite_digest() != suite:
        raise UsageError(
            f"{platform.node()} has another version of raftlab than the machine where the grading began; install the "
            f"same version on both; if the course has parts of its own, set {VARIABLE} there to its course.toml"
        )
    why_not = "" if allow_unsandboxed else grading_options.why_not_sandboxed()
    if why_not:
        raise UsageError(f"submissions would not be sandboxed on {platform.node()} ({why_not})")
    worker: Worker | None = getattr(_of_this_thread, "worker", None)
    if worker is None or _of_this_thread.made_for != limits:
        if worker is not None:
            worker.end()
        folder = Path(tempfile.mkdtemp(prefix="raftlab-grade-"))
        worker = _of_this_thread.worker = Worker(folder, limits=limits)
        _of_this_thread.made_for = limits
    return worker.do(task)


class DaskPool:
    """The Dask cluster whose scheduler is at `address`.

    Raises:
        UsageError: `distributed` is not installed, there is no scheduler at `address`, or it has no workers.
    """

    def __init__(self, address: str, *, allow_unsandboxed: bool = False, limits: Limits | None = None) -> None:
        try:
            import distributed
        except ImportError:
            raise UsageError("--scheduler needs Dask; in the checkout: pip install -e '.[grade]'") from None
        self._distributed: Any = distributed
        self._suite = grading_options.suite_digest()
        self._allow_unsandboxed = allow_unsandboxed
        self._limits = limits or Limits()
        self._numbers = itertools.count()
        try:
            self._client = distributed.Client(address, timeout=_PATIENCE, set_as_default=False)
        except (OSError, ValueError) as error:
            raise UsageError(f"there is no Dask scheduler at {address}: {error}") from None
        try:
            self._client.wait_for_workers(1, timeout=_PATIENCE)
        except TimeoutError:
            self._client.close()
            raise UsageError(f"the Dask scheduler at {address} has no workers") from None

    @property
    def size(self) -> int:
        """The cluster's current number of threads, which may change."""
        threads: dict[str, int] = self._client.nthreads()
        return max(1, sum(threads.values()))

    def run(self, tasks: Iterable[Task]) -> Iterator[tuple[Job, Result | Lost]]:
        """See `Pool.run`."""
        todo = iter(tasks)
        under_way: dict[str, Job] = {}
        done = self._distributed.as_completed(loop=self._client.loop)
        try:
            self._fill(todo, under_way, done)
            while under_way:
                future = next(done)
                job = under_way.pop(future.key)
                yield job, self._result(future)
                future.release()
                self._fill(todo, under_way, done)
        finally:
            if under_way:
                self._client.cancel(list(done.futures), force=True)

    def _fill(self, todo: Iterator[Task], under_way: dict[str, Job], done: Any) -> None:
        while len(under_way) < _AHEAD * self.size and (task := next(todo, None)) is not None:
            key = f"raftlab-{os.getpid()}-{next(self._numbers)}-{task.job.test}"
            under_way[key] = task.job
            done.add(
                self._client.submit(
                    do_task,
                    task,
                    limits=self._limits,
                    suite=self._suite,
                    allow_unsandboxed=self._allow_unsandboxed,
                    key=key,
                    pure=False,
                )
            )

    def _result(self, future: Any) -> Result | Lost:
        error = future.exception() if future.status == "error" else None
        if future.status == "finished":
            result: Result | Lost = future.result()
            return result
        if isinstance(error, UsageError):
            raise error
        return Lost(f"Dask gave up the job: {error or future.status}")

    def close(self) -> None:
        self._client.close()
