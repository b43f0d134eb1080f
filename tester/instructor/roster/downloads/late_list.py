"""Reads lists of who is late: the instructor's own, or an export of Moodle, Canvas, Gradescope or GitHub Classroom.

late.csv --read_late_list--> LateList: each row, with its hand-in time or its days late
"""

from __future__ import annotations

import contextlib
import datetime
import math
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from labrpc.errors import UsageError
from tester.base.course_table import in_zone
from tester.base.text import some
from tester.course.settings.arrival import Arrival
from tester.course.settings.course_rules import Rules
from tester.course.settings.days_late import DAY_S, days_between, days_in, depends_on_zone
from tester.instructor.platforms import canvas, gradescope, moodle
from tester.instructor.roster.downloads.students_in_list import EXPORTED, TEAM, WHO, name_in
from tester.instructor.spreadsheets.spreadsheet import SheetRow, Table, read_table

_MOST_DAYS = 10_000

EXTENSION = "extension"
_DAYS = ("days late", "late days")
_TIMES = ("timestamp", "submission time", "submission timestamp", "submitted at")
_SOURCES = ((gradescope.LATENESS,), (moodle.MODIFIED,), (canvas.SECONDS_LATE,), _DAYS, _TIMES)
"""The columns that can give a student's lateness, in order of preference."""
_SOURCES_OF_EXPORTS = (gradescope.LATENESS, canvas.SECONDS_LATE, moodle.MODIFIED, "submission timestamp")
"""Those of the columns that show that a course system exported the list."""


@dataclass(frozen=True)
class LateList:
    """A list of who is late.

    Attributes:
        lines: a (row, arrival, days late) triple for each student. The arrival holds the hand-in time, if the list
            gives one. In that case the days are 0 here, and are computed later from the time.
        has_times: whether the list gives only hand-in times, so that lateness counts from the due date in course.toml.
        empty: the names of the students whose lateness cell is blank. Always empty for a course system's export.
        is_whole_class: whether a course system exported the list. An export lists the whole class, so it may include
            students who are not being graded.
        near_a_change: the names of the students whose days late depend on a change to or from summer time. Always empty
            if course.toml names a time zone.
        ignored: warnings about the columns and sheets that were not read.
    """

    lines: tuple[tuple[SheetRow, Arrival, float], ...]
    has_times: bool
    is_whole_class: bool
    empty: tuple[str, ...] = ()
    near_a_change: tuple[str, ...] = ()
    ignored: tuple[str, ...] = ()


def due_of(rules: Rules, option: str) -> datetime.datetime:
    """Returns the due date of the parts that are being graded.

    Raises:
        UsageError: the course has no due date. The message says that the command-line option `option` needs one.
    """
    due = rules.due_date()
    if due is None:
        raise UsageError(
            f"{option} needs the due date; add a line such as `due = 2030-10-01T23:59:00+02:00` to course.toml"
        )
    return due


def extension_in(
    row: SheetRow, parts: Sequence[str], rules: Rules, *, is_known: Callable[[float], bool] = lambda until: False
) -> tuple[float, float | None]:
    """Parses the row's extension cell, which holds either a number of days or a new deadline for `parts`.

    Returns (days, None) for a number of days, and (0, the deadline in seconds since 1970) for a deadline.

    Args:
        is_known: takes a deadline, and returns whether an earlier command accepted it. An accepted deadline stays valid
            even if the due date has since been moved past it.

    Raises:
        UsageError: the cell is malformed, the extension ends before the due date, or the parts have no common due date.
    """
    text, days, until = row.cells.get(EXTENSION, ""), 0.0, None
    if found := re.fullmatch(r"([+-]?[\d.,]+(?:e[+-]?\d+)?) *(?:days?)?", text or "0", re.IGNORECASE):
        days = _number(found[1], row.where, "days", _MOST_DAYS)
    else:
        until, dates = _timestamp(text, row.where, rules.timezone), {rules.due_at(part) for part in parts}
        if len(dates) > 1 or (due := dates.pop()) is None:
            raise UsageError(
                f"{row.where}: the extension is a date, but course.toml does not set one due date for "
                f"{', '.join(parts)}; set `due` there, or give the extension in days"
            )
        days = 0.0 if until >= due or is_known(until) else -1
    if days < 0:
        raise UsageError(
            f"{row.where}: the extension {text[:40]!r} ends before the due date; correct or remove the extension"
        )
    return days, until


def has_no_submission(row: SheetRow) -> bool:
    is_empty = moodle.state_of(row) is moodle.State.NONE or gradescope.has_no_submission(row)
    return is_empty or row.cells.get(canvas.SECONDS_LATE) == ""


