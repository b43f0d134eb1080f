"""What the lab assumes of Canvas: its download, its list of submissions, and its gradebook.

    mullerzoe_LATE_12346_678902_hand-in.zip     a downloaded file: 12346 is the student's ID, 678902 the file's

A team's file has the ID of one member. A report is uploaded under the name of the submitted file.
Source: `Tardiness` and `apply_late_policy` in Canvas's app/models/submission.rb.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Any

from tester.base.stored_files import decoded
from tester.course.submission.submission_names import alike, readable
from tester.instructor.lists.spreadsheet import SheetRow, Table, list_bytes
from tester.instructor.platforms.owner import Owner

__all__ = [
    "DEDUCTED",
    "ID",
    "LATE_POLICY",
    "NAME",
    "NUMBER_COLUMNS",
    "OTHER_COLUMNS",
    "POINTS_POSSIBLE",
    "SECONDS_LATE",
    "TEST_STUDENT",
    "UNCOUNTED",
    "columns_to_upload",
    "is_assignment",
    "is_gradebook",
    "is_test_student",
    "joined_names",
    "owners_in",
    "read_submissions",
    "steps",
    "team_spelling",
]

NAME = "Canvas"
ID = "canvas user id"
"""The roster's label for Canvas's user ID. A student's ID in Canvas never changes."""
NUMBER_COLUMNS = (ID, "id", "user id")
OTHER_COLUMNS = r"(canvas )?group id"
"""A pattern for exported columns that say nothing about a student's identity or lateness."""
SECONDS_LATE, DEDUCTED, UNCOUNTED = "seconds late", "points deducted", "late without a time"
"""The column names that `_cells_of_entry` gives to fields of Canvas's list of submissions."""
POINTS_POSSIBLE = "points possible"
"""The first cell of the gradebook row that holds each assignment's maximum points."""
TEST_STUDENT = "studenttest"
"""The test student's name in a download."""
LATE_POLICY = (
    "in the gradebook's settings, under Late Policies, switch off 'Automatically apply deduction to late submissions'"
)

_FILE = re.compile(
    r"(?P<student>\w+?)_(?P<late>LATE_)?(?P<number>\d+)_(?:(?P<file>\d+)_.+|text\.html|link\.html)", re.DOTALL
)
_ANONYMOUS_FILE = re.compile(
    r"(?P<late>LATE_)?(?P<student>anon_[A-Za-z0-9]+)_(?:(?P<file>\d+)_.+|text\.html|link\.html)"
)


def owners_in(names: Iterable[str]) -> dict[str, Owner]:
    """Returns the owner of each file in `names` that is named as in a Canvas download."""
    owners, files = {}, []
    for name in names:
        if found := _ANONYMOUS_FILE.fullmatch(readable(name)):
            owners[name] = Owner(found["student"], NAME, "", found["late"] is not None)
        elif (found := _FILE.fullmatch(readable(name))) and found["student"] == found["student"].lower():
            owners[name] = Owner(found["student"], NAME, found["number"], found["late"] is not None)
            files += [found["file"]] if found["file"] else []
    return owners if len(files) == len(set(files)) else {}  # numbers that repeat are dates or the like


def joined_names(name: str) -> list[str]:
    """Returns the possible spellings of a student's `name` in a file name: last name first, without spaces.

    Unless `name` has a comma, the last name could begin at any word, so each rotation of the words is returned.
    """
    words = name.split()
    return [re.sub(r"\W", "", "".join(words[at:] + words[:at])) for at in range(1 if "," in name else len(words))]


def team_spelling(name: str) -> str:
    """Reduces a team's name to the letters and digits that Canvas keeps in the name of the team's file."""
    return re.sub(r"[\W_]", "", alike(name))


def is_gradebook(columns: Collection[str]) -> bool:
    return "id" in columns and "section" in columns


def is_test_student(name: str, row: SheetRow) -> bool:
    """Whether `row` is Canvas's test student.

    Its name may be translated, so a SHA-1 login with no SIS ID counts too.
    """
    login = row.first(("sis login id", "login id"))
    is_hash = re.fullmatch(r"[0-9a-f]{40}", login) is not None and row.cells.get("sis user id") == ""
    return name.lower() in ("student, test", "test student") or is_hash


def is_assignment(column: str) -> bool:
    """Whether a gradebook column is an assignment: its title then ends in a number in parentheses."""
    return re.fullmatch(r".*\(\d+\)\s*", column, re.DOTALL) is not None


def columns_to_upload(gradebook: Table, assignment: int) -> list[int]:
    """Returns the indexes of the gradebook columns to upload: those that identify the student, then `assignment`.

    Other assignments are left out, since their grades may have changed since the export.
    """
    return [*range(gradebook.columns.index("section") + 1), assignment]


def steps(gradebook: Table, assignment: int, *, has_reports: bool, has_deductions: bool) -> list[str]:
    """Returns the instructor's steps for an upload, in order. Canvas applies its late policy to imports too."""
    is_posted_by_hand = any(row.written[assignment].strip() and not any(row.written[:2]) for row in gradebook.rows[:2])
    found = [
        has_deductions and f"{LATE_POLICY}, or late work is charged twice",
        "choose Import in the gradebook",
        has_reports and "choose 'Re-Upload Submissions' on the assignment's page",
        is_posted_by_hand and "choose 'Post grades' in the assignment's column, or students see nothing",
    ]
    return [f"in Canvas, {step}" for step in found if step]


def read_submissions(path: Path) -> list[Table]:
    """Parses an assignment's submissions as saved from Canvas's API. Returns one table, or [] for other files.

    The API sends the list in pages, and the file may hold several pages in a row.
    """
    rows: list[SheetRow] = []
    try:
        rest = decoded(list_bytes(path, "--submitted")).strip()
        while rest:
            rest = rest.removeprefix("while(1);")  # Canvas puts it there for browsers
            page, end = json.JSONDecoder().raw_decode(rest)
            rest = rest[end:].lstrip()
            for entry in page:
                rows.append(SheetRow(f"{path}, entry {len(rows) + 1}", _cells_of_entry(entry)))
    except (ValueError, LookupError, TypeError, AttributeError):
        return []
    columns = ("user id", "name", SECONDS_LATE)
    return [Table(columns, tuple(rows), columns)] if rows else []


def _cells_of_entry(entry: dict[str, Any]) -> dict[str, str]:
    """Converts a submission from Canvas's API into cells, following `Tardiness` in Canvas's app/models/submission.rb.

    Canvas fills in `seconds_late` even if the work is excused, or has the status Extended, None, Missing or a custom
    one. So only `late` says whether the work is late. `seconds_late` is measured from the due date, except under the
    status Late, where it is the time that the instructor entered.
    """
    status, at = entry.get("late_policy_status"), entry.get("submitted_at")
    is_waived = entry.get("late") is False or status not in (None, "late")
    is_waived |= bool(entry.get("excused") or entry.get("custom_grade_status_id"))
    seconds = 0 if is_waived else entry["seconds_late"]
    return {
        "user id": str(entry["user_id"]),
        "name": (entry.get("user") or {}).get("sortable_name", ""),
        SECONDS_LATE: str(seconds) if at else "",
        "submitted at": str(at) if at and status != "late" else "",
        DEDUCTED: str(entry.get("points_deducted") or ""),
        UNCOUNTED: "yes" if at and status == "late" and not seconds else "",
    }
