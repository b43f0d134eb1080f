"""Grades on a Dask cluster. Each thread of a Dask worker has its own worker process, as in `LocalPool`.

    Task --> DaskPool --scheduler--> do_task in a Dask worker --> Worker (a process) --Result--> DaskPool

Submissions never run in Dask's own processes. If a Dask worker dies, its jobs go to another worker. If a job's
workers keep dying, the job is reported as `Lost`, and the grading later repeats it with no other job running. If the
scheduler is lost, or no worker can run raftlab, the grading stops, and the unfinished jobs have no results. It also
stops if a worker's copy of the tests' data differed before a job, and that job's result is discarded.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import logging
import os
import platform
import tempfile
import threading
from collections.abc import Coroutine, Iterable, Iterator
from concurrent.futures import FIRST_COMPLETED, Future, wait
from pathlib import Path
from typing import Any, NamedTuple

from labrpc.analysis.replay.recorded_inbox import this_python
from labrpc.errors import UsageError
from tester.base.course_parts import VARIABLE, use_inherited_course
from tester.base.material import LABS
from tester.base.text import some
from tester.course.grading.jobs_and_outcomes import Job, Task
from tester.course.grading.worker_pool import Worker
from tester.course.settings import grading_options
from tester.engine import code_fingerprint, sandboxed
from tester.engine.pool import Limits, Lost
from tester.engine.result import Result
from tester.engine.run_inputs import InputWatch, hashes_of_data
from tester.instructor.grade.dask_workers import DaskWorkers

_PATIENCE_S = 30.0
_LOGGERS = ("distributed", "distributed.client", "tornado.application", "asyncio")
"""The loggers to mute while the pool is open.

If the scheduler is lost, they would print tracebacks before the pool can detect and report the loss.
"""
_JOBS_PER_THREAD = 2
"""The number of jobs that are queued on the cluster per thread, so that no thread has to wait for its next job."""
_MOST_ATTEMPTS = 3
"""A job is given up after all the workers that could have run it have gone this many times."""

_thread_local = threading.local()


class _Answer(NamedTuple):
    """The result of a job, and the data that the tests had on the Dask worker's `machine`.

    Attributes:
        before, after: the `hashes_of_data` before and after the job.
        changed: the data files that changed during the job.
    """

    result: Result | Lost
    machine: str
    before: list[tuple[str, str]]
    after: list[tuple[str, str]]
    changed: set[str]


def do_task(task: Task, *, limits: Limits, suite: str, python: str, allow_unsandboxed: bool) -> _Answer:
    """Runs one job inside a Dask worker. Each Dask thread starts one worker process, and reuses it for later jobs.

    Args:
        suite: the digest of the tester and the tests, without their data, on the machine where the grading began.
        python: the version of Python on that machine, such as "3.15".

    Raises:
        UsageError: this machine has a different version of Python, the tester or the tests, one of their Python
            files changed during the job, or this machine cannot sandbox submissions.
    """
    if this_python() != python:
        raise UsageError(
            f"the Dask worker on {platform.node()} has Python {this_python()}, but this machine has {python}; start "
            f"the worker with Python {python}"
        )
    use_inherited_course()
    why_not = "" if allow_unsandboxed else sandboxed.why_not_sandboxed()
    if why_not:
        raise UsageError(
            f"submissions would not be sandboxed on {platform.node()} ({why_not}); remove that machine from the Dask "
            "cluster"
        )
    worker: Worker | None = getattr(_thread_local, "worker", None)
    if worker is None or _thread_local.made_for != (limits, suite) or _thread_local.inputs.changed_files():
        if worker is not None:
            worker.end()
        _thread_local.worker, _thread_local.inputs = None, InputWatch()
        _check_suite(suite)
        _thread_local.data = hashes_of_data()
        folder = Path(tempfile.mkdtemp(prefix="raftlab-grade-", dir=_scratch_folder()))
        worker = _thread_local.worker = Worker(folder, limits=limits)
        _thread_local.made_for = limits, suite
    result = worker.do(task)
    _thread_local.inputs.check()
    before, changed = _thread_local.data, _thread_local.inputs.changed_data
    return _Answer(result, platform.node(), before, hashes_of_data() if changed else before, changed)


def _scratch_folder() -> str | None:
    """Returns this Dask worker's own folder. If the worker is killed, the next one on its machine deletes it."""
    import distributed

    try:
        return str(distributed.get_worker().local_directory)
    except ValueError:  # this process is no Dask worker
        return None


