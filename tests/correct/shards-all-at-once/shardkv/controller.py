"""Parts 5A to 5C: changes the configuration."""

from __future__ import annotations

import threading
from collections.abc import Callable

from kvraft import Clerk, Err
from labrpc import SHARDS, ClientEnd, Configuration
from shardkv.catalog import Catalog
from shardkv.group_clerk import GroupClerk
from shardkv.rpc import DeleteArgs, FreezeArgs, InstallArgs

__all__ = ["Controller"]


class Controller:
    """Moves shards. It has no disk, and may die or be cut off at any moment.

    Args:
        configurations: a clerk of the store of configurations.
        connect: returns the end to the server with a name.
    """

    def __init__(self, configurations: Clerk, connect: Callable[[str], ClientEnd]) -> None:
        self._catalog = Catalog(configurations)
        self._connect = connect

    def start(self, first: Configuration) -> None:
        """Stores configuration 1. It is called once in a run, before all else."""
        self._catalog.propose(first)
        self._catalog.publish(first.number)

    def current(self) -> Configuration:
        """The configuration that is published."""
        return self._catalog.current()

    def change_to(self, new: Configuration) -> bool:
        """Moves shards to where `new` has them, and publishes it. If a rival has won the number, helps the rival.

        Returns:
            True if `new` was published, by any controller. False if another configuration has its number, or if it
            does not follow the current one.
        """
        old = self.current()
        if new.number != old.number + 1:
            return False
        winner = self._catalog.propose(new)
        self._finish(old, winner)
        return winner == new

    def recover(self) -> None:
        """Finishes the change that another controller has begun, if there is one."""
        old = self.current()
        new = self._catalog.find(old.number + 1)
        if new is not None:
            self._finish(old, new)

    def _finish(self, old: Configuration, new: Configuration) -> None:
        """Moves all shards of a change at the same time, and publishes it. Doing so again, or late, is harmless."""
        movers = [
            threading.Thread(target=self._move, args=(shard, old, new), name=f"move-{shard}", daemon=True)
            for shard in range(SHARDS)
            if old.shards[shard] != new.shards[shard]
        ]
        for mover in movers:
            mover.start()
        for mover in movers:
            mover.join()
        self._catalog.publish(new.number)

    def _move(self, shard: int, old: Configuration, new: Configuration) -> None:
        """Moves one shard. It stops at WRONG_GROUP or OLD: another controller has finished the move."""
        source, target = self._owner(shard, old), self._owner(shard, new)
        frozen = source.insist("KV.freeze", FreezeArgs(shard, new.number))
        if frozen.err != Err.OK:
            return
        if target.insist("KV.install", InstallArgs(shard, new.number, frozen.state)).err == Err.OK:
            source.insist("KV.delete", DeleteArgs(shard, new.number))

    def _owner(self, shard: int, configuration: Configuration) -> GroupClerk:
        """A new clerk of the shard's group, so that threads share none."""
        return GroupClerk([self._connect(name) for name in configuration.groups[configuration.shards[shard]]])
