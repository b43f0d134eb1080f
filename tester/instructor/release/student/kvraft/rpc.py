"""The messages between clerks (the store's clients) and key/value servers.

Every key has a version, which is 0 until the key is created and increases by one with each successful `put` request. A
`put` request contains the version that it expects, so it takes effect at most once even if it is sent several times.
"""

from __future__ import annotations

import enum
from dataclasses import dataclass

from labrpc import message

__all__ = ["Err", "GetArgs", "GetReply", "PutArgs", "PutReply"]


@message
class Err(enum.StrEnum):
    """The result of an operation."""

    OK = "OK"
    NO_KEY = "NO_KEY"
    """The key does not exist. This is a result of `get`, or of `put` with an expected version other than 0."""
    VERSION = "VERSION"
    """The `put` request changed nothing, because the key does not have the expected version."""
    MAYBE = "MAYBE"
    """The clerk cannot tell whether its `put` request took effect. Servers never send this result."""
    WRONG_LEADER = "WRONG_LEADER"
    """Tells the clerk to try another server. The operation may still take effect. Clerks never return this result."""
    WRONG_GROUP = "WRONG_GROUP"
    """From part 5 on: the request changed nothing, because the server's group does not serve the shard."""
    OLD = "OLD"
    """From part 5 on: the request changed nothing, because the shard already has a newer configuration number."""


@message
@dataclass(frozen=True)
class GetArgs:
    """A request for a key's value and version."""

    key: str


@message
@dataclass(frozen=True)
class GetReply:
    """The reply to a `get` request. If `err` is not OK, then `value` is "" and `version` is 0."""

    value: str
    version: int
    err: Err


@message
@dataclass(frozen=True)
class PutArgs:
    """A request to set a key's value, provided that the key has `version`. Use version 0 to create a key."""

    key: str
    value: str
    version: int


@message
@dataclass(frozen=True)
class PutReply:
    """The reply to a `put` request."""

    err: Err
