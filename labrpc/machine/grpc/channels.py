"""The client's side of gRPC: a channel connects to its target when it is used, and reconnects with back-off.

    idle --a call--> connecting --hello--> ready --the connection ends--> idle
                          \\--failure--> transient_failure --after the back-off--> connecting

The rules are those of gRPC's documents on connectivity states and on connection back-off, for the policy `pick_first`.
"""

from __future__ import annotations

import contextlib
import enum
import errno
import socket
from collections.abc import Callable, Sequence

from labrpc.machine.grpc import operations as ops
from labrpc.machine.grpc.calls import ClientCall
from labrpc.machine.grpc.connections import Connection
from labrpc.machine.grpc.core import Core, Timer, current_core
from labrpc.machine.grpc.settings import GivenOptions, Options, address_of
from labrpc.machine.sockets.endpoints import Address, Endpoint
from labrpc.machine.sockets.open_sockets import StreamSocket
from labrpc.machine.sockets.stack import ANY, LOOPBACK
from labrpc.storage.file_system.constants import O_NONBLOCK
from labrpc.wire.grpc_frames import Code, Frame

Batches = Sequence[tuple[Sequence[ops.Operation], object]]
"""The first batches of a call's operations, each with its tag."""

_GROWTH, _JITTER_PERCENT = 1.6, 20
_FAILING_S = 0.001
"""How long it takes a call to fail without a connection. If it took no time, a loop that retries would be a spin."""
_REASONS = {errno.ECONNREFUSED: "Connection refused", errno.ENETUNREACH: "Network is unreachable"}


class ConnectivityState(enum.IntEnum):
    idle = 0
    connecting = 1
    ready = 2
    transient_failure = 3
    shutdown = 4


class _Subchannel:
    """The connection to one address, and its back-off. A host's channels share it if their options are equal too."""

    def __init__(self, core: Core, key: object, address: Address | None, options: Options) -> None:
        self._core, self._key, self._address, self._options = core, key, address, options
        self.followers: list[Callable[[], None]] = []
        """The functions that tell the channels of a new state."""
        self.state = ConnectivityState.idle
        self.connection: Connection | None = None
        self.error = ""
        """Why the last attempt to connect has failed."""
        self._back_off_s: float | None = None
        self._next_attempt = 0.0
        self._timer = Timer()

    def connect(self) -> None:
        first, longest, patience = (
            self._options.number(f"{name}_reconnect_backoff_ms") / 1000 for name in ("initial", "max", "min")
        )
        self._back_off_s = min(first if self._back_off_s is None else self._back_off_s * _GROWTH, longest)
        percent = 100 - _JITTER_PERCENT + self._core.jitter.draw(2 * _JITTER_PERCENT + 1)
        pause = max(self._back_off_s * percent / 100, _FAILING_S)
        self._next_attempt = self._core.time() + pause
        self._timer = self._core.after(max(pause, patience), lambda: self._fail("Timeout occurred"))
        self._become(ConnectivityState.connecting)
        if self._address is None:
            self._fail("the port is not a number from 0 to 65535")
            return
        stack, (name, port) = self._core.stack, self._address
        line = StreamSocket(stack, Endpoint(stack.host))
        line.flags |= O_NONBLOCK
        try:
            with contextlib.suppress(BlockingIOError):
                line.connect((LOOPBACK if (ip := stack.resolve(name)) == ANY else ip, port))
        except OSError as error:
            line.release()
            is_unknown = isinstance(error, socket.gaierror)
            self._fail(f"DNS resolution failed: {error.strerror}" if is_unknown else _reason(error.errno))
        else:
            self.connection = Connection(self._core, line, self._on_frame, self._on_close)

    def release(self, follower: Callable[[], None]) -> None:
        """Removes a channel that was closed. Without any channel, the connection is closed and the back-off is lost."""
        self.followers.remove(follower)
        if not self.followers:
            del self._core.subchannels[self._key]
            self._drop_connection()

    def _become(self, state: ConnectivityState) -> None:
        self.state = state
        for follow in self.followers[:]:
            follow()

    def _on_frame(self, connection: Connection, frame: Frame) -> None:
        if connection is self.connection and frame.kind == "hello":
            self._timer.cancel()
            self._back_off_s = None
            self._become(ConnectivityState.ready)
        elif connection is self.connection and frame.kind == "goaway":
            self._on_close(connection, 0)

    def _on_close(self, connection: Connection, error: int) -> None:
        if connection is self.connection and self.state is ConnectivityState.ready:
            self._drop_connection()
            self._become(ConnectivityState.idle)
        elif connection is self.connection:
            self._fail(_reason(error))

    def _fail(self, reason: str) -> None:
        self._drop_connection()
        self.error = reason
        pause = self._next_attempt - self._core.time()
        self._timer = self._core.after(pause, lambda: self._become(ConnectivityState.idle))
        self._become(ConnectivityState.transient_failure)

    def _drop_connection(self) -> None:
        self._timer.cancel()
        connection, self.connection = self.connection, None
        if connection is not None:
            connection.drain()


def _reason(error: int | None) -> str:
    """Describes an errno in the words of Linux, so that a run is the same on every system."""
    return _REASONS.get(error or 0, "Socket closed")


