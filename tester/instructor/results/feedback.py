"""Builds each student's feedback: a comment and a report. A report's file name tells the course system who gets it.

    Ann Ames_501_assignsubmission_file_report.zip    Moodle reads the number: a participant's, or a team's
    amesann_101_9001_hand-in.zip                     Canvas reads the numbers of the student and of the submitted file

A report is an archive of `report.html` and `failures/`. `results.json` is left out, because it shows the hidden tests.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.commands import on_os_error
from tester.course.runs.scores import Grade, SubmissionScore, shown
from tester.instructor.intake.download_names import owners_in
from tester.instructor.intake.students_in_list import name_in, numbers_in
from tester.instructor.lists.archives import packed
from tester.instructor.lists.spreadsheet import SheetRow
from tester.instructor.platforms import moodle
from tester.instructor.results.class_page import REPORT

__all__ = ["Reports", "name_for_canvas", "name_for_moodle", "with_summary"]

_SUMMARY = re.compile(r"\[Points: [^\[\]]*\]")
"""Matches the summary of points that the lab adds to a comment. A later upload replaces only this bracketed text."""


class Reports:
    """Collects the students' reports for one upload. `files` maps each report's file name to its content.

    Args:
        grades: the folder with the results of `tester grade`.
        scores: the scores of the whole class. They reveal which submissions several students share.
        name_for: returns the file name that the course system expects for a student's report, or "" if it is unknown.
    """

    def __init__(
        self, grades: Path, scores: Iterable[SubmissionScore], name_for: Callable[[SheetRow, SubmissionScore], str]
    ) -> None:
        self._grades, self._name_for = grades, name_for
        work = ((part.part, part.submission.handed_in) for score in scores for part in score.parts)
        self._shared = {pair for pair, count in Counter(work).items() if count > 1 and owners_in([pair[1]])}
        self.files: dict[str, bytes] = {}

    def add(self, row: SheetRow, score: SubmissionScore) -> str:
        """Adds the report for the student in `row`.

        Returns "" on success, or else the reason why it cannot be added.
        """
        file, folder = self._name_for(row, score), self._grades / "submissions" / score.name
        if not file:
            how = f"grade that download, or attach {folder} yourself"
            return f"the course system needs a number from its own download; {how}"
        if any((part.part, part.submission.handed_in) in self._shared for part in score.parts):
            return f"the course system would show it to the whole team; hand out {folder} yourself"
        if file not in self.files:
            self.files[file] = _report_of(self._grades, score, file)
        return ""


def with_summary(comment: str, score: SubmissionScore, grade: Grade, *, has_report: bool = False) -> str:
    """Returns the feedback comment `comment` with a summary such as `[Points: 2A 18 of 20.]`.

    The summary replaces an earlier summary, or is appended if there is none. It contains no text from a submission, so
    it is safe in HTML and in a spreadsheet.
    """
    terms = [f"{part.part} {shown(part.points)} of {shown(part.of)}" for part in score.parts]
    terms += [f"late -{shown(score.deduction)}"] if score.deduction else []
    terms += [f"by the instructor {'+' if score.by_hand > 0 else ''}{shown(score.by_hand)}"] if score.by_hand else []
    terms += [f"total {shown(score.total)} of {shown(score.of)}"] if len(terms) > 1 else []
    if grade.is_cut or grade.scale.out_of is not None:
        how = "cut" if grade.is_cut else "scaled"
        terms.append(f"{how} to {shown(grade.value)} of {shown(grade.scale.most(grade.of))}")
    summary = f"[Points: {', '.join(terms)}.{' See the attached report.' if has_report else ''}]"
    replaced, count = _SUMMARY.subn(summary, comment)
    return replaced if count else f"{comment} {summary}".strip()


def name_for_moodle(row: SheetRow, score: SubmissionScore) -> str:
    """Returns the report's file name for a row of Moodle's grading worksheet, or "" if the needed number is unknown.

    The name must contain Moodle's number for the recipient. For a single student, that number is in the row. For a
    team, it is taken from the name of the downloaded file, which has the team's number (in older versions of Moodle,
    the member's). The number in a member's row must not be used, since Moodle could take it for another team's number.
    """
    who, number = name_in(row), numbers_in(row).get("Moodle", "")
    if moodle.is_for_teams(row):
        owner = next((owner for owner in owners_in(_files(score)).values() if owner.system == "Moodle"), None)
        who, number = (owner.student, owner.number) if owner else ("", "")
    return moodle.report_name(who, number) if number else ""


def name_for_canvas(row: SheetRow, score: SubmissionScore) -> str:
    """Returns the report's file name for Canvas. It must be the name that the student's file had in Canvas's download.

    Returns "" if the work did not come from such a download. Canvas passes a team's report on to all members.
    """
    return next((file for file, owner in owners_in(_files(score)).items() if owner.system == "Canvas"), "")


def _report_of(grades: Path, score: SubmissionScore, name: str) -> bytes:
    """Returns a student's report as an archive. The extension of the file name `name` selects zip or tar.

    Raises:
        UsageError: the report cannot be read from `grades`, the folder with the results.
    """
    folder = grades / "submissions" / score.name
    if not (folder / REPORT).is_file():
        raise UsageError(f"there is no {folder / REPORT}; repeat the last tester grade command, which writes it")
    with on_os_error(f"the report in {folder} cannot be read"):
        files = [folder / REPORT, *(file for file in folder.glob("failures/*/*") if file.is_file())]
        return packed({file.relative_to(folder).as_posix(): file.read_bytes() for file in files}, name)


def _files(score: SubmissionScore) -> list[str]:
    """Returns a list with one file name, that of the student's first submission. Returns [] if there is none."""
    return [part.submission.handed_in for part in score.parts if part.submission.digest][:1]
