"""Worker processes on this machine, for gradings and hunts. Each does one task at a time.

    in_parallel --> WorkerProcess.ask --task--> a process that calls `serve` --heartbeats, then the answer-->

A worker that dies, stops sending heartbeats, or takes too much time or memory is killed. Only its current task is lost,
and the next task gets a new process. Pickle is safe here: both ends are the harness, and a worker runs only the user's
own code in its process.
"""

from __future__ import annotations

import contextlib
import gc
import os
import pickle
import secrets
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Generator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, as_completed
from dataclasses import dataclass
from importlib.util import find_spec
from typing import IO, Any, NamedTuple

from labrpc.base.systems import CAN_FORK
from labrpc.errors import UsageError
from labrpc.hosts.fork_server import describe_status
from labrpc.virtual.busy_threads import busy_listeners
from labrpc.wire.socket_messages import Splitter, receive, send
from raftlab.labs import INSTALL

_ADDRESS = "RAFTLAB_POOL"
"""The environment variable that holds the descriptor of a worker's socket, or on Windows a port and a password."""
_BEAT_S = 1.0
_TASKS_A_COLLECTION = 20
_MOST_OUTPUT = 2000


@dataclass(frozen=True)
class Limits:
    """Limits for one task.

    Attributes:
        wall_s: seconds for the run itself. A run that takes longer fails with a time-limit verdict.
        grace_s: additional seconds for starting and reporting; after that the worker is killed.
        silence_s: seconds without a heartbeat, after which the worker is killed.
        memory: the memory limit of the worker process in bytes, not counting the servers' processes.
    """

    wall_s: float = 600.0
    grace_s: float = 120.0
    silence_s: float = 60.0
    memory: int = 1536 << 20


@dataclass(frozen=True)
class Lost:
    """The result of a task whose worker ended without an answer."""

    reason: str


class _Beat(NamedTuple):
    """A heartbeat from a worker. It reports the worker's memory use in bytes."""

    memory: int


class _Note(NamedTuple):
    """A sentence about a busy thread in the worker's current run."""

    text: str


class WorkerProcess:
    """A worker process that is started on first use, and restarted after it was lost.

    Args:
        start: starts the process. It is called with options for `subprocess.Popen`; see `labrpc.base.child_processes`.
    """

    def __init__(
        self, start: Callable[..., subprocess.Popen[bytes]], environment: Mapping[str, str], limits: Limits
    ) -> None:
        if find_spec("psutil") is None:
            raise UsageError(f"this command needs the package psutil; run `{INSTALL}` in your lab")
        self._start_process, self._environment, self._limits = start, environment, limits
        self.on_busy: Callable[[str], None] = lambda sentence: None
        """Called with a sentence about a thread that seems to spin, on the thread that waits in `ask`."""
        self._mu = threading.Lock()
        self._is_over = False
        self._process: subprocess.Popen[bytes] | None = None
        self._connection: socket.socket | None = None
        self._output: IO[bytes] | None = None

    @property
    def pid(self) -> int | None:
        return None if self._process is None else self._process.pid

    def ask(self, task: object) -> Any:
        """Sends `task` to the worker and returns its answer. Returns `Lost` if the worker dies or exceeds a limit."""
        try:
            answer = self._answer_to(task, self._connection or self._start())
        except TimeoutError:  # it neither sends nor receives
            answer = Lost(f"it did not respond for {self._limits.silence_s:g} s")
        except OSError as error:
            answer = Lost(f"{error.strerror or error}{self._last_output()}")
        if isinstance(answer, Lost):
            self.end()
        return answer

    def stop(self) -> None:
        """Ends the worker permanently. Any thread may call this, even while another waits for an answer."""
        with self._mu:
            self._is_over = True
            if self._process is not None:
                self._process.kill()

    def end(self) -> None:
        """Ends the process; the next task gets a new one."""
        with self._mu:
            process, self._process = self._process, None
        if process is not None:
            process.kill()
            process.wait()
        for resource in (self._connection, self._output):
            if resource is not None:
                resource.close()
        self._connection = self._output = None

    def _start(self) -> socket.socket:
        options: dict[str, Any]  # Ctrl-C must not reach the child
        if sys.platform == "win32":  # a child inherits no socket, so it connects to this one
            child_end = socket.create_server(("127.0.0.1", 0))
            address = f"{child_end.getsockname()[1]} {secrets.token_hex(16)}"
            options = {"creationflags": subprocess.CREATE_NEW_PROCESS_GROUP}
        else:
            self._connection, child_end = socket.socketpair()
            address, options = str(child_end.fileno()), {"pass_fds": [child_end.fileno()], "start_new_session": True}
        self._output = tempfile.TemporaryFile(prefix="raftlab-worker-")  # noqa: SIM115  # closed in end()
        options |= {"stdin": subprocess.DEVNULL, "stdout": self._output, "stderr": self._output}
        with child_end:
            with self._mu:
                if self._is_over:
                    raise OSError("its pool was stopped")
                self._process = self._start_process(env={**self._environment, _ADDRESS: address}, **options)
            if self._connection is None:
                child_end.settimeout(self._limits.silence_s)
                self._connection, _ = child_end.accept()
        self._splitter = Splitter()
        self._connection.settimeout(self._limits.silence_s)
        if not CAN_FORK and self._connection.recv(len(address)) != address.encode():
            raise OSError("another program has connected in its place")
        return self._connection

    def _answer_to(self, task: object, connection: socket.socket) -> Any:
        limits = self._limits
        deadline = time.monotonic() + limits.wall_s + limits.grace_s
        with contextlib.suppress(ConnectionError):
            send(connection, pickle.dumps(task))
            chunks = iter(lambda: connection.recv(1 << 20), b"")
            for reply in (pickle.loads(message) for chunk in chunks for message in self._splitter.feed(chunk)):
                if isinstance(reply, _Note):
                    self.on_busy(reply.text)
                    continue
                if not isinstance(reply, _Beat):
                    return reply
                if reply.memory > limits.memory:
                    return Lost(f"it used {reply.memory >> 20} MiB of memory; the limit is {limits.memory >> 20} MiB")
                if time.monotonic() > deadline:
                    return Lost(f"it did not finish within {limits.wall_s + limits.grace_s:g} s")
        assert self._process is not None
        try:
            return Lost(f"it ended: {describe_status(self._process.wait(timeout=5))}{self._last_output()}")
        except subprocess.TimeoutExpired:
            return Lost("it closed its connection but did not end")

    def _last_output(self) -> str:
        if self._output is None:
            return ""
        end = self._output.seek(0, os.SEEK_END)
        self._output.seek(max(0, end - _MOST_OUTPUT))
        text = self._output.read().decode("utf-8", "replace").strip()
        return f"\n{text}" if text else ""


