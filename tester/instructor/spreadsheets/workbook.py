"""Reads the first visible sheet of an Excel workbook as text.

- Hidden rows are read too, and a value in merged rows applies to each of them.
- A cell counts with its stored value, even if its format rounds that value or hides a part of it.
- A percentage such as `10%` is not accepted as a number of days or points.
- A formula is read as its saved result. A command stops if a column that it needs has `#N/A` or no saved result.

The time taken depends only on the number of non-empty cells in that sheet. Other sheets are read only far enough to
tell whether they are empty.
"""

from __future__ import annotations

import io
import warnings
import zipfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from labrpc.errors import UsageError
from tester.instructor.spreadsheets.list_limits import MOST_UNPACKED_MIB, check_size
from tester.instructor.spreadsheets.number_formats import formatted

NOT_CALCULATED = "#UNCALCULATED!"
"""The text that stands in for a formula whose result was not saved in the workbook."""

_MOST_BARE_HEADINGS = 1000
"""After this many columns, those with nothing but a heading are left out.

Excel writes a heading into all 16,384 columns if somebody formats whole rows as a table.
"""


@dataclass(frozen=True)
class Sheet:
    """The content of a sheet, without its empty rows and columns. Rows and columns are numbered from 1.

    Attributes:
        lines: maps each row number to the row's cells, one for each of `columns`.
        columns: the numbers of the columns that have content.
        others: the names of the workbook's other sheets, except empty ones.
    """

    lines: dict[int, list[str]]
    columns: tuple[int, ...]
    others: tuple[str, ...]


_OPEN_DOCUMENT = b"mimetypeapplication/vnd.oasis.opendocument"
"""The name and the content of the first file in such an archive, which is never compressed."""


def is_workbook(data: bytes) -> bool:
    """Whether `data` begins like the file of a spreadsheet program, even in a format that we cannot read."""
    return data.startswith((b"PK\3\4", b"\xd0\xcf\x11\xe0"))


def sheets_in_order(book: Any) -> list[Any]:
    """Returns the sheets of an openpyxl workbook. The first is the one that is read."""
    return sorted(book.worksheets, key=lambda sheet: sheet.sheet_state != "visible")


def read_workbook(path: Path, data: bytes) -> Sheet:
    """Parses `data`, the content of the file at `path`. A merged cell's text is repeated in each row that it spans.

    Raises:
        UsageError: the file is not a readable workbook, or openpyxl is not installed.
    """
    how = "save it as CSV UTF-8 or as .xlsx"
    if not data.startswith(b"PK"):
        raise UsageError(f"{path} is in an old Excel format; {how}")
    if _OPEN_DOCUMENT in data[:100]:
        raise UsageError(f"{path} is in the OpenDocument format, which raftlab cannot read; {how}")
    try:
        import openpyxl
    except ImportError:
        raise UsageError(
            f"{path} is an Excel workbook, and cannot be read without openpyxl; save the workbook as CSV UTF-8, or "
            "run: pip install openpyxl"
        ) from None
    rows: dict[int, dict[int, str]] = {}
    merged: list[Any] = []
    try:
        with warnings.catch_warnings(action="ignore"):  # about features that openpyxl could not save again
            _check_unpacked_size(path, data)
            book = openpyxl.load_workbook(io.BytesIO(data), read_only=True, keep_links=False)
            first, *rest = sheets_in_order(book)
            for row, column, text in _cells(first, merged):
                rows.setdefault(row, {})[column] = text
                check_size(path, len(rows), 1)
            others = tuple(sheet.title for sheet in rest if next(_cells(sheet, []), None))
    except UsageError:
        raise
    except Exception as error:  # openpyxl raises many kinds of error for a file that is not a workbook
        if _is_strict(data):
            raise UsageError(
                f'{path} is in the format "Strict Open XML", which raftlab cannot read; in Excel, save it with the '
                'file type "Excel Workbook" or "CSV UTF-8"'
            ) from None
        raise UsageError(f"{path} cannot be read as an Excel workbook ({str(error)[:100]}); {how}") from None
    for area in merged:
        _repeat_in_rows(area, rows)
    columns = _columns_with_content(rows)
    check_size(path, len(rows), len(columns))
    lines = {row: [rows[row].get(column, "") for column in columns] for row in sorted(rows)}
    return Sheet(lines, columns, others)


