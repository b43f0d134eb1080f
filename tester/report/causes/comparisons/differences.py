"""Finds the innermost item or attribute in which two recorded copies of a field differ."""

from __future__ import annotations

from typing import Any, NamedTuple

from labrpc.analysis.recording.state_copies import Instance
from tester.base.text import contrasted, short_repr

_ABSENT = Instance("absent")
_SHORT = 32


class Difference(NamedTuple):
    """An expression such as `Store.data['k']`, and its two values as text."""

    path: str
    one: str
    other: str


def difference(path: str, one: Any, other: Any, wanted: object = None) -> Difference:
    """Returns the first item or attribute in which `one` and `other` differ. They must not be equal.

    Both are recorded copies of one field. `path` is that field's name, such as `Store.data`. If the copies differ in
    the dictionary key `wanted`, at any depth, that difference is preferred.
    """
    if not _are_of_one_type(one, other):
        return Difference(path, *contrasted(one, other, _SHORT))
    if type(one) is frozenset:
        member = min(one ^ other, key=short_repr)
        return Difference(f"{short_repr(member)} in {path}", str(member in one), str(member in other))
    if type(one) is tuple and len(one) != len(other):
        return Difference(f"len({path})", str(len(one)), str(len(other)))
    if not _can_be_shown_whole(one, other):
        ones, others = _items(one), _items(other)
        for key in _keys_to_compare(ones, others, wanted):
            first, second = ones.get(key, _ABSENT), others.get(key, _ABSENT)
            if first != second:
                return difference(path + _selector(one, key), first, second, wanted)
    return Difference(path, *contrasted(one, other, _SHORT))


def _are_of_one_type(one: Any, other: Any) -> bool:
    return type(one) is type(other) and (type(one) is not Instance or one.name == other.name)


def _can_be_shown_whole(one: Any, other: Any) -> bool:
    return type(one) is tuple and max(len(short_repr(one)), len(short_repr(other))) <= _SHORT


def _keys_to_compare(ones: dict[Any, Any], others: dict[Any, Any], wanted: object) -> list[Any]:
    """Returns the keys of both. The key `wanted` comes first, as does each key below which its values differ."""

    def leads_to_wanted(key: object) -> bool:
        return key == wanted or _under(wanted, ones.get(key)) != _under(wanted, others.get(key))

    keys = list(ones | others)
    return keys if wanted is None else sorted(keys, key=lambda key: not leads_to_wanted(key))


def _selector(copy: Any, key: object) -> str:
    """Returns the text that selects `key` in an expression for `copy`, such as `.data` or `['k']`."""
    if type(copy) is Instance:
        return f".{key}"
    return f"[{short_repr(key, 12 if type(key) is int else 24)}]"


def _under(key: object, copy: Any) -> list[Any]:
    """Returns the values that the dictionaries within `copy` have under `key`."""
    items = _items(copy)
    if type(copy) is dict and key in items:
        return [items[key]]
    return [value for item in items.values() for value in _under(key, item)]


def _items(copy: Any) -> dict[Any, Any]:
    if type(copy) is Instance:
        return dict(copy.attributes)
    if type(copy) is tuple:
        return dict(enumerate(copy))
    return copy if type(copy) is dict else {}
