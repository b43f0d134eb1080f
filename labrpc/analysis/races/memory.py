"""Checks each read and write against earlier accesses. It runs no code under test, except to hash and look up a key."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Sequence
from types import MemberDescriptorType, ModuleType
from typing import Any, cast

from labrpc.analysis.races.clocks import Clock, Clocks, ThreadClock
from labrpc.analysis.races.findings import Findings
from labrpc.analysis.races.places import (
    CONFLICTS,
    MOST_RECORDS,
    READ_ALL,
    RESIZE,
    WRITE_ALL,
    WRITE_ITEM,
    Contents,
    Place,
    Record,
    pruned,
)
from labrpc.analysis.races.shadows import KEYED, OBJECT, SEQUENCE, VIEW, Kinds, Shadows, class_with, is_computed
from labrpc.compiler.access_sites import CLEARS, INITIALIZES, MARKED, SETS
from labrpc.virtual.host import Host

CONTENTS, CLOCK, BORN, WHOLE, SOURCES = range(5)
"""The keys of an object's shadow (see `Shadows`), apart from attribute names.

CONTENTS  a container's `Contents`
CLOCK     the `Clock` of a lock or another channel
BORN      the epoch in which the object was first seen
WHOLE     the `Place` for reads of all attributes at once
SOURCES   the containers that a view reads
"""

_PLAIN_KEYS = frozenset({int, str, bytes, bool, type(None)})
_MOST_ITEMS = 4096
_MOST_VISITS, _VISITS_A_VALUE = 1000, 4
"""How many nested values `read_deeply` may visit in one call, and how many on average.

