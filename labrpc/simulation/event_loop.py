"""Runs the test's body as cooperative tasks, which wait for events of the run.

    the test's body --sleep, join, a call to a host--> the clock: one event after the other --> the body goes on

The tasks and the clock are greenlets of one thread, so exactly one of them runs at a time.
"""

from __future__ import annotations

import linecache
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn

from greenlet import GreenletExit, getcurrent, greenlet

from labrpc.base.code_rules import RUN_LIMIT
from labrpc.base.suspended_greenlets import UNFINISHED
from labrpc.errors import InvariantViolation, RunLimitExceeded, UsageError
from labrpc.simulation.clock import Clock

__all__ = ["EventLoop", "HarnessTask"]


class HarnessTask:
    """A part of the test's body that runs concurrently with the rest; see `EventLoop.spawn`."""

    def __init__(self) -> None:
        self.greenlet: Any = None
        self.done = False
        self.value: Any = None
        self.joiners: list[HarnessTask] = []
        self.waiting = 0
        """The number of the task's current wait. A wake-up that carries an earlier number is ignored."""
        self.control = 0
        """The number of the task's latest call to a host; 0 if it has made none, or if that host was down."""


class EventLoop:
    """Schedules the test's tasks and ends the run. The greenlet that creates the loop becomes the test's main task.

    Args:
        limit_ns: how long the run may take on its own clock.
    """

    clock: Clock
    """The clock that the tasks wait on. The creator of the loop must set it."""

    def __init__(self, limit_ns: int) -> None:
        self.tolerated: list[InvariantViolation] | None = None
        """If this is a list, invariant violations are appended to it instead of ending the run."""
        self._limit_ns = limit_ns
        self._tasks: dict[HarnessTask, None] = {}
        """Spawned tasks that have not ended."""
        self._stopped: set[HarnessTask] = set()
        self._closed = False
        self._failure: BaseException | None = None
        self._main = HarnessTask()
        self._main.greenlet = getcurrent()
        self._task = self._main
        self._hub = greenlet(self._run_clock)

    @property
    def now(self) -> int:
        """The run's own time, in ns since it began."""
        return self.clock.now

    # -------------------------------------------------------------- the test's tasks

    @property
    def running_task(self) -> HarnessTask:
        return self._task

    def sleep_ns(self, ns: int) -> None:
        """Suspends the calling task for `ns` of the run's time."""
        if ns < 0:
            raise UsageError(f"cannot sleep {ns} ns")
        task, wait = self._begin_wait()
        self.clock.at(self.clock.now + ns, self._resume, task, wait)
        self._wait()
        self._block_if_stopped(task)

    def admit(self, guest: greenlet) -> None:
        """Adds the existing greenlet `guest` as a task. It is resumed as soon as the test first waits."""
        task = HarnessTask()
        task.greenlet = guest
        self.clock.at(self.clock.now, self._resume, task, 0)

    def stop_other_tasks(self) -> None:
        """Stops all tasks but the running one. A pending call to a host still returns to its task."""
        self._stopped.update({self._main, *self._tasks} - {self._task})

    def _block_if_stopped(self, task: HarnessTask) -> None:
        if task in self._stopped:
            task.waiting += 1
            self._wait()

    def spawn(self, function: Callable[[], Any]) -> HarnessTask:
        """Starts `function` as a new task. An exception that it raises fails the test."""
        self._check_usable()
        return self.spawn_after(0, function)

    def spawn_after(self, ns: int, function: Callable[[], Any]) -> HarnessTask:
        """Like `spawn`, but starts the task after `ns`. Journal listeners may call this method too."""
        task = HarnessTask()
        task.greenlet = greenlet(lambda *_: self._run_task(task, function), parent=self._hub)
        self._tasks[task] = None
        self.clock.at(self.clock.now + ns, self._resume, task, 0)
        return task

    def join(self, task: HarnessTask) -> Any:
        """Waits for `task` to end. Returns what its function returned."""
        if task is self._task:
            raise UsageError("a task cannot join itself")
        while not task.done:
            me, _ = self._begin_wait()
            task.joiners.append(me)
            self._wait()
            self._block_if_stopped(me)
        return task.value

    def _run_task(self, task: HarnessTask, function: Callable[[], Any]) -> None:
        try:
            self._block_if_stopped(task)
            task.value = function()
        except GreenletExit:
            return
        except BaseException as error:
            if self._closed:  # closing the run ended the task and caused this error
                return
            self._fail(error)
        task.done = True
        self._tasks.pop(task, None)
        for joiner in task.joiners:
            self.clock.at(self.clock.now, self._resume, joiner, joiner.waiting)

    def _begin_wait(self) -> tuple[HarnessTask, int]:
        self._check_usable()
        task = self._task
        self._block_if_stopped(task)
        task.waiting += 1
        return task, task.waiting

    def _wait(self) -> Any:
        return self._hub.switch()

    def _resume(self, task: HarnessTask, wait: int, value: Any = None) -> None:
        if task.waiting != wait or task.done:
            return
        self._task = task
        limit = sys.getrecursionlimit()
        task.greenlet.switch(value)
        sys.setrecursionlimit(limit)  # the task may have run another cluster, which sets its own limit

    def _check_usable(self) -> None:
        if self._closed or self._failure is not None:
            raise UsageError("the run is over: nothing more can happen in this cluster")
        if getcurrent() is not self._task.greenlet:
            raise UsageError(
                "only the test's own tasks may wait on the cluster; use cluster.spawn() instead of a thread"
            )

    def _run_clock(self) -> None:
        UNFINISHED.add(self)
        try:
            self.clock.run(self._limit_ns)
        except GreenletExit:
            return
        except RunLimitExceeded as error:
            self._fail(RUN_LIMIT.broken(f"{error}; it was still {self._where()}").error(RunLimitExceeded))
        except BaseException as error:  # includes errors of journal listeners and of a host's broken machine
            self._fail(error)

    def _where(self) -> str:
        """Describes the source line at which the test waits.

        If the test is joining a task, describes that task's line.
        """
        task = self._main
        while joined := next((other for other in self._tasks if task in other.joiners), None):
            task = joined
        frame = task.greenlet.gr_frame
        while frame.f_back is not None and _is_harness(frame.f_globals):
            frame = frame.f_back
        code, line = frame.f_code, frame.f_lineno
        text = linecache.getline(code.co_filename, line).strip()
        return f"in {code.co_name} ({Path(code.co_filename).name}:{line}): {text}".removesuffix(": ")

    # -------------------------------------------------------------- the end

    def _fail(self, error: BaseException) -> NoReturn:
        """Ends the run by raising `error` in the test's main task."""
        self._failure = error
        self._task = self._main
        self._main.greenlet.throw(error)
        raise GreenletExit  # only if the test's greenlet comes back here, at close

    def fail(self, error: BaseException) -> None:
        """Ends the run with `error`. The judge's listeners call this, from the clock's greenlet or from the test's.

        If `tolerated` is a list, an `InvariantViolation` is appended to it instead, and the run goes on.
        """
        if self.tolerated is not None and isinstance(error, InvariantViolation):
            self.tolerated.append(error)
        elif self._failure is None:
            if getcurrent() is self._main.greenlet:
                self._failure = error
                raise error
            self._fail(error)

    @property
    def failure(self) -> BaseException | None:
        """The error that ended the run, or None."""
        return self._failure

    def interrupt(self, error: BaseException) -> bool:
        """Ends the run with `error` as soon as it is safe to leave the code under test. For signal handlers.

        Returns False, and does nothing, if the run is over.
        """
        if self._closed or self._failure is not None:
            return False
        self.clock.interrupt(error)
        return True

    def _begin_close(self) -> bool:
        """Marks the run as closed. Returns False if it was closed already.

        Raises:
            UsageError: a spawned task calls it.
        """
        if self._closed:
            return False
        if any(task.greenlet is getcurrent() for task in self._tasks):
            raise UsageError("a spawned task cannot close its own cluster; return from it instead")
        self._closed = True
        return True

    def _end_tasks(self) -> None:
        if self._hub:
            self._hub.parent = getcurrent()  # the test's greenlet may still wait, if a guest closes the run
            self._hub.throw(GreenletExit)
        for task in self._tasks:
            if task.greenlet:
                task.greenlet.throw(GreenletExit)
        self._tasks.clear()
        UNFINISHED.discard(self)


def _is_harness(module: dict[str, Any]) -> bool:
    """Whether the module with these globals belongs to labrpc, or asks pytest to hide its lines."""
    return module.get("__name__", "").startswith("labrpc.") or "__tracebackhide__" in module
