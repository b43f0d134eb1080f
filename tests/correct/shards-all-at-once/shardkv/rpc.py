"""A clerk's requests, and the messages with which a controller moves a shard: freeze, install and delete.

`number` is that of the configuration that the controller changes to. By it a group knows a request that comes again, or
too late.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from kvraft import Err
from labrpc import message

__all__ = ["ClerkGet", "ClerkPut", "DeleteArgs", "FreezeArgs", "FreezeReply", "InstallArgs", "ShardReply"]


@message
@dataclass(frozen=True)
class ClerkGet:
    """Asks for a key's value and version. It changes nothing, so it need not name its clerk."""

    key: str


@message
@dataclass(frozen=True)
class ClerkPut:
    """Sets a key's value if it has `version`. All copies of one put have the same `clerk` and `sequence`."""

    key: str
    value: str
    version: int
    clerk: int
    sequence: int


@message
@dataclass(frozen=True)
class FreezeArgs:
    """Asks a group to stop serving a shard, and for the shard's state."""

    shard: int
    number: int


@message
@dataclass(frozen=True)
class FreezeReply:
    """If `err` is OK, `state` is any value that can be sent. A controller passes it on unchanged."""

    state: Any
    err: Err


@message
@dataclass(frozen=True)
class InstallArgs:
    """Asks a group to serve a shard, from the state that a freeze has returned."""

    shard: int
    number: int
    state: Any


@message
@dataclass(frozen=True)
class DeleteArgs:
    """Asks a group to forget the keys of a shard that it has frozen."""

    shard: int
    number: int


@message
@dataclass(frozen=True)
class ShardReply:
    """How an install or a delete ended."""

    err: Err
