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
from collections.abc import Collection, Sequence
from decimal import Decimal
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.grading.allowances import Allowance
from tester.course.settings.course_rules import Rules
from tester.course.settings.rounding import shown
from tester.instructor.roster.downloads.late_list import EXTENSION, extension_in
from tester.instructor.roster.downloads.students_in_list import TEAM, WHO, name_in
from tester.instructor.roster.matching import near
from tester.instructor.roster.names_in_part import NamesInPart
from tester.instructor.roster.semester_records import Exceptions, SemesterRecords
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow, Table, read_table
from tester.parts import PARTS

_FILES = ("exceptions.csv", "exceptions.xlsx")
_PART = ("part", "parts")
_REASON = ("reason", "reasons")
_EFFECTS = (EXTENSION, "points", "adjustment")
_COLUMNS = frozenset((*WHO, *TEAM, *_PART, *_EFFECTS, *_REASON))


def apply_exceptions(
    records: SemesterRecords, course_file: Path | None, rules: Rules, uploaded: Collection[str] = ()
) -> list[str]:
    """Replaces `records.exceptions` with the content of the exceptions file beside `course_file`. Returns warnings.

    If there is no such file, the stored exceptions stay. `uploaded` is as in `read_exceptions`.
    """
    path = exceptions_beside(course_file)
    if path is None:
        kept = (
            "there is no exceptions.csv beside the --course file, so the exceptions that `tester grade` last used "
            "still apply"
        )
        return [kept] if records.exceptions else []
    records.exceptions, warnings = read_exceptions(path, rules, records, uploaded)
    return warnings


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


def read_exceptions(
    path: Path, rules: Rules, records: SemesterRecords, uploaded: Collection[str] = ()
) -> tuple[Exceptions, list[str]]:
    """Returns the exceptions for the parts of `rules`, and warnings. Rows for other parts are skipped.

    Raises:
        UsageError: the file cannot be read, a line is invalid, two lines contradict each other, or a line for one of
            the `uploaded` parts applies to nobody. Until the upload, its student may just not have submitted yet.
    """
    exceptions, notes, unapplied = _read(path, _table(path), rules, records)
    for part, why in unapplied:
        if part in uploaded:
            raise UsageError(f"{why}; correct or remove that line")
    return exceptions, notes


def extensions_in(path: Path, rules: Rules, part: str) -> list[Allowance]:
    """Returns the extension in each row for `part`, whomever it names. Raises `UsageError` if one is unreadable."""
    rows = [row for row in _table(path).rows if row.cells.get(EXTENSION)]
    extensions = [
        extension_in(row, [part], rules, is_known=lambda _: True) for row in rows if part in _parts_in(row, rules)
    ]
    return [Allowance(extension=days, until=until) for days, until in extensions]


def _table(path: Path) -> Table:
    def is_header(columns: Sequence[str]) -> bool:
        return all(not {*columns}.isdisjoint(names) for names in ((*WHO, *TEAM), _PART, _EFFECTS))

    return read_table(path, "the list", is_header, "name,part,extension,points,adjustment,reason")


