"""Reads tables from Excel workbooks, and from CSV files with any separator.

    late.csv --read_table--> Table: columns, rows with their line numbers

Lines above the header are not rows of the table, and empty lines are ignored.
"""

from __future__ import annotations

import contextlib
import csv
import functools
import io
import itertools
import re
from collections import UserDict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.stored_files import bytes_of, text_of
from tester.course.commands import on_os_error
from tester.course.submission.submission_names import alike
from tester.instructor.spreadsheets.list_limits import MOST_MIB, check_size
from tester.instructor.spreadsheets.safe_text import plain, unescaped
from tester.instructor.spreadsheets.workbook import NOT_CALCULATED, is_workbook, read_workbook

SEPARATOR_LINE = re.compile(r"sep=(.)\r?\n", re.IGNORECASE)
"""Excel's own first line, which names the separator. It does not count as a line of the table."""

_Lines = Iterator[tuple[int, list[str]]]
"""Yields (line number, cells) for each line. The numbers start at 1."""

_HEADER_LINES = 20
"""The header must be within this many lines of the top."""
_SEPARATORS = (",", ";", "\t", "|")
_ERROR = re.compile(r"#(N/A|NAME\?|(DIV/0|NULL|NUM|REF|VALUE|SPILL|CALC|ERROR|UNCALCULATED)!)|Err:\d{3}")


class _Cells(UserDict[str, str]):
    """A row's cells by column name.

    Reading a cell that holds a spreadsheet error raises `UsageError`, so that #N/A is never taken for a team's name.
    """

    where = ""

    def __getitem__(self, column: str) -> str:
        text = self.data[column]
        if text == NOT_CALCULATED:
            raise UsageError(
                f"{self.where}: the column `{column}` contains a formula without a result; open the file in a "
                "spreadsheet program, and save it"
            )
        if _ERROR.fullmatch(text):
            raise UsageError(
                f"{self.where}: the column `{column}` contains the error {text}; correct that cell in a spreadsheet "
                "program, and save the file"
            )
        return text


@dataclass(frozen=True)
class SheetRow:
    """A row of a table.

    Attributes:
        where: the file and the line number, for messages: `late.csv, line 3`.
        cells: maps each name in `Table.columns` to the cell's text, stripped of white space.
        written: the cells exactly as they are in the file, in the order of the columns.
        line: the row's number in the file or the sheet, from 1.
    """

    where: str
    cells: Mapping[str, str]
    written: tuple[str, ...] = ()
    line: int = 0

    def first(self, columns: Collection[str]) -> str:
        """Returns the first non-empty cell among `columns`, or "" if all are empty."""
        return next((self.cells[column] for column in columns if self.cells.get(column)), "")


@dataclass(frozen=True)
class Table:
    """The header and rows of a CSV file or a sheet.

    Attributes:
        columns: the column names as lower-case words: `Lateness (H:M:S)` becomes `lateness h m s`.
        written: the column names as they are in the file.
        other_sheets: the names of a workbook's sheets that were not read.
        numbers: for a workbook, the position in the sheet of each of `columns`, from 1. The positions may have gaps,
            because empty columns are left out. Empty for a CSV file.
        above: the cells of the lines above the header.
        separator: the character between the cells of a CSV file. Empty for a workbook.
    """

    columns: tuple[str, ...]
    rows: tuple[SheetRow, ...]
    written: tuple[str, ...] = ()
    other_sheets: tuple[str, ...] = ()
    numbers: tuple[int, ...] = ()
    above: tuple[tuple[str, ...], ...] = ()
    separator: str = ""

    def ignored(self, path: Path, is_known: Callable[[str], bool]) -> list[str]:
        """Returns a list with one warning that names the ignored sheets and columns, or [] if nothing was ignored.

        A column counts as ignored if it has content and `is_known` returns False for its name.
        """
        names = [
            f"column {plain(self.written[at])!r}" if column else f"column {number}, which has no name"
            for at, (column, number) in enumerate(zip(self.columns, self.numbers or itertools.count(1), strict=False))
            if not is_known(column) and any(row.written[at].strip() for row in self.rows)
        ]
        names += [f"sheet {plain(name)!r}" for name in self.other_sheets]
        return [f"{path}: raftlab ignores {', '.join(names)}"] if names else []

    def check_once(self, path: Path, columns: Collection[str]) -> None:
        """Raises `UsageError` if one of `columns` occurs twice, since `SheetRow.cells` would keep only the last."""
        for column, written in zip(self.columns, self.written, strict=True):
            if column in columns and self.columns.count(column) > 1:
                raise UsageError(f"{path} has several columns called {plain(written)!r}: remove all but one")


