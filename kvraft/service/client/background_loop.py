"""The event loop that runs all `Client`s of a process, and how their threads wait for results.

a thread ── submit, run ──> the loop's thread ── Outcome ──> the thread that waits
"""

from __future__ import annotations

import asyncio
import atexit
import concurrent.futures
import contextlib
import os
import queue
import threading
import time
from collections.abc import Callable, Coroutine
from typing import Any

from uvloop import new_event_loop

from kvraft.service.client.calls import Unavailable
from kvraft.service.client.forks import check_not_forked, forked_error, wait_before_fork, with_fork_advice
from kvraft.service.client.green_threads import check_real_threads
from labrpc.errors import UsageError

LONGEST_SLEEP_SECONDS = 0.5
"""A thread that waits for a result wakes up at this interval, so that it can handle signals."""


GRACE_SECONDS = 1.0
"""A thread waits this long past its own timeout, so that the loop's more detailed timeout error arrives first."""


class Outcome[T]:
    """Passes a result from the event loop to a waiting thread. Ctrl-C may interrupt that thread at any point.

    A future would not do, because the interrupted thread could be left holding a lock that the loop needs. The thread
    also wakes up periodically. Otherwise it would miss a signal that arrives just before it blocks.
    """

    def __init__(self) -> None:
        self._results: queue.SimpleQueue[tuple[BaseException | None, Any]] = queue.SimpleQueue()

    def deliver(self, done: Any) -> None:
        """Passes the result of the finished future `done` to the waiting thread. Called on the event loop."""
        if done.cancelled():
            self._results.put((concurrent.futures.CancelledError(), None))
        else:
            error = done.exception()
            self._results.put((error, None if error else done.result()))

    def wait(self, loop: BackgroundLoop, timeout: float | None = None) -> T:
        """Waits for the result from `loop` and returns it, or raises the exception.

        Raises:
            Unavailable: the loop should have ended the work after `timeout` seconds, but is blocked.
            UsageError: the loop has stopped.
        """
        began = time.monotonic()
        while True:
            with contextlib.suppress(queue.Empty):
                error, result = self._results.get(timeout=LONGEST_SLEEP_SECONDS)
                break
            loop.check_usable()
            if isinstance(timeout, int | float) and time.monotonic() - began > timeout + GRACE_SECONDS:
                message = "no answer in time: the clients' event loop is blocked, perhaps by a future's callback"
                raise Unavailable(with_fork_advice(message))
        if error is not None:
            raise error
        return result  # type: ignore[no-any-return]


class BackgroundLoop:
    """An event loop that runs on its own thread until the process ends."""

    def __init__(self) -> None:
        self.loop = new_event_loop()
        self.process = os.getpid()
        self._mu = threading.Lock()
        # Calls that the loop has not run yet. Only the first one wakes the loop, which then runs all of them.
        self._submitted: list[tuple[Callable[..., None], tuple[Any, ...]]] = []
        self._thread = threading.Thread(target=self.loop.run_forever, name="kvraft client", daemon=True)
        self._thread.start()
        atexit.register(self._stop)
        wait_before_fork(self._wait_for_turn)

    @property
    def is_running(self) -> bool:
        """Whether the loop's thread runs in this process. False in a forked child, and once the program is exiting."""
        return self.process == os.getpid() and self._thread.is_alive()

    @property
    def is_calling(self) -> bool:
        """Whether the current thread is the loop's own thread, as it is in the callback of a future."""
        return threading.get_ident() == self._thread.ident

    def check_usable(self, *, will_wait: bool = True) -> None:
        """Raises UsageError if the loop cannot serve the caller.

        That is so in a forked child, after the loop has stopped, and if the caller would block the loop's own thread.
        """
        if self.process != os.getpid():
            raise forked_error(f"this client was created before the fork, in process {self.process}")
        if not self._thread.is_alive():
            raise UsageError("the clients' event loop has stopped, since the program is exiting; make the call earlier")
        if will_wait and self.is_calling:
            raise UsageError("a callback runs on the clients' event loop, and cannot wait; use put_later or get_later")

    def submit(self, function: Callable[..., None], arguments: tuple[Any, ...]) -> None:
        """Schedules a call of `function` on the loop. Any thread may call this."""
        with self._mu:
            if not self._submitted:
                self.loop.call_soon_threadsafe(self._call_submitted)
            self._submitted.append((function, arguments))

    def run[T](self, work: Callable[[], Coroutine[Any, Any, T]], timeout: float | None = None) -> T:
        """Runs `work` on the loop, and returns its result. Any thread but the loop's may call this.

        Anything that this thread has scheduled with `later` starts before `work`. So closing a client also ends the
        operations from `put_later` and `get_later`. `timeout` is passed to `Outcome.wait`.
        """
        self.check_usable()
        outcome = Outcome[T]()
        self.loop.call_soon_threadsafe(lambda: self.loop.create_task(work()).add_done_callback(outcome.deliver))
        return outcome.wait(self, timeout)

    def later[T](self, work: Coroutine[Any, Any, T]) -> concurrent.futures.Future[T]:
        """Schedules `work` on the loop, and returns its future. Any thread may call this."""
        return asyncio.run_coroutine_threadsafe(work, self.loop)

    def _call_submitted(self) -> None:
        with self._mu:
            submitted, self._submitted = self._submitted, []
        for function, arguments in submitted:
            function(*arguments)

    def _wait_for_turn(self, seconds: float) -> None:
        """Waits until the loop has finished the callback that it is running, but for at most `seconds`."""
        if self.is_running and not self.is_calling:
            has_turned = threading.Event()
            self.loop.call_soon_threadsafe(has_turned.set)
            has_turned.wait(seconds)

    def _stop(self) -> None:
        if self.is_running:
            self.loop.call_soon_threadsafe(self.loop.stop)
            self._thread.join(1.0)


# Keyed by process id, because a forked child inherits the parent's entries but not their threads.
_loops: dict[int, BackgroundLoop] = {}
_locks: dict[int, threading.Lock] = {}


def background_loop() -> BackgroundLoop:
    """Returns this process's loop, and starts it on first use. Raises UsageError if gRPC cannot work here."""
    check_not_forked()
    check_real_threads()
    process = os.getpid()
    with _locks.setdefault(process, threading.Lock()):
        if process not in _loops:
            _loops[process] = BackgroundLoop()
        return _loops[process]
