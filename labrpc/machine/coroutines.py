"""Connects a host's RPCs, which run on threads, to its `asyncio` event loop.

    request --> its thread --> the `async def` handler, as a task on the host's loop --> its thread --> reply
    await end.acall(…) --> a thread that waits for the reply --> the future's result

It uses only the host's own `asyncio` and `threading`, so it is the same on virtual and on real hosts.
"""

from __future__ import annotations

import builtins
import contextlib
import functools
import inspect
from collections.abc import Callable, Coroutine
from types import FrameType, FunctionType, MethodType, TracebackType
from typing import Any, NamedTuple

from labrpc.base import context, python_internals
from labrpc.machine.thread_states import site_of

BLOCKED_LOOP = "blocked-loop"
"""The kind of the warning about a blocking call in an event loop."""

_PATIENCE_S, _POLL_S = 1.0, 0.001
"""A handler waits up to `_PATIENCE_S` for the server to start its own loop, and checks every `_POLL_S`.

If no loop starts, the handler runs on `host_loop()`.
"""

_UNRETRIEVED_S = 1.0
"""How long a task's exception may stay unretrieved before the run fails."""


def host_loop() -> Any:
    """Returns this server's `asyncio` event loop. The first call starts it, on a thread that ends with the server.

    `async def` handlers run on it, and so do `async def` methods that a test calls.

    Start a task from a constructor, or from any other thread, with
    `asyncio.run_coroutine_threadsafe(coroutine, host_loop())`. The run fails if a callback raises an exception, or if
    a task raises one that nobody retrieves within a second. A task that still waits 11 s after `kill()` counts as a
    thread that has not ended. Each job of `asyncio.to_thread` gets a new thread.
    """
    host: Any = context.require("host_loop()")
    if "loop" not in host.stdlib:
        asyncio, threading = map(host.loader.import_module, ("asyncio", "threading"))
        loop = asyncio.SelectorEventLoop()
        if host.stdlib.setdefault("loop", loop) is loop:
            _report_failures(host, loop, asyncio.Task)
            loop.set_default_executor(_executor(host))
            threading.Thread(target=loop.run_forever, name="lab asyncio", daemon=True).start()
    return host.stdlib["loop"]


def _executor(host: Any) -> Any:
    """Returns an executor that runs each job on a new thread. A pool's idle threads would outlast `kill()`."""
    futures, threading = map(host.loader.import_module, ("concurrent.futures", "threading"))

    def work(future: Any, function: Callable[[], Any]) -> None:
        if future.set_running_or_notify_cancel():
            try:
                result = function()
            except Exception as error:
                future.set_exception(error)
            else:
                future.set_result(result)

    def submit(function: Callable[..., Any], *args: Any) -> Any:
        future = futures.Future()
        threading.Thread(target=work, args=(future, lambda: function(*args)), name="to_thread", daemon=True).start()
        return future

    executor = futures.ThreadPoolExecutor(1)  # a loop accepts no other class
    executor.submit = submit
    return executor


def _report_failures(host: Any, loop: Any, base: Any) -> None:
    """Fails the run if a callback on `loop` raises, or if nobody retrieves the exception of a task."""

    class Task(base):  # type: ignore[misc]
        copy: Any = None
        """The future that `run_coroutine_threadsafe` has returned for this task."""

        def add_done_callback(self, callback: Any, **options: Any) -> None:
            self.copy = python_internals.chained_future(callback) or self.copy
            super().add_done_callback(callback, **options)

    def on_done(task: Any) -> None:
        if (error := python_internals.peek_exception(task)) is not None:
            loop.call_later(_UNRETRIEVED_S, report_if_unseen, task, error.__traceback__)

    def report_if_unseen(task: Any, traceback: TracebackType) -> None:
        is_unseen = python_internals.is_exception_unretrieved(task)
        if task.copy is not None:  # the copy has retrieved it. Only `copy.result()` extends the traceback
            error = python_internals.peek_exception(task.copy)
            is_unseen = error is None or error.__traceback__ in (None, traceback)
        if is_unseen:
            host.report_death(_name_of(task), task.exception())

    def make(loop: Any, coroutine: Any, **options: Any) -> Any:
        task = Task(coroutine, loop=loop, **options)
        task.add_done_callback(on_done)
        return task

    def on_error(loop: Any, facts: dict[str, Any]) -> None:
        if "handle" in facts and "exception" in facts:
            if isinstance(facts["exception"], context.HostEnded):
                raise context.HostEnded
            host.report_death("callback of the event loop", facts["exception"])
        else:
            loop.default_exception_handler(facts)

    loop.set_task_factory(make)
    loop.set_exception_handler(on_error)


def run_on_loop(host: Any, coroutine: Coroutine[Any, Any, Any]) -> Any:
    """Runs `coroutine` on the server's event loop and waits for it. Returns its result, or raises its exception."""
    asyncio, time = map(host.loader.import_module, ("asyncio", "time"))
    for _ in range(round(_PATIENCE_S / _POLL_S)):
        own = (candidate for candidate in list(host.stdlib.get("loops", ())) if candidate.is_running())
        if (loop := host.stdlib.get("loop") or next(own, None)) is not None:
            break
        time.sleep(_POLL_S)

    async def outcome() -> tuple[Any, Exception | None]:
        try:
            return await coroutine, None
        except Exception as error:
            return None, error

    task = outcome()
    task.__qualname__ = coroutine.__qualname__  # type: ignore[attr-defined]
    result, error = asyncio.run_coroutine_threadsafe(task, loop or host_loop()).result()
    if error is not None:
        raise error
    return result


