"""Records who is in which team in a part.

A list of teams has the columns name,team. Moodle's worksheet and Canvas's export of a group set also work.

A list replaces only the teams that it names, and only in the parts of the current command. All other teams stay.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from tester.base.text import some
from tester.course.grading.doubts import Doubt, Question
from tester.course.submission.submission_names import alike
from tester.instructor.platforms import moodle
from tester.instructor.roster.downloads.identity import Identity, owner_of
from tester.instructor.roster.downloads.students_in_list import EXPORTED, TEAM, WHO, identity_in, name_in
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.old_teams import name_old_teams
from tester.instructor.roster.roster import Student, Team
from tester.instructor.roster.semester_records import SemesterRecords, Unplaced
from tester.instructor.roster.team_index import TeamIndex, TeamNames
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow, read_table


def read_teams(path: Path, matcher: Matcher) -> Sequence[SheetRow]:
    """Returns the rows of a list of teams. Raises `UsageError` if the file cannot be read."""

    def is_header(columns: Sequence[str]) -> bool:
        has_team = not {*columns}.isdisjoint(TEAM)
        has_student = not {*columns}.isdisjoint(WHO - {*TEAM})
        return has_team and has_student

    with moodle.english_only(path):
        table = read_table(path, "--teams", is_header, "name,team")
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
    if not names:
        return []
    if len(names) == 1:
        return [
            f"{names[0]} is in no group, and gets the points of the submission that Moodle calls "
            f"'{moodle.DEFAULT_GROUP}'. {prevent}"
        ]
    return [
        f"{some(names, len(names))} are in no group, and share the submission that Moodle calls "
        f"'{moodle.DEFAULT_GROUP}'. To name its authors, give `tester grade --teams` a list with the columns "
        f"name,team and lines such as `Ann Lee,{moodle.DEFAULT_GROUP}`. {prevent}"
    ]


# ------------------------------------------------------------------ work that turns out to be a team's


def claim_work(records: SemesterRecords, rows: Sequence[SheetRow]) -> None:
    """Moves stored work from a student to a team, if the work's file is named after a team in `rows`.

    Canvas names a team's file with the ID of one member. So while the team was unknown, its work may have been credited
    to that member alone. Call this before the rows are matched with the roster.
    """
    names = _team_names(rows)
    if not names:
        return
    people = [identity_in(row) for row in rows]
    # If a team has the name of a person, a file with that name may be the person's own work.
    names_of_people = {alike(text) for who in people for text in _names_and_ids(who)}
    teams = TeamNames(Team(name) for name in names if alike(name) not in names_of_people)
    name_old_teams(records, teams, people)
    index = TeamIndex(records.roster)
    for student in list(records.roster.students.values()):
        if not student.is_team:
            lost_names = _claim_from(student, records, teams, index)
            _correct_entry(student, records, lost_names)


def _team_names(rows: Sequence[SheetRow]) -> list[str]:
    """Returns the sorted names of the teams in `rows`, each as its first row spells it."""
    names: dict[str, str] = {}
    for row in rows:
        if name := row.first(TEAM):
            names.setdefault(alike(name), name)
    return sorted(names.values())


def _names_and_ids(person: Identity) -> list[str]:
    return [*person.names, *(value for _, value in person.ids)]


def _claim_from(student: Student, records: SemesterRecords, teams: TeamNames, index: TeamIndex) -> set[str]:
    """Gives the work of `student` that is named after one of `teams` to that team.

    Returns the names under which the work that has left the student's entry was handed in.
    """
    lost_names = set()
    for part, work in list(records.work.get(student.key, {}).items()):
        if student.is_named:  # the `--names` file overrules the file's name
            name = student.name
            team = teams.of_file([name], "")
        else:
            name = work.original or student.name
            team = teams.of_file([name], work.handed_in)
        if team is None:
            continue
        # An entry that has only ever stood for the team becomes the team's, so that its key and its folder stay.
        is_only_the_team = not student.is_listed and not _names_besides(student, team, name, work.handed_in)
        author = index.author_of(team, name, student if is_only_the_team else None)
        index.named(part, team.name).author = author.key
        if author is not student:
            _move_part(records, student, author, part)
            student.names = _names_besides(student, team, name, work.handed_in)
            student.files = _files_besides(student, team)
            lost_names.add(name)
    return lost_names


def _names_besides(student: Student, team: Team, name: str, file: str) -> list[str]:
    """Returns the names of `student` that are not those of `team`, which has handed in `file` under `name`."""
    return [known for known in student.names if known != name and not team.is_called(known, file)]


def _files_besides(student: Student, team: Team) -> list[str]:
    return [file for file in student.files if not team.is_called(owner_of(file).student, file)]


def _move_part(records: SemesterRecords, student: Student, author: Student, part: str) -> None:
    """Moves the work in `part` from `student` to `author`, with its exceptions and the points that were last shown."""
    records.move(student, author, [part])
    if part in records.shown.get(student.key, {}):
        records.shown.setdefault(author.key, {})[part] = records.shown[student.key].pop(part)
    if part in records.exceptions.get(student.key, {}):
        records.exceptions.setdefault(author.key, {})[part] = records.exceptions[student.key].pop(part)


def _correct_entry(student: Student, records: SemesterRecords, lost_names: Collection[str]) -> None:
    """Removes the entry `student` if nothing is left of it, or renames it if its name has turned out to be a team's."""
    if student.key not in records.work and not student.is_listed and student.name not in student.names:
        records.roster.remove(student)
    elif not student.is_team and student.name in lost_names:
        names_in_work = [work.original for work in records.work.get(student.key, {}).values()]
        best_first = (*names_in_work, *reversed(student.names), *student.id_values, student.name)
        student.name = next(filter(None, best_first))
        student.is_named = False


