"""The real threads of a host: those that server code starts, and those that run handlers and calls from the test.

    Roster       the host's living threads, and how to end them
    HostThread   threading.Thread as server code sees it
    Workers      threads that run one handler or call after another

A thread is on its host's roster for as long as it may run code under test.
"""

from __future__ import annotations

import ctypes
import queue
import sys
import threading
from collections.abc import Callable
from types import FrameType, ModuleType
from typing import Any, Protocol, cast

from labrpc.base import context
from labrpc.base.context import HostEnded
from labrpc.base.python_internals import interrupt_condition_wait
from labrpc.base.random_streams import Streams
from labrpc.machine.host_interface import CodeHost
from labrpc.machine.thread_makers import blame_makers, calling_lines

IDLE = "lab idle"
"""The name of an idle worker."""


class ThreadedHost(CodeHost, context.Environment, Protocol):
    """What a real host offers to its threads, to its standard library and to `labrpc.real.diagnosis`."""

    streams: Streams
    roster: Roster
    main_thread: threading.Thread

    def call(self, target: str, method: str, args: Any, timeout: float | None) -> Any | None:
        """See `ClientEnd.call`."""

    def sleep(self, seconds: float, /) -> None:
        """`time.sleep` as server code sees it."""

    def report_death(self, thread: str, error: BaseException) -> None:
        """Reports that the thread with this name died of `error`."""


class Roster:
    """The live threads of one host.

    Args:
        title: the host's title, such as `server 2`. It prefixes the names of the threads that `start` creates.
    """

    def __init__(self, host: ThreadedHost, title: str) -> None:
        self._host = host
        self._prefix = f"{title}: "
        self._mu = threading.Lock()
        self._alive: dict[threading.Thread, None] = {}

    def start(self, name: str, function: Callable[[], object]) -> None:
        thread = threading.Thread(target=self.live, args=(function,), name=self._prefix + name, daemon=True)
        self.add(thread)
        thread.start()

    def add(self, thread: threading.Thread) -> None:
        """Adds `thread` to the roster. Call it before the thread starts."""
        with self._mu:
            self._alive[thread] = None

    def live(self, function: Callable[[], object]) -> None:
        """Runs `function` on the calling thread, as one of the host's threads. Reports any exception that it raises."""
        me = threading.current_thread()
        context.enter(self._host)
        try:
            try:
                self.add(me)
                function()
            except HostEnded:
                pass
            except BaseException as error:
                self._host.report_death(self.name_of(me), error)
            finally:
                with self._mu:
                    self._alive.pop(me, None)
        except HostEnded:
            pass  # raised once more while the thread was ending

    def rename(self, name: str) -> None:
        """Renames the calling thread, which must have been created by `start`."""
        threading.current_thread().name = self._prefix + name

    def name_of(self, thread: threading.Thread) -> str:
        return thread.name.removeprefix(self._prefix)

    def alive(self) -> list[threading.Thread]:
        """Returns the threads that have not ended, in the order in which they started."""
        with self._mu:
            for thread in [thread for thread in self._alive if thread.ident is not None and not thread.is_alive()]:
                del self._alive[thread]  # `HostEnded` interrupted it just before it removed itself
            return list(self._alive)

    def frames(self) -> list[tuple[str, FrameType]]:
        """Returns (name, innermost frame) of each thread that is not idle. The threads are not paused for this."""
        running = sys._current_frames()
        named = [(self.name_of(thread), running.get(thread.ident or 0)) for thread in self.alive()]
        return [(name, frame) for name, frame in named if frame is not None and name != IDLE]

    def interrupt_all(self) -> None:
        """Raises `HostEnded` in each thread, at once or as soon as the thread returns from a call into C."""
        with self._mu:  # a thread on the roster is alive, so no other thread has its ident
            for thread in self._alive:
                if thread.ident is not None:
                    ctypes.pythonapi.PyThreadState_SetAsyncExc(
                        ctypes.c_ulong(thread.ident), ctypes.py_object(HostEnded)
                    )
        running = sys._current_frames()
        for thread in self.alive():
            interrupt_condition_wait(running.get(thread.ident or 0))


