"""Replaces cells in one column of an Excel workbook, and copies everything else without interpreting it.

The workbook is not saved with openpyxl, which would lose shapes, parts of charts, extensions and the saved results of
all formulas. Only the XML of the changed cells is replaced.

A formula that depends on a changed cell loses its saved result, because LibreOffice would keep showing the outdated
one. The other formulas keep theirs, so that a column of names that are looked up can still be read.
"""

from __future__ import annotations

import io
import re
import warnings
import zipfile
from collections.abc import Mapping
from typing import Any

import openpyxl

from tester.instructor.spreadsheets.dependent_formulas import area_of, dependent_formulas
from tester.instructor.spreadsheets.sheet_xml import Place, SheetXml
from tester.instructor.spreadsheets.workbook import sheets_in_order

_MOST_BYTES = 256 << 20
_MOST_SHEET_BYTES = 32 << 20
"""Parsed sheets take about 30 times as much memory as their XML."""
_WORKBOOK = "xl/workbook.xml"
_CALCULATION = re.compile(rb"<(?:\w+:)?calcPr\b(?![^>]*fullCalcOnLoad)")
_ABSOLUTE_REFERENCE = re.compile(r"[^!]+!(\$[A-Z]+|\$\d+|:)+")


def edited_workbook(data: bytes, column: int, numbers: Mapping[int, str]) -> bytes:
    """Returns the workbook `data` with new numbers in the sheet that `read_workbook` reads.

    Args:
        column: the column's number, from 1.
        numbers: maps a row's number to a number such as "26.67".

    Raises:
        ValueError: the numbers cannot be entered without a loss. The message says why.
    """
    with warnings.catch_warnings(action="ignore"):  # about features that openpyxl could not save again
        book = openpyxl.load_workbook(io.BytesIO(data), read_only=True, keep_links=False)
    paths = {sheet.title: sheet._worksheet_path for sheet in sheets_in_order(book)}
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        _check_archive(archive, paths)
        sheets = {title: SheetXml(archive.read(path)) for title, path in paths.items()}
        first = next(iter(sheets))
        cells = _cells_to_set(sheets[first], column, numbers)
        for place, number in cells.items():
            sheets[first].set_number(place, number)
        dependent = [*dependent_formulas(sheets, _names(book), [area_of(first, str(place)) for place in cells])]
        for title, place in dependent:
            sheets[title].forget_result(place)
        files = {paths[title]: sheet.edited() for title, sheet in sheets.items()}
        if dependent and _WORKBOOK in archive.namelist():  # Excel may be set to calculate only on request
            files[_WORKBOOK] = _CALCULATION.sub(rb'\g<0> fullCalcOnLoad="1"', archive.read(_WORKBOOK))
        return _with_files(archive, files)


def _check_archive(archive: zipfile.ZipFile, sheet_paths: Mapping[str, str]) -> None:
    sizes = {info.filename: info.file_size for info in archive.infolist()}
    if sum(sizes.values()) > _MOST_BYTES or sum(sizes[path] for path in sheet_paths.values()) > _MOST_SHEET_BYTES:
        raise ValueError("the workbook is too large to edit")
    if any(name.startswith("_xmlsignatures/") for name in sizes):
        raise ValueError("a change would invalidate the workbook's digital signature")


def _cells_to_set(sheet: SheetXml, column: int, numbers: Mapping[int, str]) -> dict[Place, str]:
    """Returns the number for each cell. Merged cells, such as those of a team, get one number in their first cell."""
    cells = {Place(row, column): number for row, number in numbers.items()}
    for name in sheet.merged:
        area = area_of("", name)
        inside = [cells.pop(place) for place in [*cells] if area.has(place)]
        if not inside:
            continue
        if len(inside) != len(area.rows) or len(set(inside)) > 1 or area.columns[0] != column:
            raise ValueError(f"the merged cells {name} would need different values")
        cells[Place(area.rows[0], column)] = inside[0]
    for place, formula in sheet.formulas.items():
        is_array = formula.attributes.get("t") in ("array", "dataTable")
        name = formula.attributes["ref"] if is_array else str(place)
        if place in cells or (is_array and any(map(area_of("", name).has, cells))):
            raise ValueError(f"the points would replace the formula in {name}")
    return cells


def _names(book: Any) -> dict[str, str]:
    """Returns those defined names, in lower case, that stand for the same cells wherever they are used."""
    redefined = {name.lower() for sheet in book.worksheets for name in getattr(sheet, "defined_names", ())}
    return {
        name.lower(): defined.value
        for name, defined in book.defined_names.items()
        if name.lower() not in redefined and _ABSOLUTE_REFERENCE.fullmatch(defined.value or "")
    }


def _with_files(archive: zipfile.ZipFile, files: Mapping[str, bytes]) -> bytes:
    """Returns a copy of `archive` in which `files` have new content."""
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as copy:
        for info in archive.infolist():
            content = files[info.filename] if info.filename in files else archive.read(info)
            copy.writestr(zipfile.ZipInfo(info.filename, info.date_time), content, info.compress_type)
    return out.getvalue()
