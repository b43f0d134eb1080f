"""Reads exceptions.csv beside course.toml, in which the instructor grants extensions and sets points by hand.

name,part,extension,points,adjustment,reason
Ann Lee,2A,2,,,                                     two more days
Team Red,2B,2026-10-20 18:00,,,                     a new deadline
Bo Li,2A,,,5,the handout was unclear                five more points
Cid Cole,2B,,40,,oral exam                          40 points, whatever the tests and the date say
"""

from __future__ import annotations

import functools
import re
from collections.abc import Sequence
from decimal import Decimal
from fractions import Fraction
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.grading.allowances import Allowance
from tester.course.grading.doubts import Doubt, Question
from tester.course.settings.course_rules import Rules
from tester.course.settings.rounding import shown
from tester.instructor.roster.downloads.invalid_line import InvalidLine
from tester.instructor.roster.downloads.late_list import EXTENSION, extension_in
from tester.instructor.roster.downloads.students_in_list import TEAM, WHO, name_in
from tester.instructor.roster.matching import Unclear
from tester.instructor.roster.names_in_part import NamesInPart
from tester.instructor.roster.saved_lists import newer_reading
from tester.instructor.roster.semester_records import Exceptions, SemesterRecords
from tester.instructor.roster.unknown_names import UnknownNames
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow, Table, list_bytes, parse_table
from tester.parts import PARTS

_FILES = ("exceptions.csv", "exceptions.xlsx")
_PART = ("part", "parts")
_REASON = ("reason", "reasons")
_EFFECTS = (EXTENSION, "points", "adjustment")
_COLUMNS = frozenset((*WHO, *TEAM, *_PART, *_EFFECTS, *_REASON))


def apply_exceptions(records: SemesterRecords, course_file: Path | None, rules: Rules, unknown: UnknownNames) -> None:
    """Sets `records.exceptions` from the list beside `course_file`, or else from the last reading of that list.

    Doubts and warnings are added to `unknown.findings`. Rows for other parts than those of `rules` are skipped.

    Raises:
        UsageError: the file cannot be read.
    """
    path = exceptions_beside(course_file)
    records.exceptions_list = newer_reading(records.exceptions_list, path, "the list") or records.exceptions_list
    if path is None and course_file is not None and records.exceptions:
        unknown.findings.notes.append(
            f"there is no exceptions.csv beside {course_file}, so the exceptions that were last read still apply"
        )
    if (saved := records.exceptions_list) is not None:
        path = path or Path(saved.place)
        records.exceptions = _ExceptionsReader(records, rules, unknown).read(path, _table(path, saved.content))


def exceptions_beside(course: Path | None) -> Path | None:
    """Returns the path of the exceptions file in the folder of the course file `course`, or None if there is none.

    Raises:
        UsageError: the folder has both exceptions.csv and exceptions.xlsx.
    """
    found = [] if course is None else [path for path in course.parent.iterdir() if path.name.lower() in _FILES]
    if len(found) > 1:
        raise UsageError(
            f"there are two lists of exceptions, {' and '.join(sorted(map(str, found)))}; keep only one of them"
        )
    return next(iter(found), None)


def extensions_in(path: Path, rules: Rules, part: str) -> list[Allowance]:
    """Returns the extension in each row for `part`, whomever it names. Raises `UsageError` if one is unreadable."""
    rows = [row for row in _table(path, list_bytes(path, "the list")).rows if row.cells.get(EXTENSION)]
    extensions = [extension_in(row, [part], rules) for row in rows if part in _parts_in(row, rules)]
    return [Allowance(extension=days, until=until) for days, until in extensions]


def _table(path: Path, data: bytes) -> Table:
    def is_header(columns: Sequence[str]) -> bool:
        return all(not {*columns}.isdisjoint(names) for names in ((*WHO, *TEAM), _PART, _EFFECTS))

    return parse_table(path, data, is_header, "name,part,extension,points,adjustment,reason")