# ------------------------------------------------------------------ members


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
    """
    listed = _ListedTeams(rows, students)
    if not listed.team_of:
        return []
    roster = matcher.records.roster
    index = TeamIndex(roster)
    kept = []
    for part in matcher.parts:
        _note_conflicts(matcher.records, part, listed)
        before = roster.teams_in(part)
        fixed = _fixed_teams(before.values(), replaces)
        teams = {name: index.named(part, name) for name in listed.names}
        for move in listed.moves(before, teams, fixed):
            who = roster.students[move.key].name
            if move.involves(fixed):
                kept.append(
                    plain(f"{who} is listed in {move.new_name}, but was in {move.old_name} when {part} was graded")
                )
                continue
            move.apply()
            if move.old is not None:
                matcher.notes.append(plain(f"{who}, {part}: now in {move.new_name} instead of {move.old_name}"))
        for team in teams.values():
            # The default group is no team, so it never gets a row and slip days of its own.
            team.is_shared |= replaces == "all" or moodle.is_default_group(team.name)
    return kept


def _note_conflicts(records: SemesterRecords, part: str, listed: _ListedTeams) -> None:
    """Keeps a doubt about each student whom a list puts in two teams, until a later list gives only one."""
    unplaced = records.unplaced.setdefault(part, {})
    remedy = f"remove one of the lines, and grade {part} again with that list"
    for key in listed.team_of:
        name = f"the team of {key}"
        unplaced.pop(name, None)
        if evidence := listed.conflicts.get(key):
            unplaced[name] = Unplaced([key], Doubt(Question.WHO, evidence, remedy))


def _fixed_teams(teams: Iterable[Team], replaces: str) -> set[str]:
    """Returns the names of the `teams` whose members a list may not change. `set_teams` explains `replaces`."""
    if replaces == "all":
        return set()
    return {team.name for team in teams if replaces == "none" or team.is_shared}


class _Move(NamedTuple):
    """A change of the team of the student with the roster key `key`. None stands for no team."""

    key: str
    old: Team | None
    new: Team | None

    @property
    def old_name(self) -> str:
        return self.old.name if self.old else "no team"

    @property
    def new_name(self) -> str:
        return self.new.name if self.new else "no team"

    def involves(self, names: Collection[str]) -> bool:
        return any(team is not None and team.name in names for team in (self.old, self.new))

    def apply(self) -> None:
        if self.old is not None:
            self.old.members.remove(self.key)
        if self.new is not None:
            self.new.members.append(self.key)


class _ListedTeams:
    """What a list says about the teams of the known students. `students` holds the roster entry for each row."""

    def __init__(self, rows: Sequence[SheetRow], students: Sequence[Student | None]) -> None:
        self.team_of: dict[str, str] = {}
        """Maps a student's roster key to the name of the student's team, or to "" if the list gives no team."""
        self.conflicts: dict[str, str] = {}
        """Maps the key of each student who is listed in two teams to the evidence. The first team is in `team_of`."""
        self._in_default_group: set[str] = set()
        for row, student in zip(rows, students, strict=True):
            if student is not None:
                self._add(row, student.key)
        self.names = [name for name in dict.fromkeys(self.team_of.values()) if name]

    def _add(self, row: SheetRow, key: str) -> None:
        if moodle.is_in_default_group(row):
            self._in_default_group.add(key)
        if row.cells.keys().isdisjoint(TEAM):
            return  # without a column for teams, the row does not say that the student has no team
        name = row.first(TEAM)
        first = self.team_of.get(key) or name
        self.team_of[key] = first
        if name and alike(first) != alike(name):
            both = f"{name_in(row)} is in two teams, {plain(first)} and {plain(name)}"
            self.conflicts[key] = f"{row.where}: {both}"

    def moves(self, before: Mapping[str, Team], teams: Mapping[str, Team], fixed: set[str]) -> Iterator[_Move]:
        """Yields the changes that the list asks for in one part.

        Args:
            before: the stored team of each student, by roster key.
            teams: the stored team for each name in the list.
            fixed: the names of the teams whose members the list may not change.
        """
        # The list replaces each team that it names, so a member whom it omits leaves that team.
        replaced = {team.name for team in teams.values()} - fixed
        former_members = [key for key, team in before.items() if team.name in replaced]
        for key in dict.fromkeys((*self.team_of, *former_members)):
            old = before.get(key)
            new = teams.get(self.team_of.get(key, ""))
            if old is not new and not self._stays_in_default_group(key, old):
                yield _Move(key, old, new)

    def _stays_in_default_group(self, key: str, old: Team | None) -> bool:
        """Whether the student is known as an author of the default group's work, and is still in no group.

        If several students are in no group, Moodle's worksheet gives them no team. That must not undo what is known.
        """
        if old is None or key not in self._in_default_group:
            return False
        return old.is_shared and moodle.is_default_group(old.name)
