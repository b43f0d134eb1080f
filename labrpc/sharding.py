"""Shards and configurations: pure values that part 5 and its tests share. The simulator itself does not use them."""

from __future__ import annotations

import json
import zlib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any

from labrpc.errors import UsageError

SHARDS = 12
"""The number of shards."""


def shard_of(key: str) -> int:
    """Returns the shard of `key`, from 0 to `SHARDS` - 1. The result is the same on every host."""
    return zlib.crc32(key.encode("utf-8", "surrogatepass")) % SHARDS


@dataclass(frozen=True)
class Configuration:
    """An immutable assignment of shards to groups. Send it as text: `str` writes the text, and `parse` reads it.

    Attributes:
        number: configurations are numbered from 1.
        shards: for each shard, the id of the group that owns it.
        groups: the names of each group's servers, by group id.

    Raises:
        UsageError: a shard has no group, or a group has no servers.
    """

    number: int
    shards: Sequence[int]
    groups: Mapping[int, Sequence[str]]

    def __post_init__(self) -> None:
        if type(self.number) is not int or self.number < 1:
            raise UsageError(f"configurations are numbered from 1, not {self.number!r}")
        if len(self.shards) != SHARDS:
            raise UsageError(f"a configuration needs a group for each of {SHARDS} shards, not for {len(self.shards)}")
        for group, names in self.groups.items():
            if type(group) is not int or isinstance(names, str) or {*map(type, names)} != {str}:
                raise UsageError(f"a group needs an int id and a list of server names, not {group!r} and {names!r}")
        self._check_known(self.shards)
        groups = {group: tuple(self.groups[group]) for group in sorted(self.groups)}
        object.__setattr__(self, "shards", tuple(self.shards))
        object.__setattr__(self, "groups", MappingProxyType(groups))

    def joined(self, groups: Mapping[int, Sequence[str]]) -> Configuration:
        """Returns the next configuration, with `groups` added. It is rebalanced with the fewest shard moves."""
        for group in groups:
            if group in self.groups:
                raise UsageError(f"group {group} cannot join: it is in configuration {self.number} already")
        return self._balanced({**self.groups, **groups})

    def left(self, ids: Iterable[int]) -> Configuration:
        """Returns the next configuration, without the groups `ids`. It is rebalanced with the fewest shard moves."""
        leaving = list(ids)
        self._check_known(leaving)
        staying = {group: names for group, names in self.groups.items() if group not in leaving}
        if not staying:
            raise UsageError(f"not all groups of configuration {self.number} can leave: one must stay")
        return self._balanced(staying)

    def moved(self, shard: int, group: int) -> Configuration:
        """Returns the next configuration, in which `group` owns `shard`."""
        if not 0 <= shard < SHARDS:
            raise UsageError(f"shard {shard} is not in 0..{SHARDS - 1}")
        return Configuration(self.number + 1, (*self.shards[:shard], group, *self.shards[shard + 1 :]), self.groups)

    @classmethod
    def parse(cls, text: str) -> Configuration:
        """Parses the text that `str(configuration)` returns. Equal configurations have equal texts."""
        try:
            number, shards, groups = json.loads(text)
            return cls(number, shards, {int(group): names for group, names in groups.items()})
        except ValueError, TypeError, AttributeError, RecursionError:
            raise UsageError(f"{text!r:.80} is no configuration; parse takes what str(configuration) returns") from None

    def __str__(self) -> str:
        return json.dumps([self.number, self.shards, dict(self.groups)], separators=(",", ":"))

    def __hash__(self) -> int:
        return hash((self.number, *self.shards))

    def __reduce__(self) -> tuple[Any, ...]:
        return Configuration, (self.number, self.shards, dict(self.groups))

    def _check_known(self, ids: Iterable[int]) -> None:
        for group in ids:
            if group not in self.groups:
                raise UsageError(f"configuration {self.number} has no group {group!r}; it has {list(self.groups)}")

    def _balanced(self, groups: Mapping[int, Sequence[str]]) -> Configuration:
        # If the shards do not divide evenly, the groups that own the most shards now get one extra.
        share, extra = divmod(SHARDS, len(groups))
        largest_first = sorted(groups, key=lambda group: (-self.shards.count(group), group))
        room = {group: share + 1 if place < extra else share for place, group in enumerate(largest_first)}
        shards, moving = list(self.shards), []
        for shard, group in enumerate(shards):
            if room.get(group):
                room[group] -= 1
            else:
                moving.append(shard)
        places = (group for group in sorted(room) for _ in range(room[group]))
        for shard, group in zip(moving, places, strict=True):
            shards[shard] = group
        return Configuration(self.number + 1, shards, groups)
