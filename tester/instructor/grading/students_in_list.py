"""Finds the submission that each line of a list means, and the list of names that `--names` takes.

A line may name a student as the submission is called, as “Last, First”, by e-mail address, or by a course system's
number. It means a submission only if it can mean no other. Numbers count before names, and a student without a
submission of their own means that of their team.
"""

from __future__ import annotations

import difflib
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.grade.download_names import Owner, owners_in
from tester.course.grade.folders_and_archives import plain_name
from tester.course.grade.jobs_and_outcomes import Refusal, Submission
from tester.course.grade.one_for_each_student import Taken
from tester.course.grade.submission_names import alike
from tester.instructor.grading.classroom50_names import ROSTER, names_in_roster
from tester.instructor.grading.safe_text import plain
from tester.instructor.grading.spreadsheet import SheetRow, read_tables

__all__ = [
    "EXPORTED",
    "TEAM",
    "WHO",
    "HandIns",
    "as_student",
    "as_taken",
    "is_named_like",
    "name_in",
    "near",
    "numbers_in",
    "read_names",
]

_NAMES = ("name", "full name", "student", "student name", "submission", "handed in as", "group name")
_FIRST = ("first name", "firstname", "given name")
_LAST = ("last name", "lastname", "surname", "family name")
_OTHERS = (
    "email", "email address", "e mail", "sid", "sis user id", "sis login id", "login", "username", "user name",
    "id number", "student id", "github username", "student repository name", "roster identifier", "login id",
)  # fmt: skip
_NUMBERS = {
    "identifier": "Moodle", "canvas user id": "Canvas", "id": "Canvas", "user id": "Canvas",
    "submission id": "Gradescope",
}  # fmt: skip
"""Columns with the numbers that a course system puts into the names of hand-ins. The first of a system counts."""
WHO = frozenset((*_NAMES, *_FIRST, *_LAST, *_OTHERS, *_NUMBERS))
"""The columns that say who a line is about."""
TEAM = ("team", "team name", "group", "group name")
"""The columns that say in which team a student is."""
EXPORTED = re.compile(
    r"status|(maximum )?grade|scale|grade can be changed|last modified .*|feedback comments|online text|marker"
    r"|marking workflow.*|sections?( name)?|total score|max points|submission (time|count)|view count|.* pts"
    r"|assignment (name|url)|(starter code|student repository) url|points (awarded|available)|github id"
    r"|(canvas )?group id"
)
"""The other columns that course systems write. Any further one was added by somebody who expects it to count."""

_STEPS = 5
"""A line is compared with submissions in this many steps."""
_STUDENT = ("student", "roster identifier", "identifier")
"""The columns that `--names` takes the student from: its own, and those of GitHub Classroom's lists."""


def name_in(row: SheetRow) -> str:
    """The student's name in a line; "" if it has none."""
    both = [row.first(_FIRST), row.first(_LAST)]
    name = row.first(_NAMES) or " ".join(filter(None, both)) or row.first((*_OTHERS, *_NUMBERS, *TEAM))
    return plain(name)


def as_taken(graded: Submission | Refusal, ids: Sequence[str] = ()) -> Taken:
    """A submission from an earlier grading, which a list may name.

    Args:
        ids: its student's `Owner.also`.
    """
    owners = list(owners_in([graded.handed_in]).values())
    if ids:
        owners = [replace(owner, also=tuple(ids)) for owner in owners or [Owner("", "")]]
    return Taken(graded, handed_in=graded.handed_in, owners=tuple(owners))


def as_student(row: SheetRow) -> Taken:
    """The student in a line, so that the lines of another list can be compared with it."""
    number = numbers_in(row).get("Canvas", "")
    owner = Owner("", "Canvas", number, also=tuple(filter(None, map(row.cells.get, _OTHERS))))
    return Taken(Refusal(name_in(row), ""), owners=(owner,))