Without a limit, each save would visit the whole log.
"""


class Memory:
    """Tracks the accesses to one host's memory. A `site` argument is a `Site` as a plain tuple."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self.kinds = Kinds(host.is_server_file)
        self.shadows = Shadows()
        self.trail: list[Any] | None = None
        """See `Observer.list_accesses`."""
        self._in_class: dict[tuple[type, str], type | None] = {}
        self.assigned: set[str] = set()
        """The names of attributes that may change after their object is shared. Reading any other attribute is safe."""
        self.clear()

    def clear(self) -> None:
        self.shadows.clear()
        self.assigned.clear()
        self.clocks, self.findings = Clocks(), Findings(self._host)
        self._unlocked_sites: set[int] = set()
        self._visits = _MOST_VISITS

    def running(self) -> ThreadClock | None:
        """Returns the running thread's clock, or None where accesses are ignored (imports, output-only statements)."""
        thread = self._host.current
        return None if thread is None or thread.atomic or self._host.untimed_depth else thread.observed

    # -------------------------------------------------------------- variables

    def attribute(self, me: ThreadClock, owner: Any, name: str) -> Place | None:
        """Returns the `Place` that tracks attribute `name` of `owner`, or None if the attribute is a property."""
        cls = type(owner)
        if cls is ModuleType:
            return self.variable(vars(owner), name)
        shadow = self.shadows.of(owner)
        if name not in shadow:
            shadow.setdefault(BORN, me.epoch)
            try:
                base = self._in_class[cls, name]
            except KeyError:
                base = self._in_class[cls, name] = class_with(cls, name)
            place = shadow[name] = Place(owner.__name__ if issubclass(cls, type) else cls.__name__, name)
            if base is not None and is_computed(vars(base).get(name)):
                shadow[name] = None
            elif base is not None and cls.__dictoffset__ and name not in vars(owner):
                place.inherited = self.attribute(me, base, name)
        found: Place | None = shadow[name]
        return found

    def variable(self, holder: object, name: str) -> Place:
        """Returns the `Place` that tracks variable `name`. `holder` is a closure cell or a module's globals."""
        shadow = self.shadows.of(holder)
        place: Place = shadow.get(name) or shadow.setdefault(name, Place("", name))
        return place

    def read(self, me: ThreadClock, place: Place, site: Any) -> None:
        epoch, locks, write = me.epoch, me.locks, place.write
        if place.token is me.token:
            place.latest = epoch, site, locks, None
            return
        record = epoch, site, locks, None if locks else self._callers(place, site)
        if write is None:
            if place.inherited is not None:
                self.read(me, place.inherited, site)
        elif not me.knows(write[0]):
            self.findings.add(place, write, True, record, False)
            if place.published is not None:
                me.learn(place.published)
        if locks:
            place.guard = locks
        if site[0] & MARKED or place.is_marked:
            return
        if place.latest is not None and not me.knows(place.latest[0]):
            if len(place.reads) >= MOST_RECORDS:
                place.reads = pruned(place.reads, me)
            place.reads[place.latest[0]] = place.latest
        needs_checks = (place.guard and not locks) or (write is None and place.inherited)
        place.latest, place.token = record, None if needs_checks else me.token

    def write(self, me: ThreadClock, place: Place, site: Any, owner: object = None) -> None:
        """Checks a write to `place` for races, and records it. If `place` is an attribute, `owner` is its object."""
        locks, write, traits = me.locks, place.write, site[0]
        record = me.epoch, site, locks, None if locks else self._callers(place, site)
        is_checked = place.token is me.token
        if not is_checked and write is not None and not me.knows(write[0]):
            self.findings.add(place, write, True, record, True)
        whole = None if owner is None else self.shadows.of(owner).get(WHOLE)
        if not is_checked or place.reads or whole:
            self._check_reads_before(me, place, whole, record)
            place.reads = {}
        place.write = record
        place.latest = None
        # Without the lock that guards the place, the next access must be checked too.
        place.token = me.token if locks or not place.guard else None
        self.assigned.add(place.name)
        if locks:
            place.guard = locks
        if traits & (MARKED | SETS | CLEARS) or place.is_marked:
            self._release(me, place, traits, write)

    def _check_reads_before(self, me: ThreadClock, place: Place, whole: Place | None, write: Record) -> None:
        """Reports the reads that race with `write`: those of `place`, and those of the `whole` object around it."""
        reads = [place.latest, *place.reads.values()]
        if whole:
            reads += [whole.latest, *whole.reads.values()]
        for read in reads:
            if read is not None and not me.knows(read[0]):
                self.findings.add(place, read, False, write, True)

    def _release(self, me: ThreadClock, place: Place, traits: int, previous: Record | None) -> None:
        """Treats a write to a flag or to a variable marked `# race: ok` as a release, as on an atomic variable."""
        if traits & MARKED and traits & INITIALIZES:
            place.is_marked = True
        if previous is not None:
            of_both_writes = previous[1][0] | traits
            # The change from the constructor's value does not count as a turn.
            if of_both_writes & (SETS | CLEARS | INITIALIZES) == SETS | CLEARS:
                place.turns += 1
        place.published = place.published or Clock()
        place.token = None
        self.clocks.release(me, place.published)

    def _callers(self, place: Place, site: Any) -> Any:
        """Returns the callers of an unlocked access.

        Collecting them is slow, so it returns None if a race is unlikely.
        """
        if id(site) in self._unlocked_sites and not (place.guard and place.write):
            return None
        self._unlocked_sites.add(id(site))
        return self.findings.callers()

    # -------------------------------------------------------------- containers

    def contents(self, container: object) -> Contents:
        shadow = self.shadows.of(container)
        found: Contents = shadow.get(CONTENTS) or shadow.setdefault(CONTENTS, Contents())
        return found

    def use(self, me: ThreadClock, container: object, mode: int, site: Any, item: object = None) -> Contents:
        """Checks and records an access to `container`. `mode` is a constant of `places`, such as `READ_ALL`."""
        if self.trail is not None:
            self.trail.append((id(container), item, mode >= WRITE_ITEM))
        shadow, epoch, locks = self.shadows.by_id.get(id(container)), me.epoch, me.locks
        contents: Contents = (shadow and shadow.get(CONTENTS)) or self.contents(container)
        is_marked = site[0] & MARKED or contents.is_marked
        if contents.token is not me.token or is_marked:
            record = epoch, site, locks, None if locks else self._callers(contents, site)
            self._check_use(me, contents, mode, record)
            if is_marked:
                self._publish(me, contents, mode)
            else:
                _remember_use(me, contents, mode, record)
            return contents
        # All earlier accesses are ordered before this one, so it needs no check, and replaces those of its mode.
        record = epoch, site, locks, None
        contents.modes[mode] = {epoch: record}
        if mode == WRITE_ALL:
            contents.write = record
            contents.items = {}
        return contents

    def _check_use(self, me: ThreadClock, contents: Contents, mode: int, record: Record) -> None:
        """Reports the earlier accesses to a container that race with `record`, and notes which locks guard it."""
        modes = contents.modes
        for other in CONFLICTS[mode]:
            if other in modes:
                for earlier in modes[other].values():
                    if not me.knows(earlier[0]):
                        self.findings.add(contents, earlier, other >= WRITE_ITEM, record, mode >= WRITE_ITEM)
        if me.locks:
            contents.guard = me.locks

    def _publish(self, me: ThreadClock, contents: Contents, mode: int) -> None:
        """Orders an access after all earlier writes to a container that is marked `# race: ok`, as a queue would."""
        contents.published = contents.published or Clock()
        me.learn(contents.published)
        if mode >= WRITE_ITEM:
            self.clocks.release(me, contents.published)

    def use_item(self, me: ThreadClock, container: Any, key: Any, mode: int, site: Any) -> None:
        """Checks and records an access to one item. A write to a missing key counts as resizing the container."""
        is_keyed = self.kinds[type(container)] == KEYED
        if type(key) in _PLAIN_KEYS:
            is_missing = is_keyed and key not in container
            if not is_keyed and type(key) is int and key < 0:
                key += len(container)
        else:
            self._host.begin_untimed()
            try:
                is_missing, key = is_keyed and key not in container, (hash(key),)
            except Exception:  # the access itself will raise it
                return
            finally:
                self._host.end_untimed()
        contents = self.use(me, container, RESIZE if is_missing and mode == WRITE_ITEM else mode, site, (key,))
        if contents.is_marked:
            return
        place = contents.items.get(key)
        if place is None:
            if len(contents.items) >= _MOST_ITEMS:
                contents.items = {}
            place = contents.items[key] = Place("", "")
            place.guard = contents.guard
        (self.write if mode >= WRITE_ITEM else self.read)(me, place, site)

    def use_all(self, value: object, mode: int, site: Any) -> None:
        """Checks and records an access to all of `value`, if that is a container.

        Reading a view, such as `d.items()`, counts as reading its containers. Any other value is ignored.
        """
        kind = self.kinds[type(value)]
        if kind >= VIEW and (me := self.running()) is not None:
            if kind > VIEW:
                self.use(me, value, mode, site)
            elif mode <= READ_ALL:
                for container in self.behind(value):
                    self.use(me, container, mode, site)

    def behind(self, view: object) -> Sequence[object]:
        """Returns the containers behind a view or an iterator: for `zip(a, b)`, these are `a` and `b`."""
        return cast(Sequence[object], self.shadows.by_id.get(id(view), {}).get(SOURCES, ()))

    def record_view(self, view: object, arguments: Iterable[object]) -> None:
        """Records which containers are behind `view`. If an argument is itself a view, its containers are used."""
        sources = [base for arg in arguments for base in ([arg] if self.kinds[type(arg)] > VIEW else self.behind(arg))]
        if sources and self.kinds[type(view)] == VIEW:
            self.shadows.of(view)[SOURCES] = sources

    def read_deeply(self, value: object, site: Any, *, levels: int = 100) -> None:
        """Records a read of `value` and all its nested values. Of a large container, only the last items are read."""
        kinds, me = self.kinds, self.running()
        if me is None or not kinds[type(value)]:
            return
        self._visits = min(self._visits + _VISITS_A_VALUE, _MOST_VISITS)
        waiting: list[tuple[Any, int]] = [(value, 1)]
        for value, level in waiting:  # the list grows while it is read
            kind, most = kinds[type(value)], max(self._visits // 2, 0)
            if kind >= SEQUENCE:
                self.use(me, value, READ_ALL, site)
                items: Any = () if isinstance(value, set) else getattr(value, "data", value)
                parts = list(itertools.islice(reversed(items.values() if isinstance(items, dict) else items), most))
                self._visits -= len(parts)
            elif kind == VIEW:
                parts = list(self.behind(value))
            elif isinstance(value, tuple):
                parts = list(tuple.__getitem__(value, slice(-most - 16, None)))
            elif callable(value) or type(value) is ModuleType:
                continue
            else:
                parts = list(vars(value).values()) if type(value).__dictoffset__ else _in_slots(value)
                if kind == OBJECT:
                    self._read_whole(me, value, site)
            if level < levels and len(waiting) < _MOST_VISITS:
                waiting += [(part, level + 1) for part in parts if kinds[type(part)]]

    def _read_whole(self, me: ThreadClock, owner: object, site: Any) -> None:
        shadow = self.shadows.of(owner)
        for name, place in shadow.items():
            if type(name) is str and place is not None and place.write is not None:
                self.read(me, place, site)
        self.read(me, shadow.get(WHOLE) or shadow.setdefault(WHOLE, Place("", "")), site)


def _remember_use(me: ThreadClock, contents: Contents, mode: int, record: Record) -> None:
    """Adds a checked access to the history of a container, and decides whether the next one needs a check."""
    epoch = record[0]
    same = contents.modes.get(mode)
    if mode >= WRITE_ITEM:
        contents.write = record
    if mode == WRITE_ALL:  # it conflicts with every mode, so it can stand for all earlier accesses
        contents.modes = {mode: {epoch: record}}
        contents.items = {}
    elif same is None or (len(same) == 1 and me.knows(*same)):
        contents.modes[mode] = {epoch: record}
    else:
        if len(same) >= MOST_RECORDS:
            same = contents.modes[mode] = pruned(same, me)
        same[epoch] = record
    may_skip = (me.locks or not contents.guard) and all(map(me.knows, itertools.chain(*contents.modes.values())))
    contents.token = me.token if may_skip else None


def _in_slots(owner: object) -> list[object]:
    values = []
    for slot in (member for cls in type(owner).__mro__[:-1] for member in vars(cls).values()):
        if type(slot) is MemberDescriptorType:
            try:
                values.append(slot.__get__(owner))
            except AttributeError:
                continue
    return values
