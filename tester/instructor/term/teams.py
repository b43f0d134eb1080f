"""Records who is in which team in a part.

A list of teams has the columns name,team. Moodle's worksheet and Canvas's export of a group set also work.

A list replaces only the teams that it names, and only in the parts of the current command. All other teams stay.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.submission.submission_names import alike
from tester.instructor.intake.identity import owner_of
from tester.instructor.intake.students_in_list import EXPORTED, TEAM, WHO, identity_in, name_in
from tester.instructor.lists.safe_text import plain
from tester.instructor.lists.spreadsheet import SheetRow, Table, read_tables
from tester.instructor.platforms import moodle
from tester.instructor.term.facts import Facts
from tester.instructor.term.matching import Matcher
from tester.instructor.term.old_teams import name_old_teams
from tester.instructor.term.roster import Student, Team
from tester.instructor.term.team_index import TeamIndex, TeamNames

__all__ = ["best_reading", "claim_work", "default_group", "read_teams", "set_teams"]


def best_reading(tables: Iterable[Table], matcher: Matcher) -> Table:
    """Returns the table in which the most rows match a known student.

    `tables` holds the same file, decoded with each possible encoding.
    """
    return max(tables, key=lambda table: sum(matcher.knows(identity_in(row)) for row in table.rows))


def read_teams(path: Path, matcher: Matcher) -> Sequence[SheetRow]:
    """Returns the rows of a list of teams. Raises `UsageError` if the file cannot be read."""

    def is_header(columns: Sequence[str]) -> bool:
        return not {*columns}.isdisjoint(TEAM) and not {*columns}.isdisjoint(WHO - {*TEAM})

    with moodle.english_only(path):
        table = best_reading(read_tables(path, "--teams", is_header, "name,team"), matcher)
    table.check_once(path, {*WHO, *TEAM})
    matcher.notes += table.ignored(path, lambda name: name in (*WHO, *TEAM) or EXPORTED.fullmatch(name) is not None)
    return moodle.with_true_groups(table).rows


def default_group(rows: Sequence[SheetRow]) -> list[str]:
    """Returns a warning if the `rows` of Moodle's worksheet show work in the default group, which is no team."""
    names = [
        name_in(row)
        for row in rows
        if moodle.is_in_default_group(row) and moodle.state_of(row) not in (None, moodle.State.NONE)
    ]
    prevent = "To prevent submissions without a group, set 'Require group to make submission' in Moodle"
    if len(names) < 2:
        return [
            f"{name} is in no group, and gets the points of the submission that Moodle calls "
            f"'{moodle.DEFAULT_GROUP}'. {prevent}"
            for name in names
        ]
    return [
        f"{some(names, len(names))} are in no group, and share the submission that Moodle calls "
        f"'{moodle.DEFAULT_GROUP}'. To name its authors, give `tester grade --teams` a list with the columns "
        f"name,team and lines such as `Ann Lee,{moodle.DEFAULT_GROUP}`. {prevent}"
    ]


def claim_work(facts: Facts, rows: Sequence[SheetRow]) -> None:
    """Moves stored work from a student to a team, if the work's file is named after a team in `rows`.

    Canvas names a team's file with the ID of one member. So while the team was unknown, its work may have been credited
    to that member alone. Call this before the rows are matched with the roster.
    """
    names = {alike(name): name for row in reversed(rows) if (name := row.first(TEAM))}.values()
    people = {alike(text) for who in map(identity_in, rows) for text in (*who.names, *(id[1] for id in who.ids))}
    teams = TeamNames(Team(name) for name in sorted(names) if alike(name) not in people)
    if names:
        name_old_teams(facts, teams, map(identity_in, rows))
    index = TeamIndex(facts.roster)
    for student in [student for student in facts.roster.students.values() if names and not student.is_team]:
        claimed = set()
        for part, work in list(facts.work.get(student.key, {}).items()):
            name = student.name if student.is_named else work.original or student.name
            team = teams.of_file([name], "" if student.is_named else work.handed_in)
            if team is None:
                continue
            keeps_key = not student.is_listed and all(
                known == name or team.is_called(known, work.handed_in) for known in student.names
            )
            author = index.author_of(team, name, student if keeps_key else None)
            index.named(part, team.name).author = author.key
            if author is student:
                continue
            facts.move(student, author, [part])
            if part in facts.shown.get(student.key, {}):
                facts.shown.setdefault(author.key, {})[part] = facts.shown[student.key].pop(part)
            if part in facts.exceptions.get(student.key, {}):
                facts.exceptions.setdefault(author.key, {})[part] = facts.exceptions[student.key].pop(part)
            claimed.add(name)
            student.names = [
                known for known in student.names if known != name and not team.is_called(known, work.handed_in)
            ]
            student.files = [file for file in student.files if not team.is_called(owner_of(file).student, file)]
        if student.key not in facts.work and not student.is_listed and student.name not in student.names:
            facts.roster.remove(student)
        elif not student.is_team and student.name in claimed:
            own = (entry.original for entry in facts.work.get(student.key, {}).values())
            left = (*own, *student.names[::-1], *(value for _, value in student.ids), student.name)
            student.name, student.is_named = next(filter(None, left)), False


def set_teams(
    matcher: Matcher, rows: Sequence[SheetRow], students: Sequence[Student | None], *, replaces: str
) -> list[str]:
    """Records the teams that the `rows` of a list give.

    Returns a message for each student whose team was not changed, because `replaces` forbids the change.

    Args:
        students: the roster entry for each row, or None for an unknown student.
        replaces: which stored teams the list may change: "all", "none", or "unshared" for only the teams that are
            graded like one student. With "all", the work of each listed team also counts for each member
            (`Team.is_shared`).

    Raises:
        UsageError: the list puts a student in two teams.
    """
    listed: dict[str, str] = {}
    without_group = {
        student.key for row, student in zip(rows, students, strict=True) if student and moodle.is_in_default_group(row)
    }
    for row, student in zip(rows, students, strict=True):
        if student is not None and not row.cells.keys().isdisjoint(TEAM):
            name = row.first(TEAM)
            listed[student.key] = first = listed.get(student.key) or name
            if name and alike(first) != alike(name):
                both = f"{name_in(row)} is in two teams, {plain(first)} and {plain(name)}"
                raise UsageError(f"{row.where}: {both}: remove one of the lines")
    facts, index, kept = matcher.facts, TeamIndex(matcher.facts.roster), []
    for part in matcher.parts if listed else ():
        before = facts.roster.teams_in(part)
        fixed = {team.name for team in before.values() if replaces == "none" or (team.is_shared and replaces != "all")}
        teams = {name: index.named(part, name) for name in dict.fromkeys(listed.values()) if name}
        named = {team.name for team in teams.values()} - fixed
        for key in dict.fromkeys((*listed, *(key for key, team in before.items() if team.name in named))):
            old, new = before.get(key), teams.get(listed.get(key, ""))
            if old is new or (key in without_group and old and old.is_shared and moodle.is_default_group(old.name)):
                continue
            who, was, now = facts.roster.students[key].name, *(team.name if team else "no team" for team in (old, new))
            if any(team and team.name in fixed for team in (old, new)):
                kept.append(plain(f"{who} is listed in {now}, but was in {was} when {part} was graded"))
                continue
            if old is not None:
                old.members.remove(key)
                matcher.notes.append(plain(f"{who}, {part}: now in {now} instead of {was}"))
            if new is not None:
                new.members.append(key)
        for team in teams.values():
            team.is_shared |= replaces == "all" or moodle.is_default_group(team.name)
    return kept
