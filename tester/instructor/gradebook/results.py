"""Opens a stored semester for an upload: applies today's rules, adds the gradebook's students, and saves the result."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.grading.grades_database import Store
from tester.course.grading.scores import Scale
from tester.course.settings.course_file import Course, load_course
from tester.course.settings.course_rules import Rules
from tester.instructor.gradebook.grade_sheet import GradeSheet
from tester.instructor.gradebook.systems.gradebook import Gradebook
from tester.instructor.results.write_results import is_shown, write, write_roster
from tester.instructor.roster.changed_tests import outdated_work
from tester.instructor.roster.changes import changes
from tester.instructor.roster.downloads.students_in_list import identity_in, name_in
from tester.instructor.roster.findings import Findings
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.migrate import recall_shown
from tester.instructor.roster.roster import Student
from tester.instructor.roster.semester import Semester
from tester.instructor.roster.semester_records import SemesterRecords, stored_course
from tester.instructor.roster.standings import Points, derive
from tester.instructor.roster.team_lists import doubt_changes
from tester.instructor.roster.teams import claim_work, default_group, read_teams, set_teams
from tester.instructor.roster.todays_rules import CourseFile, check_course_file, with_todays_rules
from tester.instructor.spreadsheets.spreadsheet import SheetRow


class Results:
    """The results in `store`, for an upload of `parts`. Only `save` changes the store. Warnings go into `notes`.

    Args:
        course: the active course, or `NO_COURSE` to load the file that the grading used.

    Raises:
        UsageError: a part was not graded, or a file is invalid.
    """

    def __init__(self, store: Store, parts: Sequence[str], course: Course) -> None:
        self._store = store
        self._parts = parts
        self._out = store.path.parent
        stored = stored_course(store)
        if not parts or not set(parts) <= set(stored.parts):
            raise UsageError(
                f"--parts must name one or more of the parts graded in {self._out}: {', '.join(stored.parts)}"
            )
        known = CourseFile.load(store)
        self.course = course if course.path else load_course(known.find(self._out))
        if self.course.path is None and not {*known.parts}.isdisjoint(parts):
            raise UsageError(
                f"the results in {self._out} were graded with {known.places[-1]}, which is gone; give that file's new "
                "path with --course"
            )
        self._file = known.after(store, self.course, parts if course.path else ())
        about_file = check_course_file(store, course, self._file.parts)
        self.rules, warnings = with_todays_rules(store, Rules(stored.name, ()), self.course, self._file.parts)
        self._records = SemesterRecords.load(store)
        corrected = recall_shown(self._records, store)
        self._semester = Semester(self._records, self.course, self.rules, self._file.parts, self._out)
        self.other_sections = self._semester.other_sections
        self.findings = Findings()
        self.notes = self._semester.notes
        self.notes += [*about_file, *corrected, *warnings]

    def enrol(self, book: Gradebook, names: Path | None, teams: Path | None) -> list[Student | None]:
        """Adds the rows of `book`, and the other lists, to the roster. Returns each row's entry.

        Raises:
            UsageError: a list is invalid.
        """
        semester = self._semester
        matcher = semester.with_names(names, self._parts)
        team_rows = () if teams is None else read_teams(teams, matcher)
        claim_work(self._records, team_rows or book.rows)
        if (class_list := self.course.instructor.value("class_list")) and class_list.is_file():
            semester.add_class_list(matcher, class_list)
        students = matcher.record([*map(identity_in, book.rows)], enrols=True)
        if teams is None:
            for text in set_teams(matcher, book.rows, students, replaces="none"):
                self.notes.append(f"{text}; the points still go to the teams as they were during grading")
        else:
            self._set_teams(matcher, teams, team_rows)
        matcher.add_ids(semester.names.ids)
        self.notes += default_group(book.rows)
        if book.shows_who_has_submitted:
            semester.late_lists.offer(book.path, self._parts)
        return students

    def _set_teams(self, matcher: Matcher, path: Path, rows: Sequence[SheetRow]) -> None:
        """Adds the teams in the `rows` of the --teams file. Those that the work was graded with do not change."""
        members = matcher.record([replace(identity_in(row), participant="") for row in rows], enrols=False)
        if unknown := [name_in(row) for row, student in zip(rows, members, strict=True) if student is None]:
            self.notes.append(f"{path} names {some(unknown)}, but the gradebook has no such student")
        if doubt_changes(matcher, path, rows, self.findings):
            return
        set_teams(matcher, rows, members, replaces="unshared")
        for part in self._parts:
            for team in self._records.roster.teams.get(part, ()):
                team.is_shared |= not team.author  # no work has the team's name, so it has no row of its own
        self._semester.follow_teams(path, self._parts)

    def grade_sheet(self) -> GradeSheet:
        """Derives the standings from today's rules and lists. Call it after `enrol`."""
        self.notes += self._semester.examine(self.findings).notes
        points = derive(self._records, self.rules, self._store.outcomes, self.findings)
        return GradeSheet(self._records.roster, self.rules, points, self._parts)

    def outdated_work(self) -> set[tuple[str, str]]:
        # Without the course file that a part was graded with, the course's own tests would seem to be gone.
        known = [part for part in self._parts if (part in self._file.parts) == (self.course.path is not None)]
        return outdated_work(self._store, known)

    def save(self, points: Points, scale: Scale) -> None:
        """Saves the facts, the rules and `scale`. Rewrites the result files if they are now out of date."""
        records = self._records
        if scale not in records.scales:
            records.set_scale(scale)
            points = derive(records, self.rules, self._store.outcomes, self.findings)
        with self._store.transaction():
            records.save(self._store)
            self._file.save(self._store, self.course)
            self._store.set_fact("course", json.dumps(self.rules.as_json()))
        self.notes += changes(records, points, ())
        if is_shown(self._store, records, self.rules, points):
            write_roster(records, points, self._out, self._note_edit)
        else:
            write(self._store, self.rules, self._out, self._note_edit, findings=self.findings)
        records.save(self._store)  # only now have the new points been shown

    def _note_edit(self, file: Path, copy: Path) -> None:
        self.notes.append(
            f"{file} was changed by hand, and has been regenerated without those changes; your version is saved as "
            f"{copy}"
        )
