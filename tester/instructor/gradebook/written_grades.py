"""Remembers the grades that `tester gradebook` has written, and decides which of them an upload must not repeat.

    command 1: the cell is empty, and 80 is written --> the instructor may or may not upload the file
    command 2: the cell says 80                         it was uploaded                      PRESENT
               the cell says 95                         somebody has changed the grade       EDITED or CONFLICT
               the cell is empty, on a new attempt      Moodle has reopened the submission   REOPENED or NEWER_WORK
               the row is as it was                     nothing shows an upload              written again

Only an export that shows a file's grades proves that the file was uploaded. The caller must name every student whose
grade it withholds, and must report an error if such a proof is needed but missing (see `is_in_doubt`).
"""

from __future__ import annotations

import enum
import hashlib
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from decimal import ROUND_HALF_UP, Decimal

import msgspec

from tester.course.grading.grades_database import Store
from tester.instructor.platforms import canvas

_FACT, _FILES = "written grades", "written files"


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
    """A reason not to write a grade."""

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
        assignment: identifies the assignment among those of the semester, as in "2A Lab (1234)".
        cells: the cells of all students in the current export.
        is_canvas: whether only the ID at the end of `assignment` counts. It stays when a teacher renames the
            assignment. Moodle's worksheet has no such ID, but its students get new numbers in each assignment.
    """

    def __init__(self, store: Store, assignment: str, cells: Iterable[Cell], *, is_canvas: bool = False) -> None:
        self._all = msgspec.json.decode(store.fact(_FACT, "{}"), type=dict[str, dict[str, Written]])
        if is_canvas and (number := canvas.assignment_id(assignment)):
            assignment = next((key for key in reversed(self._all) if canvas.assignment_id(key) == number), assignment)
        self._written = self._all.setdefault(assignment, {})
        self._file = max((old.file for old in self._written.values()), default=0) + 1
        known = [(self._written[cell.student], cell) for cell in cells if cell.student in self._written]
        self._uploads = _uploads_by_file(known)

    def save(self, store: Store) -> None:
        store.set_fact(_FACT, msgspec.json.encode(self._all).decode())

    def as_exported(self, cell: Cell) -> Cell:
        """Returns a cell of a file that we wrote as it was in the export from which that file was made."""
        old = self._written.get(cell.student)
        return cell if old is None else Cell(cell.student, old.found, old.attempt)

    def is_in_doubt(self, cell: Cell, grade: Decimal, work: str) -> bool:
        """Whether the right treatment of `grade` depends on an upload that the export neither proves nor rules out."""
        old = self._written.get(cell.student)
        if old is None or grade != old.grade:  # no earlier file has this grade
            return False
        if old.has_rival and self.is_on_ungraded_attempt(cell, work):
            return self._has_arrived(old) is not False
        return self._has_arrived(old) is None and self._why_held(old, cell, grade, work) not in (None, Held.PRESENT)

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

    def offer(self, cell: Cell, grade: Decimal, work: str, *, overwrites: bool = False) -> Held | None:
        """Returns why `grade` must be left out, or None if it must be written. Records what the export shows.

        `work` identifies the submissions that have earned the grade, as in `Written`. A number that the cell had
        before any grade was written was entered by hand, so it stays unless the caller `overwrites` such grades.
        """
        old = self._written.get(cell.student)
        if old is None and cell.number not in (None, grade) and not overwrites:
            return Held.CONFLICT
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
        else:
            # The next export may no longer prove the upload, because the other rows are then in a newer file.
            old.has_arrived = bool(self._has_arrived(old))
            if held is Held.CONFLICT:  # the instructor may now enter the grade by hand
                old.earlier = sorted({*old.earlier, grade} - {old.grade})
        return held

    def _has_arrived(self, old: Written) -> bool | None:
        needed_no_upload = old.found == old.grade and not old.earlier
        return old.has_arrived or needed_no_upload or self._uploads.get(old.file)

    def _why_held(self, old: Written, cell: Cell, grade: Decimal, work: str) -> Held | None:
        if cell.number is None:
            return self._why_held_if_empty(old, cell, grade, work)
        if grade == old.grade and cell.shows(grade):
            # An export that has not changed may be older than the upload of another grade.
            may_be_outdated = old.earlier and not old.has_arrived and cell.number == old.found
            return None if may_be_outdated else Held.PRESENT
        if old.is_from_us(cell):  # replacing our own number undoes nobody's decision
            return None
        if cell.number == grade:  # somebody has entered the new points by hand
            return Held.PRESENT
        # A change overrules the points only if the person who made it could see them in the gradebook.
        return Held.EDITED if grade == old.grade and self._has_arrived(old) else Held.CONFLICT

    def _why_held_if_empty(self, old: Written, cell: Cell, grade: Decimal, work: str) -> Held | None:
        if cell.attempt == old.attempt:  # the grade goes on the attempt that it was meant for
            return None
        if grade != old.grade or self._has_arrived(old) is False:  # Moodle has never had this grade
            return None
        if old.has_rival:  # Moodle may have the other grade, which only this one can correct
            return None
        if cell.is_reopened:
            return Held.REOPENED
        return Held.NEWER_WORK if work == old.work else None  # new work may earn the same grade


def record_file(store: Store, content: bytes) -> None:
    """Records that `content` was written for an upload, so that a later command does not take it for an export."""
    store.set_fact(_FILES, " ".join(sorted({*store.fact(_FILES).split(), hashlib.sha256(content).hexdigest()})))


def is_written_file(store: Store, content: bytes) -> bool:
    return hashlib.sha256(content).hexdigest() in store.fact(_FILES).split()


def _uploads_by_file(known: Iterable[tuple[Written, Cell]]) -> dict[int, bool | None]:
    """Maps the number of each earlier file to whether it was uploaded, judging by the current cells of its grades."""
    files: dict[int, list[tuple[Written, Cell]]] = defaultdict(list)
    for old, cell in known:
        if not old.has_arrived and old.found != old.grade:  # an upload would not have changed any other row
            files[old.file].append((old, cell))
    return {file: _was_uploaded(rows) for file, rows in files.items()}


def _was_uploaded(rows: list[tuple[Written, Cell]]) -> bool | None:
    """Returns whether the file with these rows was uploaded, or None if the evidence is missing or contradictory."""
    changed = [(old, cell) for old, cell in rows if not old.is_untouched(cell)]
    ours = {cell.number for old, cell in changed if cell.shows(old.grade)}
    # A number that also appears where we did not write it may be a default grade for the whole class.
    has_proof = bool(ours - {cell.number for old, cell in changed if not cell.shows(old.grade)})
    has_untouched_row = len(changed) < len(rows)
    return None if has_proof == has_untouched_row else has_proof


def _rounded_like(grade: Decimal, number: Decimal) -> Decimal:
    """Rounds `grade` to as many decimals as `number` has. A grade itself never has more than two."""
    exponent = number.as_tuple().exponent
    return grade.quantize(Decimal(1).scaleb(max(int(exponent), -2)), ROUND_HALF_UP)
