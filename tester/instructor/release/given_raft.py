"""Hands out the reference Raft in given/raft/, once nobody can submit one of the course's parts 2 on time any more.

Students choose whether to copy the folder over their own raft/, so grading does not know of it.
"""

from __future__ import annotations

import datetime
import math
import re
import time
from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import NamedTuple

from rich.console import Console

from labrpc.errors import UsageError
from tester.course.commands import say, warn
from tester.course.rules.course_file import Course
from tester.course.rules.course_rules import Rules, rules_of
from tester.course.rules.days_late import time_after
from tester.course.update.changes import GIVEN_RAFT, Release
from tester.instructor.similar.similar_code import skeleton_and_reference
from tester.instructor.term.extensions import extended_deadlines
from tester.parts import PARTS, is_raft_part

__all__ = ["announce_raft", "is_raft_due", "with_given_raft"]

_UNGIVEN_MODULES = re.compile(rb"(?m)^    (?:membership|production)\.py .*\n")
"""The lines of raft/__init__.py that describe modules which only the real service needs."""


class _Deadline(NamedTuple):
    """The latest deadline that any student has for a part. `extended` is in seconds since 1970, without slip days."""

    part: str
    rules: Rules
    extended: float

    def after(self, late_days: int = 0) -> float:
        """Returns the end of the time in which a submission is charged for at most `late_days`."""
        days = max((self.rules.slip_days or 0) + late_days, self.rules.late.grace_hours / 24)
        return time_after(self.extended, days, self.rules.timezone)

    def shown(self, at: float) -> str:
        zone = self.rules.timezone or self.rules.due[self.part].tzinfo
        return f"{datetime.datetime.fromtimestamp(at, zone):%Y-%m-%d %H:%M %Z}"


def is_raft_due(course: Course) -> bool:
    return bool(course.instructor.value("given_raft")) and not _awaited(course)


def with_given_raft(release: Release) -> Release:
    _, reference = skeleton_and_reference("raft")
    given = {GIVEN_RAFT + path.removeprefix("raft/"): source for path, source in reference.items()}
    given[f"{GIVEN_RAFT}__init__.py"] = _UNGIVEN_MODULES.sub(b"", reference["raft/__init__.py"])
    return replace(release, files={**release.files, **given})


def announce_raft(console: Console, course: Course, tree: Collection[str]) -> None:
    """Says that the lab with the paths `tree` has the solution of part 2, or else what the course is waiting for."""
    if not course.instructor.value("given_raft"):
        return
    if not any(path.startswith(GIVEN_RAFT) for path in tree):
        warn(
            console,
            f"{GIVEN_RAFT} is left out for now, because {_awaited(course) or 'a deadline has only just passed'}",
        )
        return
    say(console, f"STUDENTS GET THE SOLUTION OF PART 2, in {GIVEN_RAFT}", "bold red")
    say(console, f"  {_about_late_work(course)}", "bold red")


def _awaited(course: Course) -> str:
    """Returns the reason why students must not have the Raft yet, with a remedy, or "" if they may have it."""
    try:
        deadlines = [*_deadlines(course)]
    except UsageError as error:
        return f"the last deadline is unknown: {error}"
    last = max(deadlines, key=_Deadline.after, default=None)
    if last is None or last.after() < time.time():
        return ""
    return (
        f"part {last.part} can be submitted on time until {last.shown(last.after())}, counting extensions, slip days "
        "and the grace period; after that time, update the lab with --course"
    )


def _deadlines(course: Course) -> Iterator[_Deadline]:
    """Yields the deadlines of the course's parts 2. Raises `UsageError` if one has none, or a list is unreadable."""
    assigned = rules_of(course).parts
    for part in [*filter(is_raft_part, PARTS)]:
        # A part with a date of its own is planned, even if it has not been added to `parts` yet.
        has_own_date = part in course.of_part and course.of_part[part].due
        if part not in assigned and not has_own_date:
            continue
        rules = rules_of(course, parts=[part])
        due = rules.due_at(part)
        if due is None:
            raise UsageError(f"part {part} has no due date; set part.{part}.due in {course.path}")
        yield _Deadline(part, rules, max([due, *extended_deadlines(course, rules, part)]))


def _about_late_work(course: Course) -> str:
    deadlines = [*_deadlines(course)]
    if not deadlines:
        return "your course has none of the parts 2A to 2D, so there is no late work for them"
    late = deadlines[0].rules.late
    if not late.percent_per_day:
        return f"late work for part 2 is still accepted, and {course.path} deducts nothing for it"
    if late.most_percent < 100:
        return f"late work for part 2 is still accepted, and loses at most {late.most_percent:g}% of its points"
    days_with_points = math.ceil(100 / late.percent_per_day) - 1
    last = max(deadlines, key=lambda deadline: deadline.after(days_with_points))
    end = last.after(days_with_points)
    if end < time.time():
        return f"late work for part 2 has earned no points since {last.shown(end)}"
    return f"late work for part {last.part} is still accepted, and earns points until {last.shown(end)}"