class HandIns:
    """The submissions that lines of a list may mean."""

    def __init__(self, submissions: Sequence[Taken]) -> None:
        self._submissions = submissions
        self._known: list[dict[str, set[int]]] = [{} for _ in range(_STEPS)]
        self._teams: dict[str, set[int]] = {}
        for place, taken in enumerate(submissions):
            for known, names in zip(self._known, _of_submission(taken), strict=True):
                for name in names:
                    known.setdefault(name, set()).add(place)
            for name in (taken.original, *(owner.student for owner in taken.owners)):
                is_canvas = any(owner.system == "Canvas" for owner in taken.owners)
                self._teams.setdefault(_team_in_file(name, is_canvas=is_canvas), set()).add(place)

    def places_of(self, rows: Sequence[SheetRow]) -> tuple[list[int | None], list[str]]:
        """The place of the submission that each line means, or None; and warnings.

        If one line has the id of a submission's student, a line that only has the same name is somebody else's.

        Raises:
            UsageError: a line may mean several submissions.
        """
        places = [self.meant_by(row) for row in rows]
        is_certain = [
            place is not None and (self._has_id(row, place) or self.team_of(row) == place)
            for row, place in zip(rows, places, strict=True)
        ]
        certain = {place for place, known in zip(places, is_certain, strict=True) if known}
        said = []
        for at, (row, place) in enumerate(zip(rows, places, strict=True)):
            if place is None or is_certain[at]:
                continue
            ids = [each for owner in self._submissions[place].owners for each in owner.also if each]
            if place in certain and row.first((*_OTHERS, *_NUMBERS)):
                places[at] = None
            elif ids and (other := row.first(_OTHERS)):
                text = f"{name_in(row)} ({other}) is matched by name alone with {' or '.join(ids)}: check that"
                said.append(f"{row.where}: {plain(text)}")
        return places, said

    def meant_by(self, row: SheetRow) -> int | None:
        """The place of the submission that a line means; None if there is none.

        Raises:
            UsageError: the line may mean several.
        """
        possible: set[int] = set()
        for known, names in zip(self._known, _in_row(row), strict=True):
            found = _most_common(known.get(name, set()) for name in names)
            found = {place for place in found & possible or found if _may_be(row, self._submissions[place])}
            if len(found) == 1:
                return found.pop()
            possible = found or possible
        return self._one_of(possible, row) if possible else self.team_of(row)

    def team_of(self, row: SheetRow) -> int | None:
        """The place of the submission of the team in a line; None if there is none.

        Raises:
            UsageError: several have the team's name.
        """
        names = {_team_in_file(row.first(TEAM), is_canvas=is_canvas) for is_canvas in (False, True)}
        places = {place for name in names if row.first(TEAM) for place in self._teams.get(name, ())}
        own = {place for place in places if alike(self._submissions[place].original) == alike(name_in(row))}
        return self._one_of(own or places, row)  # a team may be graded for each of its members

    def _one_of(self, places: set[int], row: SheetRow) -> int | None:
        if len(places) > 1:
            submissions = [self._submissions[place] for place in sorted(places)]
            several = " or ".join(plain(each.handed_in or each.original) for each in submissions)
            raise UsageError(f"{row.where}: {name_in(row)} may be {several}; write the name as it is there")
        return next(iter(places), None)

    def _has_id(self, row: SheetRow, place: int) -> bool:
        return any(place in self._known[0].get(each, ()) for each in next(_in_row(row)))


def _team_in_file(name: str, *, is_canvas: bool) -> str:
    """What is left of a team's name in that of its file. Canvas keeps only letters and digits, and Moodle more."""
    if is_canvas:
        return "Canvas " + re.sub(r"[\W_]", "", alike(name))
    return alike(re.sub(r"amp;|[&<>\"`|':\\/]", "", name.replace("_", " ")))


def is_named_like(row: SheetRow, owner: Owner) -> bool:
    """Whether a file of Canvas has the name of the student in a line, and not that of a team."""
    return any(alike(owner.student) in names for names in _in_row(row))


def _most_common(sets: Iterable[set[int]]) -> set[int]:
    """The elements that are in the most sets."""
    counts = Counter(element for each in sets for element in each)
    return {element for element, count in counts.items() if count == max(counts.values())}


def _may_be(row: SheetRow, taken: Taken) -> bool:
    """Whether a line and a submission may be of the same student: no course system gives them different numbers.

    Gradescope's are of submissions, and a student may have handed in again. Moodle numbers teams and participants
    separately, and a folder's name does not say which it has: `Team Blue_13` is not the work of Participant 13.
    """
    numbers, others = numbers_in(row), _numbers_of(taken)
    if any(others.get(system, number) != number for system, number in numbers.items() if system != "Gradescope"):
        return False
    if "Moodle" not in numbers or "Moodle" not in others:
        return True
    in_file = {word for owner in taken.owners for word in _words(owner.student)}
    name, hidden = _words(name_in(row)), _words(row.cells["identifier"]) - {numbers["Moodle"]}
    if row.first(TEAM):  # older Moodles have a folder for each member: `Team Blue-Cid Cole_12`
        return name <= in_file or bool(hidden & in_file)
    return bool((name | hidden) & in_file) or not row.first((*_NAMES, *_LAST))  # the worksheet may hide the names


def _words(name: str) -> set[str]:
    return set(re.findall(r"\w+", _team_in_file(name, is_canvas=False)))


