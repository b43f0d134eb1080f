"""Holds what one command has found out by reading the course's lists and downloads. None of it is stored."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field

from tester.course.grading.doubts import Doubt

ANYBODY = ""
"""Stands for every student, in place of a roster key."""


@dataclass
class Findings:
    """The evidence that `derive` needs besides the stored facts. The pairs are (roster key, part).

    Attributes:
        doubts: a doubt about an author also applies to each student for whom that author's work counts.
        against_zero: why a student without graded work may have submitted something all the same.
        reopened: the authors whose attempt a course system has reopened, so that its download no longer has their work.
        ungraded_parts: the due date, or None, of each part of the course that these results lack.
        notes: warnings that put no grade in doubt.
    """

    doubts: dict[tuple[str, str], list[Doubt]] = field(default_factory=lambda: defaultdict(list))
    against_zero: dict[tuple[str, str], Doubt] = field(default_factory=dict)
    reopened: set[tuple[str, str]] = field(default_factory=set)
    ungraded_parts: dict[str, float | None] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)

    def doubt(self, keys: Iterable[str], part: str, doubt: Doubt) -> None:
        for key in keys:
            self.doubts[key, part].append(doubt)
