"""The server's side of `grpc.aio`, for unary calls. In grpcio, even the code that calls these handlers is native."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple, NoReturn

from labrpc.machine.grpc import operations as ops
from labrpc.machine.grpc.aio_channels import AbortError, LoopEvents, UsageError, host_asyncio, perform, refuse_stream
from labrpc.machine.grpc.calls import ServerCall
from labrpc.machine.grpc.core import current_core
from labrpc.machine.grpc.python_layer import deserialized, reply_serializer, serialized, warn_of
from labrpc.machine.grpc.servers import Listener
from labrpc.machine.grpc.settings import GivenOptions, Options
from labrpc.machine.kernel import current_host
from labrpc.wire.grpc_frames import Code


class _HandlerCallDetails(NamedTuple):
    method: str
    invocation_metadata: Sequence[object]


class _Reply:
    """What a handler has decided about the reply to `call`, and how much of that reply has been sent."""

    def __init__(self, call: ServerCall) -> None:
        self.call = call
        self.code: Any = None
        """A `grpc.StatusCode`, or None if the handler has set none."""
        self.details = ""
        self.trailing_metadata: ops.Metadata = ()
        self.has_sent_metadata = self.is_aborted = False

    @property
    def number(self) -> Code:
        if self.code is None or isinstance(self.code, int):
            return Code(self.code or 0)
        return Code(self.code.value[0])

    def send_metadata(self, metadata: ops.Metadata) -> None:
        if self.has_sent_metadata:
            raise UsageError("Send initial metadata failed: already sent")
        self.call.operate([ops.SendInitialMetadataOperation(metadata)], _ignore)
        self.has_sent_metadata = True

    def abort(self, code: Any, details: str, trailing_metadata: ops.Metadata) -> None:
        if self.is_aborted:
            raise UsageError("Abort already called!")
        self.code, self.details, self.is_aborted = code, details or self.details, True
        self.trailing_metadata = trailing_metadata or self.trailing_metadata
        self.finish(self.number, self.details)

    def finish(self, code: Code, details: str, *message: ops.Operation) -> None:
        header = [] if self.has_sent_metadata else [ops.SendInitialMetadataOperation(())]
        status = ops.SendStatusFromServerOperation(self.trailing_metadata, code, details)
        self.call.operate([*header, *message, status], _ignore)


def _ignore() -> None:
    """The tag of a batch that nobody waits for."""


class _Context:
    """The methods that the contexts of coroutines and of plain functions have in common."""

    def __init__(self, reply: _Reply) -> None:
        self._reply, self._call = reply, reply.call

    def set_code(self, code: Any) -> None:
        self._reply.code = code

    def code(self) -> Any:
        return self._reply.code

    def set_details(self, details: str) -> None:
        self._reply.details = details

    def details(self) -> str:
        return self._reply.details

    def set_trailing_metadata(self, metadata: ops.Metadata) -> None:
        self._reply.trailing_metadata = tuple(metadata or ())

    def trailing_metadata(self) -> ops.Metadata:
        return self._reply.trailing_metadata

    def invocation_metadata(self) -> Sequence[object]:
        return ops.unpacked(self._call.metadata)

    def peer(self) -> str:
        return self._call.connection.peer

    def peer_identities(self) -> None:
        """Returns None, because a peer without TLS has no identity."""

    peer_identity_key = peer_identities

    def auth_context(self) -> dict[str, object]:
        return {}

    def time_remaining(self) -> float | None:
        return None if self._call.deadline is None else max(0, self._call.deadline - current_core().time())

    def set_compression(self, compression: object) -> None:
        """Does nothing, because the simulator does not compress messages."""

    def disable_next_message_compression(self) -> None:
        """Does nothing, because the simulator does not compress messages."""


class _AsyncContext(_Context):
    """The `context` of a handler that is a coroutine."""

    def __init__(self, reply: _Reply) -> None:
        super().__init__(reply)
        self._task = host_asyncio().current_task()

    async def send_initial_metadata(self, metadata: ops.Metadata) -> None:
        self._reply.send_metadata(metadata)

    async def abort(self, code: Any, details: str = "", trailing_metadata: ops.Metadata = ()) -> NoReturn:
        self._reply.abort(code, details, trailing_metadata)
        raise AbortError("Locally aborted.")

    async def abort_with_status(self, status: Any) -> NoReturn:
        await self.abort(status.code, status.details, status.trailing_metadata)

    def add_done_callback(self, callback: Callable[[Any], object]) -> None:
        self._task.add_done_callback(lambda task: callback(self))

    def done(self) -> bool:
        return self._call.status is not None

    def cancelled(self) -> bool:
        return self._call.is_cancelled

    async def read(self) -> NoReturn:
        refuse_stream(self._call.method)

    async def write(self, message: object) -> NoReturn:
        refuse_stream(self._call.method)


class _ThreadContext(_Context):
    """The `context` of a handler that is a plain function, and therefore runs in a thread pool."""

    def __init__(self, reply: _Reply) -> None:
        super().__init__(reply)
        self.callbacks: list[Callable[[], object]] = []

    def send_initial_metadata(self, metadata: ops.Metadata) -> None:
        self._reply.send_metadata(metadata)

    def abort(self, code: Any, details: str = "", trailing_metadata: ops.Metadata = ()) -> None:
        """Ends the call. As in grpcio, the handler continues."""
        self._reply.abort(code, details, trailing_metadata)

    def add_callback(self, callback: Callable[[], object]) -> None:
        self.callbacks.append(callback)


class AioServer:
    """Replaces `cygrpc.AioServer`. `limit` is the most calls that it handles at the same time, or None."""

    def __init__(
        self,
        loop: Any,
        pool: object,
        handlers: Iterable[Any],
        interceptors: Iterable[Any],
        options: GivenOptions,
        limit: int | None,
    ) -> None:
        self._loop, self._pool, self._limit = loop, pool, limit
        self._generic_handlers, self._interceptors = list(handlers), tuple(interceptors or ())
        self._handlers: dict[str, Any] = {}
        self._events = LoopEvents(loop)
        self._listener = Listener(Options(options), self._events, self._on_call)
        self._tasks: dict[Any, None] = {}
        """The running handlers. The event loop has only weak references to its tasks."""
        self._has_started = False
        self._stopped = loop.create_future()

    def add_generic_rpc_handlers(self, handlers: Iterable[Any]) -> None:
        self._generic_handlers.extend(handlers)

    def add_registered_method_handlers(self, handlers: Mapping[str, Any]) -> None:
        self._handlers.update(handlers)

    def add_insecure_port(self, address: bytes) -> int:
        return self._listener.add_port(address)

    def add_secure_port(self, address: bytes, credentials: object) -> int:
        """Acts like `add_insecure_port`, because only insecure credentials can be created on a host."""
        return self._listener.add_port(address)

    def is_running(self) -> bool:
        return self._has_started and not self._listener.is_stopping

    async def start(self) -> None:
        if self._listener.is_stopping:
            raise UsageError("Server not in ready state")
        self._has_started = True
        self._listener.start()

    async def shutdown(self, grace: float | None) -> None:
        if self.is_running():
            self._listener.stop(lambda: self._events.call_soon(lambda: self._stopped.set_result(None)))
        if self._has_started and (grace is None or await self.wait_for_termination(grace)):
            self._listener.cancel_all_calls()
            await self.wait_for_termination(None)

    async def wait_for_termination(self, timeout: float | None) -> bool:
        """Waits until the server has stopped, and returns whether the wait has timed out."""
        await host_asyncio().wait([self._stopped], timeout=timeout)
        return not self._stopped.done()

    def _on_call(self, call: ServerCall) -> None:
        self._events.call_soon(lambda: self._start_task(call))

    def _start_task(self, call: ServerCall) -> None:
        if self._limit is not None and len(self._tasks) >= self._limit:
            _Reply(call).finish(Code.RESOURCE_EXHAUSTED, "Concurrent RPC limit exceeded!")
            return
        task = self._loop.create_task(self._serve(_Reply(call)), name=call.method.rpartition("/")[2])
        self._tasks[task] = None
        task.add_done_callback(self._tasks.pop)
        call.operate([ops.ReceiveCloseOnServerOperation()], lambda: call.is_cancelled and task.cancel())

    async def _serve(self, reply: _Reply) -> None:
        try:
            await self._handle(reply)
        except Exception as error:
            if not (reply.is_aborted and isinstance(error, AbortError)):
                warn_of(error)
                logger = current_host().loader.import_module("logging").getLogger("grpc._cython.cygrpc")
                text = f"Unexpected [{type(error).__name__}] raised by servicer method [{reply.call.method}]"
                logger.exception(text)
                reply.finish(reply.number or Code.UNKNOWN, f"Unexpected {type(error)}: {error}")

    async def _handle(self, reply: _Reply) -> None:
        call = reply.call
        handler = await self._find(self._interceptors, _HandlerCallDetails(call.method, ops.unpacked(call.metadata)))
        if handler is None:
            reply.finish(Code.UNIMPLEMENTED, "Method not found!")
            return
        if handler.request_streaming or handler.response_streaming:
            refuse_stream(call.method)
        await perform(call, received := ops.ReceiveMessageOperation())
        if received.data is None:
            return
        request = deserialized(received.data, handler.request_deserializer or bytes)
        if inspect.iscoroutinefunction(handler.unary_unary):
            result = await handler.unary_unary(request, _AsyncContext(reply))
        else:
            context = _ThreadContext(reply)
            result = await self._loop.run_in_executor(self._pool, handler.unary_unary, request, context)
            for callback in context.callbacks:
                callback()
        if reply.number is not Code.OK:
            reply.finish(reply.number, reply.details)
            return
        serializer = handler.response_serializer
        data = reply_serializer(serializer, call.method, handler.unary_unary)(result) if serializer else result
        reply.finish(Code.OK, reply.details, ops.SendMessageOperation(serialized(data, result)))

    async def _find(self, interceptors: Sequence[Any], details: _HandlerCallDetails) -> Any:
        """Returns the handler for a call, or None. Each of `interceptors` may replace the handler."""
        if interceptors:
            return await interceptors[0].intercept_service(functools.partial(self._find, interceptors[1:]), details)
        generic = (handler.service(details) for handler in self._generic_handlers)
        return self._handlers.get(details.method) or next(filter(None, generic), None)
