"""Describes one mention of a person, in a file name or a row of a list, and the spellings by which mentions match."""

from __future__ import annotations

import functools
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from tester.course.submission.folders_and_archives import plain_name
from tester.course.submission.submission_names import alike, safe_name
from tester.instructor.intake.download_names import owners_in
from tester.instructor.intake.one_for_each_student import Taken
from tester.instructor.platforms import canvas, moodle
from tester.instructor.platforms.owner import Owner

__all__ = ["CANVAS", "STEPS", "Id", "Identity", "Spelling", "identity_of", "owner_of", "spellings", "team_spelling"]

Id = tuple[str, str]
"""(kind, value), such as ("sid", "12345").

The kind names the column that the id came from, since a student may have a different address in each course system.
"""
CANVAS = canvas.ID

Spelling = tuple[int, str, str]
"""(step, kind, text). The step is one of `STEPS`, and the kind is a key of `_MATCHING_KINDS`."""
STEPS = range(4)
"""The four steps of matching a name, from strict to loose.

0: as written. 1: without case and accents. 2: first and last name in either order. 3: joined as Canvas does, `amesann`.
"""
_MATCHING_KINDS = {"name": ("name", "id"), "id": ("name",), "joined": ("Canvas",), "Canvas": ("joined",)}


@dataclass(frozen=True)
class Identity:
    """One mention of a person, in a file name or in a row of a list.

    Attributes:
        name, where: the person's name and the place of the mention, for messages.
        files: the names of the person's files in a download.
        hints: numbers in the row that may be a submission's name. Unlike ids, they are valid only for this list.
        participant: Moodle's participant number, which is valid for one assignment.
        is_file: whether the mention comes from a file name, not from a list.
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
        """The ids and the participant number, which distinguish namesakes in one list or download."""
        return frozenset((*self.ids, *[("participant", self.participant)] * bool(self.participant)))

    @property
    def aliases(self) -> list[str]:
        """The texts that identify this person in a row of `--names`, even if somebody else has the same name."""
        values = [value for _, value in sorted(self.marks)]
        numbered = (f"{self.name}_{value}" for value in values)
        return [alike(text) for text in (*self.files, *map(plain_name, self.files), *numbered, *values)]

    @functools.cached_property
    def sought(self) -> set[Spelling]:
        """The spellings to look up in order to find this person among the known students."""
        is_numbered = self.is_file and bool(self.marks)  # then teammates or namesakes may have a file of that name
        own = {*spellings(self.names, (*(value for _, value in self.ids), *self.hints), self.files)}
        own -= {spelling for spelling in spellings((), (), self.files) if is_numbered and spelling[1] != "Canvas"}
        return {(step, other, text) for step, kind, text in own for other in _MATCHING_KINDS[kind]}


def identity_of(taken: Taken) -> Identity:
    """Returns the identity of a submission's author, as far as the submission's name reveals it."""
    owner = taken.owners[0] if taken.owners else Owner(taken.original, "")
    ids = [*zip(("Gradescope's address", "sid"), map(alike, owner.also), strict=False)]
    ids += [(CANVAS, owner.number)] * (owner.system == "Canvas")
    return Identity(
        name=owner.student,
        where=taken.handed_in or owner.student,
        names=(owner.student,),
        ids=tuple(pair for pair in ids if pair[1]),
        files=(taken.handed_in,) if taken.handed_in else (),
        participant=owner.number if owner.system == "Moodle" else "",
        is_file=True,
        is_trial=(owner.system, owner.student) == ("Canvas", canvas.TEST_STUDENT),
    )


@functools.cache
def owner_of(file: str) -> Owner:
    """Returns a file's owner, judging by the file name alone. `system` is "" if no course system named the file."""
    return owners_in([file]).get(file) or Owner(plain_name(file), "")


def spellings(names: Iterable[str], ids: Iterable[str], files: Iterable[str]) -> Iterator[Spelling]:
    """Yields all spellings of a person. Ids are included, since a submission may be named after one."""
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
    """Normalises a team's name as Canvas or Moodle does in the name of the team's file."""
    return canvas.team_spelling(name) if is_canvas else moodle.team_spelling(name)
