"""Traces the messages that a host receives through gRPC back to the lines that built them."""

from __future__ import annotations

from typing import TypeGuard

from labrpc.analysis.recording.recording import Origin
from labrpc.analysis.recording.trail import Received
from labrpc.wire.codec import decode_record
from labrpc.wire.frames import GRPC_SEGMENT
from labrpc.wire.grpc_frames import FrameKey, frame_in
from labrpc.wire.journal import Sent

_MOST_ARRIVALS = 1024


def is_socket_data(event: object) -> TypeGuard[Sent]:
    return type(event) is Sent and event.method == "Socket.data"


class GrpcOrigins(dict[FrameKey, Origin]):
    """The origin of each request and reply of a run."""

    def of_event(self, event: object) -> Origin | None:
        """Returns the origin of the frame that `event` sends, even if TCP has delayed it or is retransmitting it."""
        if not (self and is_socket_data(event)):
            return None
        _, mark, data = decode_record(event.payload)
        frame = frame_in(data) if mark == GRPC_SEGMENT else None
        return None if frame is None else self.get(frame.key)


class GrpcArrivals:
    """The messages that gRPC has deserialized on one host, and that the code under test has not seen yet.

    gRPC usually deserializes a message on a thread of its own. The thread that first sees the message afterwards is
    the one that has really received it.
    """

    def __init__(self) -> None:
        self._waiting: dict[int, tuple[object, Received]] = {}

    def add(self, value: object, origin: Origin) -> Received:
        if len(self._waiting) >= _MOST_ARRIVALS:
            del self._waiting[next(iter(self._waiting))]
        self._waiting[id(value)] = value, (entry := Received(id(value), origin, is_grpc=True))
        return entry

    def take(self, value: object) -> Received | None:
        """Returns the trail entry for `value` if it is such a message, which counts as seen from now on."""
        return self._waiting.pop(id(value))[1] if id(value) in self._waiting else None
