"""Groups the races of a run, so that one missing lock gives one report."""

from __future__ import annotations

from collections.abc import Hashable, Iterable

from msgspec.structs import replace

from labrpc.wire.races import Access, Race

Function = tuple[str, str]


def distinct(races: Iterable[Race], preferred: Race | None = None) -> list[Race]:
    """Returns one race for each function that lacks a lock. That race also stands for the races in its callees.

    If `preferred` is one of `races`, it stands for its group, and comes first.
    """
    races = list(races)
    racing = {(access.file, access.function) for race in races for access in _unguarded(race)}
    groups = sorted(_grouped(races, racing), key=lambda group: preferred not in group)
    return [_summary(group, racing, preferred) for group in groups]


def _grouped(races: list[Race], racing: set[Function]) -> list[list[Race]]:
    blamed_for: dict[Function, Function] = {}
    for access in (access for race in races for access in _unguarded(race) if access.callers):
        blamed_for.setdefault((access.file, access.function), _outermost(access, racing))
    groups: list[tuple[set[Hashable], list[int]]] = []
    for number, race in enumerate(races):
        keys: set[Hashable] = set()
        for access in _unguarded(race):
            function = _outermost(access, racing)
            keys.add(function if access.callers else blamed_for.get(function, function))
            keys.add((race.host, race.incarnation, access.epoch))
        joined = [group for group in groups if group[0] & keys]
        groups = [group for group in groups if not group[0] & keys]
        groups.append((keys.union(*(g[0] for g in joined)), [n for g in joined for n in g[1]] + [number]))
    return [[races[n] for n in numbers] for numbers in sorted(sorted(members) for _, members in groups)]


def _unguarded(race: Race) -> list[Access]:
    """Returns the accesses to blame: the unlocked one if the guarding lock is known, and otherwise both."""
    return [race.first] if race.guard and not race.first.locks else [race.first, race.second]


def _outermost(access: Access, racing: set[Function]) -> Function:
    stack = [(access.file, access.function), *((caller.file, caller.function) for caller in access.callers)]
    return [function for function in stack if function in racing][-1]


def _summary(races: list[Race], racing: set[Function], preferred: Race | None) -> Race:
    """Picks the race that represents a group.

    After `preferred`, it favours a race whose missing lock is known, and then one in the function that should take it.
    """
    called = {race.first.function for race in races if _outermost(race.first, racing)[1] != race.first.function}
    best = min(races, key=lambda r: (not r.guard, r.first.function in called, not r.second.locks, r.first.line))
    if preferred is not None and preferred in races:
        best = preferred
    # An early race may have been detected before any thread had used its variable with the lock.
    guard = best.guard or next((race.guard for race in races if race.variable == best.variable and race.guard), "")
    seen = tuple(sighting for race in races for sighting in race.seen)
    others = tuple(sorted({race.variable for race in races} - {best.variable}))
    return replace(best, guard=guard, seen=seen, others=others)
