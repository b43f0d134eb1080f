"""A helper that finds a group's leader for a `ShardClerk` or a `Controller`. The tests never call it directly."""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Any

from kvraft import Err, GetArgs, GetReply, PutArgs
from labrpc import ClientEnd

__all__ = ["GroupClerk"]


class GroupClerk:
    """Sends one request at a time to the leader of one group.

    Args:
        servers: a `ClientEnd` for sending RPCs to each server of the group.
    """

    def __init__(self, servers: Sequence[ClientEnd]) -> None:
        self.servers = servers
        # 5A: Remember which server was the leader most recently.

    def get(self, key: str) -> GetReply | None:
        """Returns the leader's reply, or None if no leader replies for a while (the group may have been removed)."""
        raise NotImplementedError("5A: try the group's servers in turn, and give up after a while")

    def put(self, key: str, value: str, version: int) -> tuple[Err | None, bool]:
        """Returns the leader's result (None if no leader replies), and whether an earlier attempt may have succeeded.

        The caller needs the second value even after Err.WRONG_GROUP, because a stored value moves with its shard.
        """
        raise NotImplementedError(
            "5A: try the group's servers in turn, and record whether any attempt had an unknown outcome"
        )

    def insist(self, method: str, args: Any) -> Any:
        """Repeats a request until the leader replies, and returns the reply. `method` is a name such as "KV.freeze"."""
        raise NotImplementedError("5A: repeat the request until the leader replies")
