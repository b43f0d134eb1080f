"""Worker processes on this machine, each of which does one job at a time.

    Task --> LocalPool --> Worker (a process) --Result--> (job, Result or Lost)

A worker that dies, falls silent, or takes too much time or memory is killed. Only its current job is lost: the next job
gets a new process. All workers end with their pool, or with this process.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import secrets
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Generator, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor, as_completed
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any, Protocol, TypeVar

from msgspec.structs import replace

import tester
from labrpc.base.systems import CAN_FORK
from labrpc.hosts.fork_server import describe_status
from labrpc.wire.socket_messages import Splitter, send
from raftlab.labs import is_small_lab
from tester.base.course_parts import VARIABLE as COURSE_VARIABLE
from tester.base.material import material_root
from tester.course.grade.jobs_and_outcomes import Job
from tester.course.grade.worker_messages import TOKEN, Beat, Task, decode_answer, encode
from tester.engine.result import Result

__all__ = ["Limits", "LocalPool", "Lost", "Pool", "Task", "Worker"]

T = TypeVar("T")
R = TypeVar("R")

_MOST_JOBS = 400
_MOST_SUBMISSIONS = 40
"""A worker process is replaced after this many jobs or submissions, since it keeps each submission's code in memory."""
_PASSED_ON = (
    "HOME", "LANG", "LC_ALL", "LD_LIBRARY_PATH", "PATH", "TMPDIR", "TZ", "VIRTUAL_ENV", COURSE_VARIABLE,
    "LOCALAPPDATA", "SYSTEMROOT", "TEMP", "USERPROFILE",
)  # fmt: skip
"""The only environment variables that workers get, and so the processes in which submissions run."""
_MOST_SAID = 2000


@dataclass(frozen=True)
class Limits:
    """Limits for one job.

    Attributes:
        wall_s: seconds for the run itself. A run that takes longer fails, with that as its verdict.
        grace_s: additional seconds for starting and reporting; after that the worker is killed.
        silence_s: seconds without a sign of life, after which the worker is killed.
        memory: the most memory of the worker process in bytes, without the servers' processes.
    """

    wall_s: float = 600.0
    grace_s: float = 120.0
    silence_s: float = 60.0
    memory: int = 1536 << 20


@dataclass(frozen=True)
class Lost:
    """The worker ended without an answer, for this reason."""

    reason: str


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


class Worker:
    """A worker process. It is started when it is first needed, and again after it was lost.

    Args:
        folder: for the process's files. It is emptied first, and removed at the end.
        program: the module that the process runs; it must answer each `Task` with a `Result`.
    """

    def __init__(self, folder: Path, *, limits: Limits, program: str = "tester.course.grade.worker") -> None:
        self._program = program
        self._folder = folder
        self._limits = limits
        self._mu = threading.Lock()
        self._is_over = False
        self._process: subprocess.Popen[bytes] | None = None
        self._connection: socket.socket | None = None
        self._said: IO[bytes] | None = None
        self._splitter = Splitter()
        self._digest = ""
        self._jobs = self._submissions = 0

    @property
    def pid(self) -> int | None:
        """The current process's ID, if there is one."""
        return None if self._process is None else self._process.pid

    def do(self, task: Task) -> Result | Lost:
        """Runs one job."""
        is_new = task.job.digest != self._digest
        if self._jobs >= _MOST_JOBS or (is_new and self._submissions >= _MOST_SUBMISSIONS):
            self.end()
        files = task.files if self._process is None or is_new else None
        try:
            if self._process is None:
                self._start()
            self._jobs += 1
            self._submissions += files is not None
            self._digest = task.job.digest
            return self._ask(replace(task, files=files, wall_limit_s=self._limits.wall_s))
        except _Loss as loss:
            self.end()
            return Lost(str(loss))
        except TimeoutError:  # it neither sends nor receives
            self.end()
            return Lost(f"it gave no sign of life for {self._limits.silence_s:g} s")
        except OSError as error:
            said = self._what_it_said()
            self.end()
            return Lost(f"{error.strerror or error}{said}")

    def stop(self) -> None:
        """Ends the worker for good. Any thread may call this, even while another waits for an answer."""
        with self._mu:
            self._is_over = True
            if self._process is not None:
                self._process.kill()

    def end(self) -> None:
        """Ends the process; the next job gets a new one."""
        with self._mu:
            process, self._process = self._process, None
        if process is not None:
            process.kill()
            process.wait()
        for each in (self._connection, self._said):
            if each is not None:
                each.close()
        self._connection = self._said = None
        self._digest = ""
        self._jobs = self._submissions = 0
        shutil.rmtree(self._folder, ignore_errors=True)

    def _start(self) -> None:
        shutil.rmtree(self._folder, ignore_errors=True)
        self._folder.mkdir(parents=True)
        roots = [*filter(is_small_lab, [material_root()]), Path(tester.__file__).parent.parent]
        environment = {name: os.environ[name] for name in _PASSED_ON if name in os.environ}
        if CAN_FORK:
            ours, theirs = socket.socketpair()
            address = theirs.fileno()
        else:  # on Windows a child inherits no socket, so it connects to this one
            theirs = socket.create_server(("127.0.0.1", 0))
            address, environment[TOKEN] = theirs.getsockname()[1], secrets.token_hex(16)
        path = os.pathsep.join([*map(str, roots), *filter(None, [os.environ.get("PYTHONPATH")])])
        self._said = tempfile.TemporaryFile(prefix="raftlab-worker-")  # noqa: SIM115  # closed in end()
        with self._mu:
            if self._is_over:
                raise _Loss("the grading was stopped")
            self._process = subprocess.Popen(
                [sys.executable, "-P", "-m", self._program, str(address), str(self._folder)],
                env={**environment, "PYTHONPATH": path},
                stdin=subprocess.DEVNULL,
                stdout=self._said,
                stderr=self._said,
                **_child_with(theirs),
            )
        with theirs:
            if not CAN_FORK:
                ours = self._accept(theirs, environment[TOKEN])
        ours.settimeout(self._limits.silence_s)
        self._connection = ours
        self._splitter = Splitter()

    def _accept(self, listener: socket.socket, token: str) -> socket.socket:
        listener.settimeout(self._limits.silence_s)
        connection, _ = listener.accept()
        connection.settimeout(self._limits.silence_s)
        if connection.recv(len(token)) != token.encode():
            connection.close()
            raise _Loss("another program has connected in its place")
        return connection

    def _ask(self, task: Task) -> Result:
        assert self._connection is not None
        deadline = time.monotonic() + self._limits.wall_s + self._limits.grace_s
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            send(self._connection, encode(task))
        while True:
            try:
                data = self._connection.recv(1 << 20)
            except ConnectionResetError:
                data = b""
            if not data:
                raise _Loss(self._how_it_ended())
            for message in self._splitter.feed(data):
                heard = decode_answer(message)
                if isinstance(heard, Result):
                    return heard
                self._check(heard, deadline)

    def _check(self, beat: Beat, deadline: float) -> None:
        if beat.memory > self._limits.memory:
            raise _Loss(f"it used {beat.memory >> 20} MiB of memory; the limit is {self._limits.memory >> 20} MiB")
        if time.monotonic() > deadline:
            raise _Loss(f"it did not finish within {self._limits.wall_s + self._limits.grace_s:g} s")

    def _how_it_ended(self) -> str:
        assert self._process is not None
        try:
            status = self._process.wait(timeout=5)
        except subprocess.TimeoutExpired:
            return "it closed its connection but did not end"
        return f"it ended: {describe_status(status)}{self._what_it_said()}"

    def _what_it_said(self) -> str:
        if self._said is None:
            return ""
        end = self._said.seek(0, os.SEEK_END)
        self._said.seek(max(0, end - _MOST_SAID))
        said = self._said.read().decode("utf-8", "replace").strip()
        return f"\n{said}" if said else ""


