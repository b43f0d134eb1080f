"""The client's side of `grpc.aio`, for unary calls. It uses the calls and channels of the synchronous interface."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Coroutine, Sequence
from typing import Any, NoReturn

from labrpc.machine.grpc import operations as ops
from labrpc.machine.grpc.calls import Call, ClientCall
from labrpc.machine.grpc.channels import Channel, ConnectivityState
from labrpc.machine.grpc.core import current_core, refuse
from labrpc.machine.grpc.settings import GivenOptions
from labrpc.machine.kernel import current_host
from labrpc.wire.grpc_frames import Code, Status


class BaseError(Exception):
    """The base class of the exceptions of `grpc.aio`."""


class UsageError(BaseError):
    """The program has used `grpc.aio` incorrectly."""


class AbortError(BaseError):
    """Ends a handler that has called `context.abort`."""


class InternalError(BaseError):
    """Never raised here, but grpcio exports it."""


def refuse_stream(method: str, site: str = "") -> NoReturn:
    refuse(f"the stream {method} of grpc.aio", "use unary calls, or use the synchronous API for streams", site)


def host_asyncio() -> Any:
    return current_host().loader.import_module("asyncio")


def get_working_loop() -> Any:
    return host_asyncio().get_event_loop()


def schedule_coro_threadsafe(coroutine: Coroutine[Any, Any, Any], loop: Any) -> None:
    if loop.is_closed():
        coroutine.close()
    else:
        host_asyncio().run_coroutine_threadsafe(coroutine, loop)


class LoopEvents:
    """Receives events whose tags are functions, and calls those functions in the event loop `loop`."""

    def __init__(self, loop: Any) -> None:
        self._core, self._loop = current_core(), loop

    def put(self, event: ops.Event) -> None:
        self.call_soon(event.tag)

    def call_soon(self, function: Callable[[], object]) -> None:
        # Waking the loop may switch threads, so it must wait until the caller has finished its changes.
        self._core.after(0, lambda: self._wake(function))

    def _wake(self, function: Callable[[], object]) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(function)


def _resolver(future: Any) -> Callable[[], object]:
    return lambda: future.done() or future.set_result(None)


async def perform(call: Call, *operations: ops.Operation) -> None:
    """Starts a batch of operations on a call whose events go to `LoopEvents`, and waits until it is complete."""
    future = get_working_loop().create_future()
    call.operate(operations, _resolver(future))
    await future


class AioRpcStatus(ops.ReceiveStatusOnClientOperation):
    def __init__(self, status: Status) -> None:
        self.status = status

    def debug_error_string(self) -> str:
        return self.error_string()


class AioCall:
    """Replaces `cygrpc._AioCall`. grpcio reads the attributes `_initial_metadata` and `_status` directly."""

    def __init__(self, channel: AioChannel, method: bytes, deadline: float | None, wait_for_ready: bool | None) -> None:
        self._channel, self._method, self._deadline = channel, method, deadline
        self._flags = ops.WAIT_FOR_READY if wait_for_ready else 0
        self._core = current_core()
        self._site: str = self._core.host.running_site()
        self._call: ClientCall | None = None
        self._initial_metadata: Sequence[object] = ()
        self._status: AioRpcStatus | None = None
        self._is_locally_cancelled = False
        self._callbacks: list[Callable[[], object]] = []

    async def unary_unary(self, request: bytes | None, metadata: ops.Metadata, *newer: object) -> bytes | None:
        header = ops.ReceiveInitialMetadataOperation()
        reply = ops.ReceiveMessageOperation()
        outcome = ops.ReceiveStatusOnClientOperation()
        operations = (
            ops.SendInitialMetadataOperation(metadata, self._flags),
            ops.SendMessageOperation(request),
            ops.SendCloseFromClientOperation(),
            header,
            reply,
            outcome,
        )
        if self._channel.closed():
            self._end(Status(Code.CANCELLED, "Channel closed!"))
            return None
        future = self._channel.loop.create_future()
        self._call = self._channel.start_call(self._method, self._deadline, operations, _resolver(future))
        await future
        self._initial_metadata = header.initial_metadata()
        self._end(outcome.status)
        return reply.data

    def _stream(self, *args: object) -> NoReturn:
        refuse_stream(ops.text_of(self._method), self._site)

    initiate_unary_stream = stream_unary = initiate_stream_stream = _stream

    def _end(self, status: Status) -> None:
        if self._status is None:
            self._status = AioRpcStatus(status)
            while self._callbacks:
                self._callbacks.pop(0)()

    def cancel(self, details: str) -> None:
        self._is_locally_cancelled = True
        if self._call is not None:
            self._call.cancel(Code.CANCELLED, details)
        self._end(Status(Code.CANCELLED, details))

    def done(self) -> bool:
        return self._status is not None

    def cancelled(self) -> bool:
        return self._status is not None and self._status.code() == Code.CANCELLED

    def is_ok(self) -> bool:
        return self._status is not None and self._status.code() == Code.OK

    def is_locally_cancelled(self) -> bool:
        return self._is_locally_cancelled

    def add_done_callback(self, callback: Callable[[], object]) -> None:
        if self.done():
            callback()
        else:
            self._callbacks.append(callback)

    def time_remaining(self) -> float | None:
        return None if self._deadline is None else max(0, self._deadline - self._core.time())

    async def status(self) -> AioRpcStatus | None:
        if not self.done():
            future = self._channel.loop.create_future()
            self.add_done_callback(_resolver(future))
            await future
        return self._status

    async def initial_metadata(self) -> Sequence[object]:
        await self.status()
        return self._initial_metadata

    def __repr__(self) -> str:
        status = self._status and self._status.status
        return f"<_AioCall that has ended with {status.code.name}: {status.details}>" if status else "<_AioCall object>"


class AioChannel:
    """Replaces `cygrpc.AioChannel`."""

    def __init__(self, target: bytes, options: GivenOptions, credentials: object, loop: Any) -> None:
        self._channel, self.loop, self._events = Channel(target, options), loop, LoopEvents(loop)
        self._is_closing = self._is_dropped = False
        self._open_calls = 0
        self.check_connectivity_state = self._channel.check_connectivity_state
        self.get_registered_call_handle = self._channel.get_registered_call_handle

    def call(
        self, method: bytes, deadline: float | None, credentials: object, wait_for_ready: bool | None, *newer: object
    ) -> AioCall:
        if self._is_closing:
            raise UsageError("Channel is closed.")
        call = AioCall(self, method, deadline, wait_for_ready)
        self._open_calls += 1
        call.add_done_callback(self._on_call_done)
        return call

    def _on_call_done(self) -> None:
        self._open_calls -= 1
        if self._is_dropped and not self._open_calls:
            self.close()

    def start_call(
        self, method: bytes, deadline: float | None, operations: Sequence[ops.Operation], tag: object
    ) -> ClientCall:
        return self._channel.start_call(self._events, method, deadline, [(operations, tag)])

    async def watch_connectivity_state(self, last: int, deadline: None) -> bool:
        if self._is_closing:
            raise UsageError("Channel is closed.")
        while self._channel.state == last:
            await self._next_state()
        return True

    def _next_state(self) -> Any:
        future = self.loop.create_future()
        self._channel.on_next_state.append(lambda: self._events.call_soon(_resolver(future)))
        return future

    def closing(self) -> None:
        self._is_closing = True

    def closed(self) -> bool:
        return self._channel.state is ConnectivityState.shutdown

    def close(self) -> None:
        """Only the finalizer of a dropped channel calls this without `closing`. Open calls then continue."""
        self._is_dropped, self._is_closing = not self._is_closing, True
        if not (self._is_dropped and self._open_calls):
            self._channel.close(Code.CANCELLED, "Channel closed!")
