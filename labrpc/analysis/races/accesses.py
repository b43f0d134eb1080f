"""The hooks that instrumented code calls at each memory access; see `labrpc.compiler.observed_accesses`.

The hooks catch `RecursionError`, so that they need no more stack than a preemption point does.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from typing import Any

from labrpc.analysis.races.library_calls import LibraryCalls
from labrpc.analysis.races.memory import BORN, Memory
from labrpc.analysis.races.places import READ_ALL, READ_ITEM, READ_SIZE, RESIZE, WRITE_ALL, WRITE_ITEM
from labrpc.analysis.races.shadows import KEYED, OBJECT, SEQUENCE, VIEW
from labrpc.compiler.access_sites import IN_PLACE, INITIALIZES, MARKED
from labrpc.virtual.host import Host

Hooks = dict[str, Callable[..., Any]]


def access_hooks(host: Host, memory: Memory) -> Hooks:
    """Returns the hooks by name. They are closures because a closure is faster to call than a method."""
    callee = LibraryCalls(memory, host.is_server_file).callee
    return {**_attribute_hooks(host, memory), **_name_hooks(memory), **_container_hooks(memory), "__callee__": callee}


def _attribute_hooks(host: Host, memory: Memory) -> Hooks:
    # Looked up once, because the hooks run at every access to an attribute.
    kinds, shadow_by_id, read = memory.kinds, memory.shadows.by_id, memory.read
    assigned_names = memory.assigned

    def reads(owner: Any, name: str, site: Any) -> Any:
        if memory.trail is not None:
            memory.trail.append((id(owner), name, False))
        if name not in assigned_names:  # the attribute does not change once its object is shared
            return owner
        if (thread := host.current) is None or (me := thread.observed) is None:
            return owner
        try:
            shadow = shadow_by_id.get(id(owner))
            place = None if shadow is None else shadow.get(name)
            if place is None:
                if kinds[type(owner)] < OBJECT:  # a plain or frozen value cannot change
                    return owner
                place = memory.attribute(me, owner, name)
                if place is None:  # the attribute is a property
                    return owner
            if thread.atomic or host.untimed_depth:  # as in `Memory.running`, such accesses are ignored
                return owner
            if place.token is me.token:  # as in `read`, without the call
                place.latest = me.epoch, site, me.locks, None
            else:
                read(me, place, site)
                # A `# race: ok` on the attribute also covers the container that it holds.
                if place.is_marked and kinds[type(value := _stored(owner, name))] >= SEQUENCE:
                    memory.contents(value).is_marked = True
        except RecursionError:
            pass
        return owner

    def writes(owner: Any, name: str, site: Any) -> Any:
        try:
            if memory.trail is not None:
                memory.trail.append((id(owner), name, True))
            if kinds[type(owner)] < OBJECT or (me := memory.running()) is None:
                return owner
            site_traits = site[0]  # compiled code holds a `Site` as a plain tuple
            is_unmarked_initialization = site_traits & (INITIALIZES | MARKED) == INITIALIZES
            if is_unmarked_initialization and memory.shadows.of(owner).setdefault(BORN, me.epoch) is me.epoch:
                return owner  # the object was first seen in this epoch, so no other thread can have it yet
            if (place := memory.attribute(me, owner, name)) is not None:
                memory.write(me, place, site, owner)
                if site_traits & IN_PLACE and not place.is_marked:  # `self.log += entries` also changes the list
                    memory.use_all(_stored(owner, name), WRITE_ALL, site)
        except RecursionError:
            pass
        return owner

    def returns(value: Any, site: Any) -> Any:
        if (thread := host.current) is not None and (me := thread.observed) is not None:
            me.site = site
        return value

    return {"__returns__": returns, "__reads__": reads, "__writes__": writes}


def _stored(owner: object, name: str) -> object:
    try:
        return object.__getattribute__(owner, name)
    except AttributeError:
        return None


def _name_hooks(memory: Memory) -> Hooks:
    def hook(access: Callable[..., None]) -> Callable[..., Any]:
        def accesses(value: Any, holder: Any, name: str, site: Any) -> Any:
            try:
                if (me := memory.running()) is not None:
                    cells = holder.__closure__
                    place = memory.variable(cells[0] if cells else holder.__globals__, name)
                    if memory.trail is not None:
                        memory.trail.append((id(place), name, access == memory.write))
                    access(me, place, site)
            except RecursionError:
                pass
            return value

        return accesses

    return {"__reads_name__": hook(memory.read), "__writes_name__": hook(memory.write)}


def _container_hooks(memory: Memory) -> Hooks:
    kinds = memory.kinds

    def hook(mode: int) -> Callable[..., Any]:
        def uses(value: Any, site: Any) -> Any:
            try:
                if kinds[type(value)] >= VIEW:
                    memory.use_all(value, mode, site)
            except RecursionError:
                pass
            return value

        return uses

    def item(container: Any, key: Any, site: Any) -> Any:
        size = len(container) if type(container) is defaultdict else None
        try:
            return container[key]
        finally:
            try:
                if kinds[type(container)] >= SEQUENCE and (me := memory.running()) is not None:
                    has_grown = size is not None and size != len(container)
                    memory.use_item(me, container, key, RESIZE if has_grown else READ_ITEM, site)
            except RecursionError:
                pass

    def has(key: Any, container: Any, site: Any) -> bool:
        try:
            if kinds[type(container)] != KEYED:
                memory.use_all(container, READ_ALL, site)
            elif (me := memory.running()) is not None:
                memory.use_item(me, container, key, READ_ITEM, site)
        except RecursionError:
            pass
        return key in container

    def items(container: Any, site: Any) -> Any:
        try:
            return _Items(memory, container, site) if kinds[type(container)] >= SEQUENCE else container
        except RecursionError:
            return container

    def loop_over(iterable: Any, site: Any) -> Any:
        try:
            kind = kinds[type(iterable)]
            if kind >= VIEW and memory.running() is not None:
                return _iterate(memory, iterable, iter(iterable), READ_SIZE if kind == KEYED else READ_ALL, site)
        except RecursionError:
            pass
        return iterable

    wholes = {"__contents__": hook(READ_ALL), "__size__": hook(READ_SIZE), "__changes__": hook(WRITE_ALL)}
    return {**wholes, "__item__": item, "__has__": has, "__items__": items, "__each__": loop_over}


def _iterate(memory: Memory, iterable: object, iterator: Iterator[Any], mode: int, site: Any) -> Iterator[Any]:
    """Yields the items of `iterator`, and records a read of `iterable`.

    The read is recorded again whenever the loop's body has begun a new epoch, for example by releasing a lock.
    """
    me = memory.running()
    epoch = me and me.epoch
    memory.use_all(iterable, mode, site)
    for item in iterator:
        yield item
        if me is not None and me.epoch is not epoch:
            epoch = me.epoch
            memory.use_all(iterable, mode, site)


class _Items:
    """Wraps the container in `c[key] = value` or `del c[key]`, to record the write."""

    __slots__ = ("_container", "_memory", "_site")

    def __init__(self, memory: Memory, container: Any, site: Any) -> None:
        self._memory, self._container, self._site = memory, container, site

    def __getitem__(self, key: Any) -> Any:
        self._record(key, WRITE_ITEM)  # the statement is one like `counts[key] += 1`
        return self._container[key]

    def __setitem__(self, key: Any, value: Any) -> None:
        try:
            self._record(key, WRITE_ITEM)
            site_traits = self._site[0]
            if site_traits & IN_PLACE:  # `logs[key] += entries` also changes the list
                self._memory.use_all(value, WRITE_ALL, self._site)
        except RecursionError:
            pass
        self._container[key] = value

    def __delitem__(self, key: Any) -> None:
        self._record(key, RESIZE)
        del self._container[key]

    def _record(self, key: Any, mode: int) -> None:
        memory, container = self._memory, self._container
        if memory.kinds[type(container)] == SEQUENCE and (mode == RESIZE or type(key) is slice):
            memory.use_all(container, WRITE_ALL, self._site)
        elif (me := memory.running()) is not None:
            memory.use_item(me, container, key, mode, self._site)
