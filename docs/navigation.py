"""The order of the manual's pages in the site's sidebar: one section for each kind of reader, under its first page."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from tester.instructor.release.handouts.menu import GUIDE, students_menu

SECTIONS = {
    GUIDE: "For students",
    "teaching/index": "For instructors",
    "simulator/index": "Testing your own servers",
    "service/index": "Running the service",
    "about/quality": "Evaluating and changing raftlab",
}

_BELOW = {
    "index": " ".join(SECTIONS),
    "teaching/index": """
        teaching/course teaching/handouts teaching/answers/index teaching/grading-a-class teaching/language-models
        teaching/uploads teaching/moodle teaching/canvas teaching/gradescope teaching/github teaching/extending
        teaching/lab-from-a-clone sandbox gallery/README
    """,
    "teaching/answers/index": "teaching/answers/[1-9]* teaching/answers/scenarios teaching/answers/check-off",
    "simulator/index": "simulator/own-cluster simulator/simulated-hosts simulator/grpc guides/porcupine journal",
    "service/index": "service/clients service/operations service/metrics service/scenarios service/design",
    "about/quality": "about/speed about/other-labs crosswalk about/architecture changelog reference/*",
}


class Branch(NamedTuple):
    """The pages that are folded below one page. Only a page that is generated for a group has a `title`."""

    below: Sequence[str]
    title: str = ""


def branches(pages: Collection[str], students_pages: Collection[str]) -> dict[str, Branch]:
    """Returns the branch of each page that has one, in a site that consists of `pages`."""
    branch_by_page = {}
    for page, patterns in _BELOW.items():
        if page in pages:
            below = [name for pattern in patterns.split() for name in sorted(pages) if fnmatchcase(name, pattern)]
            branch_by_page[page] = Branch(below)

    entries = []
    for entry in students_menu(students_pages):
        # Sphinx needs a file for each page, so the group "The parts" has menu/the-parts.rst.
        page = entry.page or "menu/" + re.sub(r"\W+", "-", entry.title.lower())
        branch_by_page[page] = Branch(entry.below, entry.title)
        entries.append(page)
    branch_by_page[GUIDE] = Branch(entries)
    return branch_by_page


def with_toctree(page: str, text: str, branch_by_page: Mapping[str, Branch]) -> str:
    """Adds a hidden table of contents to the `text` of `page`. The page of a group becomes a title and a list."""
    below, title = branch_by_page.get(page, Branch([]))
    entries = [f"{SECTIONS[name]} </{name}>\n" if name in SECTIONS else f"/{name}\n" for name in below]
    if title:
        indented = "".join(f"   {entry}" for entry in entries)
        return f"{title}\n{'=' * len(title)}\n\n.. toctree::\n   :titlesonly:\n\n{indented}"
    if entries:
        return f"{text}\n```{{toctree}}\n:hidden:\n\n{''.join(entries)}```\n"
    return text
