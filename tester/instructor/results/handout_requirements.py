"""Finds the requirements in the handouts that state a rule.

2. **Majority.** A candidate becomes leader only after … <!-- rules: majority, one-leader -->
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator
from typing import NamedTuple

from labrpc.errors import UsageError
from tester.base.course_parts import active_course
from tester.base.material import material_root
from tester.parts import TABLE, with_foundations

_GENERAL = "0"
"""The handout whose requirements apply to all parts."""

_ITEM = re.compile(r"^(?P<number>\d+)\. +(?:\*\*(?P<title>.+?)\.?\*\*)?.*(?:\n+ +\S.*)*", re.MULTILINE)
_RULES = re.compile(r"<!-- rules: ([^>]+?) -->")


class Requirement(NamedTuple):
    """A numbered item of a handout, with the names of the rules that it states. `title` may be empty."""

    handout: str
    number: str
    title: str
    rules: frozenset[str]

    def __str__(self) -> str:
        place = f"Handout {self.handout}, requirement {self.number}"
        return f"{place} ({self.title})" if self.title else place


def requirements_for(rule: str, part: str) -> list[Requirement]:
    """Returns the requirements by which a test of `part` may fail a run that breaks `rule`.

    Later handouts repeat a rule for their own subject, so only the latest one that states it counts, besides the
    general handout. The list is empty if no handout states the rule, or if the handouts are not installed.
    """

    def stated_in(handout: str) -> list[Requirement]:
        return [requirement for requirement in requirements_in(handout) if rule in requirement.rules]

    basis = with_foundations([part]) if part in TABLE else ()  # a stored grading may have a part that is gone
    of_latest_handout = next(filter(None, map(stated_in, reversed(basis))), [])
    return [*stated_in(_GENERAL), *of_latest_handout]


def requirements_in(handout: str) -> Iterator[Requirement]:
    """Yields the requirements of a part's handout, or of the general one."""
    section = _text_of(handout).partition("\n## Requirements\n")[2].partition("\n## ")[0]
    for item in _ITEM.finditer(section):
        if comment := _RULES.search(item[0]):
            rules = frozenset(comment[1].replace(",", " ").split())
            yield Requirement(handout, item["number"], item["title"] or "", rules)


def _text_of(handout: str) -> str:
    """Returns the page that the course's students have read: the course's own, or else raftlab's, or else ""."""
    path = f"docs/handouts/{handout.lower()}.md"
    if course_file := active_course().path:
        with contextlib.suppress(OSError):
            return (course_file.parent / path).read_text(encoding="utf-8", errors="replace")
    with contextlib.suppress(OSError, UsageError):  # an autograder has no handouts
        return (material_root() / path).read_text(encoding="utf-8")
    return ""
