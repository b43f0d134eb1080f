"""Finds the cells in the XML of a workbook's sheet, and edits single cells without touching the bytes around them.

<row r="2"><c r="A2" t="s"><v>4</v></c><c r="D2" s="1"><f>B2+C2</f><v>12</v></c></row>
                     s: the style, t: the value's type, f: the formula, v: the value or the formula's saved result
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import NamedTuple
from xml.parsers import expat

from openpyxl.utils import coordinate_to_tuple, get_column_letter

_TAG = re.compile(rb"""<(?:[^>"']|"[^"]*"|'[^']*')*+>""")
_TYPE = re.compile(rb"""\st\s*=\s*(?:"\w*"|'\w*')""")


class Place(NamedTuple):
    """A cell's position. Rows and columns are numbered from 1."""

    row: int
    column: int

    def __str__(self) -> str:
        return f"{get_column_letter(self.column)}{self.row}"


@dataclass(slots=True)
class Element:
    """An XML element, which occupies the bytes from `start` to `end`. Its name is `prefix` followed by `name`."""

    prefix: str
    name: str
    attributes: dict[str, str]
    start: int
    end: int = 0
    text: str = ""
    children: list[Element] = field(default_factory=list)

    def all(self, name: str) -> list[Element]:
        return [child for child in self.children if child.name == name]

    def first(self, name: str) -> Element | None:
        return next(iter(self.all(name)), None)


class _Edit(NamedTuple):
    start: int
    end: int
    replacement: bytes


class SheetXml:
    """A sheet's XML. Edits are collected, and only `edited` applies them.

    Attributes:
        formulas: the element `f` of each cell that has a formula.
        merged: the merged areas, such as "A1:C1".
    """

    def __init__(self, data: bytes) -> None:
        self._data, root = data, _parse(data)
        self._edits: list[_Edit] = []
        self._rows: dict[int, Element] = {}
        self._cells: dict[int, dict[int, Element]] = {}
        self._columns = [column for group in root.all("cols") for column in group.all("col")]
        self.merged = [area.attributes["ref"] for group in root.all("mergeCells") for area in group.all("mergeCell")]
        self.formulas: dict[Place, Element] = {}
        number = 0
        for row in (row for group in root.all("sheetData") for row in group.all("row")):
            number = int(float(row.attributes.get("r", number + 1)))  # a row or a cell may leave out its position
            self._add_row(number, row)

    def _add_row(self, number: int, row: Element) -> None:
        self._rows[number], self._cells[number] = row, {}
        column = 0
        for cell in row.all("c"):
            column = coordinate_to_tuple(cell.attributes["r"])[1] if "r" in cell.attributes else column + 1
            self._cells[number][column] = cell
            if formula := cell.first("f"):
                self.formulas[Place(number, column)] = formula

    def set_number(self, place: Place, number: str) -> None:
        """Puts `number` into a cell, which keeps its style. The cell's row must have a cell before or after it."""
        cells = self._cells[place.row]
        if cell := cells.get(place.column):
            start, end, style = cell.start, cell.end, cell.attributes.get("s")
        else:  # an empty cell need not be stored
            before = [cell.end for column, cell in cells.items() if column < place.column]
            start = end = max(before) if before else cells[min(cells)].start
            style = self._default_style(place)
        prefix = self._rows[place.row].prefix
        attributes = f'r="{place}" s="{int(style)}"' if style else f'r="{place}"'
        new = f"<{prefix}c {attributes}><{prefix}v>{number}</{prefix}v></{prefix}c>"
        self._edits.append(_Edit(start, end, new.encode()))

    def _default_style(self, place: Place) -> str | None:
        """Returns the style of a cell that is not stored, which is that of its row or else that of its column."""
        row = self._rows[place.row].attributes
        if row.get("customFormat") in ("1", "true"):
            return row.get("s")
        for columns in self._columns:
            if int(columns.attributes["min"]) <= place.column <= int(columns.attributes["max"]):
                return columns.attributes.get("style")
        return None

    def forget_result(self, place: Place) -> None:
        """Removes the saved result of the formula at `place`, if it has one."""
        cell = self._cells[place.row][place.column]
        result = cell.first("v")
        is_text = cell.attributes.get("t") == "str"  # then a missing value means the result ""
        if not is_text and not (result and result.text):
            return
        if result_type := _TYPE.search(self._data, cell.start, cell.children[0].start):
            self._edits.append(_Edit(result_type.start(), result_type.end(), b""))
        if result:
            self._edits.append(_Edit(result.start, result.end, b""))

    def edited(self) -> bytes:
        pieces: list[bytes] = []
        copied = 0
        for edit in sorted(self._edits):
            pieces += [self._data[copied : edit.start], edit.replacement]
            copied = edit.end
        return b"".join([*pieces, self._data[copied:]])


def _parse(data: bytes) -> Element:
    """Returns the root element. This uses expat directly, because ElementTree does not say where an element is."""
    parser = expat.ParserCreate()
    document = Element("", "", {}, 0)
    open_elements = [document]

    def end_of_tag(start: int) -> int:
        tag = _TAG.match(data, start)
        if tag is None:
            raise ValueError("a sheet is not encoded in UTF-8")
        return tag.end()

    def on_start(name: str, attributes: dict[str, str]) -> None:
        prefix, colon, name = name.rpartition(":")
        start = parser.CurrentByteIndex
        element = Element(prefix + colon, name, attributes, start, end_of_tag(start))
        open_elements[-1].children.append(element)
        open_elements.append(element)

    def on_end(name: str) -> None:
        element = open_elements.pop()
        if not data.endswith(b"/>", 0, element.end):  # <c/> has no end tag
            element.end = end_of_tag(parser.CurrentByteIndex)

    def on_text(text: str) -> None:
        open_elements[-1].text += text

    parser.StartElementHandler = on_start
    parser.EndElementHandler = on_end
    parser.CharacterDataHandler = on_text
    parser.Parse(data, True)
    return document.children[0]