async def call_on_thread(host: Any, name: str, function: Callable[[], Any]) -> Any:
    """Calls the blocking `function` on a new thread called `name`, and awaits its result."""
    asyncio, threading = map(host.loader.import_module, ("asyncio", "threading"))
    loop = asyncio.get_running_loop()
    future = loop.create_future()

    def work() -> None:
        try:
            complete, outcome = future.set_result, function()
        except Exception as error:
            complete, outcome = future.set_exception, error
        if not loop.is_closed():
            loop.call_soon_threadsafe(lambda: future.done() or complete(outcome))

    threading.Thread(target=work, name=name, daemon=True).start()
    return await future


def end_tasks(modules: dict[str, Any]) -> None:
    """Closes the coroutines of a host that has ended, so that the garbage collector runs none of their code later."""
    for name, module in modules.items():
        if name.startswith("asyncio."):
            for cls in vars(module).values():
                if issubclass(type(cls), type) and cls.__module__ == name and "__del__" in vars(cls):
                    cls.__del__ = lambda *_: None
    for task in _tasks(modules):
        with contextlib.suppress(BaseException):
            task.get_coro().close()


def waiting_tasks(host: Any) -> list[tuple[str, list[FrameType]]]:
    """Returns (name, frames) for each task that waits on a running loop.

    The frames are those in the code under test, outermost first.
    """
    running = (task for task in _tasks(host.loader.modules) if task.get_loop().is_running())
    return [(_name_of(task), frames) for task in running if (frames := _suspended_frames(host, task))]


def _suspended_frames(host: Any, task: Any) -> list[FrameType]:
    coroutine, frames = task.get_coro(), []
    while not getattr(coroutine, "cr_running", True) and (frame := coroutine.cr_frame) is not None:
        if host.is_server_file(frame.f_code.co_filename):
            frames.append(frame)
        coroutine = coroutine.cr_await
    return frames


def next_site(host: Any, handle: Any) -> str:
    """Returns the file:line at which the `asyncio.Handle` will resume its task or start its callback.

    Returns "" if there is no such line in the code under test.
    """
    callback = python_internals.callback_of(handle)
    if type(callback) is MethodType and hasattr(type(callback.__self__), "get_coro"):
        frames = _suspended_frames(host, callback.__self__)
        return site_of(host, frames[-1]) if frames else ""
    code = getattr(callback, "__code__", None) if type(callback) in (FunctionType, MethodType) else None
    return (
        f"{host.short_path(code.co_filename)}:{code.co_firstlineno}"
        if code and host.is_server_file(code.co_filename)
        else ""
    )


class BlockedLoop(NamedTuple):
    """A blocking call inside a task or a callback of an event loop.

    Attributes:
        culprit: the coroutine or callback that blocks, such as "coroutine Raft.tick".
        site: the culprit's current line, as file:line.
        inner: the line that blocks, if it is in a function that the culprit calls; otherwise "".
    """

    culprit: str
    site: str
    inner: str

    def text(self, wait: str) -> str:
        """Returns the text of the warning, without the site. `wait` is a phrase such as "sleeps"."""
        return (
            f"{self.culprit} blocks the event loop while it {wait}{self.inner and f' ({self.inner})'}; "
            "await asyncio.sleep, acall or asyncio.to_thread instead of the blocking call"
        )


def blocked_loop(host: Any, frame: FrameType | None) -> BlockedLoop | None:
    """Finds the coroutine or callback that blocks an event loop, given the `frame` of a blocking call.

    Returns None unless an event loop has called code under test that led to `frame`.
    """
    stack = []
    while frame is not None and not python_internals.runs_callback(frame):
        if host.is_server_file(frame.f_code.co_filename):
            stack.append(frame)
        frame = frame.f_back
    if frame is None or not stack or host.is_server_file(frame.f_code.co_filename):
        return None
    coroutines = [call for call in stack if call.f_code.co_flags & (inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR)]
    culprit = coroutines[0] if coroutines else stack[-1]
    site, inner = site_of(host, culprit), site_of(host, stack[0])
    name = culprit.f_code.co_qualname.rpartition("<locals>.")[2]
    return BlockedLoop(f"{'coroutine' if coroutines else 'callback'} {name}", site, "" if inner == site else inner)


def _tasks(modules: dict[str, Any]) -> list[Any]:
    tasks = modules.get("asyncio.tasks")
    ordered = getattr(tasks and python_internals.task_references(tasks), "_order", ())
    references = list(ordered)  # in one step: a real loop adds tasks meanwhile
    return [task for reference in references if (task := reference()) is not None]


def _name_of(task: Any) -> str:
    return f"task {task.get_coro().__qualname__.rpartition('<locals>.')[2]}"


@functools.cache
def watch_for_missing_awaits() -> None:
    """Installs a hook that reports a warning when a running host drops a coroutine without awaiting it.

    Python's own warning would also appear for each coroutine that had not started when its host crashed.
    """

    def warn(coroutine: Any) -> bool:
        host: Any = context.here()
        frame = coroutine.cr_frame
        module = frame.f_globals.get("__name__", "")
        is_of_lab = module in (__name__, "labrpc.hosts.host_base")
        if frame.f_builtins is vars(builtins) and not is_of_lab:
            return False
        if host is not None and not host.ended and module and (site := host.running_site()):
            host.report("never-awaited", f"{coroutine.__qualname__}() is never awaited, so it does not run", site)
        return True

    python_internals.on_never_awaited(warn)
