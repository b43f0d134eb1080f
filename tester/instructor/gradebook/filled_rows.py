"""Decides for each row of an exported gradebook what the upload contains, and explains what it leaves out."""

from __future__ import annotations

import hashlib
from collections import defaultdict
from collections.abc import Mapping, Sequence
from decimal import Decimal

from tester.course.grading.grades_database import Store
from tester.course.grading.scores import Grade, Scale, SubmissionScore
from tester.course.settings.rounding import shown
from tester.instructor.gradebook.canvas_groups import possible_groups
from tester.instructor.gradebook.feedback import Reports, with_summary
from tester.instructor.gradebook.upload import Upload
from tester.instructor.gradebook.written_grades import Cell, Held, WrittenGrades
from tester.instructor.platforms import canvas, moodle
from tester.instructor.roster.downloads.students_in_list import name_in, numbers_in
from tester.instructor.roster.roster import Student
from tester.instructor.spreadsheets.number_formats import number_in
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow, Table

_WHY_HELD = {
    Held.PRESENT: "these students are left out, because the gradebook already has their grades: {}",
    Held.EDITED: (
        "these students' grades are not written, because somebody changed the grades in the gradebook after the last "
        "run of `tester gradebook`: {}"
    ),
    Held.REOPENED: (
        "these students are left out, because Moodle has reopened their submissions, and uploading the same grade "
        "again would use up the new attempt: {}"
    ),
    Held.NEWER_WORK: (
        "these students are left out, because Moodle has newer work than the work that was graded: {}; download the "
        "submissions again, and grade them"
    ),
}
_ENTER = "if the student should get these points, enter them yourself"
_ALL_ROWS = "to write these grades anyway, add --all-rows"
_WITHHELD_IN_DOUBT = (
    "cannot tell whether you uploaded the file that `tester gradebook` wrote earlier, so these students' grades are "
    "not written: {}; if you did not upload that file, add --all-rows"
)
_WRITTEN_IN_DOUBT = (
    "cannot tell which of the earlier files from `tester gradebook` you uploaded, so these students' grades are "
    "written again: {}; look at their earlier attempts in Moodle before you upload"
)
_REPEATED = (
    "these students' grades are written again, because the exported list does not show the grades from the earlier "
    "upload file: {}. If you have uploaded those grades, export the list again and repeat this command"
)
_USES_ATTEMPT = (
    "these students' grades will be recorded for an attempt that is empty or was not graded, and Moodle may count "
    "that attempt as used: {}. If Moodle already has one of these grades, delete that student's line before you "
    "upload the file"
)
_UNTOLD = (
    "the team's report does not show the deductions or adjustments of these students, because the other members read "
    "that report too: {}. Individual reports are in {}"
)


