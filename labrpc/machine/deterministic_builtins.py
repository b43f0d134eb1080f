"""Versions of `set`, `frozenset`, `hash` and `sum` that give the same results in every process and Python version.

Server code on virtual hosts gets these instead of the builtins. CPython salts the hashes of strings differently in each
process, so the order of a plain set of strings would make a run depend on more than its seed.
"""

from __future__ import annotations

import functools
import hashlib
import operator
from collections.abc import Callable, ItemsView, Iterable, Iterator, KeysView
from enum import Enum
from typing import Any

_VIEWS = (KeysView, ItemsView)


class OrderedFrozenSet(frozenset[Any]):
    """A frozenset that iterates in insertion order."""

    __slots__ = ("_order",)
    _order: dict[Any, None]

    def __new__(cls, iterable: Iterable[Any] = ()) -> OrderedFrozenSet:
        order = dict.fromkeys(iterable)
        self = super().__new__(cls, order)
        self._order = order
        return self

    def __iter__(self) -> Iterator[Any]:
        return iter(self._order)

    def __reversed__(self) -> Any:
        return reversed(self._order)

    def __repr__(self) -> str:
        name = type(self).__name__
        return f"{name}({{{', '.join(map(repr, self))}}})" if self else f"{name}()"

    def copy(self) -> OrderedFrozenSet:
        return self if type(self) is OrderedFrozenSet else OrderedFrozenSet(self)

    def union(self, *others: Iterable[Any]) -> Any:
        return _like(self, [*self, *(item for other in others for item in other)])

    def intersection(self, *others: Iterable[Any]) -> Any:
        return _like(self, _common(self, others))

    def difference(self, *others: Iterable[Any]) -> Any:
        return _like(self, _without(self, others))

    def symmetric_difference(self, other: Iterable[Any]) -> Any:
        return _like(self, _either(self, other))

    def __or__(self: Any, other: Any) -> Any:
        return self.union(other) if _is_set(other) else NotImplemented

    def __and__(self: Any, other: Any) -> Any:
        return self.intersection(other) if _is_set(other) else NotImplemented

    def __sub__(self: Any, other: Any) -> Any:
        return self.difference(other) if _is_set(other) else NotImplemented

    def __xor__(self: Any, other: Any) -> Any:
        return self.symmetric_difference(other) if _is_set(other) else NotImplemented

    def __ror__(self, other: Any) -> Any:
        return _like(self, [*other, *self]) if _is_set(other) else NotImplemented

    def __rand__(self, other: Any) -> Any:
        return _like(self, _common(other, (self,))) if _is_set(other) else NotImplemented

    def __rsub__(self, other: Any) -> Any:
        return _like(self, _without(other, (self,))) if _is_set(other) else NotImplemented

    def __rxor__(self, other: Any) -> Any:
        return _like(self, _either(other, self)) if _is_set(other) else NotImplemented


