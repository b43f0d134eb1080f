"""Brings the facts of a semester up to date with the course's files. Every command that shows points does that."""

import functools
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from tester.course.grading.doubts import Doubt, Question
from tester.course.settings.course_file import Course
from tester.course.settings.course_rules import Rules, rules_of
from tester.instructor.platforms import moodle
from tester.instructor.roster import team_lists
from tester.instructor.roster.downloads.students_in_list import (
    WHO,
    NamesFile,
    identity_in,
    is_staff,
    read_names,
    staff_warning,
    students_of,
)
from tester.instructor.roster.exceptions_list import apply_exceptions
from tester.instructor.roster.findings import ANYBODY, Findings
from tester.instructor.roster.late_lines import apply_late_lists
from tester.instructor.roster.late_lists import LateLists, Listing
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.renaming import apply_names
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.ungraded_files import find_ungraded_files
from tester.instructor.roster.unknown_names import OtherSections, UnknownNames
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow, read_table


class Semester:
    """The `records` of the folder `results`, during one command. It changes them only in memory.

    A command first adds what it was given, and then calls `examine`.

    Args:
        rules: the rules of all graded parts, of which `course` sets the `governed` ones.

    Attributes:
        notes: the warnings so far.
    """

    def __init__(
        self, records: SemesterRecords, course: Course, rules: Rules, governed: Collection[str], results: Path
    ) -> None:
        self.records = records
        self.course = course
        self.rules = rules
        self.late_lists = LateLists(records, course, rules, governed)
        self.other_sections = OtherSections(course, results)
        self.names = NamesFile()
        self.notes: list[str] = []
        self._governed = governed
        self._results = results
        self._matchers: list[Matcher] = []

    def with_records(self, records: SemesterRecords) -> Semester:
        return Semester(records, self.course, self.rules, self._governed, self._results)

    def matcher(self, parts: Sequence[str]) -> Matcher:
        """Returns a matcher whose warnings go into `notes`, and whose unclear names `examine` turns into doubts."""
        matcher = Matcher(self.records, parts, self.names.names)
        matcher.notes = self.notes
        self._matchers.append(matcher)
        return matcher

    def with_names(self, path: Path | None, parts: Sequence[str]) -> Matcher:
        """Applies the `--names` file at `path`, if there is one, to the roster. Returns a `matcher` for `parts`."""
        if path is not None:
            self.names = read_names(path, self.notes.append)
        matcher = self.matcher(parts)
        apply_names(matcher)
        matcher.record(self.names.roster, enrols=True)
        return matcher

    def add_class_list(self, matcher: Matcher, path: Path) -> list[SheetRow]:
        """Adds the students in the list at `path` to the roster, and returns the rows of the staff."""
        with moodle.english_only(path):
            table = read_table(path, "--class-list", lambda row: not WHO.isdisjoint(row), "name,email")
        matcher.record([*map(identity_in, students_of(table.rows))], enrols=True)
        staff = [*filter(is_staff, table.rows)]
        self.notes += staff_warning(path, staff)
        return staff

    def path_in_course(self, key: str, part: str) -> Path | None:
        """Returns the path that the course file has for `key`, if it is the course file of `part`."""
        return self.course.instructor.place(key, part) if part in self._governed else None

    def follow_teams(self, path: Path, parts: Collection[str]) -> None:
        team_lists.follow(self.records, parts, path, [self.path_in_course("teams", part) for part in parts])

    @functools.cached_property
    def listings(self) -> Mapping[str, list[Listing]]:
        """The lists of late work, by part. Give `late_lists` the command's own list before the first use."""
        return self.late_lists.read()

    def examine(self, findings: Findings | None = None) -> Findings:
        """Applies the current lists to the records. Returns `findings`, with what the lists and downloads leave open.

        Raises:
            UsageError: a list is invalid.
        """
        findings = findings or Findings()
        matchers = {part: self.matcher([part]) for part in self.rules.parts}
        for part, matcher in matchers.items():
            self._update_roster(matcher, part, findings)
        unknown = UnknownNames(self.records.roster, self.other_sections, findings)
        for part, matcher in matchers.items():
            matcher.refresh()
            needs_list = not self.course.instructor.is_off("submitted", part)
            apply_late_lists(matcher, self.rules.for_part(part), self.listings[part], unknown, needs_list=needs_list)
            team_lists.doubt_senders(self.records, part, findings)
            if download := self.path_in_course("submissions", part):
                find_ungraded_files(matcher, download, findings)
        apply_exceptions(self.records, self.course.path, self.rules, unknown)
        self._add_unclear_names(findings)
        self._add_discarded_work(findings)
        findings.ungraded_parts = self._ungraded_parts()
        return findings

    def _update_roster(self, matcher: Matcher, part: str, findings: Findings) -> None:
        team_lists.read_again(matcher, self.path_in_course("teams", part), findings)
        for listing in self.listings[part]:
            if listing.is_new or listing.is_given:
                self.notes += listing.lines.ignored
            if listing.is_new and listing.lines.is_whole_class and not listing.is_given:
                matcher.record([identity_in(line.row) for line in listing.lines.lines], enrols=True)

    def _add_unclear_names(self, findings: Findings) -> None:
        for matcher in self._matchers:
            for unclear in matcher.unclear.values():
                for part in matcher.parts:
                    findings.doubt((student.key for student in unclear.students), part, unclear.doubt)
        for part, unplaced_by_file in self.records.unplaced.items():
            for unplaced in unplaced_by_file.values():
                findings.doubt(unplaced.keys, part, unplaced.doubt)
                findings.against_zero[ANYBODY, part] = unplaced.doubt

    def _add_discarded_work(self, findings: Findings) -> None:
        """Work that came on its own, as by mail, may have been left out of `--only` by mistake."""
        for part, places in self.records.discarded.items():
            for key in filter(places.get, places):
                findings.against_zero[key, part] = Doubt(
                    Question.UNGRADED_WORK,
                    plain(f"--only has discarded the work from {places[key]}"),
                    "grade that work again, or, if it should not count, give 0 points as an exception",
                )

    def _ungraded_parts(self) -> dict[str, float | None]:
        if not self.rules.slip_days or self.course.path is None:
            return {}
        parts = (part for part in self.course.parts or rules_of(self.course).parts if part not in self.rules.parts)
        return {part: due.timestamp() if (due := self.course.due_of(part)) else None for part in parts}
