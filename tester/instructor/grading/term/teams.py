"""Records who is in which team in a part, and finds the team whose work a file is.

    name,team                 or Moodle's worksheet, or Canvas's export of a group set

A list replaces the teams that it names, in the parts of its command. Other teams and other parts stay as they are.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.grade.submission_names import alike
from tester.instructor.grading.safe_text import plain
from tester.instructor.grading.spreadsheet import SheetRow, Table, read_tables
from tester.instructor.grading.students_in_list import EXPORTED, TEAM, WHO, identity_in, name_in
from tester.instructor.grading.term.facts import Facts
from tester.instructor.grading.term.identity import team_spelling
from tester.instructor.grading.term.matching import Matcher
from tester.instructor.grading.term.roster import Student, Team

__all__ = ["author_of", "best_reading", "claim_work", "read_teams", "set_teams", "team_of_file"]


def best_reading(tables: Iterable[Table], matcher: Matcher) -> Table:
    """In a wrong encoding, names meet nobody."""
    return max(tables, key=lambda table: sum(matcher.knows(identity_in(row)) for row in table.rows))


def read_teams(path: Path, matcher: Matcher) -> Sequence[SheetRow]:
    """The lines of a list of teams.

    Raises:
        UsageError: the file cannot be read.
    """

    def is_header(columns: Sequence[str]) -> bool:
        return not {*columns}.isdisjoint(TEAM) and not {*columns}.isdisjoint(WHO - {*TEAM})

    table = best_reading(read_tables(path, "--teams", is_header, "name,team"), matcher)
    table.check_once(path, {*WHO, *TEAM})
    matcher.notes += table.ignored(path, lambda it: it in (*WHO, *TEAM) or EXPORTED.fullmatch(it) is not None)
    return table.rows


def claim_work(facts: Facts, rows: Sequence[SheetRow]) -> None:
    """Gives the teams in `rows` the stored work that has their names, and was taken for a student's.

    Call it before the lines are matched: Canvas's file of a team has the ID of one member.
    """
    names = {alike(name): name for row in reversed(rows) if (name := row.first(TEAM))}.values()
    people = {alike(it) for each in map(identity_in, rows) for it in (*each.names, *(id[1] for id in each.ids))}
    teams = [Team(name) for name in sorted(names) if alike(name) not in people]
    for student in [each for each in facts.roster.students.values() if teams and not each.is_team]:
        for part, work in list(facts.work.get(student.key, {}).items()):
            name = student.name if student.is_named else work.original or student.name
            team = _called(teams, [name], "" if student.is_named else work.handed_in)
            if team is None:
                continue
            if not student.is_listed and student.names == [name] and _author(facts, team) is None:
                student.is_team, student.names, student.ids = True, [team.name], []  # it keeps its key
            author = author_of(facts, team, name)
            _team(facts, part, team.name).author = author.key
            if author is student:
                continue
            facts.move(student, author, [part])
            if part in facts.shown.get(student.key, {}):
                facts.shown.setdefault(author.key, {})[part] = facts.shown[student.key].pop(part)
            if part in facts.exceptions.get(student.key, {}):
                facts.exceptions.setdefault(author.key, {})[part] = facts.exceptions[student.key].pop(part)
            student.names = [each for each in student.names if each != name]
        if student.key not in facts.work and not student.is_listed and student.name not in student.names:
            facts.roster.remove(student)
        elif not student.is_team and student.names and student.name not in student.names:
            student.name, student.is_named = student.names[-1], False


def set_teams(
    matcher: Matcher, rows: Sequence[SheetRow], students: Sequence[Student | None], *, replaces: str
) -> list[str]:
    """Records the teams of a list. Returns a sentence for each student whose stored team stays in spite of it.

    Args:
        students: the one of each line.
        replaces: which stored teams give way: "all", which makes the list's teams shared; "unshared"; or "none".

    Raises:
        UsageError: a student is in two teams.
    """
    listed: dict[str, str] = {}
    for row, student in zip(rows, students, strict=True):
        if student is not None and not row.cells.keys().isdisjoint(TEAM):
            name = row.first(TEAM)
            listed[student.key] = first = listed.get(student.key) or name
            if name and alike(first) != alike(name):
                both = f"{name_in(row)} is in {plain(first)} and in {plain(name)}"
                raise UsageError(f"{row.where}: {both}: remove one of the lines")
    facts, kept = matcher.facts, []
    for part in matcher.parts if listed else ():
        before = facts.roster.teams_in(part)
        fixed = {it.name for it in before.values() if replaces == "none" or (it.is_shared and replaces != "all")}
        teams = {name: _team(facts, part, name) for name in dict.fromkeys(listed.values()) if name}
        named = {team.name for team in teams.values()}
        for key in dict.fromkeys((*listed, *(key for key, team in before.items() if team.name in named - fixed))):
            old, new = before.get(key), teams.get(listed.get(key, ""))
            if old is new:
                continue
            who, was, now = facts.roster.students[key].name, *(it.name if it else "no team" for it in (old, new))
            if any(team and team.name in fixed for team in (old, new)):
                kept.append(plain(f"{who} is listed in {now}, but was in {was} when {part} was graded"))
                continue
            if old is not None:
                old.members.remove(key)
                matcher.notes.append(plain(f"{who}, {part}: now in {now} instead of {was}"))
            if new is not None:
                new.members.append(key)
        for team in teams.values():
            team.is_shared |= replaces == "all"
    return kept


def team_of_file(matcher: Matcher, part: str, names: Collection[str], file: str) -> Team | None:
    """The team whose work a file is that goes by one of these names.

    A team that has no list in this part goes on as in the nearest part in which it has work.

    Raises:
        UsageError: the file has the name of two teams.
    """
    roster = matcher.facts.roster
    if (team := _called(roster.teams.get(part, ()), names, file)) is not None:
        return team
    for other in sorted(roster.teams, key=lambda each: (each < part, each), reverse=True):
        earlier = _called(roster.teams[other], names, file)
        members = [] if earlier is None else [roster.students[key] for key in earlier.members]
        if earlier is None or any(earlier.is_called(name, file) for each in members for name in each.names):
            continue
        team, placed = _team(matcher.facts, part, earlier.name), roster.teams_in(part)
        if earlier.is_shared:
            team.members = [key for key in earlier.members if key not in placed]
            team.is_shared = bool(team.members)
            matcher.notes.append(f"{part} has the teams of {other}; if they have changed, give them with --teams")
        return team
    return None


def author_of(facts: Facts, team: Team, name: str) -> Student:
    """The entry that holds the work of the teams of this name, in all parts. A new one is called `name`."""
    author = _author(facts, team) or facts.roster.enrol(name)
    author.is_team, author.names = True, [team.name]
    return author


def _author(facts: Facts, team: Team) -> Student | None:
    return next(
        (each for each in facts.roster.students.values() if each.is_team and team.is_called(each.names[0])), None
    )


def _team(facts: Facts, part: str, name: str) -> Team:
    teams = facts.roster.teams.setdefault(part, [])
    same = alike(name), team_spelling(name, is_canvas=True)  # a grading of format 2 knows only the name of the file
    team = next((each for each in teams if alike(each.name) in same), None)
    if team is None:
        teams.append(team := Team(name))
    return team


def _called(teams: Iterable[Team], names: Collection[str], file: str) -> Team | None:
    found = [team for team in teams if any(team.is_called(name, file) for name in names)]
    if len(found) > 1:
        both = plain(f"{file or min(names)} may be the work of {found[0].name} or of {found[1].name}")
        raise UsageError(f"{both}; rename one of these teams in the list and in the file's name")
    return next(iter(found), None)
