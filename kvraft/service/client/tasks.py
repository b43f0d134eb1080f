"""The asyncio tasks of one client. Closing the client ends them, and their exceptions hold no object of gRPC.

An exception refers to the variables of every function that it has passed through, and to the exception that caused it.
If one of those is a gRPC call or channel, a program that keeps the exception keeps gRPC running, and cannot fork.
"""

from __future__ import annotations

import asyncio
import traceback
import weakref
from collections.abc import Awaitable, Callable
from typing import Any

from kvraft.service.client.calls import Closed

CANCEL_AGAIN_SECONDS = 0.1
"""How often `Tasks.wait` cancels a task again. gRPC swallows a cancellation that arrives just as a call completes."""


class Tasks:
    """Runs a client's work in tasks on the running event loop."""

    def __init__(self) -> None:
        self._running: set[asyncio.Task[Any]] = set()
        self._cancelled: weakref.WeakSet[asyncio.Task[Any]] = weakref.WeakSet()

    def start[T](self, work: Callable[[], Awaitable[T]]) -> asyncio.Task[T]:
        """Starts `work()` in the background."""
        task = asyncio.get_running_loop().create_task(_detached(work))
        self._running.add(task)
        task.add_done_callback(self._running.discard)
        return task

    async def run[T](self, work: Callable[[], Awaitable[T]]) -> T:
        """Waits for `work()`, and returns its result. If the caller is cancelled, the work is cancelled too.

        Raises:
            Closed: `cancel` has ended the work.
        """
        task, caller = self.start(work), asyncio.current_task()
        assert caller is not None
        cancellations = caller.cancelling()
        try:
            return await task
        except asyncio.CancelledError:
            if task not in self._cancelled or caller.cancelling() > cancellations:
                raise
        raise Closed("the client was closed")

    def cancel(self) -> None:
        """Cancels all tasks that are running now."""
        for task in tuple(self._running):
            self._cancelled.add(task)
            task.cancel()

    async def wait(self) -> None:
        """Waits until the cancelled tasks of the running event loop have ended."""
        loop = asyncio.get_running_loop()
        waiting = {task for task in self._cancelled if task.get_loop() is loop and not task.done()}
        while waiting:
            _, waiting = await asyncio.wait(waiting, timeout=CANCEL_AGAIN_SECONDS)
            for task in waiting:
                task.cancel()


async def _detached[T](work: Callable[[], Awaitable[T]]) -> T:
    """Runs `work()`. If it raises an exception, removes the exception's cause and the variables in its traceback."""
    try:
        return await work()
    except (Exception, asyncio.CancelledError) as error:
        error.__cause__ = error.__context__ = None
        traceback.clear_frames(error.__traceback__)
        raise
