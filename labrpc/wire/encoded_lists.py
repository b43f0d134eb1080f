"""Remembers the encoded items of a host's long lists, so that a log that is saved again pays only for its new entries.

    list --same items as last time, and none has changed?--> their encoded forms + those of the new items

Entries may be changed in place, so all of them are compared each time. That is a loop in C over pointers, and takes a
tenth of the time of encoding. The bytes are the same with and without this.
"""

from __future__ import annotations

import enum
from collections.abc import Callable, Collection, Sequence
from itertools import chain
from operator import attrgetter, is_
from typing import Any

import msgspec

__all__ = ["SHORTEST", "EncodedLists"]

SHORTEST = 24
"""Shorter lists are not worth remembering."""

_MOST_LISTS = 16
_LONGEST_HEADER = 5
_LEAVES = frozenset({type(None), bool, int, float, str, bytes})
_Fields = Callable[[type], tuple[str, ...] | None]


class EncodedLists:
    """One host's lists.

    Args:
        fields_of: returns the attributes that are encoded for a class; None if they are not plain attributes.
    """

    def __init__(self, fields_of: _Fields) -> None:
        self._fields_of = fields_of
        self._lists: dict[Any, _List | None] = {}
        """By the id of the first item, and the way of encoding. None: it was seen once."""
        self._joined: dict[int, tuple[list[Any], bytearray]] = {}
        """By the id of the first item: a list of bytes, and its encoded form with room for the array's header."""

    def joined(self, values: list[Any]) -> msgspec.Raw | None:
        """A long list of bytes in MessagePack; None if it holds anything else, or is seen for the first time.

        An item that has been replaced by an equal one counts as unchanged. So the old items are not even touched.
        """
        key = id(values[0])
        if key not in self._joined:  # a log that is compacted at each save never comes again
            if len(self._joined) >= _MOST_LISTS:
                self._joined.clear()
            self._joined[key] = [], bytearray(_LONGEST_HEADER)
            return None
        items, data = self._joined.pop(key)
        new = values[len(items) :]
        items += new
        if items != values:
            items, data, new = values[:], bytearray(_LONGEST_HEADER), values
        if not {bytes}.issuperset(map(type, new)):
            return None
        more, header = msgspec.msgpack.encode(new)[len(_array_header(len(new))) :], _array_header(len(items))
        try:
            data += more
        except BufferError:  # the value that is being encoded also holds the shorter list
            data = data + more
        self._joined[key] = items, data
        whole = memoryview(data)[_LONGEST_HEADER - len(header) :]
        whole[: len(header)] = header
        return msgspec.Raw(whole)

    def encoded(self, values: Sequence[Any], encode: Callable[..., list[Any]], *way: Any) -> list[Any]:
        """The same as `encode(values, *way)`, which encodes each item on its own."""
        key = id(values[0]), *way
        is_known = key in self._lists
        known = self._lists.pop(key, None)  # meanwhile another thread does not find it
        if len(self._lists) >= _MOST_LISTS:
            self._lists.clear()
        if not is_known or (known is not None and not known.is_plain):
            self._lists[key] = known
            return encode(values, *way)
        if known is None or not known.is_start_of(values):
            known = _List()
        new = values[len(known.items) :]
        known.encoded = encoded = known.encoded + encode(new, *way)
        known.watch(new, self._fields_of)
        self._lists[key] = known
        return encoded

    def clear(self) -> None:
        self._lists.clear()
        self._joined.clear()


def _array_header(length: int) -> bytes:
    if length < 16:
        return bytes([0x90 | length])
    return b"\xdc" + length.to_bytes(2) if length < 1 << 16 else b"\xdd" + length.to_bytes(4)


class _List:
    """The items of a list, their encoded forms, and all that they referred to when they were encoded."""

    def __init__(self) -> None:
        self.items: list[Any] = []
        self.encoded: list[Any] = []
        self.is_plain = True
        """Whether it holds only objects whose changes can be seen here."""
        self._containers: list[Collection[Any]] = []
        """The lists in it, and the keys and the values of each dict."""
        self._lengths: list[int] = []
        self._contents: list[Any] = []
        self._fields: dict[str, tuple[list[Any], list[Any]]] = {}
        """A field's name -> the messages that have it, and its value in each."""

    def is_start_of(self, values: Sequence[Any]) -> bool:
        return (
            len(values) >= len(self.items)
            and all(map(is_, values, self.items))
            and list(map(len, self._containers)) == self._lengths
            and all(map(is_, chain.from_iterable(self._containers), self._contents))
            and all(all(map(is_, map(attrgetter(name), owners), seen)) for name, (owners, seen) in self._fields.items())
        )

    def watch(self, items: Sequence[Any], fields_of: _Fields) -> None:
        """Adds `items`. They have just been encoded, so they hold no cycle."""
        self.items += items
        todo = list(items)
        while todo:
            value = todo.pop()
            kind = type(value)
            if kind in _LEAVES or issubclass(kind, enum.Enum):
                continue
            if kind is tuple:
                todo += value
            elif kind is list or kind is dict:
                for container in (value,) if kind is list else (value, value.values()):
                    self._containers.append(container)
                    self._lengths.append(len(container))
                    self._contents += container
                    todo += container
            elif (names := fields_of(kind)) is not None:
                for name in names:
                    owners, seen = self._fields.setdefault(name, ([], []))
                    owners.append(value)
                    seen.append(getattr(value, name))
                    todo.append(seen[-1])
            else:
                self.is_plain = False
                return
