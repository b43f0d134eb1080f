"""Holds the options of `tester grade` that say who handed in what, and when."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from tester.course.settings.course_file import NO_COURSE, Course


@dataclass(frozen=True)
class ClassInput:
    submissions: Sequence[str] = ()
    course: Course = NO_COURSE
    submitted: Path | None = None
    names_file: Path | None = None
    teams: Path | None = None
    class_list: Path | None = None
    late_by_commit: bool = False
    at_deadline: bool = False
    only: bool = False
    dry_run: bool = False

    @property
    def is_timed(self) -> bool:
        """Whether the command is given hand-in times, by a list or by commits."""
        return self.submitted is not None or self.late_by_commit or self.at_deadline
