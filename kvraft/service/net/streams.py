"""What all streams of a node's server need: an end in good order, and an outbox that gathers answers."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Iterator
from typing import Any

import grpc
import grpc.aio

__all__ = ["Outbox", "Streams", "greet", "until_the_caller_leaves"]


@contextlib.contextmanager
def until_the_caller_leaves() -> Iterator[None]:
    """Ends a handler as cancelled if the caller is gone at a write. gRPC logs a traceback at any other end."""
    try:
        yield
    except grpc.aio.InternalError:
        raise asyncio.CancelledError from None


async def greet(context: Any, *metadata: tuple[str, str]) -> None:
    """Sends the initial metadata, even if the handler is cancelled meanwhile: gRPC would send it again, and fail."""
    sending = asyncio.ensure_future(context.send_initial_metadata(metadata))
    try:
        await asyncio.shield(sending)
    finally:
        await sending


class Streams:
    """The handlers of open streams. They run until the other side ends the stream, or `end` is called."""

    def __init__(self) -> None:
        self._tasks: set[asyncio.Task[Any]] = set()
        self._is_over = False

    def __len__(self) -> int:
        return len(self._tasks)

    def end(self) -> None:
        """Ends all streams as if their handlers had returned, so that the other side sees no error."""
        self._is_over = True
        for task in self._tasks:
            task.cancel()

    @contextlib.contextmanager
    def one(self) -> Iterator[None]:
        """Counts the calling handler as open, as long as the `with` block runs."""
        task = asyncio.current_task()
        assert task is not None
        self._tasks.add(task)
        try:
            with until_the_caller_leaves():
                yield
        except asyncio.CancelledError:
            if not self._is_over:
                raise
            task.uncancel()
        finally:
            self._tasks.discard(task)


class Outbox:
    """Writes to one stream. What is put while a write is under way goes out together.

    Args:
        gather: joins many messages into few; None: each is sent alone.

    Attributes:
        expected: answers that have not gone out yet; whoever promises an answer adds it.
    """

    def __init__(self, context: Any, gather: Callable[[list[Any]], list[Any]] | None = None) -> None:
        self._context, self._gather = context, gather
        self._waiting: list[Any] = []
        self._news: Any = None
        self._count = 0
        self._wake = asyncio.Event()
        self._said = asyncio.Event()
        self.expected = 0
        self._task = asyncio.get_running_loop().create_task(self._write())

    def put(self, message: Any, answers: int = 1) -> None:
        """Sends `message`, which holds so many answers, soon. It is lost if the stream is gone."""
        self._waiting.append(message)
        self._count += answers
        self._wake.set()

    def announce(self, message: Any) -> None:
        """Sends `message`, which answers nothing, before the next answers. A later one replaces it."""
        self._news = message
        self._wake.set()

    async def drained(self, most: int = 0) -> None:
        """Waits until no more than `most` of the expected answers have yet to go out."""
        while self.expected > most and not self._task.done():
            self._said.clear()
            await self._said.wait()

    def close(self) -> None:
        """Sends nothing more."""
        self._task.cancel()

    async def _write(self) -> None:
        try:
            while True:
                await self._wake.wait()
                self._wake.clear()
                if self._news is not None:
                    news, self._news = self._news, None
                    await self._context.write(news)
                waiting, self._waiting = self._waiting, []
                count, self._count = self._count, 0
                for message in self._gather(waiting) if self._gather and waiting else waiting:
                    await self._context.write(message)
                self.expected -= count
                self._said.set()
        except (grpc.RpcError, asyncio.InvalidStateError, grpc.aio.UsageError, grpc.aio.InternalError):
            pass  # the other side is gone
        finally:
            self._said.set()
