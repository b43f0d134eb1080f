"""Part 5A: the clerk, which is the client library of the sharded store."""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

import time
from collections.abc import Callable

from kvraft import Clerk, Err
from labrpc import ClientEnd, Configuration, shard_of
from shardkv.group_clerk import GroupClerk

__all__ = ["ShardClerk"]


class ShardClerk:
    """A client that performs one operation at a time, at the group that serves the key's shard.

    Args:
        configurations: a clerk for the key/value server that stores the configurations.
        connect: a function that takes a server's name and returns a `ClientEnd` for sending RPCs to that server.
    """

    def __init__(self, configurations: Clerk, connect: Callable[[str], ClientEnd]) -> None:
        self.configurations = configurations
        self.connect = connect
        # 5A: Keep the configuration that you read most recently, and a GroupClerk for each group.

    def get(self, key: str) -> tuple[str, int, Err]:
        """Returns (value, version, OK) or ("", 0, NO_KEY). Retries until the group that serves the shard replies."""
        raise NotImplementedError(
            "5A: ask the group that serves the key's shard, and find the new group if the shard has moved"
        )

    def put(self, key: str, value: str, version: int) -> Err:
        """Works like `kvraft.Clerk.put`.

        Returns MAYBE if the request is rejected but an earlier attempt, at any group, may have taken effect.
        """
        raise NotImplementedError(
            "5A: send the request to the group that serves the key's shard; return Err.MAYBE if the outcome is unknown"
        )
