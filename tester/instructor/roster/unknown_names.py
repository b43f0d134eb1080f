"""Decides what it means that a line of a list names a student who has no work in these results.

The student may be in another section, or may have left the course. Otherwise the name may be misspelt, and the line
may be meant for somebody else.
"""

import functools
from collections.abc import Collection, Iterator
from pathlib import Path

import msgspec

from labrpc.errors import UsageError
from tester.base.course_parts import read_course
from tester.course.grading.doubts import Doubt, Question
from tester.course.grading.grades_database import stored_fact
from tester.course.settings.course_file import Course
from tester.course.settings.instructor_table import InstructorTable
from tester.course.submission.submission_names import alike, safe_name
from tester.instructor.roster.downloads.students_in_list import name_in
from tester.instructor.roster.findings import ANYBODY, Findings
from tester.instructor.roster.matching import Unclear, near, similar_names
from tester.instructor.roster.names_in_part import NamesInPart
from tester.instructor.roster.roster import Roster
from tester.instructor.roster.semester_records import SemesterRecords, Shown
from tester.instructor.spreadsheets.spreadsheet import SheetRow


class OtherSections:
    """The results of the other course files in the folder of `course`. `results` is the folder of its own."""

    def __init__(self, course: Course, results: Path) -> None:
        self._course = course
        self._results = results
        self._names_by_part: dict[str, list[NamesInPart]] = {}

    def know(self, row: SheetRow, part: str) -> bool:
        return any(self._students(row, part))

    def have_graded(self, row: SheetRow, part: str) -> bool:
        """Whether another section has given points in `part` to the student in `row`."""
        return any(part in records.shown.get(key, ()) for records, key in self._students(row, part))

    def _students(self, row: SheetRow, part: str) -> Iterator[tuple[SemesterRecords, str]]:
        if part not in self._names_by_part:
            self._names_by_part[part] = [NamesInPart(records, part) for records in self._sections]
        for records, names in zip(self._sections, self._names_by_part[part], strict=True):
            try:
                keys = names.meant_by(row)
            except Unclear as unclear:
                keys = [student.key for student in unclear.students]
            yield from ((records, key) for key in keys)

    @functools.cached_property
    def _sections(self) -> list[SemesterRecords]:
        files = sorted(self._course.folder.glob("*.toml")) if self._course.path else []
        folders = {folder.resolve() for file in files if (folder := _results_of(file))} - {self._results.resolve()}
        return [_roster_and_points_in(folder) for folder in sorted(folders)]


def _results_of(file: Path) -> Path | None:
    try:
        return InstructorTable(read_course(file)[1], file).place("results")
    except UsageError:  # not every TOML file is a course file
        return None


def _roster_and_points_in(results: Path) -> SemesterRecords:
    return SemesterRecords(
        roster=msgspec.json.decode(stored_fact(results, "roster") or "{}", type=Roster),
        shown=msgspec.json.decode(stored_fact(results, "shown") or "{}", type=dict[str, dict[str, Shown]]),
    )


class UnknownNames:
    """Adds to `findings` what follows from the lines that name nobody in `roster`."""

    def __init__(self, roster: Roster, others: OtherSections, findings: Findings) -> None:
        self.others = others
        self.findings = findings
        self._titles = roster.titles()
        self._have_left = {alike(key) for key in roster.retired}

    def add(self, row: SheetRow, part: str, affected: Collection[str], *, shows_work: bool = False) -> None:
        """Doubts the grades that `row` may be meant for.

        Args:
            affected: the roster keys of the students whose grades the row would change.
            shows_work: whether the row would show that a student without graded work has submitted some.
        """
        name = name_in(row)
        if alike(safe_name(name)) in self._have_left or self.others.know(row, part):
            return
        doubt = Doubt(
            Question.WHO,
            f"{row.where} names {name}, who is not in these results, so the line may be meant for somebody else",
            "correct the name; if it is right, first grade that student's work or section, or add the student to the "
            "class list",
        )
        if shows_work:
            self.findings.against_zero[ANYBODY, part] = doubt
        key_by_title = {self._titles[key]: key for key in affected if key in self._titles}
        if not key_by_title:
            hint = near(name, self._titles.values())
            self.findings.notes.append(f"{row.where} has no effect, because nobody is called {name}{hint}")
            return
        suspects = similar_names(name, key_by_title) or key_by_title
        self.findings.doubt((key_by_title[title] for title in suspects), part, doubt)
