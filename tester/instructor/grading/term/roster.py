"""The students of a term, and the teams of each part."""

from __future__ import annotations

import itertools
from collections.abc import Iterable

from msgspec import Struct

from tester.course.grade.submission_names import readable, safe_name
from tester.instructor.grading.term.identity import Id, Identity, owner_of, team_spelling

__all__ = ["Roster", "Student", "Team"]


class Student(Struct, omit_defaults=True, eq=False):
    """Somebody who can hand in work, with all that downloads and lists have shown.

    Attributes:
        key: never changes.
        name: what results call the student; see `Roster.titles`.
        participants: part -> Moodle's numbers in it.
        is_named: whether `--names` has set `name`. Otherwise it follows the downloads.
        is_listed: whether a list has the student, who then stays in the roster without any work.
        is_team: whether it stands for the author of a team's work.
        old_title: the name in a grading of format 2, where the key was its folder.
    """

    key: str
    name: str
    names: list[str] = []
    ids: list[Id] = []
    files: list[str] = []
    participants: dict[str, list[str]] = {}
    is_named: bool = False
    is_listed: bool = False
    is_team: bool = False
    old_title: str = ""

    def folder(self, title: str) -> str:
        """The name of the folder with the student's reports."""
        return self.key if title == self.old_title else safe_name(title)

    def learn(self, identity: Identity, parts: Iterable[str]) -> None:
        """Adds what `identity` says."""
        self.names = [*dict.fromkeys((*self.names, *identity.names))]
        self.ids = [*dict.fromkeys((*self.ids, *identity.ids))]
        self.files = [*dict.fromkeys((*self.files, *identity.files))]
        for part in parts if identity.participant else ():
            self.participants[part] = [*dict.fromkeys((*self.participants.get(part, ()), identity.participant))]


class Team(Struct, omit_defaults=True):
    """A team in one part.

    Attributes:
        members: their keys.
        author: the key under which the team's work is stored; "" if it has none.
        is_shared: whether that work counts as each member's own. Otherwise the team has a row and slip days itself.
    """

    name: str
    members: list[str] = []
    author: str = ""
    is_shared: bool = False

    def is_called(self, name: str, file: str = "") -> bool:
        """Whether `name` is this team's, as a list has it or as the name of `file` does."""
        is_canvas = owner_of(file).system == "Canvas"
        return team_spelling(name, is_canvas=is_canvas) == team_spelling(self.name, is_canvas=is_canvas)


class Roster(Struct):
    """Key -> student, and part -> its teams. Invariant: in a part, a student is in at most one team."""

    students: dict[str, Student] = {}
    teams: dict[str, list[Team]] = {}
    retired: list[str] = []
    """The keys of those who have left. Nobody else gets them."""

    def enrol(self, name: str) -> Student:
        """Adds a student with a new key."""
        keys = itertools.chain([safe_name(name)], (f"{safe_name(name)}-{number}" for number in itertools.count(2)))
        key = next(key for key in keys if key not in self.students and key not in self.retired)
        return self.students.setdefault(key, Student(key, readable(name)))

    def remove(self, student: Student) -> None:
        del self.students[student.key]
        self.retired.append(student.key)

    def teams_in(self, part: str) -> dict[str, Team]:
        """A member's key -> the team."""
        return {key: team for team in self.teams.get(part, ()) for key in team.members}

    def titles(self) -> dict[str, str]:
        """Key -> a name that nobody else has. Namesakes after the first have an id behind theirs."""
        found: dict[str, str] = {}
        for each in sorted(self.students.values(), key=lambda each: (each.is_team, not each.is_named)):
            marks = itertools.chain((value for _, value in each.ids), itertools.count(2))
            titles = itertools.chain([each.name], (f"{each.name} ({mark})" for mark in marks))
            found[next(title for title in titles if title not in found)] = each.key
        return {key: title for title, key in found.items()}
