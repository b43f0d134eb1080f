"""Parses the requests of the sharded store: the shard that a request is about, and its step in a shard move."""

from __future__ import annotations

from typing import Any, NamedTuple

from labrpc.base.host_names import group_of
from labrpc.wire.codec import Record

FREEZE, INSTALL, DELETE = "freeze", "install", "delete"
_KINDS = {f"KV.{kind}": kind for kind in (FREEZE, INSTALL, DELETE)}


class Move(NamedTuple):
    """A freeze, an install or a delete that is sent to `group`."""

    kind: str
    group: str
    shard: int
    number: int

    def __str__(self) -> str:
        return f"{self.kind} of shard {self.shard} for configuration {self.number}"


def move_of(method: str, target: str, body: Any) -> Move | None:
    """Parses a freeze, install or delete request. Returns None for any other request."""
    if method not in _KINDS or not isinstance(body, Record):
        return None
    shard, number = body.fields.get("shard"), body.fields.get("number")
    return Move(_KINDS[method], group_of(target), shard, number) if type(shard) is int and type(number) is int else None
