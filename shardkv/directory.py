"""Where shards are: the two configurations in their store, and a clerk for each group that they name."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from kvraft import Clerk, Err
from labrpc import ClientEnd, Configuration
from shardkv.group_clerk import GroupClerk

__all__ = ["CURRENT", "NEXT", "Directory", "Stored"]

CURRENT, NEXT = "current", "next"
"""The keys. Invariant: both hold the same configuration, or a change is under way and NEXT holds its successor."""


class Stored(NamedTuple):
    """A configuration, and the version of its key when it was read."""

    configuration: Configuration
    version: int


class Directory:
    """What clerks and controllers share. The arguments are theirs."""

    def __init__(self, configurations: Clerk, connect: Callable[[str], ClientEnd]) -> None:
        self.configurations = configurations
        self.connect = connect
        # The names of a group's servers -> its clerk, which remembers the leader.
        self.groups: dict[tuple[str, ...], GroupClerk] = {}

    def current(self) -> Stored:
        """The configuration that is published."""
        return self._read(CURRENT)

    def next(self) -> Stored:
        """The configuration to which a change was begun last."""
        return self._read(NEXT)

    def write(self, key: str, configuration: Configuration, version: int) -> Err:
        """Stores a configuration, if the key still has `version`."""
        return self.configurations.put(key, str(configuration), version)

    def owner(self, configuration: Configuration, shard: int) -> GroupClerk:
        """The group that has `shard` in `configuration`."""
        names = tuple(configuration.groups[configuration.shards[shard]])
        if names not in self.groups:
            self.groups[names] = GroupClerk([self.connect(name) for name in names])
        return self.groups[names]

    def _read(self, key: str) -> Stored:
        text, version, _ = self.configurations.get(key)
        return Stored(Configuration.parse(text), version)
