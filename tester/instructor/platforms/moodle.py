"""What the lab assumes of Moodle: its download, and its grading worksheet.

    Zoë Müller_123457_assignsubmission_file     a folder of the download; the number changes with each assignment

Moodle numbers teams and participants separately, so a team and a student can have the same number. When it imports a
worksheet, Moodle skips any grade above the maximum.
Source: `process_import_grades` in Moodle's mod/assign/feedback/offline/locallib.php, and `get_user_grade` and
`update_grade` in mod/assign/locallib.php.
"""

from __future__ import annotations

import contextlib
import datetime
import re
from collections.abc import Collection, Iterable
from dataclasses import replace

from tester.course.rules.days_late import DAY_S
from tester.course.submission.submission_names import alike, readable
from tester.instructor.lists.spreadsheet import SheetRow, Table
from tester.instructor.platforms.owner import Owner

__all__ = [
    "COMMENT",
    "GRADE",
    "MAXIMUM",
    "MODIFIED",
    "NAME",
    "NUMBER_COLUMNS",
    "OTHER_COLUMNS",
    "STATUS",
    "has_no_submission",
    "has_scale",
    "is_draft",
    "is_for_teams",
    "is_locked",
    "is_worksheet",
    "modified_at",
    "owners_in",
    "report_name",
    "seconds_late",
    "steps",
    "team_spelling",
]

NAME = "Moodle"
NUMBER_COLUMNS = ("identifier",)
OTHER_COLUMNS = (
    r"status|(maximum )?grade|scale|grade can be changed|last modified .*|feedback comments|online text|marker( \d+)?"
    r"|marking workflow.*|allow submissions from|due date|cut off date"
)
"""A pattern for exported columns that say nothing about a student's identity or lateness."""
GRADE, MAXIMUM, COMMENT = "grade", "maximum grade", "feedback comments"
STATUS, MODIFIED = "status", "last modified submission"
"""Two columns of the grading worksheet.

`STATUS` says how late the work is, with any extension already subtracted. `MODIFIED` is the hand-in time, without a
time zone.
"""

_FOLDER = re.compile(r"(?P<student>.+?)(?:_(?P<number>\d+))?_assignsubmission_[a-z]+(?:_.*)?", re.DOTALL)
_ANONYMOUS = "Participant"
_TIME_FORMATS = ("%A, %d %B %Y, %I:%M %p", "%A, %B %d, %Y, %I:%M %p", "%A, %d %B %Y, %H:%M")
_LATE = re.compile(r"((?:\d+ (?:years?|weeks?|days?|hours?|mins?|secs?) ?)+)late")
_UNITS_S = {"year": 365 * DAY_S, "week": 7 * DAY_S, "day": DAY_S, "hour": 3600.0, "min": 60.0, "sec": 1.0}


def owners_in(names: Iterable[str]) -> dict[str, Owner]:
    """Maps each file name in `names` to the file's owner. Names that do not fit Moodle's pattern are left out.

    With anonymous marking, Moodle calls every student "Participant", in the site's language. Each owner's name then
    gets the number appended, as in `Participant 123`.
    """
    found = {name: match for name in names if (match := _FOLDER.fullmatch(readable(name)))}
    owners = {name: Owner(match["student"], NAME, match["number"] or "") for name, match in found.items()}
    students, numbers = {owner.student for owner in owners.values()}, {owner.number for owner in owners.values()}
    if students != {_ANONYMOUS} and (len(students) > 1 or len(numbers) < 3):
        return owners
    return {name: replace(owner, student=f"{owner.student} {owner.number}") for name, owner in owners.items()}


def team_spelling(name: str) -> str:
    """Normalises a team's name, removing the characters that Moodle drops from the name of the team's folder."""
    return alike(re.sub(r"amp;|[&<>\"`|':\\/]", "", name.replace("_", " ")))


def is_worksheet(columns: Collection[str]) -> bool:
    return {"identifier", GRADE, "last modified grade"}.issubset(columns)


def has_scale(worksheet: Table) -> bool:
    """Whether the assignment is graded on a scale of words. Moodle then ignores uploaded grades that are numbers."""
    return "scale" in worksheet.columns


def is_for_teams(row: SheetRow) -> bool:
    return bool(row.cells.get("group"))


def is_locked(row: SheetRow) -> bool:
    return row.cells.get("grade can be changed", "").lower() == "no"


def is_draft(row: SheetRow) -> bool:
    return row.cells.get(STATUS, "").startswith(("Draft", "Reopened"))


def has_no_submission(row: SheetRow) -> bool:
    return row.cells.get(STATUS, "").startswith("No submission")


def modified_at(row: SheetRow, zone: datetime.tzinfo | None) -> float | None:
    """Returns the time of the submission in seconds since 1970, or None if the row has none."""
    text = " ".join(row.cells.get(MODIFIED, "").split())
    for form in _TIME_FORMATS:
        with contextlib.suppress(ValueError):
            return datetime.datetime.strptime(text, form).replace(tzinfo=zone).timestamp()
    return None


def seconds_late(row: SheetRow) -> float:
    """Returns the seconds late in a status such as `Submitted for grading - 1 day 2 hours late`.

    Moodle shows only the two largest units, and drops the rest. One second is added to stand for the dropped rest, so
    that work which is `1 day late` counts as more than one day late.
    """
    found = _LATE.search(row.cells.get(STATUS, ""))
    if found is None:
        return 0.0
    return sum(int(count) * _UNITS_S[str(unit)] for count, unit in re.findall(r"(\d+) ([a-z]+?)s? ", found[1])) + 1


def report_name(student: str, number: str) -> str:
    """Returns the file name that makes Moodle deliver a report to the participant or team with `number`."""
    name = " ".join(re.findall(r"[^\W_]+", student))[:60] or _ANONYMOUS  # Moodle splits at _ and /
    return f"{name}_{number}_assignsubmission_file_report.zip"


def steps(worksheet: Table, *, has_reports: bool, has_deductions: bool) -> list[str]:
    """Returns instructions, in order, that tell the instructor how to upload the grades to Moodle.

    The worksheet must be uploaded before the reports. Moodle skips a row if its grade was saved after the worksheet was
    downloaded, and uploading reports saves a grade for each student who had none.
    """
    found = [
        has_deductions and "if the assignment has 'Grade penalties', set them to No, or late work is charged twice",
        "choose 'Upload grading worksheet'. Moodle skips each grade that was saved after you downloaded the worksheet. "
        "So for a second upload, download the worksheet again and repeat this command, or tick 'Allow updating records "
        "that have been modified more recently in Moodle than in the spreadsheet'",
        has_reports and "only then choose 'Upload multiple feedback files in a zip'",
        "marking workflow state" in worksheet.columns and "set the marking workflow state to Released",
    ]
    return [f"in Moodle, {step}" for step in found if step]