class FilledRows:
    """Fills the column `at` of the exported `table` with the grades of `upload`.

    The keyword arguments are those of `gradebook.fill`. The reports are added to `reports`, unless that is None.
    `is_written_file` says that `table` is not an export, but a file that an earlier command wrote for an upload.

    Attributes:
        is_own_list: whether the table comes from neither Moodle nor Canvas.
        lines: the cells of each row that gets a grade, by its `SheetRow.where`.
        scores: the scores in those rows, by the name of the student or the team.
        left_out, notes, missing, earlier: as in `gradebook.Filled`.
    """

    def __init__(
        self,
        store: Store,
        upload: Upload,
        table: Table,
        at: int,
        scale: Scale,
        reports: Reports | None,
        *,
        missing_as_zero: bool,
        with_comments: bool,
        all_rows: bool,
        is_written_file: bool,
    ) -> None:
        self._store, self._upload, self._table, self._at = store, upload, table, at
        self._scale, self._reports = scale, reports
        self._of = sum(map(upload.rules.points_of, scale.parts), Decimal(0))
        self._missing_as_zero, self._with_comments, self._all_rows = missing_as_zero, with_comments, all_rows
        self._is_moodle, self._is_canvas = moodle.is_worksheet(table.columns), canvas.is_export(table)
        self.is_own_list = not (self._is_moodle or self._is_canvas)
        self._is_written_file = is_written_file and not self.is_own_list
        self._names: dict[Held | str, list[str]] = defaultdict(list)
        """The students to name in each message that is about several of them."""
        self.lines: dict[str, tuple[str, ...]] = {}
        self.scores: dict[str, SubmissionScore] = {}
        self.left_out: list[str] = []
        self.notes: list[str] = []
        self.missing: list[str] = []
        self.earlier: list[str] = []

    def fill(self, rows: Sequence[SheetRow], keys_of_rows: Sequence[dict[str, str]]) -> None:
        """Sets the attributes, and stores which grades are written. `keys_of_rows` is the result of `Upload.match`."""
        students = self._upload.students
        titles = self._upload.matcher.records.roster.titles()
        cells = self._exported_cells(rows)
        self._written = WrittenGrades(self._store, self._assignment, cells, is_canvas=self._is_canvas)
        for row, cell, keys, student in zip(rows, cells, keys_of_rows, students, strict=True):
            name = plain(titles[student.key]) if student and student.key in titles else name_in(row)
            if keys and student:
                self._add_graded(row, cell, name, student, keys)
            elif not (student and student.is_trial):
                self._add_ungraded(row, cell, name)
        with self._store.transaction():
            self._written.save(self._store)
        self._add_messages_about_several()

    @property
    def _assignment(self) -> str:
        """The name under which the written grades are stored. It consists of the parts and the column's title."""
        return f"{','.join(self._scale.parts)} {self._table.written[self._at].strip()}"

    @property
    def _must_ask(self) -> bool:
        """Whether to point out grades that may clash with an earlier upload."""
        return not (self._all_rows or self.is_own_list)  # nobody has to upload an instructor's own list

    def _exported_cells(self, rows: Sequence[SheetRow]) -> list[Cell]:
        """Returns each row's cell for the grade, as the course system exported it."""
        cells = [self._cell(row, student) for row, student in zip(rows, self._upload.students, strict=True)]
        if not self._is_written_file:
            return cells
        # The table has the grades that we wrote into it, which the course system may never have received.
        earlier = WrittenGrades(self._store, self._assignment, (), is_canvas=self._is_canvas)
        return [earlier.as_exported(cell) for cell in cells]

    def _add_messages_about_several(self) -> None:
        """Adds the messages that each name several students, now that all the names are known."""
        names = {kind: "; ".join(own) for kind, own in self._names.items()}

        def messages(*texts: str) -> list[str]:
            return [text.format(names[text]) for text in texts if text in names]

        self.earlier = [text.format(names[held]) for held, text in _WHY_HELD.items() if held in names]
        is_any_withheld = any(held in names for held in Held if held is not Held.PRESENT)
        if is_any_withheld and _WITHHELD_IN_DOUBT not in names:  # that message mentions --all-rows itself
            self.earlier.append(_ALL_ROWS)
        self.earlier += messages(_REPEATED, _USES_ATTEMPT)
        self.left_out += messages(_WITHHELD_IN_DOUBT, _WRITTEN_IN_DOUBT)
        if self._reports and self._reports.untold:
            self.notes.append(_UNTOLD.format("; ".join(self._reports.untold), self._store.path.parent / "submissions"))

    def _cell(self, row: SheetRow, student: Student | None) -> Cell:
        # The system's own number stays the same when --names or 'Reveal student identities' changes a roster key.
        numbers = numbers_in(row)
        who = numbers.get(moodle.NAME) or numbers.get(canvas.NAME) or (student.key if student else name_in(row))
        is_reopened = moodle.state_of(row) is moodle.State.REOPENED
        return Cell(who, number_in(row.written[self._at]), moodle.attempt_of(row), is_reopened)

    def _add_ungraded(self, row: SheetRow, cell: Cell, name: str) -> None:
        why = _why_not_missing(row) if self._is_moodle else ""
        if why and not self._written.is_reopened_by_zero(cell):
            # Uploading only a part of the class is no error, unless every cell was to be filled.
            (self.left_out if self._missing_as_zero else self.notes).append(f"{name}: {why}")
            return
        self.missing.append(name)
        if self._missing_as_zero and not _why_kept(row, self._at) and not cell.number:
            if held := self._offer(cell, name, Decimal(0), ""):
                self._hold(held, cell, name, Decimal(0))
            else:
                self.lines[row.where] = _with_cell(row.written, self._at, self._as_text(Decimal(0)))

    def _add_graded(self, row: SheetRow, cell: Cell, name: str, student: Student, keys: dict[str, str]) -> None:
        """Writes the grade and adds the report of a student who has work, unless something forbids that."""
        upload = self._upload
        if any(upload.obstacle(key, part) for part, key in keys.items()):
            if any(part in upload.points.refused.get(key, ()) for part, key in keys.items()):
                self._add_report(row, name, student, keys)  # the report tells the student why the work was refused
            return
        score = upload.score(keys)
        grade = Grade(self._scale, score.total, self._of)
        new = grade.value
        if why := _why_kept(row, self._at):
            self.left_out.append(f"{name}: {why}, so {shown(new)} points are not written; {_ENTER}")
            return
        held = self._offer(cell, name, new, _version_of(score))
        has_report = held is not Held.NEWER_WORK and self._add_report(row, name, student, keys)
        line = row.written
        if self._with_comments:
            comment = self._table.columns.index(moodle.COMMENT)
            line = _with_cell(line, comment, with_summary(line[comment], score, grade, has_report=has_report))
        if held and (held is not Held.PRESENT or line == row.written):  # a new comment needs its row
            self._hold(held, cell, name, new)
            return
        self.lines[row.where] = _with_cell(line, self._at, self._as_text(new))
        self.scores[score.name] = score
        self._note_surprises(row, name, score, grade)
        self.notes += (
            f"the submission {group} counts for {name_in(row)} alone, whose Canvas ID is in the file's name; if the "
            "file is a team's work, name the members with --teams FILE before you upload; otherwise the other members "
            "get this student's grade and report"
            for group in possible_groups(upload, row, student, keys)
        )

    def _as_text(self, grade: Decimal) -> str:
        return moodle.ZERO if self._is_moodle and not grade else shown(grade)

    def _note_surprises(self, row: SheetRow, name: str, score: SubmissionScore, grade: Grade) -> None:
        """Adds a note if the written `grade` is lower than the points, or if it replaces another grade."""
        new = shown(grade.value)
        if grade.is_cut:
            points = f"{shown(score.total)} of {shown(grade.of)} points"
            self.notes.append(
                f"{name}: {points}, but Moodle accepts at most {new}, so that maximum is written as the grade"
            )
        old = row.written[self._at]
        if number_in(old) not in (None, grade.value):
            self.notes.append(f"{name}: {new} replaces {old.strip()}")

    def _offer(self, cell: Cell, name: str, grade: Decimal, work: str) -> Held | None:
        """Returns why `grade` is left out, or None if it is written, in which case any risks are noted."""
        # The doubts and risks are about the earlier uploads, so they are found before `offer` records this one.
        is_in_doubt = self._written.is_in_doubt(cell, grade, work)
        risks = self._risks(cell, grade, work, is_in_doubt=is_in_doubt)
        held = self._written.offer(cell, grade, work, overwrites=self._all_rows)
        if held is Held.PRESENT and not self._is_moodle:  # only in Moodle can a repeated grade open a new attempt
            held = None
        if held is None or self._all_rows:
            for text in risks:
                self._names[text].append(name)
            return None
        if not is_in_doubt:
            return held
        if self._must_ask:
            self._names[_WITHHELD_IN_DOUBT].append(name)
        # The points are as they were, so a doubt is no conflict.
        return Held.EDITED if held is Held.CONFLICT else held

    def _risks(self, cell: Cell, grade: Decimal, work: str, *, is_in_doubt: bool) -> list[str]:
        """Returns the messages that must name the student if `grade` is written."""
        risks = {
            _REPEATED: self._must_ask and self._written.is_repeat(cell, grade),
            _USES_ATTEMPT: self._written.is_on_ungraded_attempt(cell, work),
            _WRITTEN_IN_DOUBT: self._must_ask and is_in_doubt,
        }
        return [text for text, applies in risks.items() if applies]

    def _hold(self, held: Held, cell: Cell, name: str, grade: Decimal) -> None:
        if held is Held.CONFLICT:
            assert cell.number is not None
            self._names[held].append(name)
            points = cell.number * self._of / self._scale.out_of if self._scale.out_of else cell.number
            self.left_out.append(
                f"{name}: the grade was changed to {cell.number} in the gradebook, so the computed grade "
                f"{shown(grade)} is not written; enter {shown(grade)} yourself, or keep {cell.number} by giving the "
                f"student a total of {shown(points)} points in exceptions.csv"
            )
        elif held is Held.EDITED:
            self._names[held].append(f"{name} ({cell.number} instead of {shown(grade)})")
        else:
            self._names[held].append(name if held is Held.PRESENT else f"{name} ({shown(grade)})")

    def _add_report(self, row: SheetRow, name: str, student: Student, keys: Mapping[str, str]) -> bool:
        """Adds the student's report if reports are wanted. Returns whether the student gets one."""
        why = self._reports.add(row, student, keys) if self._reports else ""
        if why:
            self.left_out.append(f"{name}: no report, since {why}")
        return self._reports is not None and not why