class OrderedSet(set[Any]):
    """A set that iterates, and pops, in insertion order."""

    __slots__ = ("_order",)
    __hash__ = None

    def __new__(cls, *args: Any, **kwargs: Any) -> OrderedSet:
        self = super().__new__(cls)
        self._order = {}  # here, since a subclass need not call our __init__
        return self

    def __init__(self, iterable: Iterable[Any] = ()) -> None:
        self._order: dict[Any, None] = dict.fromkeys(iterable)
        super().__init__(self._order)

    def __iter__(self) -> Iterator[Any]:
        return iter(self._order)

    def __reversed__(self) -> Any:
        return reversed(self._order)

    def __repr__(self) -> str:
        items = f"{{{', '.join(map(repr, self))}}}" if self else ""
        return items if items and type(self) is OrderedSet else f"{type(self).__name__}({items})"

    def copy(self) -> OrderedSet:
        return OrderedSet(self)

    def __reduce__(self) -> Any:
        return type(self), (list(self),), getattr(self, "__dict__", None)

    def add(self, item: Any) -> None:
        super().add(item)
        self._order[item] = None

    def discard(self, item: Any) -> None:
        super().discard(item)
        self._order.pop(_hashable(item), None)

    def remove(self, item: Any) -> None:
        super().remove(item)
        del self._order[_hashable(item)]

    def pop(self) -> Any:
        if not self._order:
            raise KeyError("pop from an empty set")
        item = next(iter(self._order))
        OrderedSet.remove(self, item)  # not self.remove: like builtin sets, never call a subclass's override
        return item

    def clear(self) -> None:
        super().clear()
        self._order.clear()

    def update(self, *others: Iterable[Any]) -> None:
        for other in others:
            for item in list(other):
                OrderedSet.add(self, item)

    def intersection_update(self, *others: Iterable[Any]) -> None:
        self._become(_common(self, others))

    def difference_update(self, *others: Iterable[Any]) -> None:
        self._become(_without(self, others))

    def symmetric_difference_update(self, other: Iterable[Any]) -> None:
        self._become(_either(self, other))

    def _become(self, items: list[Any]) -> None:
        OrderedSet.clear(self)
        OrderedSet.update(self, items)

    union = OrderedFrozenSet.union
    intersection = OrderedFrozenSet.intersection
    difference = OrderedFrozenSet.difference
    symmetric_difference = OrderedFrozenSet.symmetric_difference
    __or__ = OrderedFrozenSet.__or__
    __and__ = OrderedFrozenSet.__and__
    __sub__ = OrderedFrozenSet.__sub__
    __xor__ = OrderedFrozenSet.__xor__
    __ror__ = OrderedFrozenSet.__ror__
    __rand__ = OrderedFrozenSet.__rand__
    __rsub__ = OrderedFrozenSet.__rsub__
    __rxor__ = OrderedFrozenSet.__rxor__

    def __ior__(self, other: Any) -> Any:
        return self._in_place(OrderedSet.update, other)

    def __iand__(self, other: Any) -> Any:
        return self._in_place(OrderedSet.intersection_update, other)

    def __isub__(self, other: Any) -> Any:
        return self._in_place(OrderedSet.difference_update, other)

    def __ixor__(self, other: Any) -> Any:
        return self._in_place(OrderedSet.symmetric_difference_update, other)

    def _in_place(self, method: Callable[[Any, Any], None], other: Any) -> Any:
        if not isinstance(other, (set, frozenset)):
            return NotImplemented  # with a dict view, `|=` makes a new set, as for builtin sets
        method(self, other)
        return self


# Error messages use these names. Pickling uses the qualified names, which stay as they are.
OrderedSet.__name__, OrderedFrozenSet.__name__ = "set", "frozenset"


def is_instance(value: Any, classes: Any, /) -> bool:
    """Like `isinstance`, but a builtin set also counts as an ordered set. Native and shared code make builtin sets."""
    if isinstance(value, classes):
        return True
    kind = type(value)
    return (kind is set or kind is frozenset) and isinstance(_like(value, ()), classes)


def _like(model: Any, items: Iterable[Any]) -> Any:
    """Returns `items` as an `OrderedSet` if `model` is a set, and otherwise as an `OrderedFrozenSet`.

    As with the builtin operators, the result has the base class even if `model` is an instance of a subclass.
    """
    return OrderedSet(items) if isinstance(model, set) else OrderedFrozenSet(items)


def _is_set(value: object) -> bool:
    return isinstance(value, (set, frozenset, *_VIEWS))


def _hashable(item: Any) -> Any:
    """Returns a frozenset if `item` is a set, and otherwise `item`. `remove` and `discard` must accept a set."""
    return frozenset(item) if isinstance(item, set) and type(item).__hash__ is None else item


def _common(first: Iterable[Any], others: tuple[Iterable[Any], ...]) -> list[Any]:
    kept = [set(other) for other in others]
    return [item for item in first if all(item in other for other in kept)]


def _without(first: Iterable[Any], others: tuple[Iterable[Any], ...]) -> list[Any]:
    dropped = {item for other in others for item in other}
    return [item for item in first if item not in dropped]


def _either(first: Iterable[Any], second: Iterable[Any]) -> list[Any]:
    left, right = dict.fromkeys(first), dict.fromkeys(second)
    return [item for item in left if item not in right] + [item for item in right if item not in left]


