"""Replaces cells in one column of a CSV file, and leaves every other byte of the file as it is."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from tester.base.stored_files import MARK, encoding_of
from tester.instructor.spreadsheets.spreadsheet import SEPARATOR_LINE, Table


def edited_csv(data: bytes, table: Table, at: int, numbers: Mapping[int, str]) -> bytes:
    """Returns the file `data`, from which `table` was read, with new numbers in the column with the index `at`.

    `numbers` maps a `SheetRow.line` to a number such as "26.67". It is written with the file's own decimal mark.
    """
    encoding = encoding_of(data)
    text = data.decode(encoding)
    mark = MARK if text.startswith(MARK) else ""
    text = text.removeprefix(mark)
    declared = SEPARATOR_LINE.match(text)
    pieces = [declared[0] if declared else ""]
    decimal_mark = _decimal_mark(table)
    for line, (cells, line_end) in enumerate(_lines(text.removeprefix(pieces[0]), table.separator), 1):
        if line in numbers:
            cells += [""] * (at + 1 - len(cells))  # a line may end before its empty cells
            number = numbers[line].replace(".", decimal_mark)
            needs_quotes = cells[at].startswith('"') or table.separator in number
            cells[at] = f'"{number}"' if needs_quotes else number
        pieces += [table.separator.join(cells), line_end]
    return (mark + "".join(pieces)).encode(encoding)


def _lines(text: str, separator: str) -> Iterator[tuple[list[str], str]]:
    """Splits `text` as `csv.reader` does, but keeps the quotes. Yields each line's cells and its line end."""
    separator = re.escape(separator)
    cell = re.compile(rf'((?:"(?:[^"]|"")*+"?)?[^{separator}\r\n]*)(?:({separator})|(\r\n|\r|\n|\Z))')
    cells: list[str] = []
    for found in cell.finditer(text):
        cells.append(found[1])
        if not found[2]:
            yield cells, found[3]
            cells = []


def _decimal_mark(table: Table) -> str:
    """Returns the mark that most of the table's numbers have. A German Excel would take 12.5 for the 12th of May."""
    # 1,200 proves nothing, because its comma may separate thousands.
    numbers = (re.fullmatch(r"-?\d+([.,])(?!\d{3}$)\d+", text.strip()) for row in table.rows for text in row.written)
    marks = [number[1] for number in numbers if number]
    if not marks:  # spreadsheet programs separate with semicolons where the comma is the decimal mark
        return "," if table.separator == ";" else "."
    return max(".,", key=marks.count)