def _read(
    path: Path, table: Table, rules: Rules, records: SemesterRecords
) -> tuple[Exceptions, list[str], list[tuple[str, str]]]:
    """Returns the exceptions, the warnings, and (part, warning) for each line that applies to nobody."""
    table.check_once(path, _COLUMNS)
    notes = table.ignored(path, _COLUMNS.__contains__)
    names_in = functools.cache(lambda part: NamesInPart(records, part))
    counted, titles, teams_in = records.counted(), records.roster.titles(), functools.cache(records.roster.teams_in)
    found: Exceptions = {}
    unapplied = []
    with_points = {
        (key, part)
        for row in table.rows
        if row.cells.get("points")
        for part in filter(rules.parts.__contains__, _parts_in(row, rules))
        for key in names_in(part).meant_by(row)
    }
    for row in table.rows:
        if not row.first(_EFFECTS):
            notes.append(f"{row.where} has no effect: it has no extension, points or adjustment")
            continue
        for part in filter(rules.parts.__contains__, _parts_in(row, rules)):
            meant = names_in(part).meant_by(row)
            if not meant:
                name = name_in(row)
                why = (
                    f"{row.where} has no effect: no submission or list of students has the name "
                    f"{name}{near(name, titles.values())}"
                )
                notes.append(why)
                unapplied.append((part, why))
            for key in meant:
                if part not in counted.get(key, {}):
                    team, who = teams_in(part).get(key), plain(titles[key])
                    if (
                        team is not None
                        and part in records.work.get(team.author, {})
                        and (key, part) not in with_points
                    ):
                        why = (
                            f"{row.where} has no effect: in {part}, {who} gets the points of the team "
                            f"{plain(team.name)}; to change the whole team's points, write the team's name in this "
                            "line; to change only this student's points, grade the part again with --teams"
                        )
                        notes.append(why)
                        unapplied.append((part, why))
                        continue
                    if not row.cells.get(EXTENSION):
                        notes.append(
                            f"{row.where}: {who} has submitted nothing for {part}, and gets only the points that this "
                            "line gives"
                        )
                allowed, stored = found.setdefault(key, {}), records.exceptions.get(key, {}).get(part, Allowance())
                allowed[part] = _with_line(allowed.get(part, Allowance()), row, part, rules, stored)
    return found, notes, unapplied


def _parts_in(row: SheetRow, rules: Rules) -> list[str]:
    parts = re.findall(r"[^\s,;]+", row.first(_PART).upper())
    if not parts or not set(parts) <= {*PARTS, *rules.parts}:
        raise UsageError(
            f"{row.where}: the part is {plain(row.first(_PART))!r}, expected one or more of {', '.join(PARTS)}"
        )
    return list(dict.fromkeys(parts))


def _with_line(before: Allowance, row: SheetRow, part: str, rules: Rules, stored: Allowance) -> Allowance:
    """Adds what `row` grants to the allowance `before` from earlier rows. `stored` is from the previous command."""
    extension, until = extension_in(row, [part], rules, is_known=lambda at: at == stored.until or stored.extension > 0)
    points = _points(row, "points")
    adjustment = _points(row, "adjustment")
    reasons = before.reasons
    if points is not None or adjustment is not None:
        reasons = (*reasons, _reason_in(row))
    if points is not None:
        _check_range(row, points, part, rules)
    _check_granted_once(row, part, before, Allowance(extension=extension, until=until, points=points))
    return Allowance(
        extension=extension or before.extension,
        until=until or before.until,
        points=before.points if points is None else points,
        adjustment=before.adjustment + (adjustment or 0),
        reasons=reasons,
    )


def _reason_in(row: SheetRow) -> str:
    reason = plain(row.first(_REASON))
    if not reason:
        raise UsageError(
            f"{row.where}: points that you set by hand need a reason; fill in the column `reason`, which the student "
            "will see"
        )
    return reason


def _check_range(row: SheetRow, points: Decimal, part: str, rules: Rules) -> None:
    if not 0 <= points <= rules.points_of(part):
        raise UsageError(
            f"{row.where}: the column `points` contains {shown(points)}, expected 0 to "
            f"{shown(rules.points_of(part))} (the maximum for {part}); to add or deduct points, use the column "
            "`adjustment`"
        )


def _check_granted_once(row: SheetRow, part: str, before: Allowance, new: Allowance) -> None:
    """Raises `UsageError` if both allowances give an extension, or both set the points. Only adjustments add up."""
    if (new.extension or new.until) and (before.extension or before.until):
        what = "an extension"
    elif new.points is not None and before.points is not None:
        what = "points"
    else:
        return
    raise UsageError(
        f"{row.where}: an earlier line already gives {name_in(row)} {what} for {part}; keep only one of the two lines"
    )


def _points(row: SheetRow, column: str) -> Decimal | None:
    text = row.cells.get(column, "").replace("\N{MINUS SIGN}", "-").replace(",", ".")
    if text and not re.fullmatch(r"[+-]?(\d{1,7}|\d{0,7}\.\d+)", text):
        raise UsageError(
            f"{row.where}: the column `{column}` contains {row.cells[column][:40]!r}, expected a number such as 2.5 "
            "or -3"
        )
    return Decimal(text).quantize(Decimal("0.01")) if text else None