def _operator(function: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
    def apply(left: Any, right: Any) -> Any:
        if type(right) in _NUMBERS:
            return function(left, right)
        if isinstance(left, _VIEWS):
            right = _reiterable(right)
        elif isinstance(right, _VIEWS):
            left = _reiterable(left)
        result = function(left, right)
        if type(result) is set and result is not left:  # between dict views
            return OrderedSet([item for item in dict.fromkeys([*left, *right]) if item in result])
        return result

    return apply


_NUMBERS = frozenset({int, float, bool})


def _reiterable(operand: Any) -> Any:
    """Returns `operand`, or a list of its items if it is an iterator and so can be read only once.

    The operators of dict views accept any iterable as the other operand.
    """
    return list(operand) if isinstance(operand, Iterator) else operand


def _set_class(owner: Any, value: Any) -> Any:
    kind = value if isinstance(value, type) else type(value)
    is_plain = (owner is OrderedSet or owner is OrderedFrozenSet) and not issubclass(kind, owner)
    return owner.__base__ if is_plain else owner


_NAMES = ("and_", "or_", "xor", "sub", "iand", "ior", "ixor", "isub")
ordering_operators = {
    alias: _operator(getattr(operator, name)) for name in _NAMES for alias in (name, f"__{name.rstrip('_')}__")
}
"""Replacements for `operator.and_` and the like. Applied to dict views, the originals return unordered sets."""


def _ordering(method: Any) -> Any:
    """Wraps a dict view's operator method, such as `keys.__and__`, so that it returns ordered sets.

    Any other method is returned unchanged.
    """
    if isinstance(getattr(method, "__self__", None), _VIEWS):
        return functools.partial(_operator(lambda _, other: method(other)), method.__self__)
    is_unbound = issubclass(getattr(method, "__objclass__", object), _VIEWS)
    return _operator(method) if is_unbound else method


class _Target:
    """A proxy for `owner` in `owner.name -= other` and `owner[key] -= other`. It makes the result an ordered set."""

    def __init__(self, owner: Any) -> None:
        object.__setattr__(self, "owner", owner)

    def __getattribute__(self, name: str) -> Any:
        return _Operand(getattr(object.__getattribute__(self, "owner"), name))

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(object.__getattribute__(self, "owner"), name, value)

    def __getitem__(self, key: Any) -> Any:
        return _Operand(object.__getattribute__(self, "owner")[key])

    def __setitem__(self, key: Any, value: Any) -> None:
        object.__getattribute__(self, "owner")[key] = value


class _Operand:
    def __init__(self, value: Any) -> None:
        self._value = value

    def __iand__(self, other: Any) -> Any:
        return ordering_operators["iand"](self._value, other)

    def __ior__(self, other: Any) -> Any:
        return ordering_operators["ior"](self._value, other)

    def __ixor__(self, other: Any) -> Any:
        return ordering_operators["ixor"](self._value, other)

    def __isub__(self, other: Any) -> Any:
        return ordering_operators["isub"](self._value, other)


set_operators: dict[str, Callable[..., Any]] = {
    "__ordered_set__": OrderedSet,
    "__ordering__": _ordering,
    "__ordering_target__": _Target,
    "__set_class__": _set_class,
    **{f"__set_{name.rstrip('_')}__": ordering_operators[name] for name in _NAMES},
}
"""The functions that instrumented code calls for set literals, `&`, `|`, `^`, `-`, `&=`, `|=`, `^=` and `-=`."""


def stable_hash(value: Any, key: bytes = b"") -> int:
    """Like `hash(value)`, but gives the same result in every process. `key` is a salt of at most 64 bytes.

    The result is stable for strings, bytes, None, enums, and tuples and frozensets of these.
    """
    if value is None:
        return 0x5EED
    method: Any = type(value).__hash__  # a class with its own __hash__, such as a frozen dataclass, keeps it
    if type(value) is str and len(value) <= _LONGEST_CACHED:
        return _digest_of_name(value, key)
    if method is str.__hash__:
        return _digest(str.encode(value, "utf-8", "surrogatepass"), key)
    if method is bytes.__hash__:
        return _digest(value, key)
    if method is tuple.__hash__:
        return hash(tuple(stable_hash(item, key) for item in value))
    if method is frozenset.__hash__:
        return hash(frozenset(stable_hash(item, key) for item in value))
    if method is Enum.__hash__:
        return stable_hash(value.name, key)
    return hash(value)


_LONGEST_CACHED = 100


@functools.lru_cache(maxsize=4096)
def _digest_of_name(name: str, key: bytes) -> int:
    """A cached `_digest`, since the same few names are hashed again and again."""
    return _digest(name.encode("utf-8", "surrogatepass"), key)


def _digest(data: bytes, key: bytes) -> int:
    return int.from_bytes(hashlib.blake2b(data, digest_size=7, key=key).digest(), "big")


def stable_sum(iterable: Iterable[Any], /, start: Any = 0) -> Any:
    """Adds strictly from left to right. How the builtin `sum` rounds floats depends on the version of Python."""
    if isinstance(start, (str, bytes, bytearray)):
        return sum((), start)  # raises the usual TypeError with advice
    return functools.reduce(operator.add, iterable, start)
