"""The list of students that `tester gradebook` fills: which column takes the points, and what is uploaded again."""

from __future__ import annotations

import functools
import re
from collections.abc import Sequence
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.settings.rounding import shown
from tester.instructor.gradebook.filled_rows import FilledRows
from tester.instructor.platforms import canvas, moodle
from tester.instructor.roster.downloads.students_in_list import WHO
from tester.instructor.spreadsheets.number_formats import number_in
from tester.instructor.spreadsheets.own_list import OwnList
from tester.instructor.spreadsheets.spreadsheet import SheetRow, Table, parse_table


@dataclass(frozen=True)
class Export:
    """Moodle's grading worksheet, Canvas's gradebook or an instructor's own list, matched with the graded work.

    Attributes:
        data: the content of the file at `path`.
        at: the index of the column for the points.
        rows: those rows of `table` that are students.
        keys_of_rows: where each of these rows has its points; see `Upload.match`.
    """

    path: Path
    data: bytes
    table: Table
    at: int
    rows: Sequence[SheetRow]
    keys_of_rows: Sequence[dict[str, str]]

    @property
    def is_moodle(self) -> bool:
        return moodle.is_worksheet(self.table.columns)

    @property
    def system(self) -> str:
        """The name of the course system that the list is from, or "" for an instructor's own list."""
        if self.is_moodle:
            return moodle.NAME
        return canvas.NAME if canvas.is_export(self.table) else ""

    @property
    def _points_possible(self) -> list[SheetRow]:
        """Canvas's row "Points Possible", if the table has one."""
        return [row for row in self.table.rows if row.written[0].strip().lower() == canvas.POINTS_POSSIBLE]

    def listed_work(self) -> set[tuple[str, str]]:
        """Returns (roster key, part) for all the graded work that belongs to some row."""
        return {(key, part) for keys in self.keys_of_rows for part, key in keys.items()}

    def check_maximum(self, of: Decimal) -> None:
        """Raises `UsageError` unless the course system expects a number of points out of `of`."""
        if self.is_moodle and moodle.has_scale(self.table):
            raise UsageError(
                "Moodle grades this assignment on a scale, so it would ignore uploaded points; set the assignment's "
                "grade type to 'Point'"
            )
        for text in self._stated_maximums():
            most = number_in(text)
            if most != of and re.fullmatch(r"[1-9]\d{0,2},\d{3}", text.strip()):
                most = number_in(text.replace(",", ""))  # 1,200 can mean 1.2 or 1200, so it agrees with either
            if most is not None and most != of:
                raise UsageError(
                    f"the column {self.table.written[self.at]!r} is out of {shown(most)} points, but raftlab's points "
                    f"are out of {shown(of)}: change the maximum in the course system, or scale the points with --of "
                    f"{shown(most)}"
                )

    def _stated_maximums(self) -> list[str]:
        """Returns the cells that may state the maximum. Canvas has a row for it, whereas Moodle has a column."""
        if rows := self._points_possible:
            return [row.written[self.at] for row in rows]
        return [row.cells.get(moodle.MAXIMUM, "") for row in self.table.rows[:1]]

    def check_takes_comments(self) -> None:
        if not (self.is_moodle and moodle.COMMENT in self.table.columns):
            raise UsageError(
                f"--comments needs Moodle's grading worksheet with the column Feedback comments, but {self.path} is "
                "not such a worksheet; leave out --comments, or enable feedback comments in the assignment's settings"
            )

    def as_own_list(self, filled: FilledRows) -> OwnList:
        """Returns the file with the points that `filled` has for it, so that it can be written in its own format."""
        points = {row.line: filled.lines[row.where][self.at] for row in self.rows if row.where in filled.lines}
        return OwnList(self.path, self.data, self.table, functools.partial(table_in, self.path), self.at, points)

    def all_lines(self, filled: FilledRows) -> list[tuple[str, ...]]:
        """Returns the header and every row, whether or not the row has received points."""
        return [self.table.written, *(filled.lines.get(row.where, row.written) for row in self.table.rows)]

    def lines_to_upload(self, filled: FilledRows, *, with_comments: bool) -> list[tuple[str, ...]]:
        """Returns the header and the rows that have received points, with only the columns that the upload needs."""
        if self.is_moodle:
            needed = moodle.columns_to_upload(self.table, WHO, with_comments=with_comments)
            columns: Sequence[int] = sorted({self.at, *needed})
        else:
            columns = canvas.columns_to_upload(self.table, self.at)
        lines = [self.table.written, *(row.written for row in self._points_possible), *filled.lines.values()]
        return [tuple(line[index] for index in columns) for line in lines]

    def steps(self, filled: FilledRows, *, has_reports: bool, has_comments: bool) -> list[str]:
        """Returns the instructions for uploading the files. An instructor's own list has none."""
        has_grades = bool(filled.lines)
        has_deductions = any(score.deduction for score in filled.scores.values())
        if self.is_moodle:
            return moodle.steps(
                self.table,
                has_grades=has_grades,
                has_reports=has_reports,
                has_deductions=has_deductions,
                has_comments=has_comments,
            )
        if canvas.is_export(self.table):
            return canvas.steps(
                self.table, self.at, has_grades=has_grades, has_reports=has_reports, has_deductions=has_deductions
            )
        return []


def table_in(path: Path, data: bytes) -> Table:
    """Returns the table in `data`, which is the content of the list at `path`."""
    expected = "one for the student and one for the points, such as name,2A"
    return parse_table(path, data, lambda columns: not WHO.isdisjoint(columns), expected)


def column_for_points(table: Table, column: str, parts: Sequence[str], path: Path) -> int:
    """Returns the index of the column for the points of `parts`. `column` is its name, or "" if the user gave none.

    Raises:
        UsageError: no column fits, or several do.
    """
    names = [name.strip() for name in table.written]
    all_names = ", ".join(filter(None, names))
    if column:
        if names.count(column) != 1:
            raise UsageError(f"{path} has no column {column!r}; its columns are {all_names}")
        return names.index(column)
    if moodle.is_worksheet(table.columns):
        return table.columns.index(moodle.GRADE)
    found = [place for place, name in enumerate(names) if any(part.lower() in name.lower() for part in parts)]
    if len(found) != 1:
        assignments = ", ".join(filter(canvas.assignment_id, names))
        raise UsageError(
            f"cannot tell which column of {path} is for the points of {', '.join(parts)}; add --column with one "
            f"of: {assignments or all_names}"
        )
    return found[0]
