"""Hands out the reference Raft in given/raft/, once a copy of it can no longer earn points for parts 2.

Students choose whether to copy the folder over their own raft/, so grading does not know of it.
"""

from __future__ import annotations

import time
from collections.abc import Collection
from dataclasses import replace

from rich.console import Console

from labrpc.errors import UsageError
from tester.course.commands import say
from tester.course.settings.course_file import Course
from tester.course.update.changes import GIVEN_RAFT, Release
from tester.course.update.marker import Marker
from tester.instructor.release.end_of_points import end_of_points
from tester.instructor.release.publication import is_outdated, today_in_toml, why_points_are_open
from tester.instructor.release.schedule import short_time
from tester.instructor.similar.similar_code import skeleton_and_reference
from tester.parts import PARTS, is_raft_part, with_foundations


def with_raft_if_due(release: Release, course: Course, earlier: Marker | None) -> Release:
    """Adds the Raft if its time has come, or if the lab with the marker `earlier` has it already.

    Raises:
        UsageError: the course gives a Raft, but its time is unknown, never comes, or is an earlier semester's.
    """
    was_given = earlier is not None and _has_raft(earlier.files)
    if not was_given:
        if not course.instructor.value("given_raft") or _awaited(course, release.parts):
            return release
        _check_date(course, earlier)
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
        last = max(filter(None, (end_of_points(course, part) for part in _raft_parts())), default=None)
    except UsageError as error:
        raise UsageError(
            f"{course.where}given_raft cannot tell when the solution of part 2 may be published, because {error}; "
            f"correct that, or name the day, such as given_raft = {today_in_toml(course)}"
        ) from None
    conditions = []
    if last is not None and time.time() <= last.timestamp():
        conditions.append(f"after {short_time(last)}, until which work on part 2 can earn points")
    if not any("2D" in with_foundations([part]) for part in parts if not is_raft_part(part)):
        conditions.append("once the lab has a part that builds on 2D")
    return ", and ".join(conditions)


def _check_date(course: Course, earlier: Marker | None) -> None:
    """Raises `UsageError` if the date of `given_raft` is an earlier semester's, and would give the Raft too early."""
    if course.raft_date is None or not is_outdated(course, course.raft_date, earlier):
        return
    if why := why_points_are_open(course, _raft_parts()):
        raise UsageError(
            f"{course.where}nothing was handed out, because given_raft is {short_time(course.raft_date)}, which lies "
            f"before this semester, and {why}; name a day of this semester, or, if students should have the solution "
            f"today, write `given_raft = {today_in_toml(course)}`"
        )


def _raft_parts() -> list[str]:
    return [part for part in PARTS if is_raft_part(part)]
