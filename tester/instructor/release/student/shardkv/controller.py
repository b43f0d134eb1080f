"""Parts 5A to 5C: the controller, which changes the configuration (the assignment of shards to groups)."""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

from collections.abc import Callable

from kvraft import Clerk, Err
from labrpc import SHARDS, ClientEnd, Configuration
from shardkv.group_clerk import GroupClerk
from shardkv.rpc import DeleteArgs, FreezeArgs, InstallArgs

__all__ = ["Controller"]


class Controller:
    """Moves shards between groups. A controller has no disk, and it may crash or be disconnected at any moment.

    Args:
        configurations: a clerk for the key/value server that stores the configurations.
        connect: a function that takes a server's name and returns a `ClientEnd` for sending RPCs to that server.
    """

    def __init__(self, configurations: Clerk, connect: Callable[[str], ClientEnd]) -> None:
        self.configurations = configurations
        self.connect = connect
        # If a later controller will need to know something, save it through self.configurations.

    def start(self, first: Configuration) -> None:
        """Stores configuration 1. The tests call this method only once in a run, before any other method."""
        raise NotImplementedError("5A: save str(first) in the configuration store")

    def current(self) -> Configuration:
        """Returns the most recently published configuration."""
        raise NotImplementedError("5A: read the published configuration from the configuration store")

    def change_to(self, new: Configuration) -> bool:
        """Moves each shard to the group that owns it in `new`, and then publishes `new` as the current configuration.

        Returns:
            True if this or another controller published `new`. False if a different configuration has the same number,
            if `new` is not the successor of the current configuration, or if this controller cannot tell who won.
        """
        raise NotImplementedError(
            "5A: freeze, install and delete each shard that moves, and then publish the configuration"
        )

    def recover(self) -> None:
        """Finishes any configuration change that another controller has started but not completed."""
        raise NotImplementedError("5B: check whether a configuration change is unfinished, and if so, finish it")
