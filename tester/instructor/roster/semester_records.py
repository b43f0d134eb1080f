"""Holds what is stored about a semester, except the results of runs. Each command computes the points from it."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from decimal import Decimal

import msgspec

from labrpc.errors import UsageError
from tester.base.garbage_collection import collection_paused
from tester.course.grading.allowances import Allowance
from tester.course.grading.grades_database import Store
from tester.course.grading.scores import Scale
from tester.course.settings.course_rules import Rules
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.roster.downloads.identity import Identity
from tester.instructor.roster.roster import Roster, Student
from tester.instructor.spreadsheets.safe_text import plain

Work = Submission | Refusal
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


@dataclass
class SemesterRecords:
    """The stored state of a semester.

    `work`, `exceptions`, `shown` and `replaced` are indexed by roster key, then by part.

    Attributes:
        replaced: the fingerprints of the student's uploads that a repair by the instructor has replaced. They keep such
            an upload from displacing the repair when the same download is graded again.
        scales: the rules that convert points into gradebook grades. Invariant: a part is in at most one scale.
        dates: maps each part to all due dates that it has been graded with, in seconds since 1970.
        contested: maps (roster key, part) to an error message if merging two roster entries left the student with two
            submissions for the part. This field is not stored.
    """

    roster: Roster = field(default_factory=Roster)
    work: dict[str, dict[str, Work]] = field(default_factory=dict)
    exceptions: Exceptions = field(default_factory=dict)
    shown: dict[str, dict[str, Shown]] = field(default_factory=dict)
    dates: dict[str, list[float]] = field(default_factory=dict)
    replaced: dict[str, dict[str, list[str]]] = field(default_factory=dict)
    scales: list[Scale] = field(default_factory=list)
    contested: dict[tuple[str, str], str] = field(default_factory=dict)

    @classmethod
    @collection_paused()
    def load(cls, store: Store) -> SemesterRecords:
        records = cls(
            roster=msgspec.json.decode(store.fact("roster", "{}"), type=Roster),
            exceptions=msgspec.json.decode(store.fact("exceptions", "{}"), type=Exceptions),
            shown=msgspec.json.decode(store.fact("shown", "{}"), type=dict[str, dict[str, Shown]]),
            dates=json.loads(store.fact("dates", "{}")),
            replaced=json.loads(store.fact("replaced", "{}")),
            scales=msgspec.json.decode(store.fact("scales", "[]"), type=list[Scale]),
        )
        for work in store.handed_in():
            records.put(work.name, work, work.parts)
        return records

    def save(self, store: Store) -> None:
        with store.transaction():
            store.replace_all(work for works in self.work.values() for work in works.values())
            for name in ("roster", "exceptions", "shown", "dates", "replaced", "scales"):
                store.set_fact(name, msgspec.json.encode(getattr(self, name)).decode())

    def put(self, key: str, work: Work, parts: Iterable[str]) -> None:
        self.work.setdefault(key, {}).update({part: replace(work, name=key, parts=(part,)) for part in parts})

    def drop(self, key: str, parts: Iterable[str]) -> None:
        for part in list(parts):
            self.work.get(key, {}).pop(part, None)
            self.replaced.get(key, {}).pop(part, None)
        if not self.work.get(key):
            self.work.pop(key, None)

    def move(self, source: Student, target: Student, parts: Iterable[str]) -> None:
        """Moves the work in `parts` from `source` to `target`. The file names and Moodle's numbers move with it."""
        for part in list(parts):
            work, marks = self.work[source.key][part], self.replaced.get(source.key, {}).get(part)
            self.drop(source.key, [part])
            if marks:
                self.replaced.setdefault(target.key, {})[part] = marks
            self.put(target.key, work, [part])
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

    def check_uncontested(self) -> None:
        """Raises `UsageError` if a student still has two submissions for a part. Call it before saving the records."""
        for (_, part), both in sorted(self.contested.items()):
            raise UsageError(
                f"{both}; first grade {part} again with only the submission that should count, and with the same "
                "--names"
            )

    def merge(self, source: Student, target: Student) -> None:
        """Merges the roster entry `source` into `target`, and removes `source`.

        If the two have different work for a part, the conflict is recorded in `contested`.
        """
        own, others = self.work.get(source.key, {}), self.work.get(target.key, {})
        for part in own.keys() & others.keys():
            if getattr(own[part], "digest", "") != getattr(others[part], "digest", ""):
                both = (
                    f"{source.name} and {target.name} are the same student according to --names, but have different "
                    f"submissions for {part}"
                )
                self.contested[target.key, part] = plain(both)
        self.move(source, target, own.keys() - others.keys())
        self.work.pop(source.key, None)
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

    def counted(self) -> dict[str, dict[str, Work]]:
        """Returns the work that counts for each student, by roster key and then by part.

        The result is a copy of `work`, with one difference. If a team's work counts for each member (`Team.is_shared`),
        it appears under the members' keys instead of the team's. A member's own work for the part takes precedence.
        """
        found = {key: dict(works) for key, works in self.work.items()}
        for part, teams in self.roster.teams.items():
            for team in teams:
                if team.is_shared and (work := found.get(team.author, {}).pop(part, None)):
                    for key in team.members:
                        found.setdefault(key, {}).setdefault(part, work)
        return {key: works for key, works in found.items() if works}


def stored_course(store: Store) -> Rules:
    """Returns the rules of all graded parts, as the last command stored them."""
    earlier = json.loads(store.fact("course", "{}"))
    return Rules(earlier.get("name", ""), ()).with_parts_of(earlier)
