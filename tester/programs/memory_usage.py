"""Estimates how much memory a server keeps: everything reachable from the server and from the globals of its code.

This includes the items of unbounded queues, but not the local variables of running threads.

The figure goes into the journal, so it must be the same in every process. `sys.getsizeof` is not: it depends on the
version of Python and on what the process did before. Sizes here follow from the data alone, and are close to CPython's.
"""

from __future__ import annotations

import functools
import sys
from array import array
from collections import Counter, defaultdict, deque
from collections.abc import Iterator
from enum import Enum
from itertools import chain
from queue import Queue, SimpleQueue
from types import BuiltinFunctionType, FunctionType, MemberDescriptorType, MethodType, ModuleType
from typing import Any

# Sizes in bytes of an empty object, a number, a reference, and a slot in a dict or a set.
_OBJECT, _NUMBER, _REFERENCE, _TABLE_PLACE = 48, 32, 8, 32

_SHORT = 32
"""Equal strings up to this length count only once, as equal numbers do. Python may or may not share them."""

_NO_DATA = (type, type(None), bool, BuiltinFunctionType, Enum, FunctionType, ModuleType)


def kept_bytes(server: object) -> int:
    """Returns the bytes of all objects reachable from `server` and from the classes and globals of its package.

    The lab's own objects do not count, and of their contents only the items of queues do. A deque with a `maxlen` and
    a queue with a `maxsize` cannot keep growing, so their items do not count. Local and closure variables are not seen.
    """
    return _sizes(server).total()


def largest_field(server: object) -> str:
    """Returns the name of the attribute or global that holds most of `kept_bytes`, such as `RSM.results`."""
    return _sizes(server).most_common(1)[0][0]


def _sizes(server: object) -> Counter[str]:
    """Returns the bytes held by each field. A container's items, at any depth, count for the field that holds it.

    The objects of one type are measured together, since a server that leaks has very many of a few types.
    """
    roots = ("", server), *_globals(type(server).__module__.partition(".")[0])
    todo = [(name, [value], False) for name, value in roots]
    seen: defaultdict[type, set[object]] = defaultdict(set)
    sizes: Counter[str] = Counter()
    while todo:
        field, values, are_items = todo.pop()
        for kind, group in _by_type(values).items():
            if _is_the_labs(kind) and issubclass(kind, (Queue, SimpleQueue)):
                todo.append((field, _queued(_unseen(kind, group, seen[kind])), True))
            if not _is_data(kind):
                continue
            new = _unseen(kind, group, seen[kind])
            size, parts = _content(kind, new)
            sizes[field] += size
            todo.append((field, parts, kind is not MethodType))
            attributes = [] if _is_the_labs(kind) else _attributes(kind, new)
            sizes[field] += _REFERENCE * sum(map(len, attributes))
            if are_items:
                todo.append((field, list(chain.from_iterable(map(dict.values, attributes))), True))
            else:
                todo += [(f"{kind.__name__}.{name}", [own[name]], False) for own in attributes for name in own]
    return sizes


def _by_type(values: list[Any]) -> dict[type, list[Any]]:
    groups: defaultdict[type, list[Any]] = defaultdict(list)
    for value in values:
        groups[type(value)].append(value)
    return groups


def _unseen(kind: type, values: list[Any], seen: set[object]) -> list[Any]:
    """Returns the `values` not yet in `seen`, and adds them to it. Numbers and short strings are compared by value."""
    if kind is int or kind is float:
        keys = values
    elif kind is str or kind is bytes:
        keys = [text if len(text) <= _SHORT else id(text) for text in values]
    else:
        keys = list(map(id, values))
    new = dict(zip(keys, values, strict=True))
    for key in seen.intersection(new):
        del new[key]
    seen.update(new)
    return list(new.values())


def _globals(package: str) -> Iterator[tuple[str, Any]]:
    """Yields (name, value) for the globals and class attributes in `package`, except dunders such as `__spec__`."""
    for module in [module for name, module in sys.modules.items() if name.partition(".")[0] == package]:
        classes = [each for each in vars(module).values() if isinstance(each, type) and not issubclass(each, Enum)]
        owners: list[Any] = [module, *(each for each in classes if each.__module__ == module.__name__)]
        for owner in owners:
            own = [(name, value) for name, value in vars(owner).items() if not name.endswith("__")]
            yield from ((f"{owner.__name__}.{name}", value) for name, value in own)


def _content(kind: type, values: list[Any]) -> tuple[int, list[Any]]:
    """Returns the total shallow size of `values`, which all have type `kind`, and the objects that they contain."""
    if issubclass(kind, (int, float)):
        return _NUMBER * len(values), []
    size = _OBJECT * len(values)
    if issubclass(kind, (str, bytes, bytearray)):
        return size + sum(map(len, values)), []
    if issubclass(kind, array):
        return size + sum(len(numbers) * numbers.itemsize for numbers in values), []
    if issubclass(kind, dict):
        views: list[Any] = [*map(dict.keys, values), *map(dict.values, values)]
        return size + _TABLE_PLACE * sum(map(len, values)), list(chain.from_iterable(views))
    if issubclass(kind, deque):
        values = [queue for queue in values if queue.maxlen is None]
    if issubclass(kind, (set, frozenset, list, tuple, deque)):
        place = _TABLE_PLACE if issubclass(kind, (set, frozenset)) else _REFERENCE
        return size + place * sum(map(len, values)), list(chain.from_iterable(values))
    if issubclass(kind, functools.partial):
        return size, [part for call in values for part in (call.func, call.args, call.keywords)]
    return size, [method.__self__ for method in values] if kind is MethodType else []


def _queued(queues: list[Any]) -> list[Any]:
    """Returns the containers in which the lab's unbounded `queues` hold their items. Empty ones are left out."""
    containers = []
    for queue in queues:
        if not isinstance(queue, Queue):  # a `SimpleQueue`, which has no bound
            containers.append(getattr(queue, "_lab_items", ()))
        elif getattr(queue, "maxsize", 0) <= 0:
            containers.append(getattr(queue, "queue", ()))  # a subclass may keep its items under another name
    return [items for items in containers if items]


def _attributes(kind: Any, values: list[Any]) -> list[dict[str, Any]]:
    """Returns the attributes of `values`, which all have type `kind`: each `__dict__`, and a dict for each slot."""
    tables: list[dict[str, Any]] = list(map(vars, values)) if kind.__dictoffset__ else []
    spaces = [vars(base) for base in kind.__mro__ if "__slots__" in vars(base)]
    for slot in (slot for space in spaces for slot in space.values() if isinstance(slot, MemberDescriptorType)):
        for value in values:
            try:
                tables.append({slot.__name__: slot.__get__(value)})
            except AttributeError:  # the slot is empty
                continue
    return tables


def _is_data(kind: Any) -> bool:
    if issubclass(kind, (set, frozenset)):  # server code gets the lab's own subclasses of sets
        return True
    return not (issubclass(kind, _NO_DATA) or kind.__module__ in ("__future__", "typing") or _is_the_labs(kind))


def _is_the_labs(kind: type) -> bool:
    """Whether `kind` is a class of the lab, such as a persister, a `ClientEnd` or a virtual lock.

    Objects of these classes refer to their whole host, so their attributes must not be followed.
    """
    return any(base.__module__.startswith("labrpc.") for base in kind.__mro__)
