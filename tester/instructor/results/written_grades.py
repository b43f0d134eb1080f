"""Remembers the grades that `tester gradebook` has written, and decides which of them an upload must not repeat.

    command 1: the cell is empty, and 80 is written --> the instructor may or may not upload the file
    command 2: the cell says 80                         it was uploaded                      left out
               the cell says 95                         somebody has changed the grade       left out
               the cell is empty, on a new attempt      Moodle has reopened the submission   left out
               the row is as it was                     nothing shows an upload              written again

A written file proves nothing, so a grade is left out only if a later export shows a change. The caller must name every
student who is left out.
"""

from __future__ import annotations

import enum
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from decimal import ROUND_HALF_UP, Decimal

import msgspec

from tester.course.runs.grades_database import Store

__all__ = ["Cell", "Held", "Written", "WrittenGrades"]

_FACT = "written grades"


@dataclass(frozen=True)
class Cell:
    """A student's grade as an export shows it.

    Attributes:
        student: identifies the student among the rows of the export.
        number: the grade, or None if the cell is empty.
        attempt: the state and the time of the student's latest attempt in Moodle, or "" for other systems.
        is_reopened: whether that attempt is empty, because Moodle has reopened the submission.
    """

    student: str
    number: Decimal | None
    attempt: str = ""
    is_reopened: bool = False

    def shows(self, grade: Decimal) -> bool:
        """Whether the cell holds `grade`, which the course system may have rounded to fewer decimals."""
        return self.number is not None and self.number in (grade, _rounded_like(grade, self.number))


class Written(msgspec.Struct, omit_defaults=True):
    """The grade that was last written for one student in one assignment.

    Attributes:
        work: identifies the submissions that earned the grade, or is "" if the student had none.
        file: the number of the command that wrote the grade. The assignment's first command has the number 1.
        found: the number that the cell held when the grade was written.
        attempt: the `Cell.attempt` for which the grade was written.
        earlier: the other grades that were written since the cell last showed the right one. It may hold any of them.
        has_rival: whether another grade was written for the same attempt, so that a reopening does not show which of
            the two files was uploaded.
        has_arrived: whether a later export has shown that the grade was uploaded.
    """

    grade: Decimal
    work: str = ""
    file: int = 0
    found: Decimal | None = None
    attempt: str = ""
    earlier: list[Decimal] = []
    has_rival: bool = False
    has_arrived: bool = False

    def is_untouched(self, cell: Cell) -> bool:
        return (cell.number, cell.attempt) == (self.found, self.attempt)

    def is_from_us(self, cell: Cell) -> bool:
        """Whether the number in `cell` is one that was written, or the one that a missing upload would replace."""
        is_old = not self.has_arrived and cell.number == self.found
        return is_old or any(map(cell.shows, (self.grade, *self.earlier)))


class Held(enum.Enum):
    """The reason why a grade is left out of an upload."""

    PRESENT = enum.auto()
    """The gradebook has the grade."""
    EDITED = enum.auto()
    """Somebody has changed the grade in the gradebook, and the points are as they were."""
    CONFLICT = enum.auto()
    """Somebody has changed the grade in the gradebook, and that person cannot have seen the current points there."""
    REOPENED = enum.auto()
    """Moodle has opened an empty attempt since the grade was written. The same grade again would use it up."""
    NEWER_WORK = enum.auto()
    """Moodle has newer work than that which earned the grade."""


class WrittenGrades:
    """The grades that were written for one assignment. Nothing is stored until `save` is called.

    Args:
        assignment: identifies the assignment among those of the term.
        cells: the cells of all students in the current export.
    """

    def __init__(self, store: Store, assignment: str, cells: Iterable[Cell]) -> None:
        self._all = msgspec.json.decode(store.fact(_FACT, "{}"), type=dict[str, dict[str, Written]])
        self._written = self._all.setdefault(assignment, {})
        self._file = max((old.file for old in self._written.values()), default=0) + 1
        self._votes = Counter[int]()
        """For each earlier file, how many more of its rows have changed than have not.

        A teacher may also reopen or grade a few students by hand, so only a majority shows that a file was uploaded.
        """
        for cell in cells:
            if (old := self._written.get(cell.student)) and not old.has_arrived and old.found != old.grade:
                self._votes[old.file] += -1 if old.is_untouched(cell) else 1

    def save(self, store: Store) -> None:
        store.set_fact(_FACT, msgspec.json.encode(self._all).decode())

    def is_repeat(self, cell: Cell, grade: Decimal) -> bool:
        """Whether `grade` was written before, although `cell` does not show it."""
        old = self._written.get(cell.student)
        return old is not None and old.grade == grade and not cell.shows(grade)

    def is_on_ungraded_attempt(self, cell: Cell, work: str) -> bool:
        """Whether a grade for `work` would end an attempt in Moodle that has other work, or none."""
        old = self._written.get(cell.student)
        is_newer = old is not None and old.work == work and old.attempt != cell.attempt
        return cell.number is None and (cell.is_reopened or is_newer)

    def is_reopened_by_zero(self, cell: Cell) -> bool:
        """Whether the student's attempt is open only because the student got 0 for having no submission."""
        old = self._written.get(cell.student)
        return old is not None and not old.work and self._why_held(old, cell, Decimal(0), "") is Held.REOPENED

    def offer(self, cell: Cell, grade: Decimal, work: str) -> Held | None:
        """Returns why `grade` must be left out, or None if it must be written. Records what the export shows.

        `work` identifies the submissions that have earned the grade, as in `Written`.
        """
        old = self._written.get(cell.student)
        held = None if old is None else self._why_held(old, cell, grade, work)
        if held is Held.PRESENT:
            self._written[cell.student] = Written(grade, work, attempt=cell.attempt, has_arrived=True)
        elif old is None:
            self._written[cell.student] = Written(grade, work, self._file, cell.number, cell.attempt)
        elif held is None:
            earlier = sorted({*old.earlier, old.grade} - {grade})
            has_rival = not old.has_arrived and old.attempt == cell.attempt and (old.has_rival or old.grade != grade)
            new = Written(grade, work, self._file, cell.number, cell.attempt, earlier, has_rival)
            self._written[cell.student] = new
        elif held is Held.CONFLICT:
            old.earlier, old.file = sorted({*old.earlier, grade}), self._file  # the instructor may now enter the grade
        else:
            old.has_arrived = True
        return held

    def _why_held(self, old: Written, cell: Cell, grade: Decimal, work: str) -> Held | None:
        has_arrived = old.has_arrived or self._votes[old.file] > 0
        if cell.number is None:
            if grade != old.grade or cell.attempt == old.attempt or old.has_rival or not has_arrived:
                return None
            return Held.REOPENED if cell.is_reopened else Held.NEWER_WORK if work == old.work else None
        if grade == old.grade and cell.shows(grade):
            # An export that has not changed may be older than the upload of another grade.
            is_doubtful = old.earlier and not old.has_arrived and cell.number == old.found
            return None if is_doubtful else Held.PRESENT
        if cell.number == grade and (old.has_arrived or not old.is_from_us(cell)) and not cell.shows(old.grade):
            return Held.PRESENT
        if old.is_from_us(cell):
            return None
        return Held.EDITED if grade == old.grade and has_arrived else Held.CONFLICT


def _rounded_like(grade: Decimal, number: Decimal) -> Decimal:
    """Rounds `grade` to as many decimals as `number` has. A grade itself never has more than two."""
    exponent = number.as_tuple().exponent
    return grade.quantize(Decimal(1).scaleb(max(int(exponent), -2)), ROUND_HALF_UP)
