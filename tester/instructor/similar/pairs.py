"""Compares the works of a class by their fingerprints, and flags the similar ones.

Works with equal files are compared once, and are always named together. So eleven copies are one finding, not 55.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from tester.instructor.similar.fingerprints import Function, Index, functions_in

LEAST = 60
"""A pair is flagged if one submission contains at least this percentage of the other's fingerprints."""
REFERENCE = "the reference"

_MIN_SHARED = 8
"""A pair is flagged only if it shares this many fingerprints, about 15 lines. Fewer may be a coincidence."""

type Files = Mapping[str, bytes]


@dataclass(frozen=True)
class Work:
    """The code that a student or a team handed in for one package.

    Attributes:
        name: a folder name for the export, unique within a `Comparison`.
        students: the names of all students who handed it in, joined by " + ".
        team: identifies the team, or the single student. Two works with the same `team` are never flagged as a pair.
    """

    name: str
    students: str
    team: tuple[str, str]
    files: Files


@dataclass(frozen=True)
class Comparison:
    """The code to compare for one package: the students' works for `parts`, the skeleton and the reference."""

    parts: tuple[str, ...]
    package: str
    works: tuple[Work, ...]
    skeleton: Files
    reference: Files


@dataclass(frozen=True)
class Pair:
    """Two sides that share much of their code. A side is one work, or several works with equal files.

    Attributes:
        first, second: the sides, in the order of the comparison's works. The reference is the last work.
        percent: the share of one side's fingerprints that occur in the other side, rounded down. It is computed in both
            directions, and the larger value counts.
        is_equal: whether all works have the same files, byte for byte. `second` is then the last of them.
    """

    first: tuple[Work, ...]
    second: tuple[Work, ...]
    percent: int
    is_equal: bool

    @property
    def title(self) -> str:
        """Names all students, as in "Ann, Bo and Cid" for equal works, or else in "Ann = Bo and Dee"."""
        between = ", " if self.is_equal else " = "
        return " and ".join(between.join(work.students for work in side) for side in (self.first, self.second))

    @property
    def similarity(self) -> str:
        return "equal" if self.is_equal else f"{self.percent} %"


class _Code(NamedTuple):
    """The code of equal `works`: its `own` fingerprints, and those of the whole class that it contains."""

    works: tuple[Work, ...]
    teams: set[tuple[str, str]]
    own: set[int]
    contained: set[int]


def pairs_in(comparison: Comparison, least: int = LEAST) -> tuple[list[Pair], list[str]]:
    """Returns (pairs, warnings).

    The pairs are the works that share at least `least` percent of their code, the most similar first. The warnings name
    files that are not valid Python.
    """
    codes, warnings = _codes_in(comparison)
    pairs = []
    for code in codes:
        if len(code.teams) > 1 and len(code.own) >= _MIN_SHARED:
            pairs.append(Pair(code.works[:-1], code.works[-1:], 100, is_equal=True))
    for first, second in itertools.combinations(codes, 2):
        percent = max(_percent_of(first, second), _percent_of(second, first))
        if percent >= least and len(first.teams | second.teams) > 1:
            pairs.append(Pair(first.works, second.works, percent, is_equal=False))
    return sorted(pairs, key=lambda pair: (-pair.percent, not pair.is_equal)), warnings


def _percent_of(code: _Code, other: _Code) -> int:
    """Returns how much of `code` occurs in `other`, or 0 if that little may be a coincidence."""
    shared = len(code.own & other.contained)
    return 100 * shared // len(code.own) if shared >= _MIN_SHARED else 0


def _codes_in(comparison: Comparison) -> tuple[list[_Code], list[str]]:
    """Returns each distinct code of the works and the reference, and the warnings of `pairs_in`."""
    index = Index()
    indexed = []
    warnings = []
    for works in _equal_works([*comparison.works, Work("", REFERENCE, ("reference", ""), comparison.reference)]):
        functions, unread_paths = functions_of(works[0].files)
        for work, path in itertools.product(works, unread_paths):
            warnings.append(f"{work.students}: {path} is not compared, since it is not valid Python")
        indexed.append((works, functions, index.add(functions)))
    in_skeleton = index.contained_in(functions_of(comparison.skeleton)[0])
    codes = [
        _Code(tuple(works), {work.team for work in works}, fingerprints - in_skeleton, index.contained_in(functions))
        for works, functions, fingerprints in indexed
    ]
    return codes, warnings


def _equal_works(works: Iterable[Work]) -> Iterable[Sequence[Work]]:
    works_by_files: dict[frozendict[str, bytes], list[Work]] = {}
    for work in works:
        works_by_files.setdefault(frozendict(work.files), []).append(work)
    return works_by_files.values()


def functions_of(files: Files) -> tuple[list[Function], list[str]]:
    """Returns the functions of all `files`, and the paths of the files that are not valid Python."""
    functions_by_path = {path: functions_in(source) for path, source in files.items()}
    unread_paths = [path for path, functions in functions_by_path.items() if functions is None]
    return [function for functions in functions_by_path.values() for function in functions or ()], unread_paths
