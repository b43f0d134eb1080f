"""Reads lists as spreadsheets and course systems write them: CSV in any encoding and with any separator, and workbooks.

    late.csv --read_tables--> Table: columns, rows with their line numbers

What is above the line with the columns' names is ignored, and so are empty lines.
"""

from __future__ import annotations

import csv
import io
import re
import warnings
from collections import UserDict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from labrpc.errors import UsageError
from tester.base.stored_files import decoded
from tester.course.grade.commands import on_os_error
from tester.course.grade.submission_names import alike
from tester.instructor.grading.number_formats import formatted
from tester.instructor.grading.safe_text import plain, unescaped

__all__ = ["SheetRow", "Table", "read_tables"]

_MOST_BYTES = 64 << 20
_MOST_ABOVE = 20
"""The columns' names are looked for in this many lines."""
_SEPARATORS = (",", ";", "\t", "|")
_CODE_PAGES = (
    "cp1252", "cp1250", "mac_roman", "cp1251", "cp1253", "cp1254", "cp1257", "cp850", "gb18030", "big5", "cp932",
    "cp949",
)  # fmt: skip
"""What Excel writes where CSV is not UTF-8, by the country. Nothing in the file says which one it is."""
_NOT_CALCULATED = "#UNCALCULATED!"
_ERROR = re.compile(r"#(N/A|NAME\?|(DIV/0|NULL|NUM|REF|VALUE|SPILL|CALC|ERROR|UNCALCULATED)!)|Err:\d{3}")


class _Cells(UserDict[str, str]):
    """Raises `UsageError` when a cell with an error is read. Otherwise all whose team is #N/A would be one team."""

    where = ""

    def __getitem__(self, column: str) -> str:
        text = self.data[column]
        if _ERROR.fullmatch(text):
            what = "a formula without a result" if text == _NOT_CALCULATED else f"the error {text}"
            raise UsageError(
                f"{self.where}: {column} is {what}; open the list in a spreadsheet, correct it and save it"
            )
        return text


@dataclass(frozen=True)
class SheetRow:
    """A line of a table.

    Attributes:
        where: the file and the line, for messages.
        cells: column -> text without blanks around it, for columns that have a name.
        written: the cells as they are in the file, one for each column.
    """

    where: str
    cells: Mapping[str, str]
    written: tuple[str, ...] = ()

    def first(self, columns: Collection[str]) -> str:
        """The first text that is not empty in some columns; "" if there is none."""
        return next((self.cells[column] for column in columns if self.cells.get(column)), "")


@dataclass(frozen=True)
class Table:
    """A list.

    Attributes:
        columns: their names in small letters, with blanks between words: `Lateness (H:M:S)` is `lateness h m s`.
        written: their names as they are in the file.
        other_sheets: the names of a workbook's sheets that were not read.
    """

    columns: tuple[str, ...]
    rows: tuple[SheetRow, ...]
    written: tuple[str, ...] = ()
    other_sheets: tuple[str, ...] = ()

    def ignored(self, path: Path, is_known: Callable[[str], bool]) -> list[str]:
        """A warning that names the sheets that were not read, and the columns with content that are not known."""
        names = [
            f"column {plain(self.written[at])!r}" if column else f"column {at + 1}, which has no name"
            for at, column in enumerate(self.columns)
            if not is_known(column) and any(row.written[at].strip() for row in self.rows)
        ]
        names += [f"sheet {plain(name)!r}" for name in self.other_sheets]
        return [f"{path}: ignored: {', '.join(names)}"] if names else []

    def check_once(self, path: Path, columns: Collection[str]) -> None:
        """Checks that none of these columns occurs twice: `SheetRow.cells` has only the last of a name.

        Raises:
            UsageError: one does.
        """
        for column, written in zip(self.columns, self.written, strict=True):
            if column in columns and self.columns.count(column) > 1:
                raise UsageError(f"{path} has several columns called {plain(written)!r}: remove all but one")


def read_tables(path: Path, option: str, is_header: Callable[[Sequence[str]], bool], expected: str) -> Iterator[Table]:
    """The table in the file at `path`: once, or for each encoding that it may have.

    Args:
        option: the option that names the file, for messages.
        is_header: whether a line with these columns is the one with the columns' names.
        expected: what that line must have, for messages.

    Raises:
        UsageError: the file cannot be read, or has no such line.
    """
    with on_os_error(f"{option} {path} cannot be read"), path.open("rb") as file:
        data = file.read(_MOST_BYTES + 1)
    if len(data) > _MOST_BYTES:
        raise UsageError(f"{option} {path} has more than {_MOST_BYTES >> 20} MiB, so it is no list of students")
    if data.startswith((b"PK\3\4", b"\xd0\xcf\x11\xe0")):
        lines, others = _from_workbook(path, data)
        yield replace(_table(path, [lines], is_header, expected), other_sheets=others)
        return
    try:
        texts = [decoded(data)]
    except UnicodeDecodeError:
        texts = [data.decode(encoding, "replace") for encoding in _CODE_PAGES]
    for text in texts:
        yield _table(path, _from_csv(text), is_header, expected)


