"""The map at the top of the page on the architecture covers the product, and its sizes are roughly right."""

import re
from collections import Counter

import pytest

from tester.parts import LAB_PACKAGES
from tests.harness.docs.documents import DOCS, ROOT


@pytest.mark.slow
def test_each_row_of_the_map_has_about_the_size_that_it_states():
    page = (DOCS / "about" / "architecture.md").read_text(encoding="utf-8")
    rows = re.findall(r"^\| (.+?) \| (`.+`) \| ([\d,]+) \|", page, re.MULTILINE)
    row_by_folder = {ROOT / folder: row for row, folders, _ in rows for folder in re.findall(r"`(.+?)`", folders)}
    lines_by_row = Counter()
    for package in ("labrpc", "raftlab", "tester", *LAB_PACKAGES):
        for file in (ROOT / package).rglob("*.py"):
            row = next(row_by_folder[folder] for folder in file.parents if folder in row_by_folder)
            lines_by_row[row] += file.read_bytes().count(b"\n")

    assert [folder for folder in row_by_folder if not folder.is_dir()] == []
    assert {row: int(lines.replace(",", "")) for row, _, lines in rows} == pytest.approx(lines_by_row, rel=0.25)
