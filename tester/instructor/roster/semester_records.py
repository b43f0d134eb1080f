"""Holds the facts of a semester, except the results of runs. Each command derives the points from them."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from decimal import Decimal
from typing import get_type_hints

import msgspec

from tester.base.garbage_collection import collection_paused
from tester.course.grading.allowances import Allowance
from tester.course.grading.doubts import Doubt
from tester.course.grading.grades_database import Store
from tester.course.grading.scores import Scale
from tester.course.settings.course_rules import Rules
from tester.instructor.roster.downloads.identity import Identity
from tester.instructor.roster.newest_work import Work, newest
from tester.instructor.roster.roster import Roster, Student
from tester.instructor.roster.saved_lists import SavedList
from tester.instructor.roster.whose_work import Counted, whose_work

Exceptions = dict[str, dict[str, Allowance]]
"""The extensions and points that the instructor has granted, by roster key and then by part."""

SECOND = "~"
"""The separator in the key of a student's extra submission. No roster key contains it.

If one command finds two submissions of a student, the second is refused, and is stored under the key `KEY~2`.
"""


class Shown(msgspec.Struct, frozen=True):
    """A student's points in one part, as they were last shown to the instructor.

    Attributes:
        name: the student's name.
        causes: the inputs that led to the points, such as {"slip days": "1"}. They are used to explain a later change.
    """

    name: str
    points: Decimal
    causes: dict[str, str]


class Unplaced(msgspec.Struct, frozen=True):
    """A file of a download that was not graded, because it may be the work of any of the students with these `keys`."""

    keys: list[str]
    doubt: Doubt


@dataclass
class SemesterRecords:
    """The stored facts of a semester.

    `hand_ins`, `work`, `exceptions`, `shown` and `replaced` are indexed by roster key, then by part.

    Attributes:
        hand_ins: all that each author has handed in. Change it only through the methods.
        work: the newest of these submissions. It is an index, and is not stored.
        gradings: how many times `tester grade` has run.
        late_lists: the last reading of each list of late work, by part and then by the list's name.
        team_lists: the last list of teams that each part was given, without its content.
        exceptions_list: the last reading of the exceptions.
        exceptions: what that list grants. A grading of format 3 has only this.
        downloads: when the course's folder of submissions for a part had been saved, when it was last read.
        discarded: the authors whose work `--only` has discarded, by part. Each is mapped to the place of that work, or
            to "" if it lay in the paths that were then graded without it.
        unplaced: the files whose author is unclear, and the students whose team is, by part and then by name.
        replaced: the fingerprints of the uploads that were repaired in a grading of format 3, which kept no others.
        scales: the rules that convert points into gradebook grades. Invariant: a part is in at most one scale.
        dates: maps each part to all due dates that it has been graded with, in seconds since 1970.
    """

    roster: Roster = field(default_factory=Roster)
    hand_ins: dict[str, dict[str, list[Work]]] = field(default_factory=dict)
    work: dict[str, dict[str, Work]] = field(default_factory=dict)
    gradings: int = 0
    late_lists: dict[str, dict[str, SavedList]] = field(default_factory=dict)
    team_lists: dict[str, SavedList] = field(default_factory=dict)
    exceptions_list: SavedList | None = None
    exceptions: Exceptions = field(default_factory=dict)
    downloads: dict[str, float] = field(default_factory=dict)
    discarded: dict[str, dict[str, str]] = field(default_factory=dict)
    unplaced: dict[str, dict[str, Unplaced]] = field(default_factory=dict)
    shown: dict[str, dict[str, Shown]] = field(default_factory=dict)
    dates: dict[str, list[float]] = field(default_factory=dict)
    replaced: dict[str, dict[str, list[str]]] = field(default_factory=dict)
    scales: list[Scale] = field(default_factory=list)

    @classmethod
    @collection_paused()
    def load(cls, store: Store) -> SemesterRecords:
        texts = {name: store.fact(name) for name in _FACTS}
        records = cls(**{name: msgspec.json.decode(text, type=_FACTS[name]) for name, text in texts.items() if text})
        for work in store.handed_in():
            for part in work.parts:
                records.put_all(work.name, part, [*records.hand_ins_of(work.name, part), work])
        return records

    def save(self, store: Store) -> None:
        with store.transaction():
            store.replace_all(work for by_part in self.hand_ins.values() for own in by_part.values() for work in own)
            for name in _FACTS:
                store.set_fact(name, msgspec.json.encode(getattr(self, name)).decode())

    def hand_ins_of(self, key: str, part: str) -> list[Work]:
        return self.hand_ins.get(key, {}).get(part, [])

    def hand_ins_in(self, part: str) -> dict[str, list[Work]]:
        return {key: by_part[part] for key, by_part in self.hand_ins.items() if part in by_part}

    def put_all(self, key: str, part: str, hand_ins: Iterable[Work]) -> None:
        """Replaces the submissions of the author `key` in `part`. There must be at least one."""
        own = [
            work if (work.name, work.parts) == (key, (part,)) else replace(work, name=key, parts=(part,))
            for work in hand_ins
        ]
        self.hand_ins.setdefault(key, {})[part] = own
        self.work.setdefault(key, {})[part] = newest(own)

    def drop(self, key: str, parts: Iterable[str]) -> None:
        for part in list(parts):
            for by_key in (self.hand_ins, self.work, self.replaced):
                by_key.get(key, {}).pop(part, None)
        if not self.work.get(key):
            self.work.pop(key, None)
            self.hand_ins.pop(key, None)

    def move(self, source: Student, target: Student, parts: Iterable[str]) -> None:
        """Adds the work of `source` in `parts` to that of `target`. File names and participant numbers move with it."""
        for part in list(parts):
            work, marks = self.work[source.key][part], self.replaced.get(source.key, {}).get(part)
            own = self.hand_ins_of(target.key, part)
            known = {getattr(other, "digest", "") for other in own}
            moved = [other for other in self.hand_ins[source.key][part] if getattr(other, "digest", "") not in known]
            self.drop(source.key, [part])
            if marks:
                self.replaced.setdefault(target.key, {})[part] = marks
            self.put_all(target.key, part, [*own, *moved])
            target.participants.setdefault(part, []).extend(source.participants.pop(part, ()))
            if work.handed_in in source.files:
                source.files.remove(work.handed_in)
                target.files.append(work.handed_in)

    def set_scale(self, scale: Scale) -> None:
        """Records `scale`, which converts the points of `scale.parts` into one grade in the gradebook.

        Any earlier scale that has a part in common with the new one is removed.
        """
        others = [other for other in self.scales if {*other.parts}.isdisjoint(scale.parts)]
        self.scales = sorted([*others, scale], key=lambda other: other.parts)

    def merge(self, source: Student, target: Student) -> None:
        """Merges the roster entry `source` into `target`, and removes `source`."""
        self.move(source, target, self.work.get(source.key, {}))
        target.learn(Identity("", "", tuple(source.names), tuple(source.ids), tuple(source.files)), ())
        for part, numbers in source.participants.items():
            target.participants.setdefault(part, []).extend(numbers)
        target.is_listed |= source.is_listed
        target.listed_name = target.listed_name or source.listed_name
        if source.key in self.exceptions:
            self.exceptions[target.key] = self.exceptions.pop(source.key) | self.exceptions.get(target.key, {})
        for part in self.shown.get(source.key, {}).keys() - self.shown.get(target.key, {}).keys():
            self.shown.setdefault(target.key, {})[part] = self.shown[source.key].pop(part)
        self._replace_member(source, target)
        self.roster.remove(source)

    def _replace_member(self, source: Student, target: Student) -> None:
        for teams in self.roster.teams.values():
            for team in [team for team in teams if source.key in team.members]:
                team.members.remove(source.key)
                if all(target.key not in other.members for other in teams):  # a student has one team in a part
                    team.members.append(target.key)

    def whose_work(self, part: str) -> dict[str, Counted]:
        return whose_work(self.roster, self.work, part)

    def counted(self) -> dict[str, dict[str, Work]]:
        """Returns the work that counts in each row of the results, by roster key and then by part."""
        work_by_row: dict[str, dict[str, Work]] = {}
        for part in sorted({part for by_part in self.work.values() for part in by_part}):
            for key, counted in self.whose_work(part).items():
                if counted.row == key:
                    work_by_row.setdefault(key, {})[part] = counted.work
        return work_by_row


_FACTS = {name: kind for name, kind in get_type_hints(SemesterRecords).items() if name not in ("hand_ins", "work")}
"""The name and the type of each field that is stored as JSON."""


def stored_course(store: Store) -> Rules:
    """Returns the rules of all graded parts, as the last command stored them."""
    earlier = json.loads(store.fact("course", "{}"))
    return Rules(earlier.get("name", ""), ()).with_parts_of(earlier)
