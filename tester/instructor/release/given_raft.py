"""Hands out the reference Raft in given/raft/, once a copy of it can no longer earn points for parts 2.

Students choose whether to copy the folder over their own raft/, so grading does not know of it.
"""

from __future__ import annotations

import datetime
import math
import time
from collections.abc import Collection
from dataclasses import replace

from rich.console import Console

from labrpc.errors import UsageError
from tester.course.commands import say
from tester.course.settings.course_file import Course
from tester.course.settings.course_rules import rules_of
from tester.course.settings.days_late import time_after
from tester.course.update.changes import GIVEN_RAFT, Release
from tester.course.update.marker import Marker
from tester.instructor.release.schedule import short_time
from tester.instructor.roster.extensions import extended_deadlines
from tester.instructor.similar.similar_code import skeleton_and_reference
from tester.parts import PARTS, is_raft_part, with_foundations


def with_raft_if_due(release: Release, course: Course, earlier: Marker | None) -> Release:
    """Adds the Raft if its time has come, or if the lab with the marker `earlier` has it already.

    Raises:
        UsageError: the course gives a Raft, but its time is unknown or never comes.
    """
    was_given = earlier is not None and _has_raft(earlier.files)
    if not was_given and (not course.instructor.value("given_raft") or _awaited(course, release.parts)):
        return release
    _, reference = skeleton_and_reference("raft")
    given = {GIVEN_RAFT + path.removeprefix("raft/"): source for path, source in reference.items()}
    return replace(release, files={**release.files, **given})


def announce_raft(console: Console, course: Course, release: Release) -> None:
    """Says that `release` has the solution of part 2, or else what the course is waiting for."""
    if _has_raft(release.files):
        say(console, f"STUDENTS GET THE SOLUTION OF PART 2, in {GIVEN_RAFT}", "bold red")
    elif course.instructor.value("given_raft"):
        say(console, f"{GIVEN_RAFT} comes with the first update {_awaited(course, release.parts) or 'from now on'}")


def _has_raft(paths: Collection[str]) -> bool:
    return any(path.startswith(GIVEN_RAFT) for path in paths)


def _awaited(course: Course, parts: Collection[str]) -> str:
    """Says what must happen before a lab with these `parts` gets the Raft, or returns "" if it may have it now."""
    if course.raft_date is not None:
        return f"after {short_time(course.raft_date)}" if time.time() < course.raft_date.timestamp() else ""
    try:
        last = max(_ends_of_points(course), default=None)
    except UsageError as error:
        raise UsageError(
            f"{course.where}given_raft cannot tell when the solution of part 2 may be published, because {error}; "
            "correct that, or name the day, such as given_raft = 2026-11-16"
        ) from None
    conditions = []
    if last is not None and time.time() <= last.timestamp():
        conditions.append(f"after {short_time(last)}, until which work on part 2 can earn points")
    if not any("2D" in with_foundations([part]) for part in parts if not is_raft_part(part)):
        conditions.append("once the lab has a part that builds on 2D")
    return ", and ".join(conditions)


def _ends_of_points(course: Course) -> list[datetime.datetime]:
    """Returns, for each of the course's parts 2, the last moment at which any student's work can earn points.

    Raises:
        UsageError: there is no such moment, or a list cannot be read. The message completes "because …".
    """
    assigned = rules_of(course).parts
    ends = []
    for part in filter(is_raft_part, PARTS):
        # A part with a date of its own is planned, even if it has not been added to `parts` yet.
        if part not in assigned and not course.own_dates(part).due:
            continue
        rules = rules_of(course, parts=[part])
        if part not in rules.due:
            raise UsageError(f"part {part} has no due date")
        if not rules.late.percent_per_day or rules.late.most_percent < 100:
            raise UsageError("late work never loses all its points under [late]")
        late_days = (rules.slip_days or 0) + math.ceil(100 / rules.late.percent_per_day) - 1
        deadline = max([rules.due[part].timestamp(), *extended_deadlines(course, rules, part)])
        end = time_after(deadline, max(late_days, rules.late.grace_hours / 24), rules.timezone)
        ends.append(datetime.datetime.fromtimestamp(end, rules.timezone or rules.due[part].tzinfo))
    return ends
