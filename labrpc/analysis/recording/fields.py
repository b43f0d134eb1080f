"""Finds the field that a write has changed, by comparing a host's objects with a shadow copy of them.

    Raft --.log--> Log --.entries--> list --[3]--> Entry --.term--> 2
    a part         a part            the field Log.entries, and its item [3].term

A part is an object of the code under test that holds a server's state. An object is a part if a thread started in one
of its methods, if it was built while the server started, or if it is an attribute of another part.

A field is an attribute of a part. Locals and globals are not tracked.
"""

from __future__ import annotations

import weakref
from collections.abc import Callable
from itertools import compress, count, islice
from operator import is_not
from typing import Any

from labrpc.analysis.recording.plain_values import MAPPING, OBJECT, PLAIN, SEQUENCE, SET, TOOL, PlainValues
from labrpc.analysis.recording.recording import ListEdit

_DEEPEST = 8
_MOST_ITEMS = 3
_GONE: Any = object()


class _Shadow:
    """A copy of an object's contents as they were last seen.

    An object that occurs twice in the state has two shadows.
    """

    __slots__ = ("below", "contents", "edit", "key", "kind", "name", "parent", "value")

    def __init__(self, value: Any, kind: int, parent: _Shadow | None, key: Any) -> None:
        self.value, self.kind, self.parent, self.key = value, kind, parent, key
        self.contents: Any = [] if kind == SEQUENCE else {}
        self.below: dict[Any, _Shadow] = {}
        self.edit: ListEdit | None = None
        """How a sequence has changed since its field was last reported."""
        self.name = ""
        """The name of the part, or "" if this object is not a part but lies inside a field."""


class _WeakShadow(_Shadow):
    """The shadow of a part that it does not keep alive. When the part dies, `on_death` gets the shadow and its `id`."""

    __slots__ = ("_on_death", "_reference")

    def __init__(self, value: Any, on_death: Callable[[_Shadow, int], None]) -> None:
        self._on_death = on_death
        super().__init__(value, OBJECT, None, None)

    @property
    def value(self) -> Any:
        return self._reference()

    @value.setter
    def value(self, value: Any) -> None:
        key = id(value)
        self._reference = weakref.ref(value, lambda _: self._on_death(self, key))


