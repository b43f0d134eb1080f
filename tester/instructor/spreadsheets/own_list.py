"""Enters points into an instructor's own CSV file or workbook, and checks that nothing else has changed.

The file is edited, and never written again from its parsed cells, so it also keeps whatever we do not understand.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

from labrpc.errors import UsageError
from tester.instructor.spreadsheets.edit_csv import edited_csv
from tester.instructor.spreadsheets.number_formats import number_in
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow, Table
from tester.instructor.spreadsheets.workbook import NOT_CALCULATED, is_workbook


class CannotFill(UsageError):
    """The points cannot be written into a file without a loss. The message says why."""


@dataclass(frozen=True)
class OwnList:
    """An instructor's own list, and the points to enter into it.

    Attributes:
        data: the content of the file at `path`.
        table: the table in `data`.
        parse: reads other content in the same way as `table` was read.
        at: the index of the column for the points.
        points: maps a `SheetRow.line` to that row's points, such as "26.67".
    """

    path: Path
    data: bytes
    table: Table
    parse: Callable[[bytes], Table]
    at: int
    points: Mapping[int, str]

    @property
    def is_workbook(self) -> bool:
        return is_workbook(self.data)

    @property
    def suffix(self) -> str:
        """The suffix that a copy of the file needs. A pipe has no name that could tell."""
        return self.path.suffix.lower() or (".xlsx" if self.is_workbook else ".csv")

    def filled(self) -> bytes:
        """Returns the file's content with the points. Raises `CannotFill` if anything else would change."""
        # A cell that is right stays as it was typed, for example as 30,00.
        changes = {row.line: self.points[row.line] for row in self.table.rows if not self._has_points(row)}
        if not changes:
            return self.data
        try:
            data = self._edited(changes)
            is_intact = self._differs_only_in_points(self.parse(data))
        except Exception as error:  # a damaged workbook raises many kinds of error, and we can still write CSV
            raise CannotFill(plain(str(error), 200)) from error
        if not is_intact:
            raise CannotFill("the filled list would not show the points, or would also differ in other cells")
        return data

    def _edited(self, changes: Mapping[int, str]) -> bytes:
        if not self.is_workbook:
            return edited_csv(self.data, self.table, self.at, changes)
        from tester.instructor.spreadsheets.edit_workbook import edited_workbook  # only workbooks need openpyxl

        return edited_workbook(self.data, self.table.numbers[self.at], changes)

    def _has_points(self, row: SheetRow) -> bool:
        """Whether `row` shows its points, or gets none."""
        return row.line not in self.points or number_in(row.written[self.at]) == number_in(self.points[row.line])

    def _differs_only_in_points(self, new: Table) -> bool:
        old_cells, new_cells = _cells(self.table), _cells(new)
        column = self.table.numbers[self.at] if self.is_workbook else self.at
        places = (old_cells.keys() | new_cells.keys()) - {(line, column) for line in self.points}
        return (
            new.written[self.at] in (self.table.written[self.at], NOT_CALCULATED)
            and all(map(self._has_points, new.rows))
            and all(new_cells.get(place, "") in (old_cells.get(place, ""), NOT_CALCULATED) for place in places)
        )


def _cells(table: Table) -> dict[tuple[int, int], str]:
    """Maps (line, column) to each cell's text."""
    columns = table.numbers or range(len(table.columns))
    return {(row.line, column): text for row in table.rows for column, text in zip(columns, row.written, strict=True)}
