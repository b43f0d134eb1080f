"""Reads the columns that identify a student in a list, and the file given to `--names`."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.submission.submission_names import alike
from tester.instructor.platforms import canvas, github, gradescope, moodle
from tester.instructor.platforms.classroom50 import ROSTER, ids_in_roster, names_in_roster
from tester.instructor.roster.downloads.identity import CANVAS, Id, Identity
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow, read_table

_NAMES = ("name", "full name", "student", "student name", "submission", "handed in as", "group name")
_FIRST = ("first name", "firstname", "given name")
_LAST = ("last name", "lastname", "surname", "family name")
_OTHERS = (
    "email", "email address", "e mail", "sid", "sis user id", "sis login id", "login", "username", "user name",
    "id number", "student id", "github username", "student repository name", "roster identifier", "login id",
)  # fmt: skip
_NUMBERS = {column: system.NAME for system in (moodle, canvas, gradescope) for column in system.NUMBER_COLUMNS}
"""Maps a column's name to the course system whose numbers it holds. The same numbers appear in downloaded file names.

If a row has several such columns for one system, the first column that holds a number is used.
"""
WHO = frozenset((*_NAMES, *_FIRST, *_LAST, *_OTHERS, *_NUMBERS))
"""All columns that identify a student."""
TEAM = ("team", "team name", "group", "group name")
EXPORTED = re.compile("|".join(system.OTHER_COLUMNS for system in (moodle, canvas, gradescope, github)))
"""Matches the columns that course systems export but the lab does not need.

These are ignored silently. Any other unknown column was probably added by hand, and gets a warning.
"""

_NOTHING = ("", "-", "n/a")

_STAFF = frozenset(("teacher", "instructor", "hta", "ta", "tutor", "reader", "teaching assistant"))
"""The values in a column `role` that mean staff. The first four are Classroom 50's, where `hta` is a head TA.

Any other role counts as a student's, so that an unknown word costs nobody a grade.
"""

_STUDENT = ("student", "roster identifier", "identifier")
"""The possible titles of the student column in the `--names` file. The last two come from GitHub Classroom's lists."""


@dataclass(frozen=True)
class NamesFile:
    """The content of the `--names` file.

    Attributes:
        names: maps a submission's name or id, without case and accents, to the student's name.
        ids: maps a student's name to the addresses and IDs in the student's rows.
        roster: the students, if the file is Classroom 50's roster. The file is then also a list of the class.
        staff: the rows of the teachers and tutors. They are not in the other attributes.
    """

    names: dict[str, str] = field(default_factory=dict)
    ids: dict[str, list[Id]] = field(default_factory=dict)
    roster: Sequence[Identity] = ()
    staff: Sequence[SheetRow] = ()


def name_in(row: SheetRow) -> str:
    """Returns the student's name in `row`. Without a name, returns an id, or else the team's name, or else ""."""
    both = [row.first(_FIRST), row.first(_LAST)]
    name = row.first(_NAMES) or " ".join(filter(None, both)) or row.first((*_OTHERS, *_NUMBERS, *TEAM))
    return plain(name)


def identity_in(row: SheetRow) -> Identity:
    """Returns the identity of the student in `row`. Its name is "" if the row names only a team."""
    alone = replace(row, cells={column: row.cells[column] for column in WHO.difference(TEAM) & row.cells.keys()})
    cells, numbers = alone.cells, numbers_in(row)
    names = [cells.get(column, "") for column in _NAMES]
    if row.first(_FIRST) and row.first(_LAST):
        names += [f"{row.first(_FIRST)} {row.first(_LAST)}", f"{row.first(_LAST)}, {row.first(_FIRST)}"]
    elif not any(names):  # some people have only one name
        names.append(row.first(_FIRST) or row.first(_LAST))
    ids = [(column, alike(cells.get(column, ""))) for column in _OTHERS if column != github.REPOSITORY]
    files = cells.get(github.REPOSITORY), gradescope.NAME in numbers and gradescope.folder_of(numbers[gradescope.NAME])
    return Identity(
        name=name_in(alone),
        where=row.where,
        names=tuple(filter(None, names)),
        ids=tuple(pair for pair in (*ids, (CANVAS, numbers.get("Canvas", ""))) if pair[1] not in _NOTHING),
        files=tuple(file for file in files if file),
        hints=tuple(filter(None, map(cells.get, _NUMBERS))),
        participant=numbers.get("Moodle", ""),
        is_in_a_team=bool(row.first(TEAM)),
        is_trial="Canvas" in numbers and canvas.is_test_student(name_in(row), row),
    )