def _differing(one: Iterable[tuple[str, str]], other: Iterable[tuple[str, str]]) -> set[str]:
    return {name for name, _ in {*one} ^ {*other}}


def _check_suite(suite: str) -> None:
    """Raises `UsageError` unless the tester and the tests on this machine, as they are now, have the digest `suite`."""
    code_fingerprint.forget()  # a Dask worker may outlive many versions of the tests
    if grading_options.suite_digest(with_data=False) != suite:
        raise UsageError(
            f"the Dask worker on {platform.node()} has another version of raftlab or of the tests than this machine; "
            f"install the same version on both; if your course adds tests, copy course.toml, the whole folder {LABS} "
            f"and the tests' data to the worker, and set the environment variable {VARIABLE} there to the path of the "
            "copied course.toml"
        )


def _connect(distributed: Any, address: str) -> Any:
    """Connects to the scheduler at `address`, and returns the Dask client.

    A separate thread makes the connection, because Dask's timeout does not fire if the scheduler accepts the connection
    and then hangs.
    """
    client: Future[Any] = Future()

    def connect() -> None:
        try:
            client.set_result(distributed.Client(address, timeout=_PATIENCE_S, set_as_default=False))
        except Exception as error:  # raised again in the caller's thread
            client.set_exception(error)

    threading.Thread(target=connect, daemon=True).start()
    return client.result(2 * _PATIENCE_S)


