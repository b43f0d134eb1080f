"""Where shards are: current and next under one key of their store, and a clerk for each group that they name."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import NamedTuple

from kvraft import Clerk, Err
from labrpc import ClientEnd, Configuration
from shardkv.group_clerk import GroupClerk

__all__ = ["Directory", "Stored"]

KEY = "configurations"


class Stored(NamedTuple):
    """The published configuration, the next one, and the key's version. Both are equal unless a change is under way."""

    configuration: Configuration
    next: Configuration
    version: int


class Directory:
    """What clerks and controllers share. The arguments are theirs."""

    def __init__(self, configurations: Clerk, connect: Callable[[str], ClientEnd]) -> None:
        self.configurations = configurations
        self.connect = connect
        # The names of a group's servers -> its clerk, which remembers the leader.
        self.groups: dict[tuple[str, ...], GroupClerk] = {}

    def current(self) -> Stored:
        """Reads both configurations at one instant."""
        text, version, _ = self.configurations.get(KEY)
        return Stored(*map(Configuration.parse, json.loads(text)), version)

    def write(self, current: Configuration, next: Configuration, version: int) -> Err:
        """Stores both configurations, if the key still has `version`."""
        return self.configurations.put(KEY, json.dumps([str(current), str(next)]), version)

    def owner(self, configuration: Configuration, shard: int) -> GroupClerk:
        """Returns the clerk of the group that has `shard` in `configuration`."""
        names = tuple(configuration.groups[configuration.shards[shard]])
        if names not in self.groups:
            self.groups[names] = GroupClerk([self.connect(name) for name in names])
        return self.groups[names]
