"""Reads the instructor's list of exceptions, which lies beside course.toml: extensions, and points set by hand.

name,part,extension,points,adjustment,reason
Ann Lee,2A,2,,,                                     two more days
Team Red,2B,2026-10-20 18:00,,,                     a new deadline
Bo Li,2A,,,5,the handout was unclear                five more points
Cid Cole,2B,,40,,oral exam                          40 points, whatever the tests and the date say
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Mapping, Sequence
from decimal import Decimal
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.grade.allowances import Allowance
from tester.course.grade.course_rules import Course
from tester.course.grade.one_for_each_student import Taken
from tester.course.grade.scores import shown
from tester.course.grade.submission_names import alike
from tester.instructor.grading.late_list import EXTENSION, extension_in
from tester.instructor.grading.safe_text import plain
from tester.instructor.grading.spreadsheet import SheetRow, Table, read_tables
from tester.instructor.grading.students_in_list import TEAM, WHO, HandIns, name_in, near
from tester.parts import PARTS

__all__ = ["Exceptions", "exceptions_beside", "has_changed", "read_exceptions", "version_of"]

Exceptions = dict[str, dict[str, Allowance]]
"""A submission's name -> part -> what the instructor has allowed."""

_FILES = ("exceptions.csv", "exceptions.xlsx")
_PART = ("part", "parts")
_REASON = ("reason", "reasons")
_WHAT = (EXTENSION, "points", "adjustment")
_COLUMNS = frozenset((*WHO, *TEAM, *_PART, *_WHAT, *_REASON))


def exceptions_beside(course: Path | None) -> Path | None:
    """The list of exceptions beside the file `course`; None if there is none.

    Raises:
        UsageError: there are two.
    """
    found = [] if course is None else [path for path in course.parent.iterdir() if path.name.lower() in _FILES]
    if len(found) > 1:
        raise UsageError(f"there are both {' and '.join(sorted(map(str, found)))}; keep only one of them")
    return next(iter(found), None)


def version_of(course: Path) -> str:
    """A text by which `has_changed` knows the list beside `course`, as it is now."""
    path = exceptions_beside(course)
    return f"{'none' if path is None else hashlib.sha256(path.read_bytes()).hexdigest()} {course.resolve()}"


def has_changed(version: str) -> bool:
    """Whether the list is another one than when `version_of` was called. False if the course has moved since."""
    course = Path(version.partition(" ")[2])
    return course.is_file() and version_of(course) != version


def read_exceptions(
    path: Path, course: Course, students: Mapping[str, Sequence[Taken]]
) -> tuple[Exceptions, list[str]]:
    """The exceptions for the parts of `course`, and warnings. Lines for other parts wait until those are graded.

    Args:
        students: part -> a submission of each student of the term; the one for this part, if there is one.

    Raises:
        UsageError: the file cannot be read, a line is invalid, or two lines contradict each other.
    """

    def is_header(columns: Sequence[str]) -> bool:
        return all(not {*columns}.isdisjoint(names) for names in ((*WHO, *TEAM), _PART, _WHAT))

    tables = read_tables(path, "the list", is_header, "name,part,extension,points,adjustment,reason")
    readings = (_read(path, table, course, students) for table in tables)
    return min(readings, key=lambda each: len(each[1]))  # in a wrong encoding, names meet nobody


def _read(
    path: Path, table: Table, course: Course, students: Mapping[str, Sequence[Taken]]
) -> tuple[Exceptions, list[str]]:
    table.check_once(path, _COLUMNS)
    said = table.ignored(path, _COLUMNS.__contains__)
    known = {part: HandIns(submissions) for part, submissions in students.items()}
    found: Exceptions = {}
    for row in table.rows:
        if not row.first(_WHAT):
            said.append(f"{row.where} has no effect: it has no extension, points or adjustment")
            continue
        for part in filter(course.parts.__contains__, _parts_in(row)):
            meant = _meant_by(row, known[part], students[part])
            if not meant:
                name = name_in(row)
                said.append(f"{row.where} has no effect: {name} has handed in nothing{near(name, students[part])}")
            for taken in meant:
                if part not in taken.result.parts and not row.cells.get(EXTENSION):
                    said.append(
                        f"{row.where}: {plain(taken.original)} has handed in nothing for {part}; for the work of a "
                        "team, name the team, or grade it with --teams"
                    )
                its = found.setdefault(taken.result.name, {})
                its[part] = _with_line(its.get(part, Allowance()), row, part, course)
    return found, said


def _parts_in(row: SheetRow) -> list[str]:
    parts = re.findall(r"[^\s,;]+", row.first(_PART).upper())
    if not parts or not set(parts) <= PARTS.keys():
        raise UsageError(f"{row.where}: the part is {plain(row.first(_PART))!r}, not some of {', '.join(PARTS)}")
    return list(dict.fromkeys(parts))


def _meant_by(row: SheetRow, known: HandIns, submissions: Sequence[Taken]) -> list[Taken]:
    """The submissions that a line is about. Moodle may have one for each member of a team: `Team Red-Bo Li`."""
    name = alike(name_in(row))
    members = [it for it in submissions if name in map(alike, (it.handed_in, *(owner.student for owner in it.owners)))]
    if len({each.handed_in for each in members}) == 1:  # one student's file, or a team's that counts for each member
        return members
    if (place := known.meant_by(row)) is not None:
        return [submissions[place]]
    of_moodle = [each for each in submissions if any(owner.system == "Moodle" for owner in each.owners)]
    members = [each for each in of_moodle if alike(each.original).startswith(f"{name}-")]
    alone = [each for each in of_moodle if alike(each.original).endswith(f"-{name}")]
    return members or (alone if len(alone) == 1 else [])


def _with_line(before: Allowance, row: SheetRow, part: str, course: Course) -> Allowance:
    extension, points = extension_in(row, [part], course), _points(row, "points")
    adjustment, reason = _points(row, "adjustment"), plain(row.first(_REASON))
    is_by_hand = points is not None or adjustment is not None
    if is_by_hand and not reason:
        raise UsageError(f"{row.where}: points by hand need a reason, which the student will see")
    if points is not None and not 0 <= points <= course.points_of(part):
        raise UsageError(
            f"{row.where}: {shown(points)} is not in 0..{shown(course.points_of(part))}, the points of {part}; to add "
            "or take points, use the column adjustment"
        )
    if (extension and before.extension) or (points is not None and before.points is not None):
        what = "an extension" if extension and before.extension else "points"
        raise UsageError(f"{row.where}: an earlier line gives {name_in(row)} {what} for {part}; keep only one of them")
    return Allowance(
        extension=extension or before.extension,
        points=before.points if points is None else points,
        adjustment=before.adjustment + (adjustment or 0),
        reasons=(*before.reasons, reason) if is_by_hand else before.reasons,
    )


def _points(row: SheetRow, column: str) -> Decimal | None:
    text = row.cells.get(column, "").replace("\N{MINUS SIGN}", "-").replace(",", ".")
    if text and not re.fullmatch(r"[+-]?(\d{1,7}|\d{0,7}\.\d+)", text):
        raise UsageError(f"{row.where}: {column} is {row.cells[column][:40]!r}, not a number such as 2.5 or -3")
    return Decimal(text).quantize(Decimal("0.01")) if text else None