def numbers_in(row: SheetRow) -> dict[str, str]:
    """System -> its number for the student in a line, which Moodle writes as “Participant 123”."""
    numbers: dict[str, str] = {}
    for column, system in _NUMBERS.items():
        found = re.fullmatch(r"(?:\S+ )?(\d+)", row.cells.get(column, ""))
        if found and (column != "id" or "section" in row.cells):  # not only Canvas has an ID
            numbers.setdefault(system, found[1])
    return numbers


def _numbers_of(taken: Taken) -> dict[str, str]:
    """System -> its number for a hand-in."""
    numbers = {owner.system: owner.number for owner in taken.owners if owner.number.isdigit()}
    in_gradescope = re.fullmatch(r"submission_(\d+)", taken.handed_in)
    return {**numbers, "Gradescope": in_gradescope[1]} if in_gradescope else numbers


def _in_row(row: SheetRow) -> Iterator[set[str]]:
    """The names in a line, from those that are certain to those that are only alike."""
    ids = {alike(row.cells[column]) for column in _OTHERS if row.cells.get(column)}
    yield {*map(" ".join, numbers_in(row).items()), *ids}
    written = {row.cells[column] for column in (*_NAMES, *_OTHERS, *_NUMBERS) if row.cells.get(column)}
    if row.first(_FIRST) and row.first(_LAST):
        written.add(f"{row.first(_LAST)}, {row.first(_FIRST)}")
    yield written
    plain = {alike(plain_name(name)) for name in written}
    plain |= {name.partition("@")[0] for name in plain if "@" in name}
    yield plain
    yield {_in_order(name) for name in plain}
    yield {joined for name in plain for joined in _as_canvas_writes(name)}


def _of_submission(taken: Taken) -> tuple[set[str], ...]:
    """The names of a submission, in the same steps."""
    also = {each for owner in taken.owners for each in (*owner.also, owner.student) if each}
    written = {taken.original, taken.result.name, taken.handed_in, *also} - {""}
    plain = {alike(plain_name(name)) for name in written}
    canvas = {alike(owner.student) for owner in taken.owners if owner.system == "Canvas"}
    ids = {alike(each) for owner in taken.owners for each in owner.also if each}
    numbers = {*map(" ".join, _numbers_of(taken).items()), *ids}
    return numbers, written, plain, {_in_order(name) for name in plain}, canvas


def _in_order(name: str) -> str:
    """`First Last` for `Last, First`."""
    last, comma, first = name.partition(",")
    return f"{first.strip()} {last.strip()}" if comma else name


def _as_canvas_writes(name: str) -> Iterator[str]:
    """Canvas writes the last name first, without blanks. If there is no comma, any word may begin the last name."""
    words = name.split()
    for start in [0] if "," in name else range(len(words)):
        yield re.sub(r"\W", "", "".join(words[start:] + words[:start]))


def near(name: str, submissions: Sequence[Taken]) -> str:
    """A question that names the submission with the most similar name; "" if none is similar."""
    known = {alike(taken.original): taken.original for taken in submissions}
    found = difflib.get_close_matches(alike(_in_order(name)), known, 1)
    return f" (did you mean {plain(known[found[0]])}?)" if found else ""


def read_names(path: Path, warn: Callable[[str], object] = lambda text: None) -> dict[str, str]:
    """Reads the list of `--names`; returns each name of a submission, as `alike` gives it, with the student's.

    Args:
        warn: is told what in the file is ignored.

    Raises:
        UsageError: the file cannot be read, or gives two students for one name.
    """

    def student_at(columns: Sequence[str]) -> str:
        return next((column for column in _STUDENT if column in columns), "")

    def is_header(columns: Sequence[str]) -> bool:
        return ROSTER.issubset(columns) or (bool(student_at(columns)) and len(WHO.intersection(columns)) > 1)

    table, *others = read_tables(path, "--names", is_header, "name,student")
    if others:
        raise UsageError(f"--names {path} is not UTF-8; save it as CSV UTF-8")
    student = student_at(table.columns)
    if not student:
        return names_in_roster(table.rows)
    table.check_once(path, WHO)
    for text in table.ignored(path, lambda column: column in WHO or EXPORTED.fullmatch(column) is not None):
        warn(text)
    found: dict[str, str] = {}
    for row in table.rows:
        if not row.cells.get(student):
            warn(f"{row.where}: ignored, since it names no student for {name_in(row)}")
        for column in WHO.intersection(table.columns) - {student}:
            name, whose = row.cells.get(column, ""), row.cells.get(student, "")
            if name and whose and found.setdefault(alike(name), whose) != whose:
                raise UsageError(f"{row.where}: {name} is {whose}, but {found[alike(name)]} in a line before")
    return found
