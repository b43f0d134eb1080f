"""The students of a semester, and the teams of each part."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable

from msgspec import Struct

from tester.course.submission.submission_names import readable, safe_name
from tester.instructor.roster.downloads.identity import Id, Identity, owner_of, team_spelling


class Student(Struct, omit_defaults=True, eq=False):
    """An entry of the roster: a student, or a team that has handed in work.

    The entry collects all names, ids and file names that downloads and lists have used for the student.

    Attributes:
        key: the roster key. It identifies the entry, and never changes.
        name: the name in the downloads, unless the `--names` file has set another. Folders and seeds are based on it.
        listed_name: the name in the latest list of the class, or "" if no list gave one. The results prefer this name.
        participants: maps each part to the participant numbers that Moodle gave the student in that part.
        is_named: whether the `--names` file has set `name`. If so, downloads no longer change it.
        is_listed: whether the student appears in a list. A listed student stays in the roster even without work.
        is_team: whether the entry stands for a team rather than a person.
        is_trial: whether this is Canvas's test student, an account that instructors use to try an assignment.
        old_title: the student's name in a database of the older format 2, or "" for a newer entry. While the student
            has this name, the folder of results is named after `key`, as it was in that format.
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
    listed_name: str = ""
    is_trial: bool = False

    @property
    def id_values(self) -> list[str]:
        """The student's ids without their kinds."""
        return [value for _, value in self.ids]

    @property
    def is_anonymous(self) -> bool:
        """Whether the entry is known only by a number that Moodle's anonymous marking has given it in one part."""
        numbers = {number for given in self.participants.values() for number in given}
        return not self.ids and not self.is_named and self.name.rpartition(" ")[2] in numbers

    def folder(self, handle: str) -> str:
        return self.key if handle == self.old_title else safe_name(handle)

    def learn(self, identity: Identity, parts: Iterable[str]) -> None:
        """Adds the names, ids and files of `identity`, and records its participant number for `parts`."""
        self.names = [*dict.fromkeys((*self.names, *identity.names))]
        self.ids = [*dict.fromkeys((*self.ids, *identity.ids))]
        self.is_trial |= identity.is_trial
        self.files = [*dict.fromkeys((*self.files, *identity.files))]
        for part in parts if identity.participant else ():
            self.participants[part] = [*dict.fromkeys((*self.participants.get(part, ()), identity.participant))]


class Team(Struct, omit_defaults=True):
    """A team in one part.

    Attributes:
        members: the roster keys of the members.
        author: the roster key under which the team's work is stored, or "" if the team has handed in nothing.
        is_shared: whether the team's work counts as each member's own. If False, the team is graded like one student,
            with its own row in the results and its own slip days.
    """

    name: str
    members: list[str] = []
    author: str = ""
    is_shared: bool = False

    def is_called(self, name: str, file: str = "") -> bool:
        """Whether `name` is this team's name, ignoring the characters that a course system drops from file names.

        Canvas's rules apply if `file` is a file name from Canvas. Otherwise Moodle's rules apply.
        """
        is_canvas = owner_of(file).system == "Canvas"
        return team_spelling(name, is_canvas=is_canvas) == team_spelling(self.name, is_canvas=is_canvas)


class Roster(Struct):
    """The students by key, and the teams by part. Invariant: in a part, a student is in at most one team."""

    students: dict[str, Student] = {}
    teams: dict[str, list[Team]] = {}
    retired: list[str] = []
    """The keys of removed students. They are never reused."""

    def enrol(self, name: str) -> Student:
        keys = itertools.chain([safe_name(name)], (f"{safe_name(name)}-{number}" for number in itertools.count(2)))
        key = next(key for key in keys if key not in self.students and key not in self.retired)
        return self.students.setdefault(key, Student(key, readable(name)))

    def remove(self, student: Student) -> None:
        del self.students[student.key]
        self.retired.append(student.key)

    def teams_in(self, part: str) -> dict[str, Team]:
        return {key: team for team in self.teams.get(part, ()) for key in team.members}

    def titles(self) -> dict[str, str]:
        """Maps each roster key to the unique name that all results show for the student.

        A name from a list of the class is preferred to a name from a file, such as `amesann`.
        """

        def title(who: Student) -> str:
            if (
                who.is_team
                and not who.is_named
                and who.names
                and team_spelling(who.names[0]) == team_spelling(who.name)
            ):
                return readable(who.names[0])  # Moodle's folder of `Red & Blue` is `Red amp; Blue`
            return who.name if who.is_named or who.is_team else who.listed_name or who.name

        return self._unique(title)

    def handles(self) -> dict[str, str]:
        """Maps each roster key to the unique name from which the student's results folder and seeds are derived.

        Unlike the names from `titles`, these do not change when a list spells a student's name differently.
        """
        return self._unique(lambda student: student.name)

    def _unique(self, name_of: Callable[[Student], str]) -> dict[str, str]:
        """Maps each roster key to `name_of(student)`, made unique.

        If a name is already taken, an id or a number is appended: `Wei Li (2)`.
        """
        found: dict[str, str] = {}
        for student in sorted(self.students.values(), key=lambda student: (student.is_team, not student.is_named)):
            name, marks = name_of(student), itertools.chain((value for _, value in student.ids), itertools.count(2))
            names = itertools.chain([name], (f"{name} ({mark})" for mark in marks))
            found[next(name for name in names if name not in found)] = student.key
        return {key: name for name, key in found.items()}