def remarks(named: Sequence[tuple[str, SheetRow]], rules: Rules) -> list[str]:
    """Returns warnings about work that is only a draft in Moodle, and about Canvas's own handling of late work.

    `named` holds a (student's name, row) pair for each row to check.

    Raises:
        UsageError: lateness costs points, and Canvas says that work is late, but not by how much.
    """

    def names(has: Callable[[SheetRow], object]) -> str:
        return some([*dict.fromkeys(name for name, row in named if has(row))])

    warnings = []
    if drafts := names(moodle.is_draft):
        warnings.append(
            f"Moodle has the work of {drafts} as a draft; a draft is graded unless the student submitted other work "
            "before"
        )
    if rules.late.percent_per_day and (charged := names(lambda row: row.cells.get(canvas.DEDUCTED))):
        text = f"Canvas's own late policy deducts points from {charged}, and so does [late] in course.toml"
        warnings.append(f"{text}; remove [late], or {canvas.LATE_POLICY}")
    if rules.late.percent_per_day and (marked := names(lambda row: row.cells.get(canvas.UNCOUNTED))):
        text = f"Canvas has the status Late for {marked}, but no number of late days"
        raise UsageError(
            f"{text}; enter the days beside that status in Canvas, and download the list for --submitted again"
        )
    return warnings


def read_late_list(path: Path, rules: Rules) -> LateList:
    """Reads the list of who is late from the file at `path`.

    Raises:
        UsageError: the file cannot be read, a line is invalid, or the list has times but the course has no due date.
    """
    expected = "name,days_late or name,timestamp (a course system's export also works, if it is in English)"
    with moodle.english_only(path):
        table = canvas.read_submissions(path) or read_table(path, "--submitted", _header_in(path), expected)
        return _late_list(path, moodle.with_true_groups(table), rules)


def _late_list(path: Path, table: Table, rules: Rules) -> LateList:
    source = next(column for columns in _SOURCES for column in columns if column in table.columns)
    table.check_once(path, {source, EXTENSION, *WHO, *TEAM})
    due = due_of(rules, f"--submitted {path}") if source in _TIMES else None
    lines = []
    near_a_change = []
    for row in table.rows:
        late = _lateness_in(row, source, due, rules)
        if late.is_near_a_change:
            near_a_change.append(name_in(row))
        if name_in(row):
            extension = extension_in(row, rules.parts, rules)
            arrival = Arrival(late.at, late.own_due, None, *extension, moodle.is_draft(row))
            lines.append((row, arrival, late.days if late.at is None else 0.0))
        elif late.days:
            raise UsageError(
                f"{row.where}: the line reports late work, but has no name; add the student's name, or remove the line"
            )
    return LateList(
        tuple(lines),
        has_times=due is not None,
        is_whole_class=source in _SOURCES_OF_EXPORTS,
        empty=_names_with_blank_cell(table, source),
        near_a_change=tuple(near_a_change),
        ignored=tuple(table.ignored(path, lambda column: _is_expected(column, source))),
    )


def _names_with_blank_cell(table: Table, source: str) -> tuple[str, ...]:
    if source in _SOURCES_OF_EXPORTS:  # nobody has forgotten to fill in a cell of an export
        return ()
    return tuple(name_in(row) for row in table.rows if name_in(row) and not row.cells.get(source))


def _is_expected(column: str, source: str) -> bool:
    """Returns whether `column` needs no warning, in a list whose column `source` gives the lateness."""
    if column in (source, EXTENSION, *WHO, *TEAM):
        return True
    return source in _SOURCES_OF_EXPORTS and EXPORTED.fullmatch(column) is not None


class _Lateness(NamedTuple):
    """What one row says about a student's lateness. Times are in seconds since 1970.

    Attributes:
        at: the hand-in time, if the row states it.
        own_due: the due date that follows from that time and from a course system's lateness.
        is_near_a_change: whether `days` depends on a change to or from summer time, in an unknown time zone.
    """

    days: float
    at: float | None = None
    own_due: float | None = None
    is_near_a_change: bool = False


def _lateness_in(row: SheetRow, source: str, due: datetime.datetime | None, rules: Rules) -> _Lateness:
    """Reads the row's cell in the column `source`. The arguments are as for `_span`."""
    if source in _DAYS:
        text = row.cells.get(source)
        days = _number(text, row.where, "days", _MOST_DAYS) if text else 0.0
        return _Lateness(max(0.0, days))
    span = _span(row, source, due, rules)
    if span is None:
        return _Lateness(0.0 if due else days_in(_seconds_late(row, source)))
    own_due, at = span
    days = days_between(own_due.timestamp(), at, rules.timezone)
    if due:
        late = _Lateness(days, at)
    elif _handed_in_at(row, own_due.tzinfo) is not None:
        late = _Lateness(days, at, own_due.timestamp())
    else:  # the row has no time, so `at` was only computed from the course's due date
        late = _Lateness(days)
    return late._replace(is_near_a_change=rules.timezone is None and depends_on_zone(own_due, at))