def students_of(rows: Iterable[SheetRow]) -> list[SheetRow]:
    """Returns the rows that name a student. This drops the staff, and the rows at the top of Canvas's gradebook."""
    return [row for row in rows if name_in(row).lower() not in ("", canvas.POINTS_POSSIBLE) and not is_staff(row)]


def is_staff(row: SheetRow) -> bool:
    return row.cells.get("role", "").lower() in _STAFF


def staff_warning(path: Path | None, rows: Iterable[SheetRow]) -> list[str]:
    """Returns a warning that names the staff among the `rows` of the list at `path`, or [] if there are none."""
    staff = "; ".join(f"{name_in(row)} ({row.cells['role']})" for row in rows if is_staff(row))
    return (
        [
            f"{path}: these people are left out as staff: {staff}; to grade one of them, change that person's role in "
            "the file to `student`"
        ]
        if staff
        else []
    )


def numbers_in(row: SheetRow) -> dict[str, str]:
    """Maps the name of each course system to the number that `row` gives the student in that system.

    For example, Moodle's cell "Participant 123" gives {"Moodle": "123"}.
    """
    numbers: dict[str, str] = {}
    for column, system in _NUMBERS.items():
        found = re.fullmatch(r"(?:\S+ )?(\d+)", row.cells.get(column, ""))
        if found and (column != "id" or canvas.is_gradebook(row.cells)):  # not only Canvas has an ID
            numbers.setdefault(system, found[1])
    return numbers


def read_names(path: Path, warn: Callable[[str], object] = lambda text: None) -> NamesFile:
    """Reads the `--names` file, which says whose work each submission is.

    Args:
        warn: is called with a warning for each row, column or sheet that is ignored.

    Raises:
        UsageError: the file cannot be read, or assigns one submission to two students.
    """

    def student_at(columns: Sequence[str]) -> str:
        return next((column for column in _STUDENT if column in columns), "")

    def is_header(columns: Sequence[str]) -> bool:
        return ROSTER.issubset(columns) or (bool(student_at(columns)) and len(WHO.intersection(columns)) > 1)

    table = read_table(path, "--names", is_header, "name,student")
    for text in staff_warning(path, table.rows):
        warn(text)
    staff, rows = [*filter(is_staff, table.rows)], [row for row in table.rows if not is_staff(row)]
    student = student_at(table.columns)
    if not student:
        return NamesFile(names_in_roster(rows), roster=[*map(_in_roster, students_of(rows))], staff=staff)
    table.check_once(path, WHO)
    for text in table.ignored(path, lambda column: column in (*WHO, "role") or EXPORTED.fullmatch(column) is not None):
        warn(text)
    found = NamesFile(staff=staff)
    for row in rows:
        if not (whose := row.cells.get(student)):
            warn(f"{row.where}: the line is ignored, since the column `{student}` is empty for {name_in(row)}")
            continue
        for name in filter(None, map(row.cells.get, WHO.intersection(table.columns) - {student})):
            if found.names.setdefault(alike(name), whose) != whose:
                raise UsageError(
                    f"{row.where}: this line assigns {name} to the student {whose}, but an earlier line assigns "
                    f"{name} to {found.names[alike(name)]}; remove the wrong line"
                )
        # These ids have kinds of their own, so that a list with another address for the student still matches by name.
        ids = ((kind if kind == CANVAS else f"{kind} in --names", value) for kind, value in identity_in(row).ids)
        found.ids.setdefault(whose, []).extend(ids)
    return found


def _in_roster(row: SheetRow) -> Identity:
    """Returns the identity in a row of Classroom 50's roster. Without a name, the account is the name."""
    identity = identity_in(row)
    others = (pair for pair in identity.ids if pair[0] not in ("username", "email"))
    name = identity.name if row.first((*_FIRST, *_LAST)) else plain(row.first(["username"])) or identity.name
    return replace(
        identity, name=name, ids=tuple(pair for pair in (*ids_in_roster(row), *others) if pair[1] not in _NOTHING)
    )
