"""The messages between `run` and its processes of clients. Each is its length, then MessagePack."""

from __future__ import annotations

from typing import Any

import msgspec

from kvraft.load.histogram import Histogram
from kvraft.load.result import Kind
from labrpc.wire import socket_messages

__all__ = ["Ended", "Failed", "Go", "Order", "Ready", "SecondPart", "Stop", "decode_frame", "encode_frame"]


class Order(msgspec.Struct, tag=True):
    """To a process, first: the load. `options` are the arguments for `connect`, with paths as strings."""

    load: dict[str, Any]
    addresses: list[str]
    options: dict[str, Any]
    connect: str
    process: int
    is_recorded: bool


class Ready(msgspec.Struct, tag=True):
    """From a process: its keys exist."""


class Go(msgspec.Struct, tag=True):
    """To a process: the warm-up begins at time.monotonic() `at`."""

    at: float


class Stop(msgspec.Struct, tag=True):
    """To a process: begin no more operations."""


class SecondPart(msgspec.Struct, tag=True):
    """From a process: its results of one second."""

    second: int
    done: int
    errors: int
    late: int
    times: Histogram
    records: list[tuple[int, str, str, tuple[Any, ...], Any, float, float | None, float]]


class Ended(msgspec.Struct, tag=True):
    """From a process, last: the results of the whole load."""

    kinds: dict[str, Kind]
    elapsed: float
    never_begun: int
    cpu: float


class Failed(msgspec.Struct, tag=True):
    """From a process, last: the load could not begin."""

    detail: str


Frame = Order | Ready | Go | Stop | SecondPart | Ended | Failed

_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Frame).decode


def encode_frame(frame: Frame) -> bytes:
    """The bytes of a frame, with its length in front."""
    return socket_messages.frame(_encode(frame))


def decode_frame(body: bytes) -> Frame:
    """The frame in `body`, which has no length in front. Raises: ValidationError, DecodeError (msgspec): it is none."""
    frame: Frame = _decode(body)
    return frame
