"""Finds results that may rest on more slip days than one student has.

Each roster entry has its own slip days. With Moodle, a student's work can lie in several entries: in a group that is
graded like one student, or under a number while the marking is anonymous.
"""

from __future__ import annotations

import math

from tester.course.rules.course_rules import Course
from tester.instructor.intake.identity import owner_of
from tester.instructor.platforms import moodle
from tester.instructor.term.facts import Facts
from tester.instructor.term.points import Points

__all__ = ["overspent"]


def overspent(facts: Facts, course: Course, points: Points) -> dict[tuple[str, str], str]:
    """Maps (roster key, part) to a message, for each result whose slip days its student may have spent already."""
    if not course.slip_days:
        return {}
    parts = sorted(course.parts, key=lambda part: (course.due_at(part) or math.inf, part))
    used, people = _used(points, course), [who for who in facts.roster.students.values() if not who.is_team]
    groups = {part: _groups(facts, points, part) for part in parts}
    spent = {
        (who.key, part): used[row, part]
        for who in people
        for part in parts
        if ((row := groups[part].get(who.key, who.key)), part) in used
    }
    hidden = {who.key for who in people if who.is_anonymous}
    most = {part: max((days for (_, of), days in spent.items() if of == part), default=0) for part in parts}
    most_hidden = {part: max((spent.get((key, part), 0) for key in hidden), default=0) for part in parts}
    found = {}
    for who in people:
        known = unknown = 0
        for part in parts:
            days = spent.get((who.key, part))
            if days is None:  # the student's work may be that of another entry
                unknown += (most if who.key in hidden else most_hidden)[part]
                continue
            known += days
            if days and known + unknown > course.slip_days:
                found[groups[part].get(who.key, who.key), part] = _IN_GROUPS if known > course.slip_days else _HIDDEN
    return found


_IN_GROUPS = (
    "a student would get more slip days than the course gives, because a group's slip days are not charged to its "
    "members; grade the parts with groups again, and pass Moodle's grading worksheet to --teams"
)
_HIDDEN = (
    "the slip days may already have been spent in another part, because anonymous marking hides who used them; choose "
    "'Reveal student identities' in Moodle, and grade new downloads of the anonymous parts"
)


def _used(points: Points, course: Course) -> dict[tuple[str, str], int]:
    """Maps (roster key, part) to the slip days that the part has cost. Parts that share their days count them once."""
    used = {}
    for key, score in points.scores.items():
        paid: dict[object, int] = {}
        for part in (part for part in score.parts if part.submission.digest):
            together = part.submission.digest, course.due.get(part.part), part.submission.days_late
            used[key, part.part] = max(0, part.allowed.slip_days - paid.get(together, 0))
            paid[together] = paid.get(together, 0) + used[key, part.part]
    return used


def _groups(facts: Facts, points: Points, part: str) -> dict[str, str]:
    """Maps each member of a Moodle group that is graded like one student in `part` to the group's roster key.

    A member who has a result of their own, such as points by hand, does not get the group's.
    """
    own = {key for key, score in points.scores.items() for of in score.parts if of.part == part and of.is_graded}
    works = {key: facts.work.get(team.author, {}).get(part) for key, team in facts.roster.teams_in(part).items()}
    return {
        key: team.author
        for key, team in facts.roster.teams_in(part).items()
        if key not in own
        and not team.is_shared
        and (work := works[key])
        and owner_of(work.handed_in).system == moodle.NAME
    }
