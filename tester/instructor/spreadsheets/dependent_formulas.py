"""Finds the formulas of a workbook whose results may change when some cells change.

No formula is evaluated. A formula counts as dependent unless its references prove that it is not.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from openpyxl.formula.tokenizer import Token, Tokenizer, TokenizerError
from openpyxl.formula.translate import Translator, TranslatorError
from openpyxl.utils import range_boundaries

from tester.instructor.spreadsheets.sheet_xml import Place, SheetXml

_LAST_ROW, _LAST_COLUMN = 1 << 20, 1 << 14
_REFERENCE = re.compile(
    r"(?:(?P<sheet>.+)!)?(?P<cells>[A-Z]{1,3}\d+(:[A-Z]{1,3}\d+)?|[A-Z]{1,3}:[A-Z]{1,3}|\d+:\d+)", re.IGNORECASE
)
_COMPUTES_REFERENCE = re.compile(r"(INDIRECT|OFFSET)\(|.*:", re.IGNORECASE)
"""Matches a function whose arguments do not show which cells are read. The colon is that of `A1:INDEX(`."""


class Area(NamedTuple):
    sheet: str
    rows: range
    columns: range

    def has(self, place: Place) -> bool:
        return place.row in self.rows and place.column in self.columns


class _Formula(NamedTuple):
    place: Place
    fills: Area
    """The formula's own cell, or all cells of an array formula."""
    reads: list[Area] | None
    """None if the formula may read any cell."""


def area_of(sheet: str, cells: str) -> Area:
    """Parses a reference such as `B2`, `B2:C9` or `B:B`."""
    left, top, right, bottom = range_boundaries(cells)
    return Area(sheet, range(top or 1, (bottom or _LAST_ROW) + 1), range(left or 1, (right or _LAST_COLUMN) + 1))


def dependent_formulas(
    sheets: Mapping[str, SheetXml], names: Mapping[str, str], changed: Iterable[Area]
) -> Iterator[tuple[str, Place]]:
    """Yields the sheet and the place of each formula that depends on `changed`, directly or through other formulas.

    Args:
        sheets: all sheets, by their titles.
        names: maps the workbook's defined names, in lower case, to what they stand for, such as `Roster!$A$2:$B$90`.
    """
    changed_rows: dict[str, dict[int, list[range]]] = defaultdict(lambda: defaultdict(list))

    def add(area: Area) -> None:
        for column in area.columns:
            changed_rows[area.sheet][column].append(area.rows)

    def is_changed(area: Area) -> bool:
        columns = (column for number, column in changed_rows[area.sheet].items() if number in area.columns)
        # The search begins at the end, because most formulas read a cell that was just added.
        spans = (rows for column in columns for rows in reversed(column))
        return any(rows.start < area.rows.stop and area.rows.start < rows.stop for rows in spans)

    for area in changed:
        add(area)
    remaining = [formula for title in sheets for formula in _formulas(title, sheets, names)]
    while True:
        independent = []
        for formula in remaining:
            if formula.reads is None or any(map(is_changed, formula.reads)):
                add(formula.fills)
                yield formula.fills.sheet, formula.place
            else:
                independent.append(formula)
        if len(independent) == len(remaining):
            return
        remaining = independent


def _formulas(title: str, sheets: Mapping[str, SheetXml], names: Mapping[str, str]) -> Iterator[_Formula]:
    shared: dict[str, Translator] = {}  # only the first cell of a formula that was filled down has its text
    for place, element in sheets[title].formulas.items():
        is_shared = element.attributes.get("t") == "shared"
        fills = area_of(title, str(place) if is_shared else element.attributes.get("ref", str(place)))
        try:
            text = f"={element.text}"
            if is_shared and element.text:
                shared[element.attributes["si"]] = Translator(text, str(place))
            elif not element.text:
                text = shared[element.attributes["si"]].translate_formula(str(place))
            reads = _reads(text, title, sheets, names)
        except LookupError, ValueError, TokenizerError, TranslatorError:  # syntax that openpyxl does not know
            reads = None
        yield _Formula(place, fills, reads)


def _reads(formula: str, title: str, sheets: Mapping[str, SheetXml], names: Mapping[str, str]) -> list[Area] | None:
    """Returns the areas that a formula on the sheet `title` reads, or None if they are unknown."""
    areas = []
    for token in Tokenizer(formula).items:
        if token.type == Token.FUNC and _COMPUTES_REFERENCE.match(token.value):
            return None
        if token.subtype != Token.RANGE:
            continue
        reference = _REFERENCE.fullmatch(names.get(token.value.lower(), token.value).replace("$", ""))
        if reference is None:  # such as a table's column, Grades[2A]
            return None
        sheet = (reference["sheet"] or title).strip("'").replace("''", "'")
        if sheet not in sheets:  # such as several sheets, First:Last!B2
            return None
        areas.append(area_of(sheet, reference["cells"]))
    return areas
