"""The plain model of a results folder: the manual's grades for the newest files. It uses no product code.

the files that each command found --> the newest of each kind --> whose work, and when --> days late --> grade
"""

from __future__ import annotations

import math
from decimal import Decimal

from tests.harness.tester.instructor.semesters.plain_course import (
    DAY,
    PARTS,
    PERCENT_PER_DAY,
    DueDates,
    Extension,
    Extensions,
    Files,
    Saved,
    Section,
    Setup,
    Teamwork,
    newest_reading,
)
from tests.harness.tester.instructor.semesters.plain_part import PlainPart, Work


class PlainResults:
    """The results of one section. A command calls `read`, and a grading then calls `PlainPart.grade`."""

    def __init__(self, setup: Setup, section: Section) -> None:
        self.setup = setup
        self.section = section
        members = section.members if setup.teamwork is Teamwork.MEMBERS else ()
        self.parts = {part: PlainPart(setup.system, members) for part in PARTS}
        self.course: Saved[DueDates] | None = None
        self.exceptions: Saved[Extensions] | None = None
        self.of_all_sections = [self]
        """The results that the course files of one clone name."""

    def has_met(self, student: str) -> bool:
        """Whether any section has graded work under the student's name."""
        return any(student in part.graded for results in self.of_all_sections for part in results.parts.values())

    def read(self, files: Files, current_part: str) -> None:
        """Reads the files of the command's part, and of the parts that were graded before."""
        self.course = newest_reading(self.course, files.course)
        self.exceptions = newest_reading(self.exceptions, files.exceptions)
        for name, part in self.parts.items():
            part.due = self.course.content[name]
            if name == current_part or part.graded:
                part.read(files.late_lists.get(name), files.downloads.get(name))

    def work_of(self, student: str, part: str) -> Work | None:
        """Returns the student's own work, or else a teammate's."""
        people = [student, *self.setup.team_of(self.section, student)]
        works = (self.parts[part].work_of(self.setup.author_of(self.section, person)) for person in people)
        return next(filter(None, works), None)

    def extension_of(self, student: str, part: str) -> Extension | None:
        return self.exceptions.content.get((student, part)) if self.exceptions else None

    def days_late(self, student: str, part: str) -> int:
        work = self.work_of(student, part)
        if work is None:
            return 0
        extension = self.extension_of(student, part) or Extension()
        due = max(self.parts[part].due, work.system_due)
        # Two extensions are never added up.
        deadline = max(due + extension.days * DAY, extension.until, work.extended_until)
        return max(0, math.ceil((work.at - deadline) / DAY))

    def parts_with_first_claim(self, part: str) -> list[str]:
        """Returns the parts that get slip days before `part` does."""
        if not self.setup.slip_days:
            return []
        return [name for name, other in self.parts.items() if other.due < self.parts[part].due]

    def are_slip_days_unknown(self, student: str, part: str) -> bool:
        """Whether the grade depends on a part that these results lack, so that no grade is right."""
        is_part_missing = any(not self.parts[name].graded for name in self.parts_with_first_claim(part))
        return is_part_missing and self.days_late(student, part) > 0

    def grade_of(self, student: str, part: str) -> Decimal | None:
        """Returns None if no file shows any work of the student."""
        work = self.work_of(student, part)
        if work is None:
            return None
        spent_days = sum(self.days_late(student, name) for name in self.parts_with_first_claim(part))
        slip_days = max(0, self.setup.slip_days - spent_days)
        costly_days = max(0, self.days_late(student, part) - slip_days)
        return Decimal(work.points) * max(0, 100 - PERCENT_PER_DAY * costly_days) / 100
