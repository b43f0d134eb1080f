"""An ordered table of keys, with point-in-time views. No method takes time in proportion to the whole table.

key --hash--> one of many small dictionaries      one large dictionary would stop the node each time it grew
the keys as they were added --> View              a slice at a time, with the old entries of keys that have changed
the keys, sorted -------------> RangeView         the same for one prefix
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterable, Iterator, Mapping
from itertools import islice, takewhile
from typing import Any, NamedTuple

from sortedcontainers import SortedList

from kvraft.service.node.budget import KEY_BYTES, Account, bytes_of

KEYS_A_SLICE = 2000
SLICE_BYTES = 512 << 10
"""A slice of a view holds at most `KEYS_A_SLICE` keys and this many bytes, unless a single value is larger.

Reading such a slice takes a few milliseconds.
"""

Entry = tuple[str, int]
"""A value and its version."""

NOTHING: Entry = "", 0

_LAST_SHARD = 1023


def is_full(count: int, size: int, most: int = SLICE_BYTES) -> bool:
    """Whether a slice that has `count` keys has no room for the next key.

    `size` is the slice's size in bytes with that key included. An empty slice is never full.
    """
    return count >= KEYS_A_SLICE or (count > 0 and (size > most or size > SLICE_BYTES))


class Table(Mapping[str, Entry]):
    """A mapping that iterates in the order in which keys were added. A key is never removed."""

    def __init__(self) -> None:
        self._shards: list[dict[str, Entry]] = [{} for _ in range(_LAST_SHARD + 1)]
        self.added: list[str] = []
        self.order = SortedList()
        self.views: dict[View, None] = {}

    def __len__(self) -> int:
        return len(self.added)

    def __iter__(self) -> Iterator[str]:
        return iter(self.added)

    def __getitem__(self, key: str) -> Entry:
        return self._shards[hash(key) & _LAST_SHARD][key]

    def get(self, key: str, default: Any = None) -> Any:
        return self._shards[hash(key) & _LAST_SHARD].get(key, default)

    def get_all(self, keys: Iterable[str]) -> list[Entry]:
        """Returns the entries of `keys`, with `NOTHING` for a missing key."""
        shards = self._shards
        return [shards[hash(key) & _LAST_SHARD].get(key, NOTHING) for key in keys]

    def __setitem__(self, key: str, entry: Entry) -> None:
        shard = self._shards[hash(key) & _LAST_SHARD]
        if self.views:
            for view in tuple(self.views):
                view.preserve(key, shard.get(key, NOTHING))
        if key not in shard:
            self.added.append(key)
            self.order.add(key)
        shard[key] = entry

    def discard(self) -> None:
        """Closes all views, and frees the table: one slice now, and one in each later turn of the event loop."""
        for view in tuple(self.views):
            view.close()
        for _ in range(min(len(self), KEYS_A_SLICE)):
            self.order.pop()
            key = self.added.pop()
            del self._shards[hash(key) & _LAST_SHARD][key]
        if self:
            with contextlib.suppress(RuntimeError):  # without an event loop, freeing it all at once blocks nobody
                asyncio.get_running_loop().call_soon(self.discard)


class Slice(NamedTuple):
    """A part of a view, possibly empty.

    `keys` lists all keys in the slice's range. `entries` leaves out those that were added after the view was created.
    """

    entries: dict[str, Entry]
    keys: list[str]
    is_last: bool


class View:
    """A point-in-time view of a table: its entries as they were when the view was created, in insertion order.

    Args:
        account: is charged for the old entries that the view keeps. If the account's backlog is dropped, its owner must
            close the view.

    Attributes:
        is_complete: whether the last slice has been taken. If the view is closed earlier, the rest is lost.
    """

    def __init__(self, table: Table, account: Account | None = None) -> None:
        self._table, self._account = table, account
        self._positions = range(len(table))
        # The old entries of keys that have changed.
        self._before: dict[str, Entry] = {}
        self.is_complete = False
        table.views[self] = None

    @property
    def is_open(self) -> bool:
        """Whether there is a further slice."""
        return self in self._table.views

    def close(self) -> None:
        """Detaches the view from the table, and frees the old entries."""
        self._table.views.pop(self, None)
        self._before = {}

    def preserve(self, key: str, entry: Entry) -> None:
        """Keeps the old `entry` of `key` if the view may still need it. The table calls this before each change."""
        if self._may_need(key, entry) and key not in self._before and self.is_open:
            self._before[key] = entry
            if self._account is not None:
                self._account.keep(key, entry[0])

    def peek(self, most: int = SLICE_BYTES) -> tuple[Slice, int]:
        """Returns the next slice and its size in a message, without advancing. A closed view returns an empty slice."""
        keys, before, size = self._next_keys(KEYS_A_SLICE + 1) if self.is_open else [], self._before, 0
        entries: dict[str, Entry] = {}
        for count, (key, present) in enumerate(zip(keys, self._table.get_all(keys), strict=True)):
            entry = before.get(key, present)
            more = KEY_BYTES + bytes_of(key) + bytes_of(entry[0])
            if is_full(count, size + more, most):
                return Slice(entries, keys[:count], False), size
            if entry is not NOTHING:
                entries[key] = entry
                size += more
        return Slice(entries, keys, True), size

    def take(self, taken: Slice) -> dict[str, Entry]:
        """Moves past the slice that `peek` has just returned, and returns its entries."""
        for key in taken.keys if self._before else ():
            if (entry := self._before.pop(key, None)) and self._account is not None:
                self._account.release(key, entry[0])
        if taken.is_last:
            self.is_complete = True
            self.close()
        else:
            self._move_past(taken.keys)
        return taken.entries

    def _next_keys(self, most: int) -> list[str]:
        positions = self._positions[:most]
        return self._table.added[positions.start : positions.stop]

    def _move_past(self, keys: list[str]) -> None:
        self._positions = self._positions[len(keys) :]

    def _may_need(self, key: str, entry: Entry) -> bool:
        return entry is not NOTHING


class RangeView(View):
    """A view of one key. With `is_prefix`, a view of all keys that begin with `key`, in sorted order."""

    def __init__(self, table: Table, account: Account | None, key: str, *, is_prefix: bool) -> None:
        super().__init__(table, account)
        self._key, self._is_prefix, self._lowest = key, is_prefix, key

    def _next_keys(self, most: int) -> list[str]:
        return list(takewhile(self._shows, islice(self._table.order.irange(self._lowest), most)))

    def _move_past(self, keys: list[str]) -> None:
        self._lowest = keys[-1] + "\0"

    def _may_need(self, key: str, entry: Entry) -> bool:
        return key >= self._lowest and self._shows(key)

    def _shows(self, key: str) -> bool:
        return key.startswith(self._key) if self._is_prefix else key == self._key
