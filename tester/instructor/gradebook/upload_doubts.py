"""Finds the grades that a standing allows, but that must not go into this particular upload."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from tester.course.grading.doubts import Doubt, Question
from tester.instructor.gradebook.grade_sheet import Entry, GradeSheet
from tester.instructor.gradebook.request import GradebookRequest
from tester.instructor.gradebook.systems.gradebook import Entries, Gradebook, listed_results
from tester.instructor.roster.downloads.students_in_list import name_in
from tester.instructor.roster.findings import ANYBODY, Findings
from tester.instructor.spreadsheets.spreadsheet import SheetRow

_OLD_TESTS = Doubt(
    Question.UNGRADED_WORK,
    "the tests, or their data, have changed since this work was graded",
    "grade that work again, or add --old-tests to keep its points",
)


@dataclass(frozen=True)
class UploadDoubts:
    """The doubts of one upload.

    Attributes:
        of_rows: the doubts that the gradebook's rows or its handling of groups cause, by roster key.
        against_zero: as in `Findings`.
        outdated: (part, digest) for each submission whose tests have changed since it was graded.
    """

    parts: Collection[str]
    of_rows: Mapping[str, Doubt]
    against_zero: Mapping[tuple[str, str], Doubt]
    outdated: Collection[tuple[str, str]]

    def of(self, entry: Entry) -> Doubt | None:
        """Returns why the student's grade must not be written, given that a part without work would count as 0."""
        key = entry.student.key
        scored_parts = entry.score.parts if entry.score else ()
        if any((part.part, part.submission.digest) in self.outdated for part in scored_parts):
            return _OLD_TESTS
        for part in (part for part in self.parts if part not in entry.standings):
            if doubt := self.against_zero.get((key, part)) or self.against_zero.get((ANYBODY, part)):
                return doubt
        return self.of_rows.get(key)


def upload_doubts(
    request: GradebookRequest,
    book: Gradebook,
    sheet: GradeSheet,
    entries: Entries,
    findings: Findings,
    outdated: Collection[tuple[str, str]],
) -> UploadDoubts:
    against_zero = findings.against_zero | _about_work_without_a_row(book, sheet, entries)
    of_rows = {**book.doubts_about_groups(sheet, entries, request), **_about_repeated_rows(entries)}
    return UploadDoubts(sheet.parts, of_rows, against_zero, outdated)


def _about_repeated_rows(entries: Entries) -> dict[str, Doubt]:
    first_rows: dict[str, SheetRow] = {}
    doubts = {}
    for row, own in entries:
        if own and own.standings and (first := first_rows.setdefault(own.student.key, row)) is not row:
            doubts[own.student.key] = Doubt(
                Question.WHO,
                f"{row.where}: {name_in(row)} may be the same student as in {first.where}",
                "remove the line that does not belong to the submission's author",
            )
    return doubts


def _about_work_without_a_row(book: Gradebook, sheet: GradeSheet, entries: Entries) -> dict[tuple[str, str], Doubt]:
    """Returns a doubt for each part with work whose author is known only by a file's name, and so may be anybody."""
    if book.shows_who_has_submitted:
        return {}
    of_teams = {(team.author, part) for part, teams in sheet.teams.items() for team in teams.values()}
    with_authors = listed_results(entries) | of_teams
    doubts = {}
    for (key, part), standing in sheet.results.items():
        student = sheet.roster.students.get(key)
        if standing.counted and (key, part) not in with_authors and student and not student.is_listed:
            doubts[ANYBODY, part] = Doubt(
                Question.WHO,
                f"the work of {sheet.titles[key]} matches no line of {book.path}, so it may be this student's",
                "say whose work it is with --names or --teams; if its author has left, grade the rest of the class "
                "with --only",
            )
    return doubts
