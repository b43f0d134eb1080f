"""The limits on the size of a list. They are far above any class, so that only a wrong file is refused."""

from __future__ import annotations

from pathlib import Path

from labrpc.errors import UsageError

MOST_MIB = 64
MOST_UNPACKED_MIB = 256
"""The limit for a workbook, which is a zip archive, after unpacking."""
_MOST_ROWS = 100_000
_MOST_COLUMNS = 16_384  # as in Excel
_MOST_CELLS = 10_000_000


def check_size(path: Path, rows: int, columns: int) -> None:
    """Raises `UsageError` if a list may not have so many rows and columns. Empty rows do not count."""
    for count, most, what in (
        (rows, _MOST_ROWS, "rows"),
        (columns, _MOST_COLUMNS, "columns"),
        (rows * columns, _MOST_CELLS, "cells"),
    ):
        if count > most:
            raise UsageError(f"{path} has more than {most:,} {what}, which is the limit; remove those that are unused")
