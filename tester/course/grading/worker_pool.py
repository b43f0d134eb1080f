"""Runs jobs on the workers of `tester.engine.pool`. A worker gets each submission's files once, with the first job.

Task --> LocalPool --> Worker --> (job, Result or Lost)
"""

from __future__ import annotations

import contextlib
import functools
import os
import shutil
from collections.abc import Callable, Generator, Iterable, Iterator
from pathlib import Path
from typing import Protocol

from msgspec.structs import replace

import tester
from labrpc.base.child_processes import start_python
from raftlab.labs import is_small_lab
from raftlab.scratch_files import python_path
from tester.base.course_parts import VARIABLE as COURSE_VARIABLE
from tester.base.material import material_root
from tester.course.grading.jobs_and_outcomes import Job, Task
from tester.engine.pool import Limits, Lost, WorkerProcess, in_parallel
from tester.engine.result import Result
from tester.engine.run_inputs import InputWatch
from tester.engine.status import Status

_MOST_JOBS = 400
_MOST_SUBMISSIONS = 40
"""A worker process is replaced after this many jobs or submissions, since it keeps each submission's code in memory."""
_PASSED_ON = (
    "HOME",
    "LANG",
    "LC_ALL",
    "LD_LIBRARY_PATH",
    "PATH",
    "TMPDIR",
    "TZ",
    "VIRTUAL_ENV",
    COURSE_VARIABLE,
    "LOCALAPPDATA",
    "SYSTEMROOT",
    "TEMP",
    "USERPROFILE",
    "XDG_CACHE_HOME",
)
"""The only environment variables that are passed to workers, and so to the processes in which submissions run."""


class Pool(Protocol):
    """Runs jobs, on this machine or on others."""

    @property
    def size(self) -> int:
        """How many jobs run at the same time."""
        ...

    def run(self, tasks: Iterable[Task]) -> Iterator[tuple[Job, Result | Lost]]:
        """Runs `tasks`; yields each job with its result as soon as it ends.

        A task is taken from the iterable only when it can begin. Closing the iterator abandons the current jobs.
        """
        ...

    def close(self) -> None:
        """Ends all workers."""
        ...


class Worker(WorkerProcess):
    """A worker with a folder for the files of its current submission.

    Args:
        program: the module that the process runs; it must answer each `Task` with a `Result`.
    """

    def __init__(self, folder: Path, *, limits: Limits, program: str = "tester.course.grading.worker") -> None:
        roots = [*filter(is_small_lab, [material_root()]), Path(tester.__file__).parent.parent]
        environment = {name: os.environ[name] for name in _PASSED_ON if name in os.environ}
        environment["PYTHONPATH"] = python_path(*roots)
        super().__init__(functools.partial(start_python, program, str(folder)), environment, limits)
        self._folder, self._digest = folder, ""
        self._jobs = self._submissions = 0

    def do(self, task: Task) -> Result | Lost:
        """Runs one job. A run that does not pass outside the sandbox is made again inside it."""
        answer = self._do_once(task)
        if task.may_be_unconfined and (isinstance(answer, Lost) or answer.status is not Status.PASSED):
            self.end()  # the run may have left threads behind
            return self._do_once(replace(task, may_be_unconfined=False))
        return answer

    def _do_once(self, task: Task) -> Result | Lost:
        """If the worker's process has reached its limit of jobs or submissions, it is replaced first."""
        if self._jobs >= _MOST_JOBS or (task.job.digest != self._digest and self._submissions >= _MOST_SUBMISSIONS):
            self.end()
        is_new = task.job.digest != self._digest
        self._digest = task.job.digest
        self._jobs += 1
        if is_new:
            self._submissions += 1
        files = task.files if is_new else None
        answer: Result | Lost = self.ask(replace(task, files=files, wall_limit_s=self._limits.wall_s))
        return answer

    def end(self) -> None:
        super().end()
        self._digest, self._jobs, self._submissions = "", 0, 0
        shutil.rmtree(self._folder, ignore_errors=True)


class LocalPool:
    """A number of worker processes on this machine, with their files below `folder`; see `Worker`.

    Args:
        inputs: `run` calls its `check` method before it yields each result.
    """

    def __init__(
        self,
        workers: int,
        folder: Path,
        *,
        limits: Limits | None = None,
        program: str = "tester.course.grading.worker",
        inputs: InputWatch | None = None,
    ) -> None:
        self._workers = [
            Worker(folder / f"worker-{number}", limits=limits or Limits(), program=program) for number in range(workers)
        ]
        self._folder, self._inputs = folder, inputs
        shutil.rmtree(folder, ignore_errors=True)  # left by a grading that was killed

    @property
    def size(self) -> int:
        return len(self._workers)

    @property
    def pids(self) -> list[int]:
        return [worker.pid for worker in self._workers if worker.pid is not None]

    def listen_for_busy_threads(self, listener: Callable[[str], None]) -> None:
        """Calls `listener` with a sentence about each thread that seems to spin, on a thread of the pool."""
        for worker in self._workers:
            worker.on_busy = listener

    def run(self, tasks: Iterable[Task]) -> Iterator[tuple[Job, Result | Lost]]:
        with contextlib.closing(self.each(tasks, Worker.do)) as results:
            for task, result in results:
                if self._inputs is not None:
                    self._inputs.check()
                yield task.job, result

    def each[T, R](self, items: Iterable[T], do: Callable[[Worker, T], R]) -> Generator[tuple[T, R]]:
        """Calls `do` with a free worker for each item; see `in_parallel`."""
        todo = iter(items)
        return in_parallel(self._workers, lambda: next(todo, None), do)

    def close(self) -> None:
        for worker in self._workers:
            worker.stop()
            worker.end()
        shutil.rmtree(self._folder, ignore_errors=True)

    def __enter__(self) -> LocalPool:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
