"""Indexes teams by name, so that looking one up takes the same time in a class of any size."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable

from labrpc.errors import UsageError
from tester.course.submission.submission_names import alike
from tester.instructor.platforms import moodle
from tester.instructor.roster.downloads.identity import owner_of, team_spelling
from tester.instructor.roster.roster import Roster, Student, Team
from tester.instructor.spreadsheets.safe_text import plain


class TeamNames:
    """An index of teams by the normalised spellings of their names."""

    def __init__(self, teams: Iterable[Team] = ()) -> None:
        self._by_spelling: dict[tuple[bool, str], list[Team]] = defaultdict(list)
        for team in teams:
            self.add(team)

    def add(self, team: Team) -> None:
        for is_canvas in (False, True):
            self._by_spelling[is_canvas, team_spelling(team.name, is_canvas=is_canvas)].append(team)

    def like(self, name: str, *, is_canvas: bool) -> list[Team]:
        return self._by_spelling.get((is_canvas, team_spelling(name, is_canvas=is_canvas)), [])

    def of_file(self, names: Collection[str], file: str) -> Team | None:
        """Returns the team that handed in `file`, or None. `names` are the possible names of the file's author.

        Raises:
            UsageError: several teams match.
        """
        is_canvas = owner_of(file).system == "Canvas"
        found = {team.name: team for name in names for team in self.like(name, is_canvas=is_canvas)}
        if len(found) > 1:
            both = plain(f"{file or min(names)} may be the work of the team {' or of the team '.join(found)}")
            raise UsageError(
                f"{both}; rename one of these teams, both in your list of teams and in the name of that team's "
                "submission"
            )
        return next(iter(found.values()), None)


class TeamIndex:
    """An index of a roster's teams, by part and name.

    While the index is in use, add teams and their roster entries only through its methods, or it will be out of date.
    """

    def __init__(self, roster: Roster) -> None:
        self._roster = roster
        self._names = defaultdict(TeamNames, {part: TeamNames(teams) for part, teams in roster.teams.items()})
        self._placed = {(key, part) for part in roster.teams for key in roster.teams_in(part)}
        self._authors = {team_spelling(entry.names[0]): entry for entry in roster.students.values() if entry.is_team}

    def named(self, part: str, name: str) -> Team:
        """Returns the team called `name` in `part`, and adds it if it is new."""
        same = alike(name), team_spelling(name, is_canvas=True)  # a database of format 2 has only the file's spelling
        team = next((team for team in self._names[part].like(name, is_canvas=True) if alike(team.name) in same), None)
        if team is None:
            self._roster.teams.setdefault(part, []).append(team := Team(name))
            self._names[part].add(team)
        return team

    def of_file(self, part: str, names: Collection[str], file: str, notes: list[str]) -> Team | None:
        """Returns the team that handed in `file` for `part`, or None. `names` are possible names of the file's author.

        If `part` has no such team but another part does, the team is copied from there. Earlier parts are searched
        first, starting with the nearest. If the members are copied too, a warning is appended to `notes`.
        """
        if (team := self._names[part].of_file(names, file) or self._names[part].of_file([file], file)) is not None:
            return team
        for other in sorted(self._roster.teams, key=lambda p: (p < part, p), reverse=True):
            earlier = self._names[other].of_file(names, file)
            if earlier is None or not self._carries_over(earlier, file):
                continue
            team = self.named(part, earlier.name)
            if earlier.is_shared:
                team.members = [key for key in earlier.members if (key, part) not in self._placed]
                team.is_shared = bool(team.members)
                self._placed.update((key, part) for key in team.members)
                notes.append(
                    f"{part} uses the teams of {other}; if the teams have changed, list the new teams with --teams FILE"
                )
            return team
        return None

    def _carries_over(self, team: Team, file: str) -> bool:
        """Whether `file`, which is named like another part's `team`, can be taken for the work of that team."""
        members = [self._roster.students[key] for key in team.members]
        if moodle.is_default_group(team.name):
            return False  # other students may be without a group now
        # If the team is named after a member, the file may be that member's own work.
        return not any(team.is_called(name, file) for member in members for name in member.names)

    def author_of(self, team: Team, name: str, entry: Student | None = None) -> Student:
        """Returns the roster entry that holds the work of `team`. Teams of the same name share one entry across parts.

        If the team has no entry yet, the student's entry `entry` is turned into the team's. If `entry` is None too, a
        new entry called `name` is added to the roster.
        """
        author = self._authors.get(team_spelling(team.name)) or entry or self._roster.enrol(name)
        author.is_team, author.names, author.ids = True, [team.name], []
        return self._authors.setdefault(team_spelling(team.name), author)
