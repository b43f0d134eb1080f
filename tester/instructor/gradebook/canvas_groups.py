"""Keeps the grades of a Canvas group's members from overwriting each other.

In a group assignment, Canvas gives each imported grade to the whole group, unless the assignment has the setting
`_SETTING`. The gradebook's export does not show that setting.
Source: `process_bulk_update` in Canvas's app/models/submission.rb, and `grade_student` in abstract_assignment.rb.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from decimal import Decimal

from labrpc.errors import UsageError
from tester.base.text import some
from tester.instructor.gradebook.upload import Upload
from tester.instructor.roster.downloads.identity import owner_of, spellings
from tester.instructor.roster.downloads.students_in_list import identity_in
from tester.instructor.roster.roster import Student
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow

_SETTING = "Assign grades to each student individually"


def check_one_grade_per_group(upload: Upload, keys_of_rows: Sequence[dict[str, str]], parts: Sequence[str]) -> None:
    """Raises `UsageError` if the members of a team get different points. `keys_of_rows` is from `Upload.match`."""
    teams_in = {part: upload.matcher.records.roster.teams_in(part) for part in parts}
    totals_by_team: dict[tuple[str, str], set[Decimal | None]] = defaultdict(set)
    for student, keys in zip(upload.students, keys_of_rows, strict=True):
        has_points = bool(keys) and not any(upload.obstacle(key, part) for part, key in keys.items())
        total = upload.score(keys).total if has_points else None
        for part, team_of in teams_in.items():
            if student and student.key in team_of:
                totals_by_team[part, team_of[student.key].name].add(total)
    if names := sorted({plain(name) for (_, name), totals in totals_by_team.items() if len(totals) > 1}):
        raise UsageError(
            f"the members of {some(names)} have different points, but Canvas gives an imported grade to the whole "
            f"group; tick '{_SETTING}' in the assignment's settings, and then add --graded-individually"
        )


def check_groups_known(upload: Upload, rows: Sequence[SheetRow], keys_of_rows: Sequence[dict[str, str]]) -> None:
    """Raises `UsageError` if a student who seems to have submitted nothing may be in the group of a graded file."""
    if all(keys_of_rows):
        return
    for row, student, keys in zip(rows, upload.students, keys_of_rows, strict=True):
        if student and (groups := possible_groups(upload, row, student, keys)):
            raise UsageError(
                f"the submission {groups[0]} may be a group's, and Canvas would give another member's 0 to the whole "
                "group; name the members with --teams FILE, or add --graded-individually if there are no groups"
            )


def possible_groups(upload: Upload, row: SheetRow, student: Student, keys: dict[str, str]) -> list[str]:
    """Returns the name in each Canvas file that combines the ID of the `student` in `row` with another name.

    Such a file may be the work of an unknown team, since Canvas names a team's file with the ID of one member.
    """
    students = upload.matcher.records.roster.students
    if not keys or not upload.points.scores.keys() >= {*keys.values()}:
        return []
    if any(students[key].is_team for key in keys.values()):
        return []
    return [
        plain(owner.student)
        for file in {part.submission.handed_in for part in upload.score(keys).parts}
        if (owner := owner_of(file)).system == "Canvas"
        and student.name == owner.student
        and identity_in(row).sought.isdisjoint(spellings([owner.student], (), [file]))
    ]
