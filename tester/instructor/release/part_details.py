"""Reduces the page "Details of the tests" to the parts that a lab has.

The page names a part in only two ways: in the heading of that part's section, and after a test in its table.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping

from tester.instructor.release.page_links import anchor_of, target_of
from tester.instructor.release.students_tree import LINK

DETAILS = "docs/test-details.md"

_SECTION = re.compile(r"^## Part (?P<part>\w+)\n.*?(?=^## |\Z)", re.MULTILINE | re.DOTALL)
_ROW = re.compile(r"^(?P<rule>\| `[\w-]+` \| )(?P<tests>`test_.*) \|\n", re.MULTILINE)
_TEST = re.compile(r"`\w+` \((?P<part>\w+)\)")


def pages_with_details_of(parts: Collection[str], files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns the pages among `files` that change: the details themselves, and those that link to a removed section."""
    whole_text = files[DETAILS].decode()
    text = _SECTION.sub(lambda section: section[0] if section["part"] in parts else "", whole_text)
    text = _ROW.sub(lambda row: _row_with(parts, row), text).rstrip() + "\n"
    removed_anchors = _anchors_in(whole_text) - _anchors_in(text)
    pages = {path: content for path, content in files.items() if path.startswith("docs/") and path.endswith(".md")}
    pages[DETAILS] = text.encode()
    pages = {path: _without_links(path, content, removed_anchors) for path, content in pages.items()}
    return {path: content for path, content in pages.items() if content != files[path]}


def _row_with(parts: Collection[str], row: re.Match[str]) -> str:
    tests = [test[0] for test in _TEST.finditer(row["tests"]) if test["part"] in parts]
    return f"{row['rule']}{', '.join(tests)} |\n" if tests else ""


def _anchors_in(text: str) -> set[str]:
    return {anchor_of(heading) for heading in re.findall(r"^#+ (.*)", text, re.MULTILINE)}


def _without_links(path: str, content: bytes, anchors: Collection[str]) -> bytes:
    """Replaces each link to one of these `anchors` of the details by its plain words."""

    def rewritten(link: re.Match[str]) -> str:
        is_dead = target_of(path, link["target"]) == DETAILS and link["target"].partition("#")[2] in anchors
        return link["text"] if is_dead else link[0]

    return LINK.sub(rewritten, content.decode(errors="replace")).encode()
