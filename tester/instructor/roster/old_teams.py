"""Recovers teams from a database in the older format 2.

That format stored no teams, only a copy of the work per member.

Two cases cannot be recovered from the database alone. A team with one member looks like a student who was renamed with
`--names`. A team on GitHub is known only by the name of its repository. A later list of teams resolves both cases.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from itertools import takewhile

from tester.course.submission.submission_names import alike
from tester.instructor.roster.downloads.identity import Identity, owner_of, spellings
from tester.instructor.roster.roster import Team
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.team_index import TeamNames


def names_of_copies(records: SemesterRecords, part: str) -> dict[str, list[str]]:
    """Finds the students who may hold a copy of a team's work in `part`. Their files are not named after them.

    Maps the roster key of each such student to the possible names of the team. For example, if the files are
    `lab-2a-team-red` and `lab-2a-team-blue`, the first team may be called `red`, `team-red`, and so on.
    """
    work = {key: works[part] for key, works in records.work.items() if part in works and works[part].handed_in}
    common = _common_start([copy.handed_in for copy in work.values()])
    starts, found = [0, *(dash.end() for dash in re.finditer("-", common))], {}
    for key, copy in work.items():
        student, owner = records.roster.students.get(key), owner_of(copy.handed_in)
        names = [owner.student] if owner.system else [owner.student[start:] for start in starts]
        if student is not None and student.old_title and alike(copy.original or key) not in map(alike, names):
            found[key] = names
    return found


def _common_start(texts: list[str]) -> str:
    columns = map(set, zip(*texts, strict=False))
    return "".join(letters.pop() for letters in takewhile(lambda letters: len(letters) == 1, columns))


def name_old_teams(records: SemesterRecords, teams: TeamNames, listed: Iterable[Identity]) -> None:
    """Restores team memberships from a list of teams.

    `teams` holds the teams in the list, and `listed` holds the students in it. A listed student joins a team if the
    student's stored work is a file that is named after that team.
    """
    sought = {spelling for identity in listed for spelling in identity.sought}
    for part in sorted({part for works in records.work.values() for part in works}):
        stored = records.roster.teams_in(part)
        for key, names in names_of_copies(records, part).items():
            student, file = records.roster.students[key], records.work[key][part].handed_in
            team = next(filter(None, (teams.of_file([name], file) for name in names)), None)
            if team is None:
                continue
            if key in stored:
                if stored[key].name == names[0]:
                    stored[key].name = team.name
            elif not sought.isdisjoint(spellings(student.names, (), student.files)):
                records.roster.teams.setdefault(part, []).append(Team(team.name, [key], is_shared=True))
                student.files = [other for other in student.files if other != file]
                student.participants.pop(part, None)  # it was the team's number
