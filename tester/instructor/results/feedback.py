"""Makes what goes back to students with their points: a comment, and their report under a name that finds them.

    Ann Ames_501_assignsubmission_file_report.zip    Moodle reads the number: a participant's, or a team's
    amesann_101_9001_hand-in.zip                     Canvas reads the numbers of the student and of the submitted file

Each is an archive of `report.html` and `failures/`. `results.json` stays behind, because it has the hidden tests.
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
"""The brackets mark our part of a comment, so that a later upload replaces only that."""


class Reports:
    """The reports of one upload, in `files`.

    Args:
        scores: those of the whole class.
        name_for: gives the name under which the course system takes a report.
    """

    def __init__(
        self, grades: Path, scores: Iterable[SubmissionScore], name_for: Callable[[SheetRow, SubmissionScore], str]
    ) -> None:
        self._grades, self._name_for = grades, name_for
        work = ((part.part, part.submission.handed_in) for score in scores for part in score.parts)
        self._shared = {each for each, count in Counter(work).items() if count > 1 and owners_in([each[1]])}
        self.files: dict[str, bytes] = {}

    def add(self, row: SheetRow, score: SubmissionScore) -> str:
        """Adds the report for a line. Returns why that cannot be done; "" if it is."""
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
    """`comment` with a summary of the points, in place of an earlier summary or at its end.

    The summary has only numbers and the names of parts. So it is safe as HTML, and in a spreadsheet.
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
    """The name of the report for a line of the grading worksheet; "" if its number is not known.

    For teams, Moodle reads the number that its download has: the team's, or in older versions each member's. The
    worksheet's number of a member could be that of another team.
    """
    who, number = name_in(row), numbers_in(row).get("Moodle", "")
    if moodle.is_for_teams(row):
        owner = next((each for each in owners_in(_files(score)).values() if each.system == "Moodle"), None)
        who, number = (owner.student, owner.number) if owner else ("", "")
    return moodle.report_name(who, number) if number else ""


def name_for_canvas(row: SheetRow, score: SubmissionScore) -> str:
    """The name of the submitted file in Canvas's download; "" if there is none. Canvas passes it on to a team."""
    return next((file for file, owner in owners_in(_files(score)).items() if owner.system == "Canvas"), "")


def _report_of(grades: Path, score: SubmissionScore, name: str) -> bytes:
    """The archive of a student's report, of the kind that the ending of `name` says.

    Raises:
        UsageError: the report cannot be read.
    """
    folder = grades / "submissions" / score.name
    if not (folder / REPORT).is_file():
        raise UsageError(f"there is no {folder / REPORT}; repeat the last tester grade command, which writes it")
    with on_os_error(f"the report in {folder} cannot be read"):
        files = [folder / REPORT, *(file for file in folder.glob("failures/*/*") if file.is_file())]
        return packed({file.relative_to(folder).as_posix(): file.read_bytes() for file in files}, name)


def _files(score: SubmissionScore) -> list[str]:
    """The name in the download of the first submission. Points that were set by hand may have none."""
    return [part.submission.handed_in for part in score.parts if part.submission.digest][:1]
