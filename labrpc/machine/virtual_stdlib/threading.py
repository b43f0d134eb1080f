"""`threading` as server code on a host sees it. Its threads are the host's green threads.

    Thread.start() --spawn--> GreenThread --runs--> Thread.run() --dies of an error--> threading.excepthook

All hosts share this code. The state of one host (names, the main thread, hooks) is in a `_State` that the host keeps,
and the state of one thread is in its `GreenThread`. Names and identifiers depend only on the order of events.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterable, Mapping
from threading import BrokenBarrierError, ExceptHookArgs
from types import ModuleType
from typing import Any

from labrpc.base.context import HostEnded
from labrpc.machine.green_thread import GreenThread
from labrpc.machine.kernel import Kernel, current_host
from labrpc.machine.thread_makers import blame_makers, calling_lines
from labrpc.machine.virtual_stdlib.iterators import concurrent_tee, serialize_iterator, synchronized_iterator
from labrpc.machine.virtual_stdlib.local import local
from labrpc.machine.virtual_stdlib.locks import Condition, Lock, RLock
from labrpc.machine.virtual_stdlib.semaphores_and_events import Barrier, BoundedSemaphore, Event, Semaphore
from labrpc.machine.virtual_stdlib.wait_queues import POLL_STEPS, TIMEOUT_MAX, HostObject, deadline_after

__all__ = [
    "TIMEOUT_MAX",
    "Barrier",
    "BoundedSemaphore",
    "BrokenBarrierError",
    "Condition",
    "Event",
    "ExceptHookArgs",
    "Lock",
    "RLock",
    "Semaphore",
    "Thread",
    "ThreadError",
    "Timer",
    "active_count",
    "concurrent_tee",
    "current_thread",
    "enumerate",
    "excepthook",
    "get_ident",
    "get_native_id",
    "getprofile",
    "gettrace",
    "local",
    "main_thread",
    "serialize_iterator",
    "setprofile",
    "setprofile_all_threads",
    "settrace",
    "settrace_all_threads",
    "stack_size",
    "synchronized_iterator",
]

ThreadError = RuntimeError

_SMALLEST_STACK = 32_768


class _State:
    def __init__(self) -> None:
        self.module: ModuleType | None = None
        """The host's `threading` module, on which server code may replace `excepthook`."""
        self.named = 0
        """How many threads have been given a default name, `Thread-n`."""
        self.main: _MainThread | None = None
        self.stack_size = 0
        self.trace: Any = None
        self.profile: Any = None


def _state(host: Kernel) -> _State:
    state: _State | None = host.stdlib.get("threading")
    if state is None:
        state = host.stdlib["threading"] = _State()
    return state


def namespace(host: Kernel, module: ModuleType) -> dict[str, Any]:
    state = _state(host)
    state.module = module
    if state.main is None:  # from now on, reports use the name that server code sees
        state.main = _MainThread(host)
    return {**_contents(), "__all__": list(__all__)}


@functools.cache  # a server may be booted thousands of times
def _contents() -> dict[str, Any]:
    names = [*__all__, "__excepthook__", "_register_atexit", "activeCount", "currentThread"]
    return {name: globals()[name] for name in names}