def in_parallel[W: WorkerProcess, T, R](
    workers: Sequence[W], take: Callable[[], T | None], do: Callable[[W, T], R]
) -> Generator[tuple[T, R]]:
    """Runs `do(worker, item)` for each item that `take` returns, and yields (item, result) as each one finishes.

    `take` is called whenever a worker is free, and may return None until more results are known. `do` runs on other
    threads. If `do` raises, or the iterator is closed early, the workers are killed.
    """
    free = list(workers)
    under_way: dict[Future[R], tuple[W, T]] = {}
    with ThreadPoolExecutor(len(workers)) as threads:
        try:
            while True:
                while free and (item := take()) is not None:
                    worker = free.pop(0)
                    under_way[threads.submit(do, worker, item)] = worker, item
                if not under_way:
                    return
                done = next(as_completed(under_way))
                worker, item = under_way.pop(done)
                free.insert(0, worker)
                yield item, done.result()
        except BaseException:
            for worker in workers:
                worker.stop()  # so that their threads end
            raise


# ------------------------------------------------------------------ in the worker


def is_worker() -> bool:
    """Whether a `WorkerProcess` has started this process, and waits for it to call `serve`."""
    return _ADDRESS in os.environ


def serve(answer_to: Callable[[Any], object], clean_up: Callable[[], object] = lambda: None) -> None:
    """Replies to each task from the pool with `answer_to(task)`. Calls `clean_up` and ends when the pool is gone."""
    import psutil  # imported late: an older lab's environment lacks it, and most commands do not need it

    address, sending = os.environ.pop(_ADDRESS), threading.Lock()
    if CAN_FORK:
        connection = socket.socket(fileno=int(address))
    else:
        connection = socket.create_connection(("127.0.0.1", int(address.split()[0])))
        connection.sendall(address.encode())

    def reply(message: object) -> None:
        with sending:
            try:
                send(connection, pickle.dumps(message))
            except OSError:
                clean_up()
                os._exit(1)

    def beat() -> None:
        while True:
            reply(_Beat(psutil.Process().memory_info().rss))
            time.sleep(_BEAT_S)

    threading.Thread(target=beat, name="beat", daemon=True).start()
    busy_listeners.append(lambda sentence: reply(_Note(sentence)))
    gc.collect()
    gc.freeze()
    for done, task in enumerate(iter(lambda: receive(connection), None), 1):
        reply(answer_to(pickle.loads(task)))
        if done % _TASKS_A_COLLECTION == 0:
            gc.collect()
    clean_up()