class _ExceptionsReader:
    def __init__(self, records: SemesterRecords, rules: Rules, unknown: UnknownNames) -> None:
        self._records = records
        self._rules = rules
        self._unknown = unknown
        self._findings = unknown.findings
        self._names_in = functools.cache(lambda part: NamesInPart(records, part))
        self._counted_in = functools.cache(records.whose_work)
        self._granted: Exceptions = {}

    def read(self, path: Path, table: Table) -> Exceptions:
        table.check_once(path, _COLUMNS)
        self._findings.notes += table.ignored(path, _COLUMNS.__contains__)
        strays = []
        # A member who gets points by hand has a row of their own, to which the member's other lines then apply.
        for row in sorted(table.rows, key=lambda row: not row.cells.get("points")):
            if not row.first(_EFFECTS):
                self._findings.notes.append(f"{row.where} has no effect: it has no extension, points or adjustment")
                continue
            strays += [(row, part) for part in self._graded_parts_in(row) if not self._apply(row, part)]
        for row, part in strays:
            people = (key for key, student in self._records.roster.students.items() if not student.is_team)
            keys = dict.fromkeys([*self._counted_in(part), *people])
            self._unknown.add(row, part, [key for key in keys if self._would_change(row, key, part)])
        return self._granted

    def _apply(self, row: SheetRow, part: str) -> bool:
        """Grants what `row` says in `part`. Returns False if it names nobody."""
        try:
            keys = self._names_in(part).meant_by(row)
        except Unclear as unclear:
            self._findings.doubt((student.key for student in unclear.students), part, unclear.doubt)
            return True
        try:
            new = _allowance_in(row, part, self._rules)
        except InvalidLine as error:
            self._findings.doubt(keys, part, error.doubt(Question.EXCEPTION))
            return bool(keys)
        for key in keys:
            before = self._granted.get(key, {}).get(part, Allowance())
            if doubt := _granted_twice(row, part, before, new) or self._is_for_team(row, key, part, before, new):
                self._findings.doubt([key], part, doubt)
            else:
                self._granted.setdefault(key, {})[part] = _combined(before, new)
        return bool(keys)

    def _graded_parts_in(self, row: SheetRow) -> Sequence[str]:
        try:
            return [part for part in _parts_in(row, self._rules) if part in self._rules.parts]
        except InvalidLine:  # it may be meant for any part, and `_apply` raises the doubt
            return self._rules.parts

    def _is_for_team(self, row: SheetRow, key: str, part: str, before: Allowance, new: Allowance) -> Doubt | None:
        """Returns a doubt if the line is for a student who has no row of their own."""
        counted = self._counted_in(part).get(key)
        if counted is None or counted.row == key or before.points is not None or new.points is not None:
            return None
        return Doubt(
            Question.EXCEPTION,
            f"{row.where} is only for {name_in(row)}, but the team is graded like one student",
            "write the team's name in that line, or grade the part again with --teams",
        )

    def _would_change(self, row: SheetRow, key: str, part: str) -> bool:
        """Whether the grade of `key` would be different if `row` were meant for that student."""
        granted = self._granted.get(key, {}).get(part, Allowance())
        if row.cells.get("adjustment") or row.cells.get("points"):
            return bool(row.cells.get("adjustment")) or granted.points is None
        if granted.extension or granted.until or granted.points is not None or key not in self._counted_in(part):
            return False
        work, rules = self._counted_in(part)[key].work, self._rules
        days_late = work.arrival.days_late(work.days_late, rules.due_at(part), rules.timezone)
        return rules.late_of(part).taken(Fraction(1), days_late) > 0


def _parts_in(row: SheetRow, rules: Rules) -> list[str]:
    parts = re.findall(r"[^\s,;]+", row.first(_PART).upper())
    if not parts or not set(parts) <= {*PARTS, *rules.parts}:
        raise InvalidLine(
            row.where, f"the part is {plain(row.first(_PART))!r}, expected one or more of {', '.join(PARTS)}"
        )
    return list(dict.fromkeys(parts))


def _allowance_in(row: SheetRow, part: str, rules: Rules) -> Allowance:
    """Raises `InvalidLine` if any cell of `row` is wrong."""
    _parts_in(row, rules)
    extension, until = extension_in(row, [part], rules)
    points = _points(row, "points")
    adjustment = _points(row, "adjustment")
    reasons = () if points is None and adjustment is None else (plain(row.first(_REASON)),)
    if not all(reasons):
        remedy = "fill in the column `reason`, which the student will see"
        raise InvalidLine(row.where, "points that you set by hand need a reason", remedy)
    if points is not None and not 0 <= points <= rules.points_of(part):
        raise InvalidLine(
            row.where,
            f"the column `points` contains {shown(points)}, expected 0 to {shown(rules.points_of(part))} (the maximum "
            f"for {part})",
            "to add or deduct points, use the column `adjustment`",
        )
    return Allowance(extension, 0, points, adjustment or Decimal(0), reasons, until)


def _combined(before: Allowance, new: Allowance) -> Allowance:
    return Allowance(
        extension=new.extension or before.extension,
        until=new.until or before.until,
        points=before.points if new.points is None else new.points,
        adjustment=before.adjustment + new.adjustment,
        reasons=(*before.reasons, *new.reasons),
    )


def _granted_twice(row: SheetRow, part: str, before: Allowance, new: Allowance) -> Doubt | None:
    """Returns a doubt if both allowances give an extension, or both set the points. Only adjustments add up."""
    if (new.extension or new.until) and (before.extension or before.until):
        what = "an extension"
    elif new.points is not None and before.points is not None:
        what = "points"
    else:
        return None
    evidence = f"{row.where} and another line both give {name_in(row)} {what} for {part}"
    return Doubt(Question.EXCEPTION, evidence, "keep only one of the two lines")


def _points(row: SheetRow, column: str) -> Decimal | None:
    text = row.cells.get(column, "").replace("\N{MINUS SIGN}", "-").replace(",", ".")
    if text and not re.fullmatch(r"[+-]?(\d{1,7}|\d{0,7}\.\d+)", text):
        raise InvalidLine(
            row.where, f"the column `{column}` contains {row.cells[column][:40]!r}, expected a number such as 2.5 or -3"
        )
    return Decimal(text).quantize(Decimal("0.01")) if text else None