class Thread(HostObject):
    __module__ = "threading"

    _initialized = False
    _lab_context: Any = None

    def __init__(
        self,
        group: None = None,
        target: Callable[..., object] | None = None,
        name: str | None = None,
        args: Iterable[Any] = (),
        kwargs: Mapping[str, Any] | None = None,
        *,
        daemon: bool | None = None,
        context: Any = None,
    ) -> None:
        if group is not None:
            raise ValueError("group argument must be None for now")
        super().__init__()
        if context is not None:
            self._lab_context = context
        self._target = target
        self._lab_makers = calling_lines()
        self._args = args
        self._kwargs = {} if kwargs is None else kwargs
        self._name = str(name) if name else self._lab_numbered_name(target)
        self._daemonic = _running_is_daemon(self._lab_host) if daemon is None else bool(daemon)
        self._lab_green: GreenThread | None = None
        self._lab_ended = False
        self._lab_joiners: list[GreenThread] = []
        self._initialized = True

    def _lab_numbered_name(self, target: object) -> str:
        state = _state(self._lab_host)
        state.named += 1
        function = getattr(target, "__name__", None)
        return f"Thread-{state.named} ({function})" if function is not None else f"Thread-{state.named}"

    def start(self) -> None:
        """Makes the thread ready to run.

        Raises:
            RuntimeError: the thread was started before.
        """
        self._lab_check("thread.__init__() not called")
        if self._lab_green is not None:
            raise RuntimeError("threads can only be started once")
        host = self._lab_host
        self._lab_run_on(host.spawn(self._name, self._lab_main))
        if host.stalls_at_locks:
            host.may_stall()

    def _lab_run_on(self, green: GreenThread) -> None:
        self._lab_green = green
        green.python_thread = self
        green.on_exit.append(self._lab_finish)

    # An editor's debugger treats a function named `run` or `_bootstrap` in any threading.py as a thread's entry point.
    # It would stop there whenever a host ends, as if `HostEnded` were not caught. So `run` is only an alias.

    def _lab_run_target(self) -> None:
        """Calls the target. Subclasses may override this method."""
        try:
            if self._target is not None:
                self._target(*self._args, **self._kwargs)
        finally:
            del self._target, self._args, self._kwargs  # as in CPython, to break reference cycles

    run = _lab_run_target

    def _lab_main(self) -> None:
        if self._lab_host.is_holding:
            self._lab_host.may_hold_at_start(self._lab_makers)
        try:
            if self._lab_context is None:
                self.run()
            else:
                self._lab_context.run(self.run)
        except HostEnded:
            raise
        except BaseException as error:
            blame_makers(error, self._lab_makers)
            self._lab_died(error)

    def _lab_died(self, error: BaseException) -> None:
        module = _state(self._lab_host).module
        hook = getattr(module, "excepthook", None) or excepthook
        try:
            hook(ExceptHookArgs((type(error), error, error.__traceback__, self)))
        except HostEnded:
            raise
        except BaseException as second:
            self._lab_host.on_death(self._lab_green, second)

    def _lab_finish(self) -> None:
        self._lab_ended = True
        if (observer := self._lab_host.observer) is not None:
            observer.release(self)
            observer.release(_state(self._lab_host))  # for `enumerate`
        joiners, self._lab_joiners = self._lab_joiners, []
        for green in joiners:
            self._lab_host.unpark(green)

    def _lab_has_ended(self) -> bool:
        if (observer := self._lab_host.observer) is not None:
            observer.acquire(self)
        return self._lab_ended

    def join(self, timeout: float | None = None) -> None:
        """Waits until the thread has ended, or for `timeout` seconds.

        Raises:
            RuntimeError: the thread was not started, or it is the calling thread.
        """
        self._lab_check("Thread.__init__() not called")
        host = self._lab_host
        me = host.current
        if self._lab_green is None:
            raise RuntimeError("cannot join thread before it is started")
        if self._lab_green is me:
            raise RuntimeError("cannot join current thread")
        if self._lab_has_ended():
            return
        if timeout is not None and timeout <= 0:
            host.charge(POLL_STEPS)
            return
        deadline = None if timeout is None else deadline_after(host, timeout)
        waits_for = f"waits for thread {self._name} to end"
        while not self._lab_has_ended():
            if me is not None and me not in self._lab_joiners:
                self._lab_joiners.append(me)
            if not host.park(deadline, waits_for) and not self._lab_ended:
                self._lab_joiners = [green for green in self._lab_joiners if green is not me]
                return

    def is_alive(self) -> bool:
        self._lab_check("Thread.__init__() not called")
        return self._lab_green is not None and not self._lab_has_ended()

    @property
    def ident(self) -> int | None:
        self._lab_check("Thread.__init__() not called")
        return None if self._lab_green is None else self._lab_green.ident

    @property
    def native_id(self) -> int | None:
        return self.ident

    @property
    def name(self) -> str:
        self._lab_check("Thread.__init__() not called")
        return self._name

    @name.setter
    def name(self, name: object) -> None:
        self._lab_check("Thread.__init__() not called")
        self._name = str(name)

    @property
    def daemon(self) -> bool:
        """The daemon flag. It has no effect: when a host ends, all its threads end."""
        self._lab_check("Thread.__init__() not called")
        return self._daemonic

    @daemon.setter
    def daemon(self, daemon: bool) -> None:
        self._lab_check("Thread.__init__() not called")
        if self._lab_green is not None:
            raise RuntimeError("cannot set daemon status of active thread")
        self._daemonic = bool(daemon)

    def _lab_check(self, text: str) -> None:
        if not self._initialized:
            raise RuntimeError(text)

    def getName(self) -> str:
        return self.name

    def setName(self, name: str) -> None:
        self.name = name

    def isDaemon(self) -> bool:
        return self.daemon

    def setDaemon(self, daemonic: bool) -> None:
        self.daemon = daemonic

    def __repr__(self) -> str:
        self._lab_check("Thread.__init__() not called")
        words = ["initial" if self._lab_green is None else "stopped" if self._lab_ended else "started"]
        if self._daemonic:
            words.append("daemon")
        if self._lab_green is not None:
            words.append(str(self._lab_green.ident))
        return f"<{type(self).__name__}({self._name}, {' '.join(words)})>"