def _from_csv(text: str) -> Iterator[list[list[str]]]:
    """The lines of a CSV file, for each separator that it may have."""
    said = re.match(r"sep=(.)\r?\n", text, re.IGNORECASE)  # Excel's own line, which names the separator
    for separator in [said[1]] if said else _SEPARATORS:
        lines = csv.reader(io.StringIO(text[said.end() :] if said else text, newline=""), delimiter=separator)
        try:
            yield list(lines)
        except csv.Error:
            continue


def _from_workbook(path: Path, data: bytes) -> tuple[list[list[str]], tuple[str, ...]]:
    """The lines of the first visible sheet, and the names of other sheets that are not empty."""
    how = "save it as CSV UTF-8"
    if not data.startswith(b"PK"):
        raise UsageError(f"{path} is a workbook of an old Excel; {how}")
    try:
        import openpyxl
    except ImportError:
        raise UsageError(
            f"{path} is an Excel workbook; {how}, or install what reads it: pip install openpyxl"
        ) from None
    try:
        with warnings.catch_warnings(action="ignore"):  # about features that openpyxl could not save again
            book, formulas = (openpyxl.load_workbook(io.BytesIO(data), data_only=only) for only in (True, False))
        first, *others = sorted(book.worksheets, key=lambda sheet: sheet.sheet_state != "visible")
        return _lines(first, formulas[first.title]), tuple(it.title for it in others if _lines(it, formulas[it.title]))
    except Exception as error:  # whatever the library raises over a file that is no workbook
        raise UsageError(f"{path} cannot be read as an Excel workbook ({str(error)[:100]}); {how}") from None


def _lines(sheet: Any, formulas: Any) -> list[list[str]]:
    """What a sheet shows. A merged cell belongs to each of its rows."""
    rows: dict[int, dict[int, str]] = {}
    for (row, column), cell in sheet._cells.items():  # `iter_rows` would make every cell up to the last coloured one
        if cell.value is not None:
            text = cell.value if cell.data_type == "e" else formatted(cell.value, cell.number_format)
            rows.setdefault(row, {})[column] = text
        elif cell.data_type != "str" and formulas.cell(row, column).data_type == "f":  # "str": the result is ""
            rows.setdefault(row, {})[column] = _NOT_CALCULATED
    for merged in sheet.merged_cells.ranges:
        for row in rows.keys() & range(merged.min_row, merged.max_row + 1):
            rows[row][merged.min_col] = rows.get(merged.min_row, {}).get(merged.min_col, "")
    columns = range(1, max(map(max, rows.values()), default=0) + 1)
    return [[rows.get(row + 1, {}).get(column, "") for column in columns] for row in range(max(rows, default=0))]


def _table(
    path: Path, readings: Iterator[list[list[str]]] | list[list[list[str]]], is_header: Callable[[Sequence[str]], bool],
    expected: str,
) -> Table:  # fmt: skip
    for lines in readings:
        for number, line in enumerate(lines[:_MOST_ABOVE]):
            columns = tuple(" ".join(re.sub(r"[\W_]+", " ", alike(cell)).split()) for cell in line)
            if is_header(columns):
                return Table(columns, tuple(_rows(path, columns, lines, number + 1)), tuple(line))
    raise UsageError(f"{path}: its first line must name the columns: {expected}")


def _rows(path: Path, columns: Sequence[str], lines: Sequence[Sequence[str]], start: int) -> Iterator[SheetRow]:
    for number, line in enumerate(lines[start:], start + 1):
        cells = [cell.strip() for cell in line]
        if not any(cells):
            continue
        where = f"{path}, line {number}"
        if any(cells[len(columns) :]):
            hint = "a comma in a number or a name needs quotes around both"
            raise UsageError(f"{where}: there are {len(line)} cells, but {len(columns)} columns; {hint}")
        written = (*line[: len(columns)], *[""] * (len(columns) - len(line)))
        named = _Cells({column: unescaped(cell) for column, cell in zip(columns, cells, strict=False) if column})
        named.where = where
        yield SheetRow(where, named, written)
