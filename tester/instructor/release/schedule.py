"""Puts a course's parts in order, and decides which of them its lab has today."""

from __future__ import annotations

import datetime
import math
import time
from collections.abc import Collection, Iterator
from typing import NamedTuple

from labrpc.errors import UsageError
from tester.base.text import listed
from tester.course.settings.course_file import Course
from tester.course.settings.course_rules import rules_of
from tester.course.update.marker import Marker
from tester.parts import PARTS, TABLE, with_foundations


class Assignment(NamedTuple):
    """One of a course's parts. Its dates are in the course's time zone, if the course has one."""

    part: str
    opens: datetime.datetime | None
    due: datetime.datetime | None

    def dates(self, parts: Collection[str]) -> str:
        """Returns the dates as the students of a lab with these `parts` read them.

        An example is "due on Friday, 4 October 2030, at 23:59 (Europe/Berlin)". A page is read for weeks after it was
        written, so it says "opens on" only of a part that the lab does not have.
        """
        clauses = []
        if self.opens and self.part not in parts:
            clauses.append(f"opens on {self.opens.day} {self.opens:%B}")
        if self.due:
            clauses.append(f"due on {long_time(self.due)}")
        return ", ".join(clauses)


def schedule_of(course: Course) -> list[Assignment]:
    """Returns the parts of the active `course` by their deadlines, and otherwise in the order of its list.

    Without a course file, it returns all parts.
    """

    def local(date: datetime.datetime | None) -> datetime.datetime | None:
        return date.astimezone(course.timezone) if date and course.timezone else date

    parts = dict.fromkeys(course.parts or (rules_of(course).parts if course.path else PARTS))
    schedule = [Assignment(part, local(course.own_dates(part).opens), local(course.due_of(part))) for part in parts]
    return sorted(schedule, key=lambda assignment: assignment.due.timestamp() if assignment.due else math.inf)


def chosen_parts(course: Course, earlier: Marker | None) -> tuple[str, ...]:
    """Returns the parts that the course's lab has from now on. `earlier` is the lab's marker, if the lab exists.

    These are the open parts, and those that they build on. The parts that open first always count as open, so that a
    lab can be prepared before the semester. A lab keeps its parts, because students may have begun any of them.

    Raises:
        UsageError: the dates do not fit together, or the course no longer declares a part that the lab has.
    """
    released = earlier.parts if earlier else ()
    if undeclared := [part for part in released if part not in TABLE]:
        raise UsageError(
            f"the lab has part {undeclared[0]}, but {course.path or 'this release'} does not declare it, and a part "
            f"never leaves a lab; restore [part.{undeclared[0]}], or release the lab into a new folder"
        )
    schedule = schedule_of(course)
    for assignment in schedule:
        _check_dates(course, assignment)
    opening_by_part = {part: opens.timestamp() if opens else -math.inf for part, opens, _ in schedule}
    until = max(time.time(), min(opening_by_part.values()))
    return with_foundations([*released, *(part for part, opening in opening_by_part.items() if opening <= until)])


def _check_dates(course: Course, assignment: Assignment) -> None:
    part, opens, due = assignment
    if course.calendar and opens is None:
        raise UsageError(
            f"{course.where}the calendar of `start` has no dates for part {part}; set part.{part}.opens and "
            f"part.{part}.due"
        )
    if opens and due and due < opens:
        raise UsageError(
            f"{course.where}part {part} is due on {short_time(due)}, before it opens on {short_time(opens)}; correct "
            f"part.{part}.opens or part.{part}.due"
        )


def calendar_lines(course: Course, parts: tuple[str, ...], update: str) -> Iterator[str]:
    """Yields the course's calendar for the instructor, whose lab has these `parts`, and when to run `update` next."""
    schedule = schedule_of(course)
    if not any(assignment.opens for assignment in schedule):
        yield f"parts in the lab: {listed(parts)}; to add one, list it under `parts`, and run `{update}`"
        return
    yield f"part  {'opens':22}  due"
    for part, opens, due in schedule:
        line = f"{part:4}  {short_time(opens):22}  {short_time(due):22}"
        yield f"{line}  in the lab" if part in parts else line.rstrip()
    later = [(opens, part) for part, opens, _ in schedule if opens and part not in parts]
    if later:
        date, _ = min(later)
        next_parts = listed([part for opens, part in later if opens == date])
        yield f"next: on {short_time(date)}, run `{update}` to hand out {next_parts}"
    else:
        yield f"the lab has all parts; after a change to your course, run `{update}`"


def long_time(date: datetime.datetime) -> str:
    zone = str(date.tzinfo).replace("_", " ")
    return f"{date:%A}, {date.day} {date:%B %Y}, at {date:%H:%M} ({zone})"


def short_time(date: datetime.datetime | None) -> str:
    return f"{date:%Y-%m-%d %H:%M %Z}" if date else ""