def _check_unpacked_size(path: Path, data: bytes) -> None:
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        size = sum(member.file_size for member in archive.infolist())
    if size > MOST_UNPACKED_MIB << 20:
        raise UsageError(
            f"{path} unpacks to more than {MOST_UNPACKED_MIB} MiB, which is the limit; save the sheet with the list "
            "as CSV UTF-8"
        )


def _is_strict(data: bytes) -> bool:
    """Whether `data` is in Excel's format "Strict Open XML", which has the same suffix, but other XML namespaces."""
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive, archive.open("xl/workbook.xml") as workbook:
            return b"http://purl.oclc.org/ooxml/spreadsheetml/main" in workbook.read(4096)
    except Exception:  # the file is damaged, which the caller reports
        return False


def _repeat_in_rows(area: Any, rows: dict[int, dict[int, str]]) -> None:
    """Copies the text of a merged `area` into each of the `rows` that it spans. Empty rows stay empty."""
    text = rows.get(area.min_row, {}).get(area.min_col, "")
    if not text:
        return
    spanned = range(area.min_row, area.max_row + 1)
    for row in min(spanned, rows, key=len):  # either may be huge, so only the shorter one is searched
        if row in spanned and row in rows:
            rows[row][area.min_col] = text


def _columns_with_content(rows: dict[int, dict[int, str]]) -> tuple[int, ...]:
    """Returns the numbers of the columns to read. The longest row counts as the headings; see `_MOST_BARE_HEADINGS`."""
    if not rows:
        return ()
    headings, *shorter = sorted(rows.values(), key=len, reverse=True)
    first_headings = set(sorted(headings)[:_MOST_BARE_HEADINGS])
    return tuple(sorted(first_headings.union(*shorter)))


def _cells(sheet: Any, merged: list[Any]) -> Iterator[tuple[int, int, str]]:
    """Yields (row, column, text) for each cell with content. At the end, adds the sheet's merged areas to `merged`.

    This calls openpyxl's parser directly, because the public interface has three drawbacks. It creates every cell up to
    the last coloured one. It gives either formulas or their results, not both. And it knows merged areas only after
    loading all sheets.
    """
    from openpyxl.cell.read_only import ReadOnlyCell
    from openpyxl.worksheet._reader import FORMULA_TAG, WorkSheetParser
    from openpyxl.worksheet.cell_range import CellRange

    arrays: list[Any] = []  # the areas of array formulas without a result; only their first cells have the formula

    class Parser(WorkSheetParser):  # type: ignore[misc]
        def parse_cell(self, element: Any) -> Any:
            cell = super().parse_cell(element)
            formula = element.find(FORMULA_TAG)
            # A formula of the type "str" without a value has the result "".
            lacks_result = formula is not None and cell["value"] is None and cell["data_type"] != "str"
            if lacks_result and formula.get("t") == "array" and ":" in formula.get("ref", ""):
                arrays.append(CellRange(formula.get("ref")))
            if lacks_result or any(_is_in(area, cell["row"], cell["column"]) for area in arrays):
                cell.update(value=NOT_CALCULATED, data_type="e")
            return cell

    book = sheet.parent
    with sheet._get_source() as source:
        parser = Parser(source, sheet._shared_strings, True, book.epoch, book._date_formats, book._timedelta_formats)
        for _, row in parser.parse():
            for cell in (ReadOnlyCell(sheet, **fields) for fields in row if fields["value"] is not None):
                text = cell.value if cell.data_type == "e" else formatted(cell.value, cell.number_format)
                yield cell.row, cell.column, text
    merged += parser.merged_cells.mergeCell if parser.merged_cells else ()


def _is_in(area: Any, row: int, column: int) -> bool:
    return bool(area.min_row <= row <= area.max_row and area.min_col <= column <= area.max_col)
