"""The stream of operations from a client to one node.

    calls --send--> OperationBatch --> node
    on_results <---- ResultBatch <----
    on_lost    <---- the stream has ended

A stream is independent of the client: it takes `Call`s, and reports through two callbacks.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import Any

import grpc.aio

from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.client.calls import Call
from kvraft.service.client.connections import Connections
from kvraft.service.node.settings import ADMITTED, TAKES_MEMBERS

__all__ = ["Stream"]


class Stream:
    """One `Pipeline` call to `node`.

    Args:
        on_results: called with (this stream, a `ResultBatch`) when answers come.
        on_lost: called with (this stream, the reason) when the stream has ended. The callback can get the unanswered
            calls from `abandon`.

    Attributes:
        calls: the calls that were sent and not yet answered, by operation id.
        is_over: whether the stream has stopped taking operations.
        heard_at: when the latest answer came, in time.monotonic() seconds.
    """

    def __init__(
        self,
        node: str,
        connections: Connections,
        metadata: tuple[tuple[str, str], ...],
        on_results: Callable[[Stream, Any], object],
        on_lost: Callable[[Stream, str], object],
    ) -> None:
        self.node = node
        self.calls: dict[int, Call] = {}
        self.is_over = False
        self.heard_at = 0.0
        self._connections, self._metadata = connections, metadata
        self._on_results, self._on_lost = on_results, on_lost
        # Whether the connection can be reused: the node has answered, even if only to say that it does not lead.
        self._is_sound = False
        self._channel: grpc.aio.Channel | None = connections.take(node)
        self._call: Any = None
        self._reader: asyncio.Task[None] | None = None
        self._latest = 0

    async def open(self) -> None:
        """Opens the stream. Raises AioRpcError if the node is unreachable or refuses this client."""
        self._call = rpc.KVStub(self._channel).Pipeline(metadata=(*self._metadata, TAKES_MEMBERS))
        if ADMITTED not in dict(await self._call.initial_metadata() or ()):
            await self._call.read()  # raises an error with the node's reason
        self._reader = asyncio.get_running_loop().create_task(self._read())

    async def send(self, calls: list[Call]) -> None:
        batch = pb.OperationBatch()
        add = batch.operations.add  # in place: a message that is given to a constructor is copied
        gets: dict[int, tuple[list[int], list[str]]] = {}
        for call in calls:
            self._latest = number = self._latest + 1
            self.calls[number] = call
            if call.value is not None:
                put = add(id=number).put
                put.key, put.value, put.version = call.key, call.value, call.version
            else:
                ids, keys = gets.get(call.reads) or gets.setdefault(call.reads, ([], []))
                ids.append(number)
                keys.append(call.key)
        for reads, (ids, keys) in gets.items():
            batch.gets.add(ids=ids, keys=keys, reads=reads)
        try:
            await self._call.write(batch)
        except (grpc.aio.AioRpcError, asyncio.InvalidStateError) as error:
            self._on_lost(self, str(error))
        except asyncio.CancelledError:
            # Either the stream was closed during a blocked write, or this task itself was cancelled.
            task = asyncio.current_task()
            if task is None or task.cancelling():
                raise
            self._on_lost(self, "it does not read requests")

    def abandon(self, *, is_sound: bool) -> list[Call]:
        """Stops taking operations, and returns the unanswered ones. With `is_sound`, the connection may be reused."""
        self.is_over, self._is_sound = True, is_sound
        calls, self.calls = list(self.calls.values()), {}
        return [call for call in calls if not call.done.done()]

    async def close(self) -> None:
        """Ends the stream, and gives the connection back."""
        self.is_over = True
        if self._reader is not None and self._reader is not asyncio.current_task():
            self._reader.cancel()
        if self._call is not None:
            self._call.cancel()
        # A failed call forms a reference cycle with this stream. Unless it is broken here, both objects and the
        # connection stay alive until the next garbage collection.
        self._reader = self._call = None
        channel, self._channel = self._channel, None
        if channel is not None:
            await self._connections.give_back(self.node, channel, is_sound=self._is_sound)

    async def _read(self) -> None:
        detail = "the connection has ended"
        try:
            while (batch := await self._call.read()) is not grpc.aio.EOF:
                self.heard_at = time.monotonic()
                self._on_results(self, batch)
            detail = (await self._call.details()) or detail
        except grpc.aio.AioRpcError as error:
            detail = error.details() or detail
        self._on_lost(self, detail)
