"""The server's side of gRPC: it listens on ports, accepts connections and calls, and shuts down."""

from __future__ import annotations

import functools
from collections import deque
from collections.abc import Callable
from typing import NamedTuple, cast

from labrpc.machine.grpc import operations as ops
from labrpc.machine.grpc.calls import ServerCall
from labrpc.machine.grpc.connections import Connection
from labrpc.machine.grpc.core import current_core, refuse
from labrpc.machine.grpc.settings import GivenOptions, Options, address_of
from labrpc.machine.sockets.endpoints import Endpoint, ListeningPort
from labrpc.machine.sockets.open_sockets import StreamSocket
from labrpc.machine.sockets.stack import ANY
from labrpc.wire.grpc_frames import Code, Frame, Status

_NO_DEADLINE = float(2**63 - 1)


class Listener:
    """The ports and connections of one server, whether it is synchronous or belongs to `grpc.aio`.

    Args:
        events: receives the events of the server's calls.
        on_call: is called with each new call, on the core's thread.
    """

    def __init__(self, options: Options, events: ops.Events, on_call: Callable[[ServerCall], None]) -> None:
        self._core, self._options, self._events, self._on_call = current_core(), options, events, on_call
        self._ports: list[StreamSocket] = []
        self._connections: list[Connection] = []
        self.is_stopping = False
        self._on_stopped: list[Callable[[], None]] = []

    def add_port(self, target: str | bytes) -> int:
        """Listens at the address `target`, and returns the port. Returns 0 if the address cannot be bound."""
        address, stack = address_of(ops.text_of(target)), self._core.stack
        if address is None:
            return 0
        port = StreamSocket(stack, Endpoint(stack.host))
        try:
            ip, number = stack.resolve(address[0] or ANY), address[1]
            # Programs often bind one port for both IPv4 and IPv6, which are the same on a host.
            for earlier in [each for each in self._ports if each.address[1] == number]:
                if earlier.address[0] in (ip, ANY) and stack.host_at(ip) in ("", stack.host.name):
                    return number
                if ip == ANY:
                    self._ports.remove(earlier)
                    earlier.release()
            port.bind((ip, number))
        except OSError as error:
            self._core.note(f"cannot listen at {ops.text_of(target)}: {error.strerror}")  # grpcio gives no reason
            return 0
        port.listen()
        self._ports.append(port)
        return port.address[1]

    def start(self) -> None:
        for port in self._ports:
            backlog = cast(ListeningPort, port.endpoint).backlog
            self._core.watch(port.endpoint, backlog.__len__, functools.partial(self._accept, port))

    def stop(self, on_stopped: Callable[[], None]) -> None:
        """Refuses new calls, and calls `on_stopped` when the open calls have ended."""
        self.is_stopping = True
        self._on_stopped.append(on_stopped)
        while self._ports:
            self._core.unwatch((port := self._ports.pop()).endpoint)
            port.release()
        for connection in self._connections[:]:
            connection.send(Frame("goaway"))
            connection.drain()
        self._report_if_stopped()

    def cancel_all_calls(self) -> None:
        for call in [call for connection in self._connections for call in connection.calls.values()]:
            call.cancel(Code.UNAVAILABLE, "Cancelling all calls")

    def _accept(self, port: StreamSocket) -> None:
        self._connections.append(connection := Connection(self._core, port.accept(), self._on_frame, self._on_close))
        connection.send(Frame("hello"))

    def _on_frame(self, connection: Connection, frame: Frame) -> None:
        if frame.kind != "request" or frame.number:
            return  # the frame belongs to a call that has ended
        if self.is_stopping:
            status = Status(Code.UNAVAILABLE, "Server is shutting down")
            connection.send(Frame("cancel", frame.call, frame.method, status=status))
        elif (call := ServerCall(self._core, self._options, self._events, connection, frame)).status is None:
            self._on_call(call)

    def _on_close(self, connection: Connection, error: int) -> None:
        self._connections.remove(connection)
        self._report_if_stopped()

    def _report_if_stopped(self) -> None:
        while self._on_stopped and not self._connections:
            self._on_stopped.pop(0)()


class _CallDetails(NamedTuple):
    method: bytes
    deadline: float


class Server:
    """Replaces `cygrpc.Server`. grpcio asks it for one new call at a time, for each method that it has registered."""

    def __init__(self, options: GivenOptions, xds: bool = False) -> None:
        if xds:
            refuse("a gRPC server with xDS", "leave out xds=True in the test")
        self._options = Options(options)
        self._arrived: deque[ServerCall] = deque()
        self._registered: set[str] = set()
        self._tags: dict[str, object] = {}
        """The tags of grpcio's open requests for a call, by registered method. The key "" is for all other methods."""

    def register_completion_queue(self, queue: ops.CompletionQueue) -> None:
        self._events = queue
        self._listener = Listener(self._options, queue, self._on_call)

    def register_method(self, method: str) -> None:
        self._registered.add(method)

    def add_http2_port(self, address: bytes, credentials: object = None) -> int:
        return self._listener.add_port(address)

    def start(self) -> None:
        self._listener.start()

    def request_call(self, call_queue: object, server_queue: object, tag: object) -> None:
        self.request_registered_call(call_queue, server_queue, "", tag)

    def request_registered_call(self, call_queue: object, server_queue: object, method: str, tag: object) -> None:
        self._tags[method] = tag
        self._dispatch()

    def shutdown(self, queue: object, tag: object) -> None:
        while self._arrived:
            self._arrived.popleft().cancel(Code.UNAVAILABLE, "Server is shutting down")
        self._listener.stop(lambda: self._events.put(ops.Event(tag)))
        self._dispatch()

    def cancel_all_calls(self) -> None:
        self._listener.cancel_all_calls()

    def destroy(self) -> None:
        """Does nothing, because `shutdown` has released everything."""

    def _on_call(self, call: ServerCall) -> None:
        self._arrived.append(call)
        self._dispatch()

    def _dispatch(self) -> None:
        while self._arrived:
            call = self._arrived[0]
            key = call.method if call.method in self._registered else ""
            if key not in self._tags:
                break
            details = _CallDetails(call.method.encode(), _NO_DEADLINE if call.deadline is None else call.deadline)
            event = ops.Event(self._tags.pop(key), call=self._arrived.popleft(), call_details=details)
            event.invocation_metadata = ops.unpacked(call.metadata)
            self._events.put(event)
        while self._listener.is_stopping and self._tags:
            self._events.put(ops.Event(self._tags.popitem()[1], success=False))
