"""Arranges the students' pages in a menu. The website of `tester handouts` and the manual show this menu."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from tester.instructor.release.handout_headers import handout_of

GUIDE = "guides/student"
"""The page that students read first. It stands above the menu."""

THE_PARTS = "The parts"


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
    Entry(title=THE_PARTS, below=["[0-9][A-Z]"]),
    Entry(page="guides/debugging", below=["guides/hunting", "handouts/storms", "guides/play", "guides/scenarios"]),
    Entry(page="grading", below=["rules", "test-details"]),
    Entry(title="Reference", below=["interfaces", "command-line", "glossary", "*"]),
)
"""Here, `below` holds patterns, and the first pattern that matches a page decides its place.

A handout is matched by the name of its part, so a course's page handouts/2b-ours follows handout 2B.
"""


def students_menu(pages: Collection[str], order: Sequence[str] = ()) -> list[Entry]:
    """Returns a menu that has each of a lab's `pages` once, except for `GUIDE`. It has no empty group.

    The handouts of the parts in `order` come before those of the other parts.
    """
    entries = [entry for entry in _ENTRIES if entry.title or entry.page in pages]
    unplaced = {*pages} - {GUIDE, *(entry.page for entry in entries)}
    menu = []
    for entry in entries:
        below: list[str] = []
        patterns = [*order, *entry.below] if entry.title == THE_PARTS else entry.below
        for pattern in patterns:
            below += sorted(page for page in unplaced if fnmatchcase(handout_of(f"docs/{page}.md") or page, pattern))
            unplaced.difference_update(below)
        if entry.page or below:
            menu.append(entry._replace(below=below))
    return menu
