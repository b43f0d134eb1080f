"""What a file's name or a line of a list says about a person, and the spellings under which two of these meet."""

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
"""(kind, value). The kind is a list's column, since a student may have another address in each course system."""
CANVAS = canvas.ID

Spelling = tuple[int, str, str]
"""(step, what it spells, text)."""
STEPS = range(4)
"""Names are compared as written, then without case and accents, then in either order, then as Canvas joins them."""
_MEETS = {"name": ("name", "id"), "id": ("name",), "joined": ("Canvas",), "Canvas": ("joined",)}


@dataclass(frozen=True)
class Identity:
    """One mention of a person.

    Attributes:
        name, where: for messages.
        files: the names of the person's files in a download.
        hints: texts that may name a submission, but say nothing beyond this list.
        participant: Moodle's number, which holds for one assignment.
        is_file: whether a file's name says this, and not a list.
        is_trial: whether it is Canvas's test student.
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
        """What tells it from a namesake in the same list or download."""
        return frozenset((*self.ids, *[("participant", self.participant)] * bool(self.participant)))

    @property
    def aliases(self) -> list[str]:
        """The texts by which `--names` may mean this person and no namesake."""
        values = [value for _, value in sorted(self.marks)]
        numbered = (f"{self.name}_{value}" for value in values)
        return [alike(each) for each in (*self.files, *map(plain_name, self.files), *numbered, *values)]

    @functools.cached_property
    def sought(self) -> set[Spelling]:
        """The spellings of a known student that it meets."""
        is_numbered = self.is_file and bool(self.marks)  # then teammates or namesakes may have a file of that name
        own = {*spellings(self.names, (*(value for _, value in self.ids), *self.hints), self.files)}
        own -= {each for each in spellings((), (), self.files) if is_numbered and each[1] != "Canvas"}
        return {(step, other, text) for step, kind, text in own for other in _MEETS[kind]}


def identity_of(taken: Taken) -> Identity:
    """What the name of a submission says about its author."""
    owner = taken.owners[0] if taken.owners else Owner(taken.original, "")
    ids = [*zip(("Gradescope's address", "sid"), map(alike, owner.also), strict=False)]
    ids += [(CANVAS, owner.number)] * (owner.system == "Canvas")
    return Identity(
        name=owner.student,
        where=taken.handed_in or owner.student,
        names=(owner.student,),
        ids=tuple(each for each in ids if each[1]),
        files=(taken.handed_in,) if taken.handed_in else (),
        participant=owner.number if owner.system == "Moodle" else "",
        is_file=True,
        is_trial=(owner.system, owner.student) == ("Canvas", canvas.TEST_STUDENT),
    )


@functools.cache
def owner_of(file: str) -> Owner:
    """Whose a file is, by its name alone. The system is "" if it is no course system's name."""
    return owners_in([file]).get(file) or Owner(plain_name(file), "")


def spellings(names: Iterable[str], ids: Iterable[str], files: Iterable[str]) -> Iterator[Spelling]:
    """The spellings of a person. An id may be what a submission is called."""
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
    return [*found, (2, "name", in_order), *((3, "joined", each) for each in canvas.joined_names(plain))]


@functools.cache
def team_spelling(name: str, *, is_canvas: bool = False) -> str:
    """Returns what is left of a team's name in the name of its file."""
    return canvas.team_spelling(name) if is_canvas else moodle.team_spelling(name)
