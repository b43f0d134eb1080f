"""Builds each student's feedback: a comment and a report. A report's file name tells the course system who gets it.

    Ann Ames_501_assignsubmission_file_report.zip    Moodle reads the number: a participant's, or a team's
    amesann_101_9001_hand-in.zip                     Canvas reads the numbers of the student and of the submitted file
    Ann_Ames_ann@uni.edu_report.zip                  the instructor reads the name and the ID from their own list

A report is an archive of `report.html` and `failures/`.

A report covers only the parts of the upload. Both systems show the report on a team's file to all members, so that
report has only what is true of each of them. With any other list, each member gets a report of their own.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from raftlab.handed_in import ARCHIVES
from tester.course.grading.allowances import Allowance
from tester.course.grading.grades_database import Store
from tester.course.grading.scores import Grade, PartScore, Scale, SubmissionScore
from tester.course.settings.rounding import shown
from tester.course.submission.submission_names import readable
from tester.instructor.gradebook.upload import Upload
from tester.instructor.platforms import moodle
from tester.instructor.results.class_page import REPORT
from tester.instructor.results.student_page import refusal_page
from tester.instructor.results.write_results import report_files
from tester.instructor.roster.downloads.download_names import owners_in
from tester.instructor.roster.downloads.identity import owner_of
from tester.instructor.roster.downloads.students_in_list import identity_in, name_in, numbers_in
from tester.instructor.roster.points import reasons_for
from tester.instructor.roster.roster import Student
from tester.instructor.roster.semester_records import Work
from tester.instructor.spreadsheets.archives import packed
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow

_SUMMARY = re.compile(r"\[Points: [^\[\]]*\]")
"""Matches the summary of points that the lab adds to a comment. A later upload replaces only this bracketed text."""
_NO_FILE = ("_text.html", "_link.html")
"""The endings of Canvas's names for online text and for a link."""
_UNSAFE = re.compile(r"[^A-Za-z0-9@.+\xa1-\U0010ffff-]+")
"""Matches what may have a meaning in a path or a shell. The letters of all scripts stay, so that names can be read."""
_LONGEST_STEM = 200
"""In bytes. File systems allow 255 for a whole name."""
_FOR_THE_TEAM = (
    "All members of your team get this report, so it leaves out any extension, slip days or adjustment that only some "
    "of you have. Your own grade is in the gradebook."
)
_LATE = "The work for {part} was submitted late, and the points above do not include a deduction for that."


