"""The messages between `run` and its worker processes. Each is sent as MessagePack with a length prefix."""

from __future__ import annotations

from typing import Any

import msgspec

from kvraft.load.result import Kind
from labrpc.base.histogram import Histogram
from labrpc.wire import socket_messages


class Order(msgspec.Struct, tag=True):
    """The first message to a worker: the load to run. `options` are passed to `connect`, with paths as strings."""

    load: dict[str, Any]
    addresses: list[str]
    options: dict[str, Any]
    connect: str
    process: int
    is_recorded: bool


class Ready(msgspec.Struct, tag=True):
    """Sent by a worker when it has created its keys."""


class Go(msgspec.Struct, tag=True):
    """Sent to a worker to start the load. The warm-up begins when time.monotonic() reaches `at`."""

    at: float


class Stop(msgspec.Struct, tag=True):
    """Tells a worker to begin no more operations."""


class SecondPart(msgspec.Struct, tag=True):
    """One worker's results for one second of the load."""

    second: int
    done: int
    errors: int
    late: int
    times: Histogram
    records: list[tuple[int, str, str, tuple[Any, ...], Any, float, float | None, float]]


class Ended(msgspec.Struct, tag=True):
    """A worker's last message, with its results for the whole load."""

    kinds: dict[str, Kind]
    elapsed: float
    never_begun: int
    cpu: float


class Failed(msgspec.Struct, tag=True):
    """A worker's last message if the load could not begin."""

    detail: str


Frame = Order | Ready | Go | Stop | SecondPart | Ended | Failed

_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Frame).decode


def encode_frame(frame: Frame) -> bytes:
    return socket_messages.frame(_encode(frame))


def decode_frame(body: bytes) -> Frame:
    """Decodes a frame without its length prefix. Raises msgspec's `DecodeError` or `ValidationError` on bad data."""
    frame: Frame = _decode(body)
    return frame
