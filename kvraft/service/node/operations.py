"""The operations of clients, in memory and in their encoding in a log entry."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

import msgspec


class Operation:
    """A get or a put of one client, until it is answered.

    Args:
        finish: called once, with the result.
        value, version: the value that a put sets, and the version that it expects. For a get, `value` is None.
        reads: the read mode of a get: index, lease or log. None selects the node's default.
        client: identifies the client that sent the operation.
        defer: called instead of `finish` if a get finds a long value. The caller then reads it from the store itself,
            when it has room to send it.

    Attributes:
        size: how many bytes of the node's memory budget the operation holds.
    """

    __slots__ = ("began", "client", "defer", "finish", "key", "reads", "size", "value", "version")

    def __init__(
        self,
        finish: Callable[[Any], object],
        key: str,
        value: str | None = None,
        version: int = 0,
        reads: str | None = None,
        client: object = None,
        *,
        defer: Callable[[], object] | None = None,
    ) -> None:
        self.finish, self.client, self.defer = finish, client, defer
        self.key, self.value, self.version, self.reads = key, value, version, reads
        self.began, self.size = 0.0, 0


class LoggedOperation(msgspec.Struct, array_like=True, gc=False):
    """An operation in a log entry. For a get, `value` is None."""

    key: str
    value: str | None
    version: int


_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(list[LoggedOperation]).decode


def encode_entry(operations: Iterable[Operation]) -> bytes:
    return _encode([LoggedOperation(operation.key, operation.value, operation.version) for operation in operations])


def decode_entry(command: bytes | None) -> list[LoggedOperation]:
    """Returns the operations in the command of a log entry. A leader's no-op entry (None) has none."""
    return [] if command is None else _decode(command)
