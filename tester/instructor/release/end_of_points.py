"""Finds the moment until which work on a part can earn points. Only afterwards is its solution harmless."""

from __future__ import annotations

import datetime
import math

from labrpc.errors import UsageError
from tester.course.settings.course_file import Course
from tester.course.settings.course_rules import rules_of
from tester.course.settings.days_late import time_after
from tester.instructor.roster.extensions import extended_deadlines


def end_of_points(course: Course, part: str) -> datetime.datetime | None:
    """Returns the last moment at which any student's work on `part` can earn points, or None if it is not assigned.

    Raises:
        UsageError: there is no such moment, or a list cannot be read. The message completes "because …".
    """
    # A part with a date of its own is planned, even if it has not been added to `parts` yet.
    if part not in rules_of(course).parts and not course.own_dates(part).due:
        return None
    rules = rules_of(course, parts=[part])
    if part not in rules.due:
        raise UsageError(f"part {part} has no due date")
    if not rules.late.percent_per_day or rules.late.most_percent < 100:
        raise UsageError("late work never loses all its points under [late]")
    late_days = (rules.slip_days or 0) + math.ceil(100 / rules.late.percent_per_day) - 1
    deadline = max([rules.due[part].timestamp(), *extended_deadlines(course, rules, part)])
    end = time_after(deadline, max(late_days, rules.late.grace_hours / 24), rules.timezone)
    return datetime.datetime.fromtimestamp(end, rules.timezone or rules.due[part].tzinfo)
