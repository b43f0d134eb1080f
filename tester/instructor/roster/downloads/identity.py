"""Describes a person as one file name or one row of a list mentions them.

Two mentions are matched by their spellings: variants of the name, such as `ann ames` and `amesann` for "Ames, Ann".
"""

from __future__ import annotations

import functools
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from tester.course.submission.folders_and_archives import plain_name
from tester.course.submission.submission_names import alike, safe_name
from tester.instructor.platforms import canvas, moodle
from tester.instructor.platforms.owner import Owner
from tester.instructor.roster.downloads.download_names import owners_in
from tester.instructor.roster.downloads.one_for_each_student import HandIn

Id = tuple[str, str]
"""An id of a student as (kind, value), such as ("sid", "12345").

The kind is the column that the id came from. Kinds are kept apart because a student may have, for example, a different
e-mail address in each course system.
"""
CANVAS = canvas.ID

Spelling = tuple[int, str, str]
"""One way to write a person's name or id, as (step, kind, text).

The step, one of `STEPS`, says how loose the spelling is. The kind says what the text was made from, such as "name" or
"id". `_MATCHING_KINDS` maps each kind to the kinds that it can match.
"""
STEPS = range(4)
"""The four steps of matching a name, from strict to loose.

0: exactly as written.
1: ignoring case and accents.
2: also reading "Ames, Ann" as "Ann Ames", and ignoring the domain of an e-mail address.
3: with the words joined as in Canvas's file names: `amesann`.
"""
_MATCHING_KINDS = {"name": ("name", "id"), "id": ("name",), "joined": ("Canvas",), "Canvas": ("joined",)}


@dataclass(frozen=True)
class Identity:
    """What one file name, or one row of a list, says about a person.

    Attributes:
        name: the name to show in messages.
        where: the file name, or the list and its line number, for messages.
        names: all forms of the person's name that the mention gives.
        files: the names of the person's files in a download.
        hints: the row's cells in number columns such as "ID". They help to find a submission that is named after such a
            number. Unlike `ids`, they are not stored, since the number may mean something else in another list.
        participant: the number that Moodle gives the person. It changes with each assignment.
        is_file: True for a file name, False for a row of a list.
        is_trial: whether the person is Canvas's test student.
    """

    name: str
    where: str = ""
    names: tuple[str, ...] = ()
    ids: tuple[Id, ...] = ()
    files: tuple[str, ...] = ()
    hints: tuple[str, ...] = ()
    participant: str = ""
    is_file: bool = False
    is_in_a_team: bool = False
    is_trial: bool = False

    @property
    def marks(self) -> frozenset[Id]:
        """The person's ids and Moodle's participant number. They tell namesakes apart within one list or download."""
        if self.participant:
            return frozenset((*self.ids, ("participant", self.participant)))
        return frozenset(self.ids)

    @property
    def aliases(self) -> list[str]:
        """The texts by which a row of the `--names` file can single out this person among namesakes.

        They are the person's file names, each id, and the name joined with each id, as in `wei li_12345`.
        """
        values = [value for _, value in sorted(self.marks)]
        numbered = (f"{self.name}_{value}" for value in values)
        return [alike(text) for text in (*self.files, *map(plain_name, self.files), *numbered, *values)]

    @functools.cached_property
    def sought(self) -> set[Spelling]:
        """The spellings under which the roster may know this person."""
        is_numbered = self.is_file and bool(self.marks)  # then teammates or namesakes may have a file of that name
        own = {*spellings(self.names, (*(value for _, value in self.ids), *self.hints), self.files)}
        own -= {spelling for spelling in spellings((), (), self.files) if is_numbered and spelling[1] != "Canvas"}
        return {(step, other, text) for step, kind, text in own for other in _MATCHING_KINDS[kind]}


def identity_of(hand_in: HandIn) -> Identity:
    """Returns the identity of a submission's author, as far as the submission's name reveals it."""
    owner = hand_in.owners[0] if hand_in.owners else Owner(hand_in.original, "")
    ids = [*zip(("Gradescope's address", "sid"), map(alike, owner.also), strict=False)]
    if owner.system == "Canvas":
        ids.append((CANVAS, owner.number))
    return Identity(
        name=owner.student,
        where=hand_in.handed_in or owner.student,
        names=(owner.student,),
        ids=tuple(pair for pair in ids if pair[1]),
        files=(hand_in.handed_in,) if hand_in.handed_in else (),
        participant=owner.number if owner.system == "Moodle" else "",
        is_file=True,
        is_trial=(owner.system, owner.student) == ("Canvas", canvas.TEST_STUDENT),
    )


@functools.cache
def owner_of(file: str) -> Owner:
    """Returns a file's owner, judging by the file name alone.

    If the name fits no course system's pattern, the owner is named after the file, and has "" as its `system`.
    """
    return owners_in([file]).get(file) or Owner(plain_name(file), "")


def spellings(names: Iterable[str], ids: Iterable[str], files: Iterable[str]) -> Iterator[Spelling]:
    """Yields all spellings of a person's names, ids and file names.

    Ids count as spellings because a submission may be named after an id, such as a login.
    """
    for name in names:
        yield from _of_name(name)
    for value in ids:
        yield from ((0, "id", value), (1, "id", alike(value)), (2, "id", alike(value).partition("@")[0]))
    for file in files:
        yield from ((0, "name", file), (1, "name", alike(plain_name(file))))
        if (owner := owner_of(file)).system == "Canvas":
            yield 3, "Canvas", alike(owner.student)


@functools.cache
def _of_name(name: str) -> list[Spelling]:
    plain = alike(plain_name(name))
    last, comma, first = plain.partition(",")
    found = [(0, "name", name), (0, "name", safe_name(name)), (1, "name", plain)]
    if "@" in plain:
        return [*found, (2, "id", plain.partition("@")[0])]
    in_order = f"{first.strip()} {last.strip()}" if comma else plain
    return [*found, (2, "name", in_order), *((3, "joined", text) for text in canvas.joined_names(plain))]


@functools.cache
def team_spelling(name: str, *, is_canvas: bool = False) -> str:
    """Normalises a team's name the way Moodle does in file names, or the way Canvas does if `is_canvas` is True."""
    return canvas.team_spelling(name) if is_canvas else moodle.team_spelling(name)


def team_spelling_in(name: str, file: str) -> tuple[bool, str]:
    """Returns the one of `team_spellings` that the course system which has named `file` would use."""
    is_canvas = owner_of(file).system == canvas.NAME
    return is_canvas, team_spelling(name, is_canvas=is_canvas)


def team_spellings(name: str) -> list[tuple[bool, str]]:
    """Returns a key for each way in which a course system may write the team `name` in the name of a file."""
    return [(is_canvas, team_spelling(name, is_canvas=is_canvas)) for is_canvas in (False, True)]


def sender_of(file: str) -> Id | None:
    """Returns the lasting id of the student who has uploaded `file`, if its name has one. It may be a team's file."""
    owner = owner_of(file)
    return (CANVAS, owner.number) if owner.system == canvas.NAME and owner.number else None


def is_from_system_with_groups(file: str) -> bool:
    """Whether `file` is from a course system whose lists name a group's members, each with slip days of their own."""
    return owner_of(file).system == moodle.NAME
