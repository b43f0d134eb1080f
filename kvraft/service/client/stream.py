"""The stream of operations from a client to one node.

    calls --send--> OperationBatch --> node
    on_results <---- ResultBatch <----
    on_lost    <---- the stream has ended
    probe --------> Status ----------> node, on the same connection

A stream is independent of the client: it takes `Call`s, and reports through callbacks.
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
from kvraft.service.node.settings import ADMITTED, STORE, TAKES_MEMBERS

SHORT_BYTES = 4096
"""So few bytes cross even a slow link quickly."""


class Stream:
    """One `Pipeline` call to `node`.

    Args:
        on_results: called with (this stream, a `ResultBatch`) when answers come.
        on_lost: called with (this stream, the reason) when the stream has ended. The callback can get the unanswered
            calls from `abandon`.
        on_response: called with (the node, seconds) when the node has responded to the opening of the stream, to a
            probe, or to operations.

    Attributes:
        calls: the calls that were sent and not yet answered, by operation id.
        store: the store that the node has named at the opening, or "".
        is_over: whether the stream has stopped taking operations.
        probed_at: when the latest probe was sent, in time.monotonic() seconds.
        confirmed_at: when a probe last showed that the node is the leader, has a majority and is at work.
        delay: what that probe says about the missing answer, for error messages; "" once an answer has come.
    """

    def __init__(
        self,
        node: str,
        connections: Connections,
        metadata: tuple[tuple[str, str], ...],
        on_results: Callable[[Stream, Any], object],
        on_lost: Callable[[Stream, str], object],
        on_response: Callable[[str, float], object],
    ) -> None:
        self.node = node
        self.calls: dict[int, Call] = {}
        self.store = ""
        self.is_over = False
        self.probed_at = self.confirmed_at = self._answered_at = 0.0
        self.delay = ""
        self._connections, self._metadata = connections, metadata
        self._on_results, self._on_lost, self._on_response = on_results, on_lost, on_response
        # Whether the connection can be reused: the node has answered, even if only to say that it does not lead.
        self._is_sound = False
        self._channel: grpc.aio.Channel | None = connections.take(node)
        self._call: Any = None
        self._reader: asyncio.Task[None] | None = None
        self._prober: asyncio.Task[None] | None = None
        self._latest = 0

    @property
    def waits_since(self) -> float:
        """The time since which the node has owed an answer and has sent none. `calls` must not be empty."""
        return max(next(iter(self.calls.values())).sent_at, self._answered_at)

    @property
    def is_light(self) -> bool:
        """Whether the unanswered calls are so short that sending them cannot have taken long."""
        return sum(call.size for call in self.calls.values()) < SHORT_BYTES

    async def open(self) -> None:
        """Opens the stream; call `listen` next. Raises AioRpcError if the node is unreachable or refuses the client."""
        began = time.monotonic()
        self._call = rpc.KVStub(self._channel).Pipeline(metadata=(*self._metadata, TAKES_MEMBERS))
        metadata = dict(await self._call.initial_metadata() or ())
        if ADMITTED not in metadata:
            await self._call.read()  # raises an error with the node's reason
        self.store = metadata.get(STORE, "")
        self._on_response(self.node, time.monotonic() - began)

    def listen(self) -> None:
        """Begins to pass on what the node sends."""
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

    def probe(self) -> None:
        """Asks the node for its status, unless an earlier probe is still unanswered. See `confirmed_at`."""
        if self._prober is None or self._prober.done():
            self.probed_at = time.monotonic()
            self._prober = asyncio.get_running_loop().create_task(self._probe())

    async def _probe(self) -> None:
        try:
            status = await rpc.KVStub(self._channel).Status(pb.StatusRequest(), metadata=self._metadata)
        except grpc.aio.AioRpcError:
            return
        now = time.monotonic()
        self._on_response(self.node, now - self.probed_at)
        # An idle node has lost the calls or their answers, unless a long value is still on its way to the node.
        is_at_work = not (status.is_idle and self.is_light)
        # Even a sick leader is worth waiting for. If another node can serve, this one hands over and says so.
        if status.role == "leader" and not status.lacks_majority and is_at_work and not self.is_over:
            self.confirmed_at = now
            self.delay = f"{self.node} is the leader, but {status.problem or 'it has not finished the operation'}"

    def abandon(self, *, is_sound: bool) -> list[Call]:
        """Stops taking operations, and returns the unanswered ones. With `is_sound`, the connection may be reused."""
        self.is_over, self._is_sound, self.delay = True, is_sound, ""
        calls, self.calls = list(self.calls.values()), {}
        return [call for call in calls if not call.done.done()]

    async def close(self) -> None:
        """Ends the stream, and gives the connection back."""
        self.is_over = True
        for task in (self._reader, self._prober):
            if task is not None and task is not asyncio.current_task():
                task.cancel()
        if self._call is not None:
            self._call.cancel()
        # A failed call forms a reference cycle with this stream. Unless it is broken here, both objects and the
        # connection stay alive until the next garbage collection.
        self._reader = self._prober = self._call = None
        channel, self._channel = self._channel, None
        if channel is not None:
            await self._connections.give_back(self.node, channel, is_sound=self._is_sound)

    async def _read(self) -> None:
        detail = "the connection has ended"
        try:
            while (batch := await self._call.read()) is not grpc.aio.EOF:
                now = time.monotonic()
                # If a probe was answered first, the wait was for the disk or the peers. Counting that wait would only
                # make the client slower to leave a dead node.
                if self.calls and (since := self.waits_since) > self.confirmed_at:
                    self._on_response(self.node, now - since)
                self._answered_at, self.delay = now, ""
                self._on_results(self, batch)
            detail = (await self._call.details()) or detail
        except grpc.aio.AioRpcError as error:
            detail = error.details() or detail
        self._on_lost(self, detail)
