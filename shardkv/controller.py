"""Parts 5A to 5C: changes the configuration.

    store N as next --> for each shard that moves: freeze, install, delete --> publish N as current

Once N is stored as next, it is decided. Any controller may then finish the change, and several may do so at once: they
send the same requests, and a request that comes again changes nothing.
"""

from __future__ import annotations

from collections.abc import Callable

from kvraft import Clerk, Err
from labrpc import SHARDS, ClientEnd, Configuration
from shardkv.directory import CURRENT, NEXT, Directory, Stored
from shardkv.rpc import DeleteArgs, FreezeArgs, InstallArgs

__all__ = ["Controller"]


class Controller:
    """Moves shards between groups. A controller has no disk, and it may crash or be disconnected at any moment.

    Args:
        configurations: a clerk for the key/value server that stores the configurations.
        connect: a function that takes a server's name and returns a `ClientEnd` for sending RPCs to that server.
    """

    def __init__(self, configurations: Clerk, connect: Callable[[str], ClientEnd]) -> None:
        self.directory = Directory(configurations, connect)

    def start(self, first: Configuration) -> None:
        """Stores configuration 1. The tests call this method only once in a run, before any other method."""
        for key in (NEXT, CURRENT):
            self.directory.write(key, first, 0)

    def current(self) -> Configuration:
        """Returns the most recently published configuration."""
        return self.directory.current().configuration

    def change_to(self, new: Configuration) -> bool:
        """Moves each shard to the group that owns it in `new`, and then publishes `new` as the current configuration.

        Returns:
            True if this or another controller published `new`. False if a different configuration has the same number,
            if `new` is not the successor of the current configuration, or if this controller cannot tell who won.
        """
        begun, current = self._read_both()
        if new.number != current.configuration.number + 1:
            return new == current.configuration
        is_under_way = begun.configuration.number == new.number
        is_decided = begun.configuration == new if is_under_way else self._propose(new, begun.version)
        if is_decided:
            self._finish(current, new)
        return is_decided

    def recover(self) -> None:
        """Finishes any configuration change that another controller has started but not completed."""
        begun, current = self._read_both()
        if begun.configuration.number > current.configuration.number:
            self._finish(current, begun.configuration)

    def _read_both(self) -> tuple[Stored, Stored]:
        """Next and current. In this order, next is at most one ahead, however long it takes to read them."""
        begun = self.directory.next()
        return begun, self.directory.current()

    def _propose(self, new: Configuration, version: int) -> bool:
        """Tries to store `new` as next. Returns whether it is known to be stored."""
        err = self.directory.write(NEXT, new, version)
        return err is Err.OK or self.directory.next().configuration == new

    def _finish(self, current: Stored, new: Configuration) -> None:
        old = current.configuration
        for shard in range(SHARDS):
            if old.shards[shard] != new.shards[shard] and self._move(shard, old, new) is Err.OLD:
                return  # a later change has begun, so this one is published
        # If this put is refused, `new` is published too: only it can follow the version that was read.
        self.directory.write(CURRENT, new, current.version)

    def _move(self, shard: int, old: Configuration, new: Configuration) -> Err:
        """Returns OK, OLD, or WRONG_GROUP if another controller has moved the shard already."""
        source, target = self.directory.owner(old, shard), self.directory.owner(new, shard)
        frozen = source.insist("KV.freeze", FreezeArgs(shard, new.number))
        err: Err = frozen.err
        if err is Err.OK:
            err = target.insist("KV.install", InstallArgs(shard, new.number, frozen.state)).err
        if err is Err.OK:
            err = source.insist("KV.delete", DeleteArgs(shard, new.number)).err
        return err