def _version_of(score: SubmissionScore) -> str:
    """Returns a text that changes when other files, or the same files with another time, count in `score`."""
    works = [(part.submission.digest, part.submission.arrival.at) for part in score.parts]
    return hashlib.sha256(repr(works).encode()).hexdigest()[:16]


def _with_cell(line: tuple[str, ...], at: int, text: str) -> tuple[str, ...]:
    return (*line[:at], text, *line[at + 1 :])


def _why_not_missing(row: SheetRow) -> str:
    """Returns why a row of Moodle's worksheet that has no graded work must not get 0, or "" if it may."""
    state = moodle.state_of(row)
    if state in (None, moodle.State.NONE):
        return ""
    if moodle.is_in_default_group(row):
        return (
            "no points, since this student is in no group, and is not a known author of a submission of Moodle's "
            f"{moodle.DEFAULT_GROUP}; name the authors with `tester grade --teams`"
        )
    if state is moodle.State.REOPENED:
        return "an earlier attempt was not graded; get its files from the student's page in Moodle, and grade them"
    return (
        "Moodle has work that was not graded; download the submissions again and grade them, or give points in "
        "exceptions.csv"
    )


def _why_kept(row: SheetRow, at: int) -> str:
    """Returns the reason why the cell at index `at` must not be overwritten, or "" if it may be overwritten.

    A cell is kept if Moodle has locked it, or if it holds text, such as Canvas's EX for an excused student.
    """
    text = row.written[at].strip()
    if moodle.is_locked(row):
        return "Moodle says that the grade cannot be changed"
    return f"the gradebook's cell says {plain(text)!r}" if text not in ("", "-") and number_in(text) is None else ""