def _child_with(connection: socket.socket) -> dict[str, Any]:
    """The arguments of `Popen` for a child that inherits `connection` where it can, and that Ctrl-C does not reach."""
    if sys.platform == "win32":
        return {"creationflags": subprocess.CREATE_NEW_PROCESS_GROUP}
    return {"pass_fds": [connection.fileno()], "start_new_session": True}


class _Loss(Exception):
    pass


class LocalPool:
    """A number of worker processes on this machine, with their files below `folder`; see `Worker`."""

    def __init__(
        self, workers: int, folder: Path, *, limits: Limits | None = None, program: str = "tester.course.grade.worker"
    ) -> None:
        self._workers = [
            Worker(folder / f"worker-{number}", limits=limits or Limits(), program=program) for number in range(workers)
        ]
        self._folder = folder
        shutil.rmtree(folder, ignore_errors=True)  # left by a grading that was killed

    @property
    def size(self) -> int:
        return len(self._workers)

    @property
    def pids(self) -> list[int]:
        """The process IDs of the workers that are running."""
        return [worker.pid for worker in self._workers if worker.pid is not None]

    def run(self, tasks: Iterable[Task]) -> Iterator[tuple[Job, Result | Lost]]:
        """See `Pool.run`."""
        with contextlib.closing(self.each(tasks, Worker.do)) as results:
            for task, result in results:
                yield task.job, result

    def each(self, items: Iterable[T], do: Callable[[Worker, T], R]) -> Generator[tuple[T, R]]:
        """Calls `do` with a free worker for each item; yields each item with its result as soon as that is there.

        `do` is called on other threads. An exception in it ends the iteration. Items are taken from `items`
        as workers become free. If the iterator is closed early, the workers are killed.
        """
        todo = iter(items)
        under_way: dict[Future[R], tuple[Worker, T]] = {}

        def give_next(worker: Worker) -> None:
            for item in itertools.islice(todo, 1):
                under_way[threads.submit(do, worker, item)] = worker, item

        with ThreadPoolExecutor(self.size) as threads:
            try:
                for worker in self._workers:
                    give_next(worker)
                while under_way:
                    done = next(as_completed(under_way))
                    worker, item = under_way.pop(done)
                    yield item, done.result()
                    give_next(worker)
            except BaseException:
                for worker in self._workers:
                    worker.stop()  # so that their threads end
                raise

    def close(self) -> None:
        for worker in self._workers:
            worker.stop()
            worker.end()
        shutil.rmtree(self._folder, ignore_errors=True)

    def __enter__(self) -> LocalPool:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
