"""Decides whether two unordered accesses are reported as a race, and finds the names that the report shows."""

from __future__ import annotations

import sys
from types import CodeType, FrameType
from typing import Any

from labrpc.analysis.races.places import Place, Record
from labrpc.compiler.access_sites import CLAIMS, CLEARS, MARKED, OF_THE_LAB, SETS, Site
from labrpc.machine import diagnosis
from labrpc.virtual.host import Host
from labrpc.wire.races import Access, Caller, Race

_MOST_RACES = 200
_MOST_CALLERS = 12
_COMPREHENSIONS = "<listcomp>", "<dictcomp>", "<setcomp>", "<genexpr>"


class Findings:
    """The races found in one incarnation. Only the first race is kept for each line that lacks a lock."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self.new: list[Race] = []
        self._reported: set[object] = set()
        self._lock_names: dict[object, str] = {}
        self._labels = 0

    def callers(self) -> list[tuple[CodeType, int]]:
        """Returns (code, line) for each caller of the running function under test, the innermost first."""
        files, found = self._host.bundle.files, []
        frame: FrameType | None = sys._getframe(1)
        while frame is not None:
            if frame.f_code.co_filename in files and frame.f_code.co_name not in _COMPREHENSIONS:
                found.append((frame.f_code, frame.f_lineno))
            frame = frame.f_back
        return found[1 : _MOST_CALLERS + 1]

    def add(self, place: Place, earlier: Record, wrote: bool, now: Record, writes: bool) -> None:
        """Records a race between the access `earlier` and the running thread's access `now`.

        Does nothing if the race is harmless or has been recorded before.
        """
        if place.is_marked or (earlier[1][0] | now[1][0]) & MARKED or len(self._reported) >= _MOST_RACES:
            return
        if _is_polled_flag(place, earlier, wrote, now, writes):
            return
        lacking = [record for record in (earlier, now) if not record[2]] or [earlier, now]
        key = place.name, frozenset(record[1][1:] for record in lacking), bool(place.guard)
        if key in self._reported:
            return
        self._reported.add(key)
        both = self._access((*now[:3], self.callers()), writes), self._access(earlier, wrote)
        first, second = sorted(both, key=_innocence)
        guards = [name for name in (*map(self._name, place.guard), *second.locks) if name not in first.locks]
        variable, settings = _variable(place, Site(*earlier[1]), Site(*now[1])), self._host.settings
        self.new.append(Race(variable, first, second, "".join(guards[-1:]), settings.name, settings.incarnation))

    def _access(self, record: Record, writes: bool) -> Access:
        epoch, site, locks, stack = record
        traits, file, line, function, _ = site
        if not epoch.label:
            self._labels = epoch.label = self._labels + 1
        callers = tuple(
            Caller(self._host.short_path(code.co_filename), at, code.co_qualname.replace(".<locals>", ""))
            for code, at in stack or ()
        )
        names = tuple(map(self._name, locks))
        return Access(file, line, function, writes, names, callers, bool(traits & OF_THE_LAB), epoch.label)

    def _name(self, lock: Any) -> str:
        if lock not in self._lock_names:
            self._lock_names[lock] = diagnosis.lock_name(self._host, lock)
        return self._lock_names[lock]


def _innocence(access: Access) -> tuple[int, int, bool, bool]:
    """A lock that no variable holds, as in `with threading.Lock():`, protects less than one that has a name."""
    named = sum(name.rpartition(".")[2].isidentifier() for name in access.locks)
    return len(access.locks), named, not access.file, not access.by_lab


def _is_polled_flag(place: Place, earlier: Record, wrote: bool, now: Record, writes: bool) -> bool:
    """Whether the race is harmless polling of a flag.

    It is harmless if all racing writes store the same constant, and no two threads test the flag and then set it.
    """
    if place.turns > 1:
        return False
    for record, is_write in ((earlier, wrote), (now, writes)):
        if not is_write:
            continue
        direction = record[1][0] & (SETS | CLEARS)
        place.flag = place.flag or direction
        is_claimed = record[1][0] & CLAIMS and not record[2] and earlier[1][3] == now[1][3]
        if not direction or direction != place.flag or is_claimed:
            return False
    return True


def _variable(place: Place, *sites: Site) -> str:
    """Returns the name to report for `place`.

    A container has no name, so an expression from one of `sites` is used, preferably an attribute of `self`.
    """
    if place.name:
        name = place.name.replace(f"_{place.owner}__", "__")  # Python stores `__term` as `_Raft__term`
        return f"{place.owner}.{name}" if place.owner else name

    def preference(expression: str) -> tuple[bool, bool, int]:
        is_of_self = expression[:1].isupper()  # a site writes `self.log` as `Raft.log`
        is_attribute = "." in expression
        return is_of_self, is_attribute, len(expression)

    return max((site.text for site in sites), key=preference) or "a container"