class Channel:
    """Replaces `cygrpc.Channel`. After a failure to connect, calls fail at once until a later attempt has succeeded."""

    def __init__(self, target: str | bytes, options: GivenOptions, credentials: object = None) -> None:
        self._target = ops.text_of(target)
        self._address, self._options = address_of(self._target), Options(options)
        self._core = current_core()
        self.state = ConnectivityState.idle
        self._subchannel: _Subchannel | None = None
        self._calls: dict[ClientCall, bool] = {}
        """The calls that may still be open, each with whether it waits for a connection instead of failing."""
        self._why_closed = ""
        self._events = ops.CompletionQueue()
        self._watchers = ops.Waiters("waits for the state of a gRPC channel to change")
        self.on_next_state: list[Callable[[], None]] = []
        """The functions to call once, when the state is next set."""

    def segregated_call(
        self,
        flags: int,
        method: bytes,
        host: object,
        deadline: float | None,
        metadata: object,
        credentials: object,
        batches: Batches,
        *newer: object,
    ) -> ClientCall:
        """Starts a call whose events the calling thread waits for."""
        if self.state is ConnectivityState.shutdown:
            raise ValueError("Cannot invoke RPC on closed channel!")
        phrase = f"waits for the reply of {self._target} to the gRPC call {ops.text_of(method).rpartition('/')[2]}"
        return self.start_call(ops.CompletionQueue(phrase), method, deadline, batches)

    def integrated_call(
        self,
        flags: int,
        method: bytes,
        host: object,
        deadline: float | None,
        metadata: object,
        credentials: object,
        batches: Batches,
        *newer: object,
    ) -> ClientCall:
        """Starts a call whose events are returned by `next_call_event`."""
        return self.start_call(self._events, method, deadline, batches)

    def next_call_event(self) -> ops.Event:
        return self._events.poll()

    def get_registered_call_handle(self, method: bytes) -> int:
        return 0

    def check_connectivity_state(self, try_to_connect: bool) -> ConnectivityState:
        state = self.state
        if try_to_connect:
            self._connect()
        return state

    def watch_connectivity_state(self, last: int, deadline: float) -> ops.Event:
        return ops.Event(None, self._watchers.wait(lambda: self.state != last, deadline))

    def close(self, code: int, details: str) -> None:
        if self.state is not ConnectivityState.shutdown:
            self._why_closed = details
            self._enter(ConnectivityState.shutdown)
            for call in self._calls:
                if call.status is None:
                    call.cancel(code, details)
            self._calls.clear()
            if self._subchannel is not None:
                self._subchannel.release(self._follow)

    def start_call(self, events: ops.Events, method: bytes, deadline: float | None, batches: Batches) -> ClientCall:
        if self.state is ConnectivityState.shutdown:
            raise ValueError(f"Cannot invoke RPC: {self._why_closed}")
        call = ClientCall(self._core, self._options, events, self._target, ops.text_of(method), deadline)
        for operations, tag in batches:
            call.operate(operations, tag)
        self._calls[call] = bool(batches[0][0][0].flags & ops.WAIT_FOR_READY)
        if self.state is ConnectivityState.transient_failure and self._subchannel is not None:
            call.why_unsent = f"the channel has not reconnected since an attempt failed ({self._subchannel.error})"
        self._connect()
        self._dispatch()
        return call

    def _connect(self) -> None:
        if self.state is not ConnectivityState.idle:
            return
        if self._subchannel is None:
            key = self._address, self._options.identity
            made = _Subchannel(self._core, key, self._address, self._options)
            self._subchannel = self._core.subchannels.setdefault(key, made)
            self._subchannel.followers.append(self._follow)
        self._enter(ConnectivityState.connecting)
        self._follow()

    def _follow(self) -> None:
        """Takes on the state of the subchannel, except that a failure lasts until a connection is ready."""
        assert self._subchannel is not None
        states, new = ConnectivityState, self._subchannel.state
        if new is states.idle and self.state in (states.connecting, states.transient_failure):
            self._subchannel.connect()
        elif self.state is not states.idle and (self.state, new) != (states.transient_failure, states.connecting):
            self._enter(new)
            self._dispatch()

    def _enter(self, state: ConnectivityState) -> None:
        self.state = state
        self._watchers.wake()
        while self.on_next_state:
            self.on_next_state.pop(0)()

    def _dispatch(self) -> None:
        """Gives a connection to the calls that wait for one, or makes them fail."""
        self._calls = {call: waits for call, waits in self._calls.items() if call.status is None}
        subchannel = self._subchannel
        assert subchannel is not None
        for call in [call for call in self._calls if call.connection is None]:
            if call.deadline is not None and call.deadline <= self._core.time():
                call.expire()
            elif self.state is ConnectivityState.ready and subchannel.connection is not None:
                call.begin(subchannel.connection)
            elif self.state is ConnectivityState.transient_failure and not self._calls[call]:
                del self._calls[call]
                self._fail_soon(call, subchannel.error)

    def _fail_soon(self, call: ClientCall, error: str) -> None:
        call.why_unsent = call.why_unsent or error
        details = f"failed to connect to all addresses; last error: {error}"
        self._core.after(_FAILING_S, lambda: call.abort(Code.UNAVAILABLE, details))