class DaskPool:
    """A pool that runs jobs on a Dask cluster. `address` is the address of the cluster's scheduler.

    Args:
        inputs: as for `LocalPool`. It is also told of each data file that changes on a worker's machine.

    Raises:
        UsageError: `distributed` is not installed, there is no scheduler at `address`, or the cluster cannot run
            raftlab. `size` and `run` also raise this error if the scheduler exits or stops answering, and `run` raises
            it if no worker is left, or if a worker has other tests or other data.
    """

    def __init__(
        self,
        address: str,
        *,
        allow_unsandboxed: bool = False,
        limits: Limits | None = None,
        inputs: InputWatch | None = None,
    ) -> None:
        try:
            import distributed
        except ImportError:
            raise UsageError("--scheduler needs Dask; install raftlab with its extra [grade]") from None
        self._lost = (
            f"the connection to the Dask scheduler at {address} was lost; the results are saved; to continue, run the "
            "same command again, with a running scheduler or without --scheduler"
        )
        self._inputs = inputs or InputWatch()
        self._suite, self._data = grading_options.suite_digest(with_data=False), hashes_of_data()
        self._written: set[str] = set()
        """The data files that changed during a job. A test may write them, so they may differ between machines."""
        self._allow_unsandboxed = allow_unsandboxed
        self._limits = limits or Limits()
        self._numbers = itertools.count()
        with contextlib.ExitStack() as stack:
            for logger in map(logging.getLogger, _LOGGERS):
                stack.callback(logger.setLevel, logger.level)
                logger.setLevel(logging.CRITICAL + 1)
            try:
                self._client = _connect(distributed, address)
            except (OSError, ValueError) as error:
                raise UsageError(f"there is no Dask scheduler at {address}: {str(error) or 'no answer'}") from None
            stack.callback(self._disconnect)
            self._stream, self._loop = self._client.scheduler_comm, self._client.loop.asyncio_loop
            self._workers = DaskWorkers(self._client, address, needed=(do_task, Task, Job, Limits))
            self._watchdog = self._start(self._watch())
            stack.callback(self._watchdog.cancel)
            self._wait_until_usable()
            self._stack = stack.pop_all()

    def _wait_until_usable(self) -> None:
        self._threads()  # this begins to probe the workers
        for step in (self._workers.check_scheduler, self._workers.wait_for_any):
            error = self._wait_for_first(self._start(step())).exception()
            if isinstance(error, UsageError):
                raise error
            if error:
                raise UsageError(f"the Dask cluster does not work ({error!r}); repeat the command without --scheduler")

    @property
    def size(self) -> int:
        """The current number of threads that can run raftlab, which may change."""
        return max(1, self._threads())

    def run(self, tasks: Iterable[Task]) -> Iterator[tuple[Job, Result | Lost]]:
        """Runs `tasks` on the cluster, and yields each job with its result as soon as it ends; see `Pool.run`."""
        todo = iter(tasks)
        under_way: dict[Future[Any], Job] = {}
        held: list[tuple[Job, _Answer]] = []
        try:
            while True:
                while (
                    not held
                    and len(under_way) < _JOBS_PER_THREAD * self.size
                    and (task := next(todo, None)) is not None
                ):
                    under_way[self._start(self._do(task))] = task.job
                if not under_way:
                    if held:
                        raise self._other_data(held[0][1])
                    return
                done = self._wait_for_first(*under_way)
                error = "cancelled" if done.cancelled() else done.exception()
                if isinstance(error, UsageError):
                    raise error
                if error:
                    self._threads()  # raises if the scheduler is the cause
                    yield under_way.pop(done), Lost(f"Dask gave up the job: {error}")
                    continue
                # A job that is still running may turn out to have written the file in which an answer differs.
                self._note_changes(done.result())
                answers, held = [*held, (under_way.pop(done), done.result())], []
                for job, answer in answers:
                    if self._stale_files(answer):
                        held.append((job, answer))
                    else:
                        yield job, answer.result
        finally:
            for future in under_way:
                with contextlib.suppress(RuntimeError):  # the pool is closed already
                    future.cancel()

    def _note_changes(self, answer: _Answer) -> None:
        self._inputs.check()
        self._inputs.add_changed_data(f"{name} on {answer.machine}" for name in answer.changed)
        self._written |= _differing(answer.before, answer.after)

    def _stale_files(self, answer: _Answer) -> list[str]:
        return sorted(_differing(answer.before, self._data) - self._written)

    def _other_data(self, answer: _Answer) -> UsageError:
        return UsageError(
            f"stopped, because the tests' data on {answer.machine} is not the same as here "
            f"({some(self._stale_files(answer))}), so that worker's results do not count; make these files the same "
            "on all machines, and run the same command again"
        )

    async def _do(self, task: Task) -> Any:
        """Runs `task` on one of the fit workers. Dask would wait for ever if all of them left, so that is watched."""
        for _ in range(_MOST_ATTEMPTS):
            workers = await self._workers.wait_for_any()
            future = self._submit(task, workers)
            answer = asyncio.ensure_future(future)
            departure = asyncio.create_task(self._workers.wait_until_gone(workers))
            try:
                await asyncio.wait((answer, departure), return_when=asyncio.FIRST_COMPLETED)
                if answer.done():
                    return answer.result()
            finally:
                answer.cancel()
                departure.cancel()
                future.release()
        raise RuntimeError(f"all its workers have left {_MOST_ATTEMPTS} times")

    def _submit(self, task: Task, workers: list[str]) -> Any:
        return self._client.submit(
            do_task,
            task,
            limits=self._limits,
            suite=self._suite,
            python=this_python(),
            allow_unsandboxed=self._allow_unsandboxed,
            key=f"raftlab-{os.getpid()}-{next(self._numbers)}-{task.job.test}",
            workers=workers,
        )

    def _threads(self) -> int:
        answer = self._wait_for_first(self._start(self._ask_for_threads()))
        if answer.cancelled() or answer.exception():
            raise UsageError(self._lost)
        return int(answer.result())

    async def _ask_for_threads(self) -> int:
        self._workers.note(await asyncio.wait_for(self._client.nthreads(), _PATIENCE_S))
        return self._workers.threads

    async def _watch(self) -> None:
        """Polls the scheduler, and raises an error when it stops answering.

        Polling is needed because a machine that loses power does not close its connections.
        """
        try:
            while True:
                await asyncio.sleep(1)
                await self._ask_for_threads()
        finally:
            self._workers.note({})  # this ends the probes

    def _start(self, work: Coroutine[Any, Any, Any]) -> Future[Any]:
        return asyncio.run_coroutine_threadsafe(work, self._loop)

    def _wait_for_first(self, *futures: Future[Any]) -> Future[Any]:
        """Waits for the first of `futures` to finish, and returns it. Raises `UsageError` if the scheduler is lost.

        All waiting goes through this method, since Dask itself may wait forever for a lost scheduler.
        """
        while self._stream is not None and not self._stream.closed() and not self._watchdog.done():
            for future in filter(Future.done, futures):
                return future
            wait(futures, 0.1, FIRST_COMPLETED)
        raise UsageError(self._lost)

    def _disconnect(self) -> None:
        with contextlib.suppress(OSError):
            self._client.close(timeout=_PATIENCE_S)

    def close(self) -> None:
        self._stack.close()
