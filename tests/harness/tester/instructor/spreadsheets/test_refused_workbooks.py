"""A workbook that cannot be used is refused with its true reason."""

from __future__ import annotations

import zipfile
from pathlib import Path

import openpyxl
import pytest

from labrpc.errors import UsageError
from tester.instructor.spreadsheets.archives import zipped
from tester.instructor.spreadsheets.spreadsheet import read_table


def refusal_of(path: Path) -> str:
    with pytest.raises(UsageError) as refusal:
        read_table(path, "--submitted", lambda columns: "name" in columns, "name")
    return str(refusal.value)


@pytest.mark.parametrize("cover", [None, "Autumn 2030"])
def test_a_list_on_a_later_sheet_is_named(tmp_path, cover):
    book = openpyxl.Workbook()
    book.active.append([cover])
    book.create_sheet("Late work").append(["name"])
    book.save(tmp_path / "late.xlsx")
    assert "'Late work', move that sheet" in refusal_of(tmp_path / "late.xlsx")


def test_the_strict_format_is_named(tmp_path):
    path = tmp_path / "late.xlsx"
    openpyxl.Workbook().save(path)
    with zipfile.ZipFile(path) as archive:
        files = {name: archive.read(name) for name in archive.namelist()}
    for name, content in files.items():
        files[name] = content.replace(
            b"schemas.openxmlformats.org/officeDocument/2006", b"purl.oclc.org/ooxml/officeDocument"
        )
        files[name] = files[name].replace(
            b"schemas.openxmlformats.org/spreadsheetml/2006", b"purl.oclc.org/ooxml/spreadsheetml"
        )
    path.write_bytes(zipped(files))
    assert "Strict Open XML" in refusal_of(path)
