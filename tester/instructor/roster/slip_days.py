"""Finds results that may rest on more slip days than one student has.

Each roster entry has its own slip days. With Moodle, a student's work can lie in several entries: in a group that is
graded like one student, or under a number while the marking is anonymous.
"""

from __future__ import annotations

import math
from collections.abc import Iterator

from tester.course.settings.course_rules import Rules
from tester.instructor.platforms import moodle
from tester.instructor.roster.downloads.identity import owner_of
from tester.instructor.roster.points import Points
from tester.instructor.roster.roster import Student
from tester.instructor.roster.semester_records import SemesterRecords


def overspent(records: SemesterRecords, rules: Rules, points: Points) -> dict[tuple[str, str], str]:
    """Maps (roster key, part) to a message, for each result whose slip days its student may have spent already."""
    if not rules.slip_days:
        return {}
    parts = sorted(rules.parts, key=lambda part: (rules.due_at(part) or math.inf, part))
    used = _used(points, rules)
    people = [who for who in records.roster.students.values() if not who.is_team]
    spendings = [_Spending(part, people, _groups(records, points, part), used) for part in parts]
    found: dict[tuple[str, str], str] = {}
    for student in people:
        found.update(_overspent_by(student, spendings, rules.slip_days))
    return found


class _Spending:
    """The slip days that each person has spent in one part, alone or in one of the `groups`."""

    def __init__(
        self, part: str, people: list[Student], groups: dict[str, str], used: dict[tuple[str, str], int]
    ) -> None:
        self.part = part
        self._groups = groups
        self.days = {who.key: used[self.result_of(who)] for who in people if self.result_of(who) in used}
        """The days of each person who has a result in the part, by roster key."""
        self.most = max(self.days.values(), default=0)
        self.most_of_anonymous = max((self.days.get(who.key, 0) for who in people if who.is_anonymous), default=0)

    def result_of(self, student: Student) -> tuple[str, str]:
        """Returns the (roster key, part) under which the student's work is graded."""
        return self._groups.get(student.key, student.key), self.part


def _overspent_by(
    student: Student, spendings: list[_Spending], slip_days: int
) -> Iterator[tuple[tuple[str, str], str]]:
    """Yields the entries of `overspent` for one student. `spendings` must be in the order of the due dates."""
    certain = 0
    possible = 0
    for spending in spendings:
        days = spending.days.get(student.key)
        if days is None:
            # The student's work may be that of another entry. An anonymous entry may be anybody, whereas a student
            # with a name may only be one of the anonymous entries.
            possible += spending.most if student.is_anonymous else spending.most_of_anonymous
            continue
        certain += days
        if days and certain + possible > slip_days:
            yield spending.result_of(student), _IN_GROUPS if certain > slip_days else _HIDDEN


_IN_GROUPS = (
    "a student would get more slip days than the course gives, because a group's slip days are not charged to its "
    "members; grade the parts with groups again, and pass Moodle's grading worksheet to --teams"
)
_HIDDEN = (
    "the slip days may already have been spent in another part, because anonymous marking hides who used them; choose "
    "'Reveal student identities' in Moodle, and grade new downloads of the anonymous parts"
)


def _used(points: Points, rules: Rules) -> dict[tuple[str, str], int]:
    """Maps (roster key, part) to the slip days that the part has cost. Parts that share their days count them once."""
    used = {}
    for key, score in points.scores.items():
        paid: dict[object, int] = {}
        for part in (part for part in score.parts if part.submission.digest):
            together = part.submission.digest, rules.due.get(part.part), part.submission.days_late
            used[key, part.part] = max(0, part.allowed.slip_days - paid.get(together, 0))
            paid[together] = paid.get(together, 0) + used[key, part.part]
    return used


def _groups(records: SemesterRecords, points: Points, part: str) -> dict[str, str]:
    """Maps each member of a Moodle group that is graded like one student in `part` to the group's roster key.

    A member who has a result of their own, such as points by hand, does not get the group's.
    """
    own = {key for key, score in points.scores.items() for of in score.parts if of.part == part and of.is_graded}
    groups = {}
    for key, team in records.roster.teams_in(part).items():
        work = records.work.get(team.author, {}).get(part)
        if key in own or team.is_shared or work is None:
            continue
        if owner_of(work.handed_in).system == moodle.NAME:
            groups[key] = team.author
    return groups
