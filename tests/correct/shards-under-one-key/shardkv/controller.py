"""Parts 5A to 5C: changes the configuration in phases.

    store N as next --> freeze all shards that move --> install them all --> delete them all --> publish N

Why it is correct: each shard still sees freeze, install and delete in that order. The key has one version for each
step, so only one configuration is stored as next after N-1, and only that one is published.
"""

from __future__ import annotations

from collections.abc import Callable

from kvraft import Clerk, Err
from labrpc import SHARDS, ClientEnd, Configuration
from shardkv.directory import Directory, Stored
from shardkv.rpc import DeleteArgs, FreezeArgs, InstallArgs

__all__ = ["Controller"]


class Controller:
    """Moves shards; the arguments are those of the lab's interface."""

    def __init__(self, configurations: Clerk, connect: Callable[[str], ClientEnd]) -> None:
        self.directory = Directory(configurations, connect)

    def start(self, first: Configuration) -> None:
        """Stores configuration 1."""
        self.directory.write(first, first, 0)

    def current(self) -> Configuration:
        """Reads the key, and returns the configuration that clerks follow."""
        return self.directory.current().configuration

    def change_to(self, new: Configuration) -> bool:
        """Moves shards to where `new` has them. Returns whether `new` is known to be published."""
        stored = self.directory.current()
        if new.number != stored.configuration.number + 1:
            return False
        if stored.next == stored.configuration:
            err = self.directory.write(stored.configuration, new, stored.version)
            stored = (
                Stored(stored.configuration, new, stored.version + 1) if err is Err.OK else self.directory.current()
            )
        if stored.next != new:
            return stored.configuration == new
        self._finish(stored)
        return True

    def recover(self) -> None:
        """Finishes the change that is under way, if there is one."""
        self._finish(self.directory.current())

    def _finish(self, stored: Stored) -> None:
        """Finishes a change. A refused request means that another controller has moved that shard."""
        old, new, owner = stored.configuration, stored.next, self.directory.owner
        if old == new:
            return
        moving = [shard for shard in range(SHARDS) if old.shards[shard] != new.shards[shard]]
        frozen = {shard: owner(old, shard).insist("KV.freeze", FreezeArgs(shard, new.number)) for shard in moving}
        installed = [
            shard
            for shard, reply in frozen.items()
            if reply.err is Err.OK
            if owner(new, shard).insist("KV.install", InstallArgs(shard, new.number, reply.state)).err is Err.OK
        ]
        for shard in installed:
            owner(old, shard).insist("KV.delete", DeleteArgs(shard, new.number))
        self.directory.write(new, new, stored.version)