class Fields:
    """Tracks the fields of one incarnation.

    Args:
        changed: a callback that gets a field's name, its new value as text (None if deleted), the changed items,
            and its `ListEdit`.
    """

    def __init__(self, values: PlainValues, changed: Callable[[str, str | None, str, ListEdit | None], None]) -> None:
        self._values, self._changed = values, changed
        self._shadows: dict[int, list[_Shadow]] = {}
        """The shadows of each object by its `id`, one for each place where the state refers to the object."""
        self._parts: dict[str, _Shadow] = {}
        self._texts: dict[str, str] = {}
        self._replaced: list[Any] = []

    def release(self) -> None:
        """Lets go of the values that were replaced, so that their finalizers run now and not during a comparison."""
        self._replaced = []

    def update(self, value: object) -> bool:
        """Reports the changes in `value` since it was last seen. Returns whether `value` is tracked at all."""
        shadows = self._shadows.get(id(value))
        for shadow in shadows[:] if shadows else ():
            items = self._compare(shadow)
            while items and not shadow.name and shadow.parent is not None:
                key, shadow = shadow.key, shadow.parent
                if shadow.name:
                    self._report(shadow, key, items)
                else:
                    items = [self._step(shadow, key) + item for item in items]
        return bool(shadows)

    def adopt(self, value: object, *, may_keep: bool = True) -> None:
        """Tracks `value` as a part. Without `may_keep`, it is tracked only as long as the code under test keeps it.

        If a part of the same class exists already, `value` replaces it. But if that part is an attribute of another
        part, it stays, and `value` is ignored.
        """
        if id(value) in self._shadows or self._values.kind(value) != OBJECT:
            return
        earlier = self._parts.get(type(value).__name__)
        if earlier is not None and earlier.parent is None and type(earlier.value) is not type(value):
            self._forget(earlier)  # another class has the same name
            earlier = None
        if earlier is None:
            is_weak = not may_keep and bool(type(value).__weakrefoffset__)
            self._compare(self._add(_WeakShadow(value, self._drop) if is_weak else _Shadow(value, OBJECT, None, None)))
        elif earlier.parent is None:
            self._replace(earlier, value)

    def _compare(self, shadow: _Shadow) -> list[str]:
        """Updates `shadow`. For a part, reports the changed fields. Otherwise returns the first few changed items."""
        old, new = shadow.contents, self._values.contents(shadow.value)
        shadow.contents, items = new, list[str]()
        self._replaced.append(old)
        differences = _differences(old, new)
        if differences and shadow.kind == SEQUENCE:
            shadow.edit = ListEdit(differences[0][0], len(old), len(new))
        for key, before, value in differences:
            if type(before) is type(value) and type(value) in (int, float, str) and before == value:
                continue
            inner = self._follow(shadow, key, value)
            if shadow.name:
                if inner is None or inner:
                    self._report(shadow, key, inner or [])
            elif len(items) <= _MOST_ITEMS:
                items += (self._step(shadow, key) + item for item in self._describe(shadow, before, value, inner))
        return items

    def _describe(self, shadow: _Shadow, before: Any, value: Any, inner: list[str] | None) -> list[str]:
        if inner is not None:
            return inner
        if value is _GONE or shadow.kind == SET:
            return [" is removed" if value is _GONE else " is added"]
        text = self._values.text(value, 100)
        return [] if before is not _GONE and text == self._values.text(before, 100) else [f" = {text}"]

    def _follow(self, parent: _Shadow, key: Any, value: Any) -> list[str] | None:
        """Starts to track `value`, which has just been stored at `key` of `parent`.

        If it replaces a tracked value of the same type, returns the items in which the two differ. Otherwise returns
        None.
        """
        known = parent.below.get(key)
        if known is not None and type(known.value) is type(value) and not self._part_of(value):
            return self._replace(known, value)
        if known is not None:
            self._forget(parent.below.pop(key))
        kind = TOOL if value is _GONE else self._values.kind(value)
        if kind in (PLAIN, TOOL) or (issubclass(type(value), tuple) and not (parent.name and kind == OBJECT)):
            return None
        above, part = _ancestors(parent), self._part_of(value)
        if len(above) > _DEEPEST or any(outer.value is value for outer in above) or (part and part.parent):
            return None
        if part is not None and parent.name:
            part.parent, part.key, parent.below[key] = parent, key, part
            return None
        if part is not None:
            self._forget(part)
        parent.below[key] = shadow = self._add(_Shadow(value, kind, parent, key))
        self._compare(shadow)
        return None

    def _part_of(self, value: object) -> _Shadow | None:
        return next((shadow for shadow in self._shadows.get(id(value), ()) if shadow.name), None)

    def _add(self, shadow: _Shadow) -> _Shadow:
        value, kind, parent, key = shadow.value, shadow.kind, shadow.parent, shadow.key
        self._shadows.setdefault(id(value), []).append(shadow)
        if kind == OBJECT and (parent is None or parent.name):
            name = type(value).__name__
            shadow.name = name if name not in self._parts or parent is None else f"{parent.name}.{key}"
            self._parts[shadow.name] = shadow
        return shadow

    def _replace(self, shadow: _Shadow, value: object) -> list[str]:
        self._unlist(shadow)
        shadow.value = value
        self._shadows.setdefault(id(value), []).append(shadow)
        return self._compare(shadow)

    def _unlist(self, shadow: _Shadow) -> None:
        places = self._shadows[id(shadow.value)]
        places.remove(shadow)
        if not places:
            del self._shadows[id(shadow.value)]

    def _forget(self, shadow: _Shadow) -> None:
        self._unlist(shadow)
        for child in shadow.below.values():
            self._forget(child)
        if shadow.name:
            del self._parts[shadow.name]
            keys, shadow.contents, shadow.below = shadow.contents, {}, {}
            for key in keys:
                self._report(shadow, key, [])

    def _drop(self, shadow: _Shadow, key: int) -> None:
        """Stops tracking the object whose `id` is `key`, and what it contains, without reporting any change."""
        if places := [other for other in self._shadows.pop(key, ()) if other is not shadow]:
            self._shadows[key] = places
        if self._parts.get(shadow.name) is shadow:
            del self._parts[shadow.name]
        children, shadow.contents, shadow.below = shadow.below.values(), {}, {}
        for child in children:
            self._drop(child, id(child.value))

    def _report(self, part: _Shadow, attribute: str, items: list[str]) -> None:
        field, value = f"{part.name}.{attribute}", part.contents.get(attribute, _GONE)
        if value is _GONE or not self._is_data(value):
            if self._texts.pop(field, None) is not None:
                self._changed(field, None, "", None)
            return
        text, edit = self._values.text(value), _take_edit(part.below.get(attribute))
        if items or text != self._texts.get(field):
            self._texts[field] = text
            shown = [f"{attribute}{item}" for item in items[:_MOST_ITEMS]]
            if len(items) > _MOST_ITEMS:
                shown.append("…")
            self._changed(field, text, ", ".join(shown), edit if items else None)

    def _is_data(self, value: Any) -> bool:
        """Whether to show `value` as a field. Parts are not shown, nor are tools (such as locks) or lists of tools."""
        kind = self._values.kind(value)
        if kind == SEQUENCE and type(value) in (list, tuple) and value:
            return any(self._values.kind(item) != TOOL for item in islice(value, _DEEPEST))
        return kind != TOOL and self._part_of(value) is None

    def _step(self, shadow: _Shadow, key: Any) -> str:
        if shadow.kind == OBJECT:
            return f".{key}"
        text = self._values.text(key, 40)
        return f"[{text}]" if shadow.kind in (SEQUENCE, MAPPING) else f": {text}"


def _take_edit(shadow: _Shadow | None) -> ListEdit | None:
    if shadow is None:
        return None
    edit, shadow.edit = shadow.edit, None
    return edit


def _ancestors(shadow: _Shadow | None) -> list[_Shadow]:
    return [] if shadow is None else [shadow, *_ancestors(shadow.parent)]


def _differences(old: Any, new: Any) -> list[tuple[Any, Any, Any]]:
    """Returns (key, old value, new value) for each key that now refers to another object.

    It uses `map` and `compress` for speed, since their loops run in C.
    """
    if type(new) is list:
        keys = [
            *compress(count(), map(is_not, old, new, strict=False)),
            *range(min(len(old), len(new)), max(len(old), len(new))),
        ]
        return [(n, old[n] if n < len(old) else _GONE, new[n] if n < len(new) else _GONE) for n in keys]
    if len(old) <= len(new) and not any(map(is_not, old, new, strict=False)):  # no key is gone
        keys = [*compress(new, map(is_not, old.values(), new.values(), strict=False)), *islice(new, len(old), None)]
    else:
        keys = [key for key in {**old, **new} if old.get(key, _GONE) is not new.get(key, _GONE)]
    return [(key, old.get(key, _GONE), new.get(key, _GONE)) for key in keys]
