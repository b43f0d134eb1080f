"""The frames that simulated gRPC sends over TCP in place of HTTP/2. Hosts write them, and reports read them.

Each frame is one TCP segment, which is marked with `GRPC_SEGMENT` and is never split. A report can therefore show any
segment without having seen the earlier ones.
"""

from __future__ import annotations

import enum
from typing import Literal

import msgspec

from labrpc.wire import socket_messages

NOTE_TAG = "gRPC"
"""The tag of the annotations with which a host reports failures that no frame shows, such as a missed deadline."""

Pairs = list[tuple[str, bytes]]
"""The metadata of a call, as (key, value) pairs."""
FrameKey = tuple[str, str, int]


class Code(enum.IntEnum):
    """The status codes of gRPC."""

    OK = 0
    CANCELLED = 1
    UNKNOWN = 2
    INVALID_ARGUMENT = 3
    DEADLINE_EXCEEDED = 4
    NOT_FOUND = 5
    ALREADY_EXISTS = 6
    PERMISSION_DENIED = 7
    RESOURCE_EXHAUSTED = 8
    FAILED_PRECONDITION = 9
    ABORTED = 10
    OUT_OF_RANGE = 11
    UNIMPLEMENTED = 12
    INTERNAL = 13
    UNAVAILABLE = 14
    DATA_LOSS = 15
    UNAUTHENTICATED = 16


class Status(msgspec.Struct, array_like=True):
    """How a call has ended. `metadata` is its trailing metadata."""

    code: Code
    details: str = ""
    metadata: Pairs = []


class Frame(msgspec.Struct, omit_defaults=True):
    """Everything that one end of a connection sends in one step.

    Attributes:
        kind: `request` goes from the client of a call to its server, and `reply` goes the other way. Either end may
            send `cancel`, or `window` to say that its program has read `count` more bytes. A server sends `hello` when
            it has accepted a connection, and `goaway` when it begins to shut down.
        call: the name of the call, which is unique in the run.
        method: the full name of the call's method, such as `/package.Service/Method`.
        number: counts the call's frames of this kind, from 0.
        timeout: the seconds until the call's deadline. Only the first request has it.
        shown: the fields of `message` as an encoded `Record`, if `message` is a protobuf message. Only reports read it.
        is_last: whether the client has sent all its messages.
    """

    kind: Literal["request", "reply", "cancel", "window", "hello", "goaway"]
    call: str = ""
    method: str = ""
    number: int = 0
    timeout: float | None = None
    metadata: Pairs | None = None
    message: bytes | None = None
    shown: bytes = b""
    is_last: bool = False
    status: Status | None = None
    count: int = 0

    @property
    def key(self) -> FrameKey:
        """Identifies a request or a reply within the run."""
        return self.call, self.kind, self.number

    @property
    def method_name(self) -> str:
        """The name of the method without its service."""
        return self.method.rpartition("/")[2]


_decoder = msgspec.msgpack.Decoder(Frame)


def segment_of(frame: Frame) -> bytes:
    return socket_messages.frame(msgspec.msgpack.encode(frame))


def decode_frame(data: bytes) -> Frame:
    """Decodes a frame whose length prefix has been removed.

    Raises:
        ValueError: `data` is not a frame.
    """
    try:
        return _decoder.decode(data)
    except msgspec.MsgspecError as error:
        raise ValueError(f"not a gRPC frame: {error}") from None


def frame_in(segment: bytes) -> Frame | None:
    """Returns the frame in a result of `segment_of`, or None if `segment` holds something else."""
    try:
        [data] = socket_messages.Splitter().feed(segment)
        return decode_frame(data)
    except ValueError:
        return None
