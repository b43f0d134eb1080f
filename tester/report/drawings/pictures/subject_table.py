"""Draws the state of a failure's subject as a small table."""

from __future__ import annotations

from rich.cells import cell_len, set_cell_size
from rich.text import Text

from labrpc.virtual.untrusted_child import harmless
from tester.report.drawings.diagram_layout import FAILED
from tester.report.drawings.pictures.picture import INDENT, WIDTH, WRONG, Picture
from tester.report.subjects.subject import Table


def table_picture(table: Table) -> Picture:
    """A column without any value is left out."""
    columns = [column for column in zip(table.columns, *table.rows, strict=True) if any(column[1:])]
    heading, *rows = (INDENT + "  ".join(cells) for cells in zip(*map(_padded, columns), strict=True))
    lines = [Text(row.rstrip()) for row in rows]
    if table.marked_row is not None:
        lines[table.marked_row] = Text(f"{rows[table.marked_row]}  {FAILED}", WRONG)
    return Picture(harmless(table.title, WIDTH), "", [Text(heading.rstrip(), "dim"), *lines])


def _padded(column: tuple[str, ...]) -> list[str]:
    cells = [harmless(cell, WIDTH) for cell in column]
    width = max(map(cell_len, cells))
    return [set_cell_size(cell, width) for cell in cells]
