"""Handles Ctrl-C and time limits while the code under test runs.

An exception from a signal handler would be raised inside a server, where a bare `except` could swallow it. So while a
cluster is alive, the handlers only set a flag. Preemption points and the event loop poll that flag, and the exception
is raised in the test. Code that never polls, such as a real blocking wait, is interrupted by force a second later.
"""

from __future__ import annotations

import _thread
import contextlib
import faulthandler
import signal
import sys
import threading
import time
import traceback
import weakref
from collections.abc import Callable, Iterator
from types import FrameType

from labrpc.base import context, editor_debugger
from labrpc.base.verdict import Rule
from labrpc.virtual.scheduler import Scheduler
from tester.clusters.run import Run

STOPPED = 130
"""The exit code of the lab's commands after Ctrl-C. It follows the shell convention of 128 + SIGINT."""

TIME_LIMIT = Rule("time-limit", "A test ends within its limits on real time and on CPU time.", kind="progress")
"""The rule that `TookTooLong` reports. In the verdict, the fact `resource` is "wall time" or "CPU time"."""


class TookTooLong(AssertionError):
    """The test exceeded its limit of wall time or CPU time."""


_ALARM_AGAIN_S = 0.01
_INSIST_S = 1.0
_EXIT_AFTER_S = 15.0

_active: list[Run] = []
_cancel: dict[str, Callable[[], object]] = {}
"""For each kind of limit, the function that cancels its latest timer."""


