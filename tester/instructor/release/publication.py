"""Decides whether the key `publish` lets a file with private text go out today.

listed without a date     once no work on the parts that it gives away can earn points
listed with a date        from that date on, whatever work may still earn points
with an outdated date     as if it had none, because the date was copied from an earlier semester
"""

from __future__ import annotations

import datetime
import json
import re
import time
from collections.abc import Collection, Mapping
from typing import NamedTuple

from labrpc.errors import UsageError
from tester.course.settings.course_file import Course
from tester.course.update.marker import Marker, marker_in
from tester.instructor.release.end_of_points import end_of_points
from tester.instructor.release.schedule import schedule_of, short_time
from tester.instructor.release.solution_lines import stop_if_wrong
from tester.parts import PARTS

_PART_IN_PATH = re.compile(r"(?<![A-Z0-9])[0-9][A-Z](?![A-Z0-9])")

_DAY = datetime.timedelta(days=1)


class PrivateFile(NamedTuple):
    """A file that students get only if `publish` lists it.

    Attributes:
        errors: what was found in it, in words.
        parts: the parts that it gives away.
    """

    errors: list[str]
    parts: Collection[str]


def stop_unless_published(
    course: Course, file_by_path: Mapping[str, PrivateFile], reason: str, earlier: Marker | None = None
) -> None:
    """Raises `UsageError` if `publish` does not let one of these files go out today.

    Args:
        reason: says why files that are not listed must stay back, and ends with a remedy.
        earlier: the marker of the lab, if that is not the course's own lab.
    """
    listed = course.instructor.published_files
    unlisted_paths = [path for path, file in file_by_path.items() if file.errors and path not in listed]
    obstacle_by_path = {
        path: obstacle
        for path, file in file_by_path.items()
        if path in listed and (obstacle := _obstacle(course, path, file.parts, earlier))
    }
    on_purpose = (
        f"if students should have them today, write `{_key_with(course, [*unlisted_paths, *obstacle_by_path])}` "
        f"under [instructor] in {course.path or 'a file for --course'}"
    )
    obstacles = [f"{path} is listed under `publish`, but {obstacle}" for path, obstacle in obstacle_by_path.items()]
    if unlisted_paths:
        errors = [error for path in unlisted_paths for error in file_by_path[path].errors]
        stop_if_wrong([*obstacles, *errors], f"nothing was handed out, because {reason}, or, {on_purpose}")
    stop_if_wrong(
        obstacles,
        "nothing was handed out, because it is too early for the files below; remove them, or take them out of "
        f"`publish` if they have nothing private, or, {on_purpose}; a page with a later date stays back until then",
    )


def _obstacle(course: Course, path: str, parts: Collection[str], earlier: Marker | None) -> str:
    """Says why the listed file `path`, which gives away `parts`, must not go out today. Returns "" if it may."""
    date = course.publish_dates.get(path)
    if date is None:
        return why_points_are_open(course, parts)
    if is_awaited(course, path):
        return f"only from {short_time(date)} on"
    if is_outdated(course, date, earlier) and (why := why_points_are_open(course, parts)):
        return f"its date {short_time(date)} lies before this semester, and {why}"
    return ""


def why_points_are_open(course: Course, parts: Collection[str]) -> str:
    """Says which of `parts` can still earn points, or returns "" if none can."""
    for part in sorted(parts):
        try:
            end = end_of_points(course, part)
        except UsageError as error:
            return f"work on part {part} may still earn points, because {error}"
        if end is not None and time.time() <= end.timestamp():
            return f"work on part {part} can earn points until {short_time(end)}"
    return ""


def is_awaited(course: Course, path: str) -> bool:
    """Whether `publish` gives the file `path` a date that has not come yet."""
    return path in course.publish_dates and time.time() < course.publish_dates[path].timestamp()


def is_outdated(course: Course, date: datetime.datetime, earlier: Marker | None) -> bool:
    """Whether `date` lies before the semester, which begins with the course's first date or its lab's first release."""
    lab = course.instructor.place("lab")
    marker = earlier or (marker_in(lab) if lab else None)
    moments = [_now(course), marker.first_issued if marker else None]
    for assignment in schedule_of(course):
        moments += [assignment.opens, assignment.due]
    return date + _DAY < min(filter(None, moments))  # a date without a time stands for the midnight before


def today_in_toml(course: Course) -> str:
    """Returns today's date as the course file accepts it. Without a time zone, it needs a time and an offset."""
    day = _now(course).date()
    return str(day) if course.timezone else f"{day}T00:00:00Z"


def _now(course: Course) -> datetime.datetime:
    return datetime.datetime.fromtimestamp(time.time(), course.timezone or datetime.UTC)


def _key_with(course: Course, paths: Collection[str]) -> str:
    """Returns the course's key `publish` as a line of TOML, with today's date for `paths`."""
    value_by_path = dict.fromkeys(course.instructor.published_files, "true")
    value_by_path |= {path: date.isoformat() for path, date in course.publish_dates.items()}
    value_by_path |= dict.fromkeys(paths, today_in_toml(course))
    entries = [f"{json.dumps(path, ensure_ascii=False)} = {value}" for path, value in sorted(value_by_path.items())]
    return f"publish = {{{', '.join(entries)}}}"


def parts_named_in(path: str) -> set[str]:
    """Returns the parts in the name of a file such as docs/answers/2a.pdf."""
    return {*_PART_IN_PATH.findall(path.upper())} & PARTS.keys()
