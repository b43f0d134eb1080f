"""Carries gRPC's frames over one simulated TCP connection.

Deviation: sending never waits for room in the TCP window. Only the flow control of each call limits a sender.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol, cast

from labrpc.machine.grpc.core import Core
from labrpc.machine.sockets.endpoints import Channel
from labrpc.machine.sockets.open_sockets import OpenSocket
from labrpc.wire.frames import GRPC_SEGMENT
from labrpc.wire.grpc_frames import Code, Frame, decode_frame, segment_of
from labrpc.wire.socket_messages import Splitter


class _Call(Protocol):
    def receive(self, frame: Frame) -> None: ...

    def abort(self, code: Code, details: str) -> None: ...

    def cancel(self, code: int, details: str) -> None: ...


class Connection:
    """One end of a connection. `socket` may still be connecting.

    Args:
        on_frame: is called with each frame that belongs to none of the open calls.
        on_close: is called once, when either end has closed the connection, with the socket's errno or 0.
    """

    def __init__(
        self,
        core: Core,
        socket: OpenSocket,
        on_frame: Callable[[Connection, Frame], None],
        on_close: Callable[[Connection, int], None],
    ) -> None:
        self._core, self._socket, self._on_frame, self._on_close = core, socket, on_frame, on_close
        self._tcp = tcp = cast(Channel, socket.endpoint)
        self._splitter = Splitter()
        self._is_closed = self._is_draining = False
        self.calls: dict[str, _Call] = {}
        """The open calls, by name."""
        self.peer = "ipv4:{}:{}".format(*tcp.peer)
        core.watch(tcp, lambda: tcp.received or tcp.has_all, self._read)

    def send(self, frame: Frame) -> None:
        if not self._tcp.has_sent_all:
            self._tcp.send("data", GRPC_SEGMENT, segment_of(frame))

    def forget(self, call: str) -> None:
        """Removes a call that has ended."""
        self.calls.pop(call, None)
        if self._is_draining:
            self.drain()

    def drain(self) -> None:
        """Closes the connection as soon as it has no open calls."""
        self._is_draining = True
        if not self.calls:
            self.close()

    def close(self) -> None:
        if not self._is_closed:
            self._is_closed, error = True, self._tcp.error
            self._core.unwatch(self._tcp)
            self._socket.release()
            for call in list(self.calls.values()):
                call.abort(Code.UNAVAILABLE, "Socket closed")
            self._on_close(self, error)

    def _read(self) -> None:
        self._core.charge(len(self._tcp.received))
        self._core.host.synchronize(self._tcp)
        data, has_all = bytes(self._tcp.received), self._tcp.has_all
        if data:
            self._tcp.received.clear()
            self._tcp.consumed(len(data))
        try:
            frames = [decode_frame(message) for message in self._splitter.feed(data)]
        except ValueError:  # the peer speaks another protocol
            frames, has_all = [], True
        for frame in frames:
            if frame.call in self.calls:
                self.calls[frame.call].receive(frame)
            elif not self._is_closed:
                self._on_frame(self, frame)
        if has_all:
            self.close()