@contextlib.contextmanager
def deferred(run: Run) -> Iterator[None]:
    """Defers Ctrl-C in this block, so that it is raised in the test and not in the code under test.

    A second Ctrl-C is raised at once.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    pressed: KeyboardInterrupt | None = None

    def on_interrupt(number: int, frame: FrameType | None) -> None:
        nonlocal pressed
        error = KeyboardInterrupt()
        is_in_server = context.here() is not None  # also while the run is closed, which ends its threads
        is_raised = pressed is not None or not (interrupt(error) or is_in_server) or _is_checking(frame)
        _insist(None if is_raised else error)
        if is_raised:
            raise error
        pressed = error

    before = signal.signal(signal.SIGINT, on_interrupt)
    _active.append(run)
    try:
        yield
    finally:
        _active.pop()
        signal.signal(signal.SIGINT, before)
    if pressed is not None and all(cluster.coordinator.failure is not pressed for cluster in run.clusters):
        raise pressed  # the test ended without waiting again


@contextlib.contextmanager
def stops_on_sigterm() -> Iterator[None]:
    """Within this block SIGTERM, which batch systems send, acts as Ctrl-C."""

    def stop(number: int, frame: FrameType | None) -> None:
        raise KeyboardInterrupt

    before = signal.signal(signal.SIGTERM, stop)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, before)


def limit_wall_time(seconds: float, *, stderr: int | None = None) -> Callable[[], None]:
    """Makes the test fail after `seconds` of wall time. Returns a function that lifts the limit.

    There is no limit under an editor's debugger, which may wait at a breakpoint indefinitely.

    Args:
        stderr: a file descriptor. If native code blocks the signal handler, stacks are dumped there and Python exits.
    """
    if stderr is not None and not editor_debugger.is_attached():
        faulthandler.dump_traceback_later(seconds + _EXIT_AFTER_S, exit=True, file=stderr)
        _cancel["exit"] = faulthandler.cancel_dump_traceback_later
    return _limit(seconds, "wall time")


def _cancel_exit(kind: str) -> None:
    if kind == "wall time" and "exit" in _cancel:
        _cancel.pop("exit")()


def lift_wall_limit() -> None:
    """Lifts the wall time limit of the active run, so that the user can inspect the run for as long as needed."""
    if _active and "wall time" in _cancel:
        _cancel["wall time"]()
        _cancel_exit("wall time")


@contextlib.contextmanager
def limits(*, wall_s: float | None = None, cpu_s: float | None = None) -> Iterator[None]:
    """Makes the test fail with `TookTooLong` after `wall_s` of wall time or `cpu_s` of CPU time within this block.

    Only this process's own CPU time counts, so a busy machine does not use up `cpu_s`.
    """
    with contextlib.ExitStack() as lifted:
        if wall_s is not None:
            lifted.callback(limit_wall_time(wall_s))
        if cpu_s is not None:
            lifted.callback(_limit(cpu_s, "CPU time"))
        yield


def _limit(seconds: float, kind: str) -> Callable[[], None]:
    raised: BaseException | None = None
    cancel: Callable[[], object]
    report_unraisable = sys.unraisablehook

    def on_unraisable(unraisable: sys.UnraisableHookArgs) -> None:
        """Sets the timer again if Python swallowed our `TookTooLong`, as it does in a finalizer or `gc` callback."""
        nonlocal cancel
        if raised is not None and unraisable.exc_value is raised:
            _cancel[kind] = cancel = _start_timer(_ALARM_AGAIN_S, kind)
        else:
            report_unraisable(unraisable)

    def on_alarm(number: int, frame: FrameType | None) -> None:
        nonlocal raised, report_unraisable
        _cancel_exit(kind)
        if editor_debugger.is_attached():
            return
        site = _site(frame)
        where = f"; a server was executing {site}" if site else ""
        error = TIME_LIMIT.broken(
            f"the test took more than {seconds:g} s of {kind.replace('wall', 'real')}{where}", resource=kind
        ).error(TookTooLong)
        if raised is None and any(run.options.is_real for run in _active):
            _print_threads()
        is_raised = not interrupt(error) or _is_checking(frame)
        _insist(None if is_raised else error)
        if is_raised:
            if raised is None:
                report_unraisable, sys.unraisablehook = sys.unraisablehook, on_unraisable
            raised = error
            raise error

    alarm = _ALARMS[kind]
    before = signal.signal(alarm, on_alarm)
    _cancel[kind] = cancel = _start_timer(seconds, kind)

    def lift() -> None:
        nonlocal raised
        cancel()
        _cancel_exit(kind)
        raised = None
        if sys.unraisablehook is on_unraisable:
            sys.unraisablehook = report_unraisable
        signal.signal(alarm, before)

    return lift


def _insist(error: BaseException | None) -> None:
    """Forces the active run to end: signals the main thread once a second until all servers have ended.

    If the signal interrupts a server's thread, that thread is abandoned, because the server could catch an exception.
    Anywhere else the handler raises `error`. It does so at most once, and only if the run has not failed already.
    """
    coordinators = [weakref.ref(cluster.coordinator) for run in _active for cluster in run.clusters]
    if not coordinators:
        return
    run = weakref.ref(_active[-1])

    def on_signal(number: int, frame: FrameType | None) -> None:
        nonlocal error
        if isinstance(host := context.current, Scheduler):
            if host.stopped:
                return
            host.leave_thread()
        alive = [coordinator for ref in coordinators if (coordinator := ref())]
        if error is not None and run() in _active and not any(c.failure for c in alive) and interrupt(error):
            late, error = error, None
            raise late

    def repeat() -> None:
        nonlocal error
        time.sleep(_INSIST_S)
        while signal.getsignal(_INSIST) is on_signal and any((c := ref()) and c.has_hosts for ref in coordinators):
            _signal_main_thread(_INSIST)
            time.sleep(_INSIST_S)
        error = None  # its traceback holds the run

    signal.signal(_INSIST, on_signal)
    _thread.start_new_thread(repeat, ())  # `threading` takes locks, which the interrupted code may hold


if sys.platform == "win32":
    _INSIST, _signal_main_thread = signal.SIGABRT, _thread.interrupt_main
    _ALARMS = {"wall time": signal.SIGBREAK, "CPU time": signal.SIGTERM}

    def _start_timer(seconds: float, kind: str) -> Callable[[], object]:
        """Starts a timer thread, since Windows has no timers that send signals. Returns a function that cancels it."""
        clock, is_over = time.monotonic if kind == "wall time" else time.process_time, threading.Event()
        deadline = clock() + seconds

        def watch() -> None:
            while not is_over.wait(max(0.01, deadline - clock())):
                if clock() >= deadline:
                    _thread.interrupt_main(_ALARMS[kind])
                    return

        threading.Thread(target=watch, name="time limit", daemon=True).start()
        return is_over.set

else:
    _ALARMS = {"wall time": signal.SIGALRM, "CPU time": signal.SIGPROF}
    _INSIST = signal.SIGURG

    def _signal_main_thread(number: int) -> None:
        signal.pthread_kill(threading.main_thread().ident or 0, number)

    def _start_timer(seconds: float, kind: str) -> Callable[[], object]:
        timer = signal.ITIMER_REAL if kind == "wall time" else signal.ITIMER_PROF
        signal.setitimer(timer, seconds)
        return lambda: signal.setitimer(timer, 0)


def _is_checking(frame: FrameType | None) -> bool:
    """Whether this thread is in the linearizability checker, which polls no flag and may search for hours."""
    callers = traceback.walk_stack(frame) if frame else ()
    return any(caller.f_globals.get("__name__", "").startswith("tester.porcupine.") for caller, _ in callers)


def _site(frame: FrameType | None) -> str:
    """Returns `file:line` of the innermost code under test in the stack of `frame`, or "" if there is none."""
    files = {
        path: name for run in _active if not run.options.is_real for path, name in run.options.bundle().files.items()
    }
    while frame is not None:
        if frame.f_code.co_filename in files:
            return f"{files[frame.f_code.co_filename]}:{frame.f_lineno}"
        frame = frame.f_back
    return ""


def _print_threads() -> None:
    """Prints the stack of every thread in this process, including the servers' threads, to stderr."""
    stacks = sys._current_frames()
    for thread in threading.enumerate():
        stack = traceback.format_stack(stacks.get(thread.ident or 0))
        print(f"{thread.name}:\n{''.join(stack)}", file=sys.stderr)


@contextlib.contextmanager
def ended_after(
    run: Run, seconds: float, error: Exception, *, clock: Callable[[], float] = time.monotonic
) -> Iterator[None]:
    """Interrupts `run` with `error` if the block is still running after `seconds`, as measured by `clock`.

    `clock` must not advance faster than wall time.
    """
    is_over = threading.Event()
    lock = threading.Lock()
    deadline = clock() + seconds

    def watch() -> None:
        while not is_over.wait(max(0.01, deadline - clock())):
            if clock() >= deadline:
                with lock:  # so that nothing is interrupted after the block has ended
                    for cluster in () if is_over.is_set() else run.clusters:
                        cluster.coordinator.interrupt(error)
                return

    threading.Thread(target=watch, name="time limit", daemon=True).start()
    try:
        yield
    finally:
        with lock:
            is_over.set()


def interrupt(error: BaseException) -> bool:
    """Ends all active runs with `error`, as soon as their code can be stopped. Returns False if none is running."""
    clusters = [cluster for run in _active for cluster in run.clusters]
    reached = [cluster.coordinator.interrupt(error) for cluster in clusters]  # all: any of them may be running
    return any(reached)