class Workers:
    """A thread pool of a host. It starts a new thread only if all threads are busy.

    Args:
        most: the maximum number of threads. Further jobs wait in a queue.
    """

    def __init__(self, roster: Roster, most: int) -> None:
        self._roster = roster
        self._most = most
        self._mu = threading.Lock()
        self._count = 0
        self._free = 0
        """The number of idle workers minus the number of waiting jobs."""
        self._jobs: queue.SimpleQueue[tuple[str, Callable[[Any], None], Any] | None] = queue.SimpleQueue()

    def submit(self, name: str, function: Callable[[Any], None], argument: Any) -> None:
        """Runs `function(argument)` on a worker thread, which is called `name` for the duration of the job."""
        with self._mu:
            self._free -= 1
            grows = self._free < 0 and self._count < self._most
            if grows:
                self._count += 1
                self._free += 1
        self._jobs.put((name, function, argument))
        if grows:
            self._roster.start(IDLE, self._work)

    def end(self) -> None:
        """Ends idle workers now, and busy ones when their job is done."""
        for _ in range(self._most):
            self._jobs.put(None)

    def _work(self) -> None:
        roster, jobs = self._roster, self._jobs
        while (job := jobs.get()) is not None:
            name, function, argument = job
            roster.rename(name)
            function(argument)
            roster.rename(IDLE)
            del job, argument
            with self._mu:
                self._free += 1


class HostThread(threading.Thread):
    """`threading.Thread` as server code sees it: on its host's roster, and always a daemon."""

    __module__ = "threading"

    def start(self) -> None:
        host = _host()
        if host.ended:
            raise HostEnded
        if self.ident is None:
            run, self._lab_makers = self.run, calling_lines()
            self.daemon = True
            self.run = lambda: host.roster.live(lambda: self._run_and_report(host, run))  # type: ignore[method-assign]
            host.roster.add(self)
        super().start()

    def run(self) -> None:
        """Does what `Thread.run` does. An editor's debugger would take `HostEnded` for uncaught below that method."""
        state = vars(self)
        try:
            if state["_target"] is not None:
                state["_target"](*state["_args"], **state["_kwargs"])
        finally:
            del state["_target"], state["_args"], state["_kwargs"]

    def _run_and_report(self, host: ThreadedHost, run: Callable[[], None]) -> None:
        del self.run  # breaks the reference cycle with this thread
        try:
            run()
        except HostEnded:
            raise
        except BaseException as error:
            blame_makers(error, self._lab_makers)
            hook = getattr(host.stdlib.get("threading"), "excepthook", _excepthook)
            hook(threading.ExceptHookArgs((type(error), error, error.__traceback__, self)))


class HostTimer(HostThread, threading.Timer):
    """`threading.Timer` as server code sees it."""

    __module__ = "threading"

    def run(self) -> None:
        if not self.finished.wait(self.interval):
            self.function(*self.args, **self.kwargs)
        self.finished.set()


HostThread.__name__ = HostThread.__qualname__ = "Thread"
HostTimer.__name__ = HostTimer.__qualname__ = "Timer"


def namespace(host: ThreadedHost, module: ModuleType) -> dict[str, Any]:
    """Returns the namespace of the host's `threading` module: Python's own, but limited to the host's threads."""
    host.stdlib["threading"] = module
    return {
        **{name: getattr(threading, name) for name in (*threading.__all__, "activeCount", "currentThread")},
        "__all__": list(threading.__all__),
        "__excepthook__": _excepthook,
        "_register_atexit": lambda function, *args, **kwargs: None,  # asked for by concurrent.futures
        "Thread": HostThread,
        "Timer": HostTimer,
        "active_count": lambda: len(host.roster.alive()),
        "enumerate": host.roster.alive,
        "excepthook": _excepthook,
        "main_thread": lambda: host.main_thread,
    }


def _excepthook(args: Any, /) -> None:
    """Reports to the host that a thread died of an exception. `SystemExit` counts as a normal exit."""
    if args.exc_type is not SystemExit:
        host = _host()
        thread = args.thread or threading.current_thread()
        host.report_death(host.roster.name_of(thread), args.exc_value or args.exc_type())


def _host() -> ThreadedHost:
    return cast(ThreadedHost, context.require("this function"))
