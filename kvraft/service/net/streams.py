"""Helpers for the streams of a node's server: an orderly shutdown, and a queue of outgoing messages."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterator
from typing import Any

import grpc
import grpc.aio

GONE = grpc.RpcError, asyncio.InvalidStateError, grpc.aio.UsageError, grpc.aio.InternalError
"""The exceptions that a write raises if the other side is gone."""


async def greet(context: Any, *metadata: tuple[str, str]) -> None:
    """Sends the initial metadata, shielded from cancellation.

    If the send were interrupted, gRPC would later send the metadata again, and fail.
    """
    sending = asyncio.ensure_future(context.send_initial_metadata(metadata))
    try:
        await asyncio.shield(sending)
    finally:
        await sending


class Streams:
    """Tracks the handler tasks of open streams. A task runs until the caller ends its stream, or `end` is called."""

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
        """Registers the current task as the handler of an open stream, while the `with` block runs."""
        task = asyncio.current_task()
        assert task is not None
        self._tasks.add(task)
        try:
            yield
        except asyncio.CancelledError, grpc.aio.InternalError:  # the latter: the caller was gone at a write
            if not self._is_over:
                raise asyncio.CancelledError from None  # gRPC would log a traceback for any other exception
            task.uncancel()
        finally:
            self._tasks.discard(task)


class Outbox:
    """Writes short messages to one stream, in order."""

    def __init__(self, context: Any) -> None:
        self._context = context
        self._waiting: list[Any] = []
        self._wake = asyncio.Event()
        self._task = asyncio.get_running_loop().create_task(self._write())

    def put(self, message: Any) -> None:
        """Queues `message`. It is lost if the stream is gone."""
        self._waiting.append(message)
        self._wake.set()

    def close(self) -> None:
        self._task.cancel()

    async def _write(self) -> None:
        with contextlib.suppress(*GONE):
            while True:
                await self._wake.wait()
                self._wake.clear()
                waiting, self._waiting = self._waiting, []
                for message in waiting:
                    await self._context.write(message)