class Timer(Thread):
    """A thread that calls `function(*args, **kwargs)` after `interval` seconds, unless it is cancelled first."""

    __module__ = "threading"

    def __init__(
        self,
        interval: float,
        function: Callable[..., object],
        args: Iterable[Any] | None = None,
        kwargs: Mapping[str, Any] | None = None,
    ) -> None:
        super().__init__()
        self.interval = interval
        self.function = function
        self.args: Iterable[Any] = [] if args is None else args
        self.kwargs: Mapping[str, Any] = {} if kwargs is None else kwargs
        self.finished = Event()

    def cancel(self) -> None:
        self.finished.set()

    def _lab_run_function(self) -> None:
        if not self.finished.wait(self.interval):
            self.function(*self.args, **self.kwargs)
        self.finished.set()

    run = _lab_run_function  # an alias for the same reason as `Thread.run`


class _ForeignThread(Thread):
    """The `Thread` object of a green thread that the host itself started, for an RPC or a call from the test."""

    def __init__(self, green: GreenThread) -> None:
        super().__init__(name=green.name, daemon=True)
        self._lab_run_on(green)

    def start(self) -> None:
        raise RuntimeError("threads can only be started once")

    def join(self, timeout: float | None = None) -> None:
        raise RuntimeError("cannot join a dummy thread")


class _MainThread(Thread):
    """The thread that boots the host. It counts as alive until the host ends."""

    def __init__(self, host: Kernel) -> None:
        super().__init__(name="MainThread", daemon=False)
        green = host.threads.get(1)
        self._lab_green = green if green is not None else GreenThread(1, "main")
        self._lab_green.python_thread = self


def _running_is_daemon(host: Kernel) -> bool:
    green = host.current
    if green is None or green.ident == 1:
        return False
    thread: Thread | None = green.python_thread
    return True if thread is None else thread.daemon


def current_thread() -> Thread:
    host: Kernel = current_host()
    green = host.current
    if green is None or green.ident == 1:
        return main_thread()
    thread: Thread | None = green.python_thread
    return _ForeignThread(green) if thread is None else thread


def main_thread() -> Thread:
    host: Kernel = current_host()
    state = _state(host)
    if state.main is None:
        state.main = _MainThread(host)
    return state.main


def enumerate() -> list[Thread]:
    """Returns the live threads in the order of their start."""
    host: Kernel = current_host()
    if host.observer is not None:
        host.observer.acquire(_state(host))
    main = main_thread()
    alive = [green.python_thread for green in host.threads.values()]
    return [main, *(thread for thread in alive if thread is not None and thread is not main)]


def active_count() -> int:
    return len(enumerate())


def get_ident() -> int:
    """Returns the running thread's number, or 0 outside the host's threads."""
    green: GreenThread | None = current_host().current
    return 0 if green is None else green.ident


def get_native_id() -> int:
    return get_ident()


def excepthook(args: Any, /) -> None:
    """Reports the exception that ended a thread. `SystemExit` is an ordinary end and is not reported."""
    if args.exc_type is SystemExit:
        return
    host: Kernel = current_host()
    green = args.thread._lab_green if args.thread is not None else host.current
    host.on_death(green, args.exc_value if args.exc_value is not None else args.exc_type())


__excepthook__ = excepthook


def stack_size(size: int = 0, /) -> int:
    """Stores `size` and returns the previous value. It has no effect: green threads have no stack of a fixed size."""
    if size and size < _SMALLEST_STACK:
        raise ValueError(f"size not valid: {size} bytes")
    state = _state(current_host())
    before, state.stack_size = state.stack_size, size
    return before


# Tracing hooks are stored but never called, since Python's tracing knows nothing of green threads.


def settrace(function: Any) -> None:
    _state(current_host()).trace = function


def setprofile(function: Any) -> None:
    _state(current_host()).profile = function


def gettrace() -> Any:
    return _state(current_host()).trace


def getprofile() -> Any:
    return _state(current_host()).profile


settrace_all_threads = settrace
setprofile_all_threads = setprofile
currentThread = current_thread
activeCount = active_count


def _register_atexit(function: Callable[..., object], *args: Any, **kwargs: Any) -> None:
    """No-op that `concurrent.futures` needs. A host ends as if its power failed, so nothing runs at exit."""
