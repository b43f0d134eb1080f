"""Reads the list of `--teams`: for a gradebook that has no column for teams, and to grade a team for each member.

name,team                 or Canvas's export of a group set: name,canvas_user_id,…,group_name,…
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.grade.one_for_each_student import Taken, renamed
from tester.course.grade.submission_names import alike
from tester.instructor.grading.safe_text import plain
from tester.instructor.grading.spreadsheet import SheetRow, Table, read_tables
from tester.instructor.grading.students_in_list import EXPORTED, TEAM, WHO, HandIns, as_student, name_in

__all__ = ["for_each_member", "teams_of", "with_teams"]


def with_teams(rows: Sequence[SheetRow], path: Path) -> tuple[list[SheetRow], list[str]]:
    """`rows` with the teams that the list at `path` gives them; and warnings.

    Raises:
        UsageError: the file cannot be read, a member may be several students, or a student is in two teams.
    """
    table, teams, unknown = _read(path, HandIns([as_student(row) for row in rows]))
    said = table.ignored(path, lambda column: column in (*WHO, *TEAM) or EXPORTED.fullmatch(column) is not None)
    if unknown:
        said.append(f"{path} names {some(unknown)}, but the gradebook has no such student")
    found = [replace(row, cells={**row.cells, TEAM[0]: teams.get(at, "")}) for at, row in enumerate(rows)]
    return found, said


def teams_of(submissions: HandIns, path: Path) -> dict[int, str]:
    """The place of a submission -> the team that the list at `path` gives its student.

    Raises:
        UsageError: as for `with_teams`.
    """
    return {place: alike(team) for place, team in _read(path, submissions)[1].items()}


def for_each_member(submissions: Sequence[Taken], path: Path, earlier: Sequence[Taken]) -> list[Taken]:
    """`submissions`, with that of each team in the list at `path` replaced by a copy for each member.

    Args:
        earlier: the work of students who were graded before. Members keep the names that they have there.

    Raises:
        UsageError: the file cannot be read, no submission is that of a team in it, or a member has two submissions.
    """
    teams, students = HandIns(submissions), HandIns(earlier)
    members: dict[int, list[Taken]] = {}
    for row in _read(path, students)[0].rows:
        if (place := teams.team_of(row)) is not None:
            alone = replace(row, cells={key: row.cells[key] for key in row.cells if key not in (*TEAM, "identifier")})
            known = students.meant_by(alone)  # Moodle's identifier is another one in each assignment
            member = renamed(submissions[place], name_in(alone) if known is None else earlier[known].original)
            members.setdefault(place, []).append(
                replace(member, result=replace(member.result, handed_in=member.handed_in))
            )
    if not members:
        raise UsageError(f"--teams {path}: no submission has the name of a team in it; name the teams as the files do")
    found = [member for place, each in enumerate(submissions) for member in members.get(place, [each])]
    for name, count in Counter(each.original for each in found).most_common(1):
        if count > 1:
            raise UsageError(f"--teams {path}: {plain(name)} would have {count} submissions; keep only one of them")
    return sorted(found, key=lambda each: each.result.name)


def _read(path: Path, students: HandIns) -> tuple[Table, dict[int, str], list[str]]:
    def is_header(columns: Sequence[str]) -> bool:
        return not {*columns}.isdisjoint(TEAM) and not {*columns}.isdisjoint(WHO - {*TEAM})

    readings = [(table, *_teams(table, students)) for table in read_tables(path, "--teams", is_header, "name,team")]
    table, teams, unknown = min(readings, key=lambda each: len(each[2]))  # in a wrong encoding, names meet nobody
    table.check_once(path, {*WHO, *TEAM})
    return table, teams, unknown


def _teams(table: Table, students: HandIns) -> tuple[dict[int, str], list[str]]:
    """The team of each student, by the student's place; and the members who are none of them."""
    teams: dict[int, str] = {}
    unknown = []
    for row in table.rows:
        if not (team := row.first(TEAM)):
            continue
        place = students.meant_by(replace(row, cells={key: row.cells[key] for key in row.cells if key not in TEAM}))
        if place is None:
            unknown.append(name_in(row))
        elif teams.setdefault(place, team) != team:
            raise UsageError(
                f"{row.where}: {name_in(row)} is in {plain(teams[place])} and in {plain(team)}: remove one of the lines"
            )
    return teams, unknown
