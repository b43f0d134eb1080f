"""Fills in the templates of a lab's README and Makefile, so that they name only the parts that the lab has.

@FIRST@      the part with which students begin
@PARTS@      the names of all parts in the lab
@SCHEDULE@   the list of the course's parts, with their dates
@IF 2A@      at the start of a line: the line stays only if the lab has that part
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from tester.course.settings.course_file import NO_COURSE, Course
from tester.instructor.release.handout_headers import HANDOUTS, list_of_parts
from tester.instructor.release.release_rules import STUDENT, Manifest
from tester.instructor.release.schedule import schedule_of
from tester.parts import PARTS

TUTORIAL = "2A"
"""The part whose tests handout 0 uses. Every lab has its package, by which the harness finds the lab."""

_CONDITIONAL_LINE = re.compile(r"^@IF (?P<part>\w+)@(?P<line>.*\n)", re.MULTILINE)


def filled(manifest: Manifest, name: str, course: Course = NO_COURSE, parts: Sequence[str] = ()) -> str:
    """Returns the file `name` for a lab of the active `course` with these `parts`, by default all."""
    parts = parts or [*PARTS]
    schedule = schedule_of(course)
    first = next(part for part in (TUTORIAL, *(assignment.part for assignment in schedule)) if part in parts)
    text = manifest.text((STUDENT / name).as_posix())
    text = _CONDITIONAL_LINE.sub(lambda match: match["line"] if match["part"] in parts else "", text)
    text = text.replace("@FIRST@", first).replace("@PARTS@", " ".join(parts))
    return text.replace("@SCHEDULE@", list_of_parts(schedule, parts, f"{HANDOUTS}/"))
