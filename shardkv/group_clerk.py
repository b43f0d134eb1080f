"""A helper that finds a group's leader for a `ShardClerk` or a `Controller`. The tests never call it directly."""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Any

from kvraft import Err, GetArgs, GetReply, PutArgs
from labrpc import ClientEnd

__all__ = ["RETRY_INTERVAL", "GroupClerk"]

CALL_TIMEOUT = 0.5
"""Seconds to wait for one server's answer."""

RETRY_INTERVAL = 0.1
"""Seconds to pause while a group has no leader, or a shard is moving."""


class GroupClerk:
    """Sends one request at a time to the leader of one group.

    Args:
        servers: a `ClientEnd` for sending RPCs to each server of the group.
    """

    def __init__(self, servers: Sequence[ClientEnd]) -> None:
        self.servers = servers
        # The server that answered last: it probably still leads.
        self.leader = 0

    def get(self, key: str) -> GetReply | None:
        """Returns the leader's reply, or None if no leader replies for a while (the group may have been removed)."""
        reply: GetReply | None = self.ask_each("KV.get", GetArgs(key))[0]
        return reply

    def put(self, key: str, value: str, version: int) -> tuple[Err | None, bool]:
        """Returns the leader's result (None if no leader replies), and whether an earlier attempt may have succeeded.

        The caller needs the second value even after Err.WRONG_GROUP, because a stored value moves with its shard.
        """
        reply, failures = self.ask_each("KV.put", PutArgs(key, value, version))
        return None if reply is None else reply.err, failures > 0

    def insist(self, method: str, args: Any) -> Any:
        """Repeats a `freeze`, `install` or `delete` request until the leader replies, and returns the reply."""
        while (reply := self.ask_each(method, args)[0]) is None:
            time.sleep(RETRY_INTERVAL)
        return reply

    def ask_each(self, method: str, args: Any) -> tuple[Any, int]:
        """Asks each server once, until one leads. Returns its reply or None, and how many were asked in vain."""
        for failures in range(len(self.servers)):
            reply = self.servers[self.leader].call(method, args, timeout=CALL_TIMEOUT)
            if reply is not None and reply.err is not Err.WRONG_LEADER:
                return reply, failures
            self.leader = (self.leader + 1) % len(self.servers)
        return None, len(self.servers)
