"""Takes objects apart for encoding, and puts them together again. The codec uses this for types without a format.

    deque([1, 2], maxlen=5) --taken_apart--> ["collections:deque", [(), 5], None, [1, 2]] --put_together--> a copy

It uses the protocol of `copy` and `pickle`. A class or function is encoded as its name, `module:qualified name`. The
decoder's caller resolves these names, so untrusted bytes can call only what that caller allows.
"""

from __future__ import annotations

import copyreg
from collections.abc import Callable, Sequence
from types import BuiltinFunctionType, FunctionType
from typing import Any

EVERYWHERE = frozenset(
    {
        *(f"builtins:{name}" for name in ("set", "frozenset", "list", "dict", "frozendict", "int", "str", "complex")),
        *(f"collections:{name}" for name in ("deque", "defaultdict", "OrderedDict", "Counter")),
        *(f"datetime:{name}" for name in ("date", "datetime", "timedelta", "timezone")),
        "uuid:UUID",
    }
)
"""The names that any process may decode. None of these runs foreign code, or builds a large object from a few bytes."""

_HOST_BOUND_MODULES = frozenset({"threading", "_thread", "queue", "_queue", "concurrent", "labrpc"})
_NEW = "+"
"""A prefix for a class name. It tells the decoder to create the object with `__new__`, without calling `__init__`."""


class CannotTravel(Exception):
    """Raised when `part` of a value cannot be encoded. `reason` explains why."""

    def __init__(self, part: Any, reason: str) -> None:
        self.part, self.reason = part, reason


def qualified_name(thing: Any) -> str:
    """Returns the name that a class, a function or a sentinel has within its module."""
    name: str = thing.__name__ if isinstance(thing, sentinel) else thing.__qualname__
    return name


def name_of(thing: Any) -> str:
    """Returns the name under which a class, a function or a sentinel is encoded: `module:qualified name`."""
    if thing.__name__ in ("set", "frozenset") and isinstance(thing, type):  # a virtual host has its own
        return f"builtins:{thing.__name__}"
    return f"{thing.__module__}:{qualified_name(thing)}"


def taken_apart(value: Any, named: Callable[[Any], str]) -> list[Any]:
    """Splits `value` into [name, arguments, state, items, pairs], as `__reduce_ex__` does, without trailing Nones.

    For a class, a function or a sentinel, returns just [name].

    Args:
        named: works like `name_of`, but raises `LookupError` if no reader could find the object by its name.

    Raises:
        CannotTravel: `value` cannot be copied, or means nothing on another host.
    """
    kind = type(value)
    try:
        if isinstance(value, type | FunctionType | BuiltinFunctionType | sentinel):
            return [named(value)]
        if name_of(kind).partition(":")[0].partition(".")[0] in _HOST_BOUND_MODULES:
            raise CannotTravel(value, f"a {kind.__name__} belongs to its host; send plain data")
        if name_of(kind) in ("builtins:set", "builtins:frozenset"):
            return [named(kind), [list(value)]]
        make, arguments, *more = value.__reduce_ex__(2)
        if make is copyreg.__newobj__:  # type: ignore[attr-defined]
            name, arguments = _NEW + named(arguments[0]), arguments[1:]
        else:
            name = named(make)
    except LookupError as error:
        raise CannotTravel(
            value, f"nobody could find {error.args[0]} by its name; define it at the top of a module"
        ) from None
    except TypeError, ValueError:
        raise CannotTravel(value, f"a {kind.__name__} cannot be copied; send plain data") from None
    state, items, pairs = (*more, None, None, None)[:3]
    parts = [name, list(arguments), state, list(items or ()) or None, dict(pairs or ()) or None]
    while parts[-1] is None:
        parts.pop()
    return parts


def put_together(parts: Sequence[Any], find: Callable[[str], Any]) -> Any:
    """Rebuilds a value from the `parts` that `taken_apart` returned. `find` looks up a class or function by name."""
    name = parts[0]
    arguments, state, items, pairs = (*parts[1:], None, None, None, None)[:4]
    make = find(name.removeprefix(_NEW))
    if arguments is None:
        return make
    value = make.__new__(make, *arguments) if name.startswith(_NEW) else make(*arguments)
    if state is not None and hasattr(value, "__setstate__"):
        value.__setstate__(state)
    elif state is not None:
        for fields in state if isinstance(state, tuple) else (state,):  # its __dict__, and its slots
            for field, content in (fields or {}).items():
                object.__setattr__(value, field, content)
    for item in items or ():
        value.append(item)
    for key, item in (pairs or {}).items():
        value[key] = item
    return value