def _header_in(path: Path) -> Callable[[Sequence[str]], bool]:
    def is_header(columns: Sequence[str]) -> bool:
        has = set(columns)
        if canvas.is_gradebook(has) and ("student" in has or {"lastname", "firstname"} <= has):
            raise UsageError(
                f"{path} is the gradebook of Canvas, which does not say when work was submitted: write a list with "
                "the columns name,days_late and lines such as `Ann Lee,2`, or save the assignment's submissions from "
                "Canvas's API"
            )
        if has.intersection(_DAYS) and has.intersection(_TIMES):
            raise UsageError(f"{path} has both days_late and timestamp, which may differ: remove one of these columns")
        return not has.isdisjoint((*WHO, *TEAM)) and any(map(has.intersection, _SOURCES))

    return is_header


def _span(
    row: SheetRow, source: str, due: datetime.datetime | None, rules: Rules
) -> tuple[datetime.datetime, float] | None:
    """Returns a student's due date and hand-in time (in seconds since 1970), or None if they are unknown.

    A course system's export says how late the work is, with extensions already applied. For such a list, the student's
    due date is the hand-in time minus that lateness.

    Args:
        source: the name of the column that gives the lateness.
        due: the course's due date if that column holds hand-in times, or None if it holds a course system's lateness.
    """
    if due is not None:
        text = row.cells.get(source)
        return (due, _timestamp(text, row.where, rules.timezone)) if text else None
    seconds = max(0.0, _seconds_late(row, source))
    due = min(rules.due.values(), default=None)
    zone = datetime.UTC if due is None else due.tzinfo
    at = _handed_in_at(row, rules.timezone or zone)
    if not seconds and (at is None or due is None):
        return None
    if not seconds and at is not None and due is not None:  # on time after the due date means an extension
        return datetime.datetime.fromtimestamp(max(at, due.timestamp()), zone), at
    if at is not None:
        due = datetime.datetime.fromtimestamp(round(at) - seconds, zone)
    return None if due is None else (due, due.timestamp() + seconds)


def _handed_in_at(row: SheetRow, zone: datetime.tzinfo | None) -> float | None:
    if (at := moodle.modified_at(row, zone)) is not None:
        return at
    with contextlib.suppress(UsageError):
        return _timestamp(row.first(_TIMES), row.where, zone)
    return None


def _seconds_late(row: SheetRow, source: str) -> float:
    """Returns the seconds late from a row of a course system's export. An empty cell means on time.

    `source` is the name of the list's lateness column, which shows which course system wrote the list.
    """
    if source == moodle.MODIFIED:
        return min(moodle.seconds_late(row), _MOST_DAYS * DAY_S)
    text = row.cells.get(source)
    if not text:
        return 0.0
    if source == canvas.SECONDS_LATE:
        return _number(text, row.where, "seconds", _MOST_DAYS * DAY_S)
    return gradescope.seconds_late(row)


def _number(text: str, where: str, unit: str, most: float) -> float:
    """Parses a number, which may have a decimal comma. Raises `UsageError` unless it is within ±`most`."""
    try:
        number = float(text.replace(",", ".", 1) if "." not in text else text)
    except ValueError:
        number = math.nan
    if not -most <= number <= most:
        raise UsageError(f"{where}: {text[:40]!r} is not a number of {unit} from 0 to {most:g}")
    return number


def _timestamp(text: str, where: str, zone: datetime.tzinfo | None) -> float:
    example = "write it like 2026-10-02T08:30:00+02:00"
    plain = re.sub(r"\s*(?:UTC|GMT)$", "+00:00", text)
    plain = re.sub(r"\s+([+-]\d\d:?\d\d)$", r"\1", plain)
    if found := re.match(r"(\d{4})[/.-](\d\d?)[/.-](\d\d?)(?:[ T]+(\d\d?)(?=:)|$)", plain):
        date = f"{found[1]}-{found[2]:0>2}-{found[3]:0>2}"
        plain = f"{date} {found[4]:0>2}{plain[found.end() :]}" if found[4] else date
    try:
        at = datetime.datetime.fromisoformat(plain)
    except ValueError:
        found = re.match(r"(\d\d?)[/.-](\d\d?)[/.-]\d{2,4}\b", text)
        if found and max(first := int(found[1]), second := int(found[2])) <= 12 and first != second:
            raise UsageError(
                f"{where}: in {text[:40]!r}, either {first} or {second} could be the month; {example}"
            ) from None
        raise UsageError(f"{where}: {text[:40]!r} cannot be read as a date and a time; {example}") from None
    if at.tzinfo is not None:
        return at.timestamp()
    if ":" not in text:
        raise UsageError(f"{where}: {text[:40]!r} has no time of day; {example}")
    if zone is None:
        raise UsageError(f"{where}: {text[:40]!r} has no offset from UTC; {example}, or set `timezone` in course.toml")
    return in_zone(at, zone, where).timestamp()
