"""Reads and formats values of the code under test without running that code: no property, `__repr__` or `__eq__`."""

from __future__ import annotations

import enum
from collections import deque
from collections.abc import Collection, Iterable
from itertools import islice
from types import MemberDescriptorType
from typing import Any

from labrpc.wire.protobuf_values import fields_of, is_protobuf_list, is_protobuf_message

PLAIN, SEQUENCE, MAPPING, SET, OBJECT, TOOL = range(6)
"""Kinds of values. A tool is anything that is not data, such as a lock, a thread, a queue or a function."""

_SCALARS = (bool, int, float, str, bytes, bytearray, type(None), sentinel)
_MOST_ITEMS = 8
_MOST_FIELDS = 10
_LONGEST_STRING = 60


class PlainValues:
    """Classifies, copies and formats the values of one host.

    Args:
        modules: the names of the modules under test.
        protobuf_fields: a dict to which the field names of each type of protobuf message are added when it is seen.
    """

    def __init__(self, modules: Collection[str], protobuf_fields: dict[str, list[str]] | None = None) -> None:
        self._modules = modules
        self._protobuf_fields = {} if protobuf_fields is None else protobuf_fields
        self._classes: dict[type, tuple[int, Any]] = {}
        """A cache of each class's kind, paired with its builtin base class or, for an `OBJECT`, with its slots.

        A protobuf message is an `OBJECT` that is paired with None.
        """

    def kind(self, value: object) -> int:
        return (self._classes.get(type(value)) or self._learn(type(value)))[0]

    def _learn(self, cls: type) -> tuple[int, Any]:
        base = next((parent for parent in cls.__mro__ if parent in _KINDS), None)
        is_record = "__dataclass_fields__" in vars(cls) or (base is tuple and hasattr(cls, "_fields"))
        if issubclass(cls, enum.Enum):
            known: tuple[int, Any] = PLAIN, enum.Enum
        elif is_protobuf_message(cls):
            known = OBJECT, None
            self._protobuf_fields[cls.__name__] = list(cls.DESCRIPTOR.fields_by_name)  # type: ignore[attr-defined]
        elif is_protobuf_list(cls):
            known = SEQUENCE, cls
        elif is_record or (base is None and (cls.__module__ in self._modules or cls.__name__ == "SimpleNamespace")):
            members = (member for parent in cls.__mro__ for member in vars(parent).values())
            known = OBJECT, [member for member in members if type(member) is MemberDescriptorType]
        else:
            known = (TOOL, None) if base is None else (_KINDS[base], base)
        self._classes[cls] = known
        return known

    def contents(self, value: Any) -> Any:
        """Returns a shallow copy: a list for a sequence, and otherwise a dict. A set's members become the keys."""
        kind, base = self._classes.get(type(value)) or self._learn(type(value))
        if kind == SEQUENCE:
            return list(base.__iter__(value))
        if kind == MAPPING:
            return dict(base.items(value)) if type(value) is not dict else value.copy()
        if kind == SET:
            return dict.fromkeys(base.__iter__(value))
        if base is None:
            return fields_of(value)
        if issubclass(type(value), tuple):
            return dict(zip(type(value)._fields, tuple.__iter__(value), strict=False))
        try:
            attributes = object.__getattribute__(value, "__dict__").copy()
        except AttributeError:
            attributes = {}
        for slot in base:
            try:
                if not slot.__name__.startswith("__"):
                    attributes[slot.__name__] = slot.__get__(value)
            except AttributeError:
                continue
        return attributes

    def brief(self, value: Any, *, is_inner: bool = False) -> str:
        """Formats `value` briefly, in constant time. A container's items are shown only if they are few and plain.

        Returns "" for a value that is not data, such as a lock.
        """
        kind, base = self._classes.get(type(value)) or self._learn(type(value))
        if kind == PLAIN:
            return _scalar(value, base)
        if kind == TOOL:
            return ""
        if kind == OBJECT:
            fields = {} if is_inner else self.contents(value)
            if is_inner or len(fields) > _MOST_FIELDS:
                return f"{type(value).__name__}(…)"
            texts = ((name, self.brief(field, is_inner=True)) for name, field in fields.items())
            return f"{type(value).__name__}({', '.join([f'{name}={text}' for name, text in texts if text])})"
        return self._brief_container(value, kind, base, is_inner=is_inner)

    def _brief_container(self, value: Any, kind: int, base: Any, *, is_inner: bool) -> str:
        count, items = base.__len__(value), base.values(value) if kind == MAPPING else base.__iter__(value)
        if count <= _MOST_ITEMS and all(self.kind(item) == PLAIN for item in items):
            return self.text(value)
        if base is tuple and count == 2 and not is_inner:  # a function's two results, such as a reply and a flag
            parts = (self.brief(item, is_inner=True) or "…" for item in tuple.__iter__(value))
            return f"({', '.join(parts)})"
        return "<1 item>" if count == 1 else f"<{count} items>"

    def text(self, value: Any, room: int = 200) -> str:
        """Formats `value` like `repr`, in about `room` characters. Only the end of a long list is shown."""
        kind, base = self._classes.get(type(value)) or self._learn(type(value))
        if kind == PLAIN:
            return _scalar(value, base)
        name = type(value).__name__
        if kind == TOOL:
            return f"<{name}>"
        if room < 12:
            return f"{name}(…)" if kind == OBJECT else "…"
        if kind == OBJECT:
            data = [item for item in self.contents(value).items() if self.kind(item[1]) != TOOL]
            parts = (f"{key}={self.text(item, room // 2)}" for key, item in data)
            return f"{name}({', '.join(_within(parts, len(data), room))})"
        count = base.__len__(value)
        if kind == MAPPING:
            parts = (f"{self.text(key, room // 2)}: {self.text(item, room // 2)}" for key, item in base.items(value))
            return f"{{{', '.join(_within(parts, count, room))}}}"
        if kind == SET:
            members = sorted(self.text(item, room // 2) for item in islice(base.__iter__(value), 100))
            return f"{{{', '.join(_within(members, count, room))}}}" if count else "set()"
        if base is tuple:
            parts = (self.text(item, room // 2) for item in tuple.__iter__(value))
            comma = "," if count == 1 else ""
            return f"({', '.join(_within(parts, count, room))}{comma})"
        parts = (self.text(item, room // 2) for item in base.__reversed__(value))
        return f"[{', '.join(reversed(_within(parts, count, room)))}]"


_KINDS: dict[type, int] = {
    **dict.fromkeys(_SCALARS, PLAIN),
    **dict.fromkeys((list, tuple, deque), SEQUENCE),
    **dict.fromkeys((set, frozenset), SET),
    **dict.fromkeys((dict, frozendict), MAPPING),
}


def _within(parts: Iterable[str], count: int, room: int) -> list[str]:
    """Returns as many of the `count` parts as fit into `room` characters, followed by "… N more" for the rest."""
    shown = []
    for part in islice(parts, _MOST_ITEMS):
        shown.append(part)
        room -= len(part) + 2
        if room < 0:
            break
    return shown if len(shown) == count else [*shown, f"… {count - len(shown)} more"]


def _scalar(value: Any, base: Any) -> str:
    if base is enum.Enum:
        return str(value._name_)
    if base is sentinel:
        return str(value.__name__)
    if base is float:
        return float.__repr__(float.__round__(value, 6))
    if base is int and int.bit_length(value) > 256:
        return f"<a number of {int.bit_length(value)} bits>"
    if base in (bytes, bytearray) and base.__len__(value) > 16:
        return f"<{base.__len__(value)} bytes>"
    if base is str and str.__len__(value) > _LONGEST_STRING:
        return repr(f"{str.__getitem__(value, slice(40))}…{str.__getitem__(value, slice(-16, None))}")
    return str(base.__repr__(value))
