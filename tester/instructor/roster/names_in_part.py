"""Finds the students or the team that an instructor means by a name, in one part."""

from __future__ import annotations

import re
from collections import defaultdict

from tester.course.submission.submission_names import alike
from tester.instructor.roster.downloads.identity import Identity, owner_of, team_spelling
from tester.instructor.roster.downloads.students_in_list import identity_in, name_in
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.old_teams import names_of_copies
from tester.instructor.roster.roster import Roster, Team
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.spreadsheets.spreadsheet import SheetRow


class NamesInPart:
    """An index of all names by which a row may refer to a student or a team in one part."""

    def __init__(self, records: SemesterRecords, part: str) -> None:
        self._matcher = Matcher(records, [part])
        self._keys: dict[tuple[str, str], list[str]] = defaultdict(list)
        """Maps (kind of name, text) to roster keys."""
        self._files = {
            key: works[part].handed_in for key, works in records.work.items() if part in works and works[part].handed_in
        }
        for team in records.roster.teams.get(part, ()):
            self._add_team(team, records.roster)
        for key, file in self._files.items():
            self._add_file(key, file)
        for key, authors in names_of_copies(records, part).items():
            for author in authors:
                self._keys["copy", team_spelling(author, is_canvas=True)].append(key)
        self._add_rows_of_teams(records)

    def _add_team(self, team: Team, roster: Roster) -> None:
        file = next((self._files[key] for key in (team.author, *team.members) if key in self._files), "")
        names = [("team", team_spelling(team.name))]
        if owner_of(file).system == "Canvas":
            names.append(("Canvas's team", team_spelling(team.name, is_canvas=True)))
        if team.author:
            names += [("team's work", file), ("team's work", roster.students[team.author].name)]
        has_own_row = bool(team.author) and not team.is_shared
        for name in names:
            self._keys.setdefault(name, [team.author] if has_own_row else team.members)

    def _add_file(self, key: str, file: str) -> None:
        owner = alike(owner_of(file).student)
        self._keys["file", file].append(key)
        self._keys["owner", owner].append(key)
        if owner_of(file).system == "Moodle":
            # Older Moodles have a folder for each member of a team: `Team Red-Bo Li`.
            for dash in re.finditer("-", owner):
                self._keys["before a dash", owner[: dash.start()]].append(key)
                self._keys["after a dash", owner[dash.end() :]].append(key)

    def _add_rows_of_teams(self, records: SemesterRecords) -> None:
        """Adds the teams that have a row of their own in the results, even if they have no work in this part."""
        for key, student in records.roster.students.items():
            if student.is_team and key in records.shown:
                self._keys["row", alike(student.name)].append(key)

    def meant_by(self, row: SheetRow) -> list[str]:
        """Returns the roster keys of the students that `row` refers to, or [] if the name is unknown.

        A row may name a team, or a team's file. The result is then the keys of the members, or the team's own key if
        the team is graded like one student.

        Raises:
            Unclear: the row fits several students.
        """
        keys, name, identity = self._keys, name_in(row), identity_in(row)
        team = keys["team", team_spelling(name)] or keys["Canvas's team", team_spelling(name, is_canvas=True)]
        if holders := ([] if identity.marks else team or keys["team's work", name]) or keys["file", name]:
            return holders
        identity = identity if identity.name else Identity(name, row.where, (name,))
        [student] = self._matcher.find([identity])
        if identity in self._matcher.unclear:
            raise self._matcher.unclear[identity]
        if student is not None:
            return [student.key]
        alone = keys["owner", alike(name)] or keys["after a dash", alike(name)]
        copies = keys["copy", team_spelling(name, is_canvas=True)]
        copies = copies if len({self._files[key] for key in copies}) == 1 else []
        return keys["before a dash", alike(name)] or copies or (alone if len(alone) == 1 else keys["row", alike(name)])
