"""A client of one group: finds its leader, for a `ShardClerk` or a `Controller`."""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Any

from kvraft import Err
from labrpc import ClientEnd

__all__ = ["PAUSE", "GroupClerk"]

TIMEOUT = 0.5
"""Seconds to wait for one server's answer."""
PAUSE = 0.1
"""Seconds between two attempts."""


class GroupClerk:
    """Sends one request at a time to one group.

    Args:
        servers: an end for each server of the group.
    """

    def __init__(self, servers: Sequence[ClientEnd]) -> None:
        self._servers = servers
        self._leader = 0

    def ask(self, method: str, args: Any) -> Any:
        """The leader's answer, or None if each server was asked once in vain."""
        for _ in self._servers:
            reply = self._servers[self._leader].call(method, args, timeout=TIMEOUT)
            if reply is not None and reply.err != Err.WRONG_LEADER:
                return reply
            self._leader = (self._leader + 1) % len(self._servers)
        return None

    def insist(self, method: str, args: Any) -> Any:
        """The leader's answer, however long that takes."""
        while (reply := self.ask(method, args)) is None:
            time.sleep(PAUSE)
        return reply