class Reports:
    """Collects the students' reports for one upload.

    Args:
        upload: an upload whose method `match` has been called.
        scale: how the upload converts points into grades.
        system: the name of the course system that delivers the reports, or "" if the instructor does.

    Attributes:
        files: maps each report's file name to its content.
        folders: the names of the folders in submissions/ of the students and teams who get a report.
        untold: the names of the students who get a team's report that lacks a deduction or an adjustment of theirs.
    """

    def __init__(self, store: Store, upload: Upload, scale: Scale, *, system: str) -> None:
        self._store, self._upload, self._scale, self._system = store, upload, scale, system
        self._is_moodle = system == moodle.NAME
        self._points, self._roster = upload.points, upload.matcher.records.roster
        self._counted, self._titles = upload.matcher.records.counted(), self._roster.titles()
        self._teams = {part: self._roster.teams_in(part) for part in scale.parts}
        self._sharers: dict[tuple[str, str], list[str]] = defaultdict(list)
        """Maps (part, file name) to the roster keys for which that file counts."""
        for key, works in self._counted.items():
            for part, work in works.items():
                self._sharers[part, work.handed_in].append(key)
        self.files: dict[str, bytes] = {}
        self.folders: list[str] = []
        self.untold: list[str] = []

    def add(self, row: SheetRow, student: Student, keys: Mapping[str, str]) -> str:
        """Adds the report for the `student` in `row`. Returns "" on success, or else why it cannot be added.

        `keys` maps each part of the upload to the roster key under which the student's points or refusal are stored.
        """
        own = self._score_of(keys)
        folder = self._folder_name(own, keys)
        own_keys = {part: [key] for part, key in keys.items()}
        if not self._system:
            self.folders.append(folder)
            self._pack(_name_for_own_list(row, self.files), own, own_keys)
            return ""
        works = {part: work for part in self._scale.parts if (work := self._work_of(student, part, keys))}
        of_teams = {part: work for part, work in works.items() if self._is_of_a_team(part, work)}
        handed_in = self._file_to_answer(row, works, of_teams)
        file = _name_for_moodle(row, handed_in) if self._is_moodle else _name_for_canvas(handed_in)
        if why := _why_undeliverable(row, file, handed_in, self._store.path.parent / "submissions" / folder):
            return why
        self.folders.append(folder)
        if team := self._team_that_reads(row, handed_in, of_teams):
            self._add_for_team(file, self._title_of(team), of_teams, student, own)
        else:
            self._pack(file, own, own_keys)
        return ""

    def _file_to_answer(self, row: SheetRow, works: Mapping[str, Work], of_teams: Mapping[str, Work]) -> str:
        """Returns the name of the submitted file that the report is attached to, or "" if there is none.

        `works` has the student's work for each part, and `of_teams` has only the work that a team submitted.
        """
        is_in_group = self._is_moodle and moodle.is_for_teams(row)
        candidates = of_teams if is_in_group and of_teams else works  # a group's report needs the team's number
        return next((work.handed_in for work in candidates.values()), "")

    def _folder_name(self, score: SubmissionScore | None, keys: Mapping[str, str]) -> str:
        """Returns the name of the student's folder in submissions/. `score` is None if all the work was refused."""
        if score:
            return score.name
        return next(self._points.refused[key][part].name for part, key in keys.items())

    def _team_that_reads(self, row: SheetRow, handed_in: str, of_teams: Mapping[str, Work]) -> Work | None:
        """Returns the work of the team that will see the report on `handed_in`, or None if only one student will."""
        if self._is_moodle and not moodle.is_for_teams(row):
            return None
        return next((work for work in of_teams.values() if work.handed_in == handed_in), None)

    def _add_for_team(
        self, file: str, title: str, of_teams: Mapping[str, Work], student: Student, own: SubmissionScore | None
    ) -> None:
        """Adds the report of the team `title`. Notes the `student` if it shows other points than their `own` score."""
        members = {
            part: self._sharers[part, work.handed_in]
            for part, work in of_teams.items()
            if self._title_of(work) == title
        }
        shared = self._common_score(title, members)
        if own and shared and shared.total != sum(part.total for part in own.parts if part.part in members):
            self.untold.append(plain(self._titles[student.key]))
        self._pack(file, shared, members, title)

    def _work_of(self, student: Student, part: str, keys: Mapping[str, str]) -> Work | None:
        """Returns the student's work for `part`. For a member with only points by hand, that is the team's work."""
        team = self._teams[part].get(student.key)
        own = self._counted.get(keys.get(part, ""), {}).get(part)
        return own if own or team is None else self._counted.get(team.author, {}).get(part)

    def _is_of_a_team(self, part: str, work: Work) -> bool:
        is_copied = bool(work.handed_in) and len(self._sharers[part, work.handed_in]) > 1
        return self._is_team(work.name) or is_copied

    def _is_team(self, key: str) -> bool:
        return key in self._roster.students and self._roster.students[key].is_team

    def _title_of(self, work: Work) -> str:
        return self._titles[work.name] if self._is_team(work.name) else owner_of(work.handed_in).student

    def _score_of(self, keys: Mapping[str, str]) -> SubmissionScore | None:
        """Returns a student's score in the parts of the upload, or None if all the work for them was refused."""
        scored = {part: key for part, key in keys.items() if key in self._points.scores}
        if all(part in self._points.refused.get(key, ()) for part, key in keys.items()):
            return None
        score = self._upload.score(scored)
        [left, *others] = {self._points.scores[key].slip_days_left for key in scored.values()}
        return replace(score, slip_days_left=None if others else left, scales=(self._scale,))

    def _common_score(self, title: str, members: Mapping[str, Sequence[str]]) -> SubmissionScore | None:
        """Returns the score that a team's report shows, or None if all its work was refused.

        `members` maps each of the team's parts to the roster keys for which the team's work counts.
        """
        scores = self._points.scores
        parts = [
            _in_common(self._scores_in_part(part, keys), title)
            for part, keys in members.items()
            if not any(part in self._points.refused.get(key, ()) for key in keys)
        ]
        if not parts:
            return None
        [key, *others] = {key for keys in members.values() for key in keys}
        if self._is_team(key) and not others:  # the team is graded like one student, and has slip days of its own
            return SubmissionScore(tuple(parts), slip_days_left=scores[key].slip_days_left, scales=(self._scale,))
        return SubmissionScore(tuple(parts))

    def _scores_in_part(self, part: str, keys: Sequence[str]) -> list[PartScore]:
        scores = [self._points.scores[key] for key in keys if key in self._points.scores]
        return [scored for score in scores for scored in score.parts if scored.part == part]

    def _pack(
        self, file: str, score: SubmissionScore | None, keys: Mapping[str, Sequence[str]], title: str = ""
    ) -> None:
        """Adds the report on `score`, and on the refusals of the roster `keys` of each part, under the name `file`."""
        if file in self.files:
            return
        found = ((part, self._points.refused.get(key, {}).get(part)) for part in keys for key in keys[part])
        refused, course = {part: refusal for part, refusal in found if refusal}, self._upload.rules.name
        if score is None:
            first = next(iter(refused.values()))
            reason = "; ".join(dict.fromkeys(refusal.reason for refusal in refused.values()))
            whole = replace(first, reason=reason, parts=tuple(refused), original=title or first.original)
            self.files[file] = packed({REPORT: refusal_page(whole, course)}, file)
            return
        if refused or len(score.parts) < len(self._scale.parts):
            score = replace(score, refused=reasons_for(refused), scales=())
        self.files[file] = packed(report_files(score, self._store, course, tuple(refused)), file)