def read_table(path: Path, option: str, is_header: Callable[[Sequence[str]], bool], expected: str) -> Table:
    """Reads the table in the file at `path`.

    Args:
        option: the command-line option that gave `path`, such as `--teams`, for messages.
        is_header: takes a row's cells, normalised like `Table.columns`, and returns whether the row is the header.
        expected: describes the required columns, such as "name,team", for the error about a missing header.

    Raises:
        UsageError: the file cannot be read, or has no header.
    """
    return parse_table(path, list_bytes(path, option), is_header, expected)


def parse_table(path: Path, data: bytes, is_header: Callable[[Sequence[str]], bool], expected: str) -> Table:
    """Does what `read_table` does, given the file's content."""
    if not data:
        raise UsageError(f"{path} is empty; save the list again, with a first line that names the columns: {expected}")
    if is_workbook(data):
        sheet = read_workbook(path, data)
        if sheet.others:
            others = " or ".join(repr(plain(name)) for name in sheet.others)
            expected += (
                f"; only the first visible sheet is read, so if the list is on {others}, move that sheet to the front"
            )
        table = _table(path, [("", iter(sheet.lines.items()))], is_header, expected)
        return replace(table, other_sheets=sheet.others, numbers=sheet.columns)
    return _table(path, _from_csv(text_of(path, data, save_as="CSV UTF-8")), is_header, expected)


def list_bytes(path: Path, option: str) -> bytes:
    """Returns the file's content. Raises `UsageError` if it cannot be read or is too large."""
    with on_os_error(f"{option} {path} cannot be read"):
        return _read_pipe(path, path.stat().st_ino) if path.is_fifo() else bytes_of(path, most_mib=MOST_MIB)


@functools.cache
def _read_pipe(path: Path, inode: int) -> bytes:
    """Remembers the content, because a pipe can be read only once, but a list is tried in several formats."""
    return bytes_of(path, most_mib=MOST_MIB)


def _from_csv(text: str) -> Iterator[tuple[str, _Lines]]:
    """Yields each possible separator, such as a comma or a semicolon, with a lazy parse of `text`."""
    declared = SEPARATOR_LINE.match(text)
    body = text[declared.end() :] if declared else text
    for separator in [declared[1]] if declared else _SEPARATORS:
        # Without `strict`, a quote that is never closed would silently take in all later lines.
        yield separator, enumerate(csv.reader(io.StringIO(body, newline=""), delimiter=separator, strict=True), 1)


def _table(
    path: Path, parses: Iterable[tuple[str, _Lines]], is_header: Callable[[Sequence[str]], bool], expected: str
) -> Table:
    for separator, lines in parses:
        above: list[tuple[str, ...]] = []
        with contextlib.suppress(csv.Error):
            for number, line in itertools.islice(lines, _HEADER_LINES):
                check_size(path, 1, len(line))
                columns = tuple(" ".join(re.sub(r"[\W_]+", " ", alike(cell)).split()) for cell in line)
                if is_header(columns):
                    rows = tuple(_rows(path, columns, _filled_lines(path, lines, number)))
                    return Table(columns, rows, tuple(line), above=tuple(above), separator=separator)
                if any(map(str.strip, line)):
                    above.append(tuple(line))
    raise UsageError(
        f"{path}: the expected column headings are missing; the first line must name the columns: {expected}"
    )


def _filled_lines(path: Path, lines: _Lines, header_number: int) -> _Lines:
    """Yields the `lines` below the header that are not empty. Raises `UsageError` at one that is not CSV."""
    number = header_number
    try:
        for number, line in lines:
            if "".join(line).strip():
                yield number, line
    except csv.Error as error:
        raise UsageError(
            f"{path}, line {number + 1}: the line is not CSV ({error}); a cell that begins with a quote must end "
            "with one"
        ) from None


def _rows(path: Path, columns: Sequence[str], lines: _Lines) -> Iterator[SheetRow]:
    for count, (number, line) in enumerate(lines, 1):
        check_size(path, count, max(len(columns), len(line)))
        cells = [cell.strip() for cell in line]
        where = f"{path}, line {number}"
        if any(cells[len(columns) :]):
            hint = "put quotes around any number or name that contains a comma"
            raise UsageError(
                f"{where}: the line has {len(line)} cells, but there are only {len(columns)} columns; {hint}"
            )
        written = (*line[: len(columns)], *[""] * (len(columns) - len(line)))
        named = _Cells({column: unescaped(cell) for column, cell in zip(columns, cells, strict=False) if column})
        named.where = where
        yield SheetRow(where, named, written, number)
