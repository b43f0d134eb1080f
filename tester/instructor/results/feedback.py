"""Builds each student's feedback: a comment and a report. A report's file name tells the course system who gets it.

    Ann Ames_501_assignsubmission_file_report.zip    Moodle reads the number: a participant's, or a team's
    amesann_101_9001_hand-in.zip                     Canvas reads the numbers of the student and of the submitted file

A report is an archive of `report.html` and `failures/`. `results.json` is left out, because it shows the hidden tests.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Mapping
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.commands import on_os_error
from tester.course.runs.scores import Grade, SubmissionScore, shown
from tester.course.submission.folders_and_archives import ARCHIVES
from tester.instructor.intake.download_names import owners_in
from tester.instructor.intake.students_in_list import name_in, numbers_in
from tester.instructor.lists.archives import packed
from tester.instructor.lists.spreadsheet import SheetRow
from tester.instructor.platforms import moodle
from tester.instructor.results.class_page import REPORT
from tester.instructor.term.points import Points

__all__ = ["Reports", "name_for_canvas", "name_for_moodle", "with_summary"]

_SUMMARY = re.compile(r"\[Points: [^\[\]]*\]")
"""Matches the summary of points that the lab adds to a comment. A later upload replaces only this bracketed text."""
_NO_FILE = ("_text.html", "_link.html")
"""The endings of Canvas's names for online text and for a link."""


class Reports:
    """Collects the students' reports for one upload. `files` maps each report's file name to its content.

    Args:
        grades: the folder with the results of `tester grade`.
        points: the scores and refusals of the whole class. They reveal which submissions several students share.
        name_for: returns the file name that the course system expects for a student's report, or "" if it is unknown.
            It takes the student's row, and the name of the student's file in the download.
    """

    def __init__(self, grades: Path, points: Points, name_for: Callable[[SheetRow, str], str]) -> None:
        self._grades, self._name_for, self._points = grades, name_for, points
        work = {key: {part: own[part].handed_in for part in own} for key, own in points.refused.items()}
        work |= {key: _files(score) for key, score in points.scores.items()}
        counts = Counter(pair for files in work.values() for pair in files.items())
        self._shared = {pair for pair, count in counts.items() if count > 1 and owners_in([pair[1]])}
        self.files: dict[str, bytes] = {}

    def add(self, row: SheetRow, score: SubmissionScore) -> str:
        """Adds the report for the student in `row`.

        Returns "" on success, or else the reason why it cannot be added.
        """
        first = next((part.submission.handed_in for part in score.parts if part.submission.digest), "")
        return self._add(row, score.name, first, _files(score))

    def add_refusal(self, row: SheetRow, keys: Mapping[str, str]) -> str:
        """Like `add`, for a student who gets no points. Adds nothing unless the student's work was refused.

        `keys` maps each part of the upload to the roster key under which the student's work is stored.
        """
        for part, key in keys.items():
            if refusal := self._points.refused.get(key, {}).get(part):
                return self._add(row, refusal.name, refusal.handed_in, {part: refusal.handed_in})
        return ""

    def _add(self, row: SheetRow, name: str, handed_in: str, files: Mapping[str, str]) -> str:
        file, folder = self._name_for(row, handed_in), self._grades / "submissions" / name
        if not file and handed_in.endswith(_NO_FILE):
            return f"Canvas takes reports only for uploaded files; attach {folder} yourself"
        if not file:
            how = f"grade that download, or attach {folder} yourself"
            return f"the course system needs a number from its own download; {how}"
        if not self._shared.isdisjoint(files.items()):
            return f"the course system would show it to the whole team; hand out {folder} yourself"
        if file not in self.files:
            self.files[file] = _report_of(folder, file)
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


def name_for_moodle(row: SheetRow, handed_in: str) -> str:
    """Returns the report's file name for a row of Moodle's grading worksheet, or "" if the needed number is unknown.

    The name must contain Moodle's number for the recipient. For a single student, that number is in the row. For a
    team, it is taken from the name of the downloaded file, which has the team's number (in older versions of Moodle,
    the member's). The number in a member's row must not be used, since Moodle could take it for another team's number.
    """
    who, number = name_in(row), numbers_in(row).get("Moodle", "")
    if moodle.is_for_teams(row):
        owner = next((owner for owner in owners_in([handed_in]).values() if owner.system == "Moodle"), None)
        who, number = (owner.student, owner.number) if owner else ("", "")
    return moodle.report_name(who, number) if number else ""


def name_for_canvas(row: SheetRow, handed_in: str) -> str:
    """Returns the report's file name for Canvas: that of the student's file in the download, with an archive's ending.

    Returns "" if the work did not come from such a download, or is no file: Canvas ignores a name without the number of
    a submitted file. Canvas passes a team's report on to all members.
    Source: `infer_comment_context_from_filename` in Canvas's model of an assignment.
    """
    owner = owners_in([handed_in]).get(handed_in)
    if owner is None or owner.system != "Canvas" or handed_in.endswith(_NO_FILE):
        return ""
    return handed_in if handed_in.lower().endswith(ARCHIVES) else f"{handed_in}.zip"


def _report_of(folder: Path, name: str) -> bytes:
    """Returns the report in `folder` as an archive. The extension of the file name `name` selects zip or tar.

    Raises:
        UsageError: the report cannot be read.
    """
    if not (folder / REPORT).is_file():
        raise UsageError(f"there is no {folder / REPORT}; repeat the last tester grade command, which writes it")
    with on_os_error(f"the report in {folder} cannot be read"):
        files = [folder / REPORT, *(file for file in folder.glob("failures/*/*") if file.is_file())]
        return packed({file.relative_to(folder).as_posix(): file.read_bytes() for file in files}, name)


def _files(score: SubmissionScore) -> dict[str, str]:
    return {part.part: part.submission.handed_in for part in score.parts}