def _why_undeliverable(row: SheetRow, file: str, handed_in: str, folder: Path) -> str:
    """Returns why the course system cannot deliver the report in `folder`, or "" if it can.

    `file` is the report's name in the upload, which is "" if it cannot be made from the submitted file `handed_in`.
    """
    if moodle.is_in_default_group(row):
        return f"Moodle accepts no reports for {moodle.DEFAULT_GROUP}; hand out {folder} yourself"
    if file:
        return ""
    if handed_in.endswith(_NO_FILE):
        return f"Canvas takes reports only for uploaded files; attach {folder} yourself"
    how = f"download the submissions from the course system and grade them, or attach {folder} yourself"
    return f"the course system needs the submission's ID, which is not in the name of the graded file; {how}"


def _in_common(scores: Sequence[PartScore], title: str) -> PartScore:
    """Returns the score of the team `title` in a part, with only the exceptions that all members' `scores` have."""
    first, work = scores[0], scores[0].submission
    late = {(score.submission.days_late, score.allowed.extension, score.allowed.slip_days) for score in scores}
    by_hand = {(score.allowed.points, score.allowed.adjustment, score.allowed.reasons) for score in scores}
    notes = [*work.notes, _FOR_THE_TEAM]
    days, extension, slip_days = min(late)
    if len(late) > 1:  # the members' deductions may differ, so the report shows none
        if days:
            notes.append(_LATE.format(part=first.part))
        days, extension, slip_days = 0, 0, 0
    common_by_hand = by_hand.pop() if len(by_hand) == 1 else ()
    allowed = Allowance(extension, slip_days, *common_by_hand)
    return replace(first, submission=replace(work, original=title, days_late=days, notes=tuple(notes)), allowed=allowed)


def with_summary(comment: str, score: SubmissionScore, grade: Grade, *, has_report: bool = False) -> str:
    """Returns the feedback comment `comment` with a summary such as `[Points: 2A 18 of 20.]`.

    The summary replaces an earlier summary, or is appended if there is none. It contains no text from a submission, so
    it is safe in HTML and in a spreadsheet.
    """
    terms = [f"{part.part} {shown(part.points)} of {shown(part.of)}" for part in score.parts]
    if score.deduction:
        terms.append(f"late -{shown(score.deduction)}")
    if score.by_hand:
        sign = "+" if score.by_hand > 0 else ""
        terms.append(f"by the instructor {sign}{shown(score.by_hand)}")
    if len(terms) > 1:
        terms.append(f"total {shown(score.total)} of {shown(score.of)}")
    if grade.is_cut or grade.scale.out_of is not None:
        how = "cut" if grade.is_cut else "scaled"
        terms.append(f"{how} to {shown(grade.value)} of {shown(grade.scale.most(grade.of))}")
    summary = f"[Points: {', '.join(terms)}.{' See the attached report.' if has_report else ''}]"
    replaced, count = _SUMMARY.subn(summary, comment)
    return replaced if count else f"{comment} {summary}".strip()


def _name_for_own_list(row: SheetRow, taken: Iterable[str]) -> str:
    """Returns a file name that is not among `taken`, with the name and the first ID that `row` gives the student."""
    ids = [plain(value) for _, value in identity_in(row).ids]
    name = name_in(row)
    if ids and ids[0] != name.casefold():  # a list without names calls its students by an ID
        name += f" {ids[0]}"
    stem = _UNSAFE.sub("_", readable(name)).strip("_.-")
    stem = stem.encode()[:_LONGEST_STEM].decode(errors="ignore") or "student"
    # `a/b` and `A?b` would overwrite each other when they are unpacked on Windows or macOS.
    folded_names = {file.casefold() for file in taken}
    while f"{stem}_report.zip".casefold() in folded_names:
        stem += f"_line_{row.line}"
    return f"{stem}_report.zip"


def _name_for_moodle(row: SheetRow, handed_in: str) -> str:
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


def _name_for_canvas(handed_in: str) -> str:
    """Returns the report's file name for Canvas: that of the student's file in the download, with an archive's ending.

    Returns "" if the work did not come from such a download, or is no file: Canvas ignores a name without the number of
    a submitted file. Canvas passes a team's report on to all members.
    Source: `infer_comment_context_from_filename` in Canvas's model of an assignment.
    """
    owner = owners_in([handed_in]).get(handed_in)
    if owner is None or owner.system != "Canvas" or handed_in.endswith(_NO_FILE):
        return ""
    return handed_in if handed_in.lower().endswith(ARCHIVES) else f"{handed_in}.zip"
