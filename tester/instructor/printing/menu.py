"""Arranges the students' pages in a menu. The website of `tester handouts` and both Sphinx sites show this menu."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from tester.course.update.handout_headers import handout_of

__all__ = ["GUIDE", "Entry", "students_menu"]

GUIDE = "guides/student"
"""The page that students read first. It stands above the menu."""


class Entry(NamedTuple):
    """An entry of the menu, which is either a `page` or a group with a `title`, and the pages folded `below` it.

    A page is named by its path below docs/, without the suffix.
    """

    page: str = ""
    title: str = ""
    below: Sequence[str] = ()


_ENTRIES = (
    Entry(page="handouts/0", below=["0"]),
    Entry(page="handouts/threads", below=["handouts/asyncio", "handouts/simulator"]),
    Entry(title="Raft", below=["2[A-Z]"]),
    Entry(title="The key/value store", below=["[34][A-Z]"]),
    Entry(title="MapReduce, shards and transactions", below=["[156][A-Z]"]),
    Entry(title="Further parts", below=["[0-9][A-Z]"]),  # only a course's own parts are left, such as 7A
    Entry(page="guides/debugging", below=["guides/hunting", "handouts/storms", "guides/play", "guides/scenarios"]),
    Entry(page="grading", below=["rules", "test-details"]),
    Entry(title="Reference", below=["interfaces", "command-line", "glossary", "*"]),
)
"""Here, `below` holds patterns, and the first pattern that matches a page decides its place.

A handout is matched by the name of its part, so a course's page handouts/2b-ours follows handout 2B.
"""


def students_menu(pages: Collection[str]) -> list[Entry]:
    """Returns a menu that has each of a lab's `pages` once, except for `GUIDE`. It has no empty group."""
    entries = [entry for entry in _ENTRIES if entry.title or entry.page in pages]
    unplaced = {*pages} - {GUIDE, *(entry.page for entry in entries)}
    menu = []
    for entry in entries:
        below: list[str] = []
        for pattern in entry.below:
            below += sorted(page for page in unplaced if fnmatchcase(handout_of(f"docs/{page}.md") or page, pattern))
            unplaced.difference_update(below)
        if entry.page or below:
            menu.append(entry._replace(below=below))
    return menu
