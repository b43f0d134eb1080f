"""Part 5A: a client of the sharded store."""

from __future__ import annotations

import random
import time
from collections.abc import Callable
from typing import Any

from kvraft import Clerk, Err
from labrpc import ClientEnd, Configuration, shard_of
from shardkv.catalog import Catalog
from shardkv.group_clerk import PAUSE, GroupClerk
from shardkv.rpc import ClerkGet, ClerkPut

__all__ = ["ShardClerk"]


class ShardClerk:
    """A client that does one operation at a time.

    Args:
        configurations: a clerk of the store of configurations.
        connect: returns the end to the server with a name.
    """

    def __init__(self, configurations: Clerk, connect: Callable[[str], ClientEnd]) -> None:
        self._catalog = Catalog(configurations)
        self._connect = connect
        self._configuration: Configuration | None = None
        self._groups: dict[tuple[str, ...], GroupClerk] = {}
        self._id = random.getrandbits(62)
        self._sequence = 0

    def get(self, key: str) -> tuple[str, int, Err]:
        """Returns (value, version, OK), or ("", 0, NO_KEY), once a group that has the shard has answered."""
        reply = self._ask("KV.get", ClerkGet(key))
        return reply.value, reply.version, reply.err

    def put(self, key: str, value: str, version: int) -> Err:
        """Returns OK, VERSION or NO_KEY. Never MAYBE: the shard remembers its first answer, wherever it moves."""
        self._sequence += 1
        return self._ask("KV.put", ClerkPut(key, value, version, self._id, self._sequence)).err

    def _ask(self, method: str, args: ClerkGet | ClerkPut) -> Any:
        """Follows the key's shard until a group that serves it answers."""
        while True:
            reply = self._group_of(args.key).ask(method, args)
            if reply is not None and reply.err != Err.WRONG_GROUP:
                return reply
            self._configuration = None
            time.sleep(PAUSE)

    def _group_of(self, key: str) -> GroupClerk:
        """The group that has the key, as far as this clerk knows."""
        if self._configuration is None:
            self._configuration = self._catalog.current()
        names = tuple(self._configuration.groups[self._configuration.shards[shard_of(key)]])
        if names not in self._groups:
            self._groups[names] = GroupClerk([self._connect(name) for name in names])
        return self._groups[names]
