"""Finds the default number of runs of a course's semester, which is the number with which that semester began.

The lab and the results folder each record their number, so that a newer raftlab does not change it between two parts.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from rich.console import Console

from tester.base.course_parts import FILE
from tester.course.commands import say, warn
from tester.course.rules.course_file import Course
from tester.course.rules.course_rules import Rules, default_runs_in
from tester.course.rules.run_counts import DEFAULT_RUNS
from tester.course.rules.runs_sentence import runs_sentence
from tester.course.runs.grades_database import stored_fact
from tester.course.update.marker import marker_in

__all__ = ["SemesterRuns", "runs_for_grading", "runs_for_students"]


class SemesterRuns(NamedTuple):
    """A default number of runs, and the folder that has recorded it. The folder is None in a new semester."""

    default: int = DEFAULT_RUNS
    folder: Path | None = None

    def announce(self, console: Console, rules: Rules, course: Course, set_by: str = "") -> None:
        """Prints the numbers of runs in the `rules` of the active `course`. `set_by` is as for `runs_sentence`."""
        say(console, runs_sentence(rules, course, set_by=set_by, recorded_in=self.folder))
        if self.default != DEFAULT_RUNS and not set_by and "runs" not in course.data:
            warn(
                console,
                f"a command that does not find {self.folder} uses today's default of {DEFAULT_RUNS} runs; to keep the "
                f"semester's number everywhere, write `runs = {self.default}` at the top of {course.path or FILE}",
            )


def runs_for_grading(course: Course, results: Path) -> SemesterRuns:
    """Returns the number for a grading into `results`. A new folder follows what the course's lab tells students."""
    return _first_recorded([results, course.instructor.place("lab")])


def runs_for_students(course: Course, lab: Path | None = None) -> SemesterRuns:
    """Returns the number for handouts, for an autograder, or for a release into `lab`."""
    return _first_recorded([lab, course.instructor.place("results"), course.instructor.place("lab")])


def _first_recorded(folders: Iterable[Path | None]) -> SemesterRuns:
    for folder in filter(None, folders):
        if marker := marker_in(folder):
            return SemesterRuns(marker.default_runs, folder)
        if stored := stored_fact(folder, "course"):
            return SemesterRuns(default_runs_in(json.loads(stored)), folder)
    return SemesterRuns()
