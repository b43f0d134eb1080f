"""Copies an object's fields as plain data that can be compared across hosts. No code under test is run."""

from __future__ import annotations

import enum
from collections import Counter, defaultdict, deque
from dataclasses import dataclass
from typing import Any

from labrpc.analysis.recording.plain_values import MAPPING, OBJECT, PLAIN, SEQUENCE, SET, TOOL, PlainValues

State = dict[str, Any]
"""Field values by field name, such as `Raft.current_term`; see `Fields`."""

_EXACT = frozenset({bool, int, str, bytes, type(None)})
_DEEPEST = 10
_PARAMETERS = "__dataclass_params__"
_MOST_CONSTANTS = 20_000


@dataclass(frozen=True, slots=True)
class Instance:
    """A copy of an object. For an enum member or a sentinel, only `name` is set."""

    name: str
    attributes: tuple[tuple[str, Any], ...] = ()

    def __repr__(self) -> str:
        inside = ", ".join(f"{name}={value!r}" for name, value in self.attributes)
        return f"{self.name}({inside})" if inside else self.name


class _NotCompared:
    """A placeholder that equals everything. It stands for a value that cannot be compared.

    An example is a service's command in Raft's log: the judge's throwaway server does not have the command's class.
    """

    def __eq__(self, other: object) -> bool:
        return True

    def __hash__(self) -> int:
        return 0

    def __repr__(self) -> str:
        return "…"


NOT_COMPARED = _NotCompared()


def is_a(value: object, *names: str) -> bool:
    """Whether `value` is an instance of a class whose name is in `names`.

    `isinstance` would not work, because each host has its own copy of each class.
    """
    return any(cls.__name__ in names for cls in type(value).__mro__)


class StateCopier:
    """Copies values for comparison. Sequences become tuples. Floats (usually times), locks and the like are ignored."""

    def __init__(self, values: PlainValues) -> None:
        self.values = values
        self.work = 0
        """The number of mutable values copied so far."""
        self._constants: dict[int, Any] = {}
        """A cache of the copies of immutable values, by the original's `id`."""
        self._alive: list[object] = []
        self._open: set[int] = set()

    def fields(self, root: object) -> State:
        """Returns the fields of `root` and its nested objects, uncopied. A nested `Raft` or `RSM` is skipped."""
        found: State = {}
        parts, seen, kind_of = [(type(root).__name__, root)], {id(root)}, self.values.kind
        for name, part in parts:
            for attribute, value in self.values.contents(part).items():
                kind = PLAIN if type(value) in _EXACT else kind_of(value)
                if kind not in (OBJECT, TOOL):
                    found[f"{name}.{attribute}"] = value
                elif kind == OBJECT and id(value) not in seen and len(parts) < 32 and not is_a(value, "Raft", "RSM"):
                    seen.add(id(value))
                    own = type(value).__name__
                    parts.append((f"{name}.{attribute}" if own in dict(parts) else own, value))
        return found

    def shallow(self, root: object) -> State:
        """Returns the fields of `root`, copying only the outermost containers. This is cheap even for a long log."""
        return {name: v.copy() if type(v) in (list, dict, deque) else v for name, v in self.fields(root).items()}

    def deep(self, root: object) -> State:
        if len(self._alive) > _MOST_CONSTANTS:
            self._alive, self._constants = [], {}
        return {name: self.copy(value) for name, value in self.fields(root).items()}

    def copy(self, value: Any) -> Any:
        """Returns a deep copy of `value` that consists of scalars, tuples, dicts, frozensets and `Instance`s.

        A copy of such a copy equals it.
        """
        cls = type(value)
        if cls in _EXACT or cls is Instance:
            return value
        if cls is dict and not value:
            self.work += 1
            return {}
        if id(value) in self._open or len(self._open) > _DEEPEST:
            return NOT_COMPARED
        work, kind = self.work, self.values.kind(value)
        self._open.add(id(value))
        try:
            copy = self._copy_of_kind(value, kind)
        finally:
            self._open.remove(id(value))
        is_frozen = kind == PLAIN or issubclass(cls, tuple) or getattr(vars(cls).get(_PARAMETERS), "frozen", False)
        if is_frozen and work == self.work:
            self._constants[id(value)] = copy
            self._alive.append(value)
        else:
            self.work += 1
        return copy

    def _copy_of_kind(self, value: Any, kind: int) -> Any:
        if kind == SEQUENCE:
            return tuple(self._copies(self.values.contents(value)))
        if kind == MAPPING:
            contents = self.values.contents(value)
            items = zip(self._keys(contents), self._copies(contents.values()), strict=True)
            has_defaults = issubclass(type(value), defaultdict | Counter)  # a read may have added an empty item
            return {key: item for key, item in items if item} if has_defaults else dict(items)
        if kind == SET:
            base: Any = set if issubclass(type(value), set) else frozenset
            return frozenset(self._keys(list(base.__iter__(value))))
        if kind == OBJECT:
            contents = self.values.contents(value)
            copies = self._copies(contents.values())
            if issubclass(type(value), tuple):
                return tuple(copies)
            return Instance(type(value).__name__, tuple(sorted(zip(contents, copies, strict=True))))
        if issubclass(type(value), enum.Enum):
            is_scalar = issubclass(type(value), int | str) and type(value._value_) in _EXACT
            return value._value_ if is_scalar else Instance(str(value._name_))
        return Instance(value.__name__) if type(value) is sentinel else NOT_COMPARED

    def _copies(self, values: Any) -> list[Any]:
        known = self._constants.get
        return [value if type(value) in _EXACT else known(id(value)) or self.copy(value) for value in values]

    def _keys(self, keys: Any) -> Any:
        return keys if _EXACT.issuperset(map(type, keys)) else map(_hashable, self._copies(keys))


def _hashable(copy: Any) -> Any:
    try:
        hash(copy)
    except TypeError:
        return Instance(repr(copy))
    return copy
