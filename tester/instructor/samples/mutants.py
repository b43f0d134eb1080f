"""Loads mutants. A mutant is a correct solution with one deliberate mistake, which the tests are meant to catch.

    tests/mutants/double-vote.toml --plant--> a copy of raft/ and kvraft/ with that one change

The mistake is planted either in the reference or in one of the designs in tests/correct. A mutant's file names the
student's misconception, the violated section of the paper, and the part whose tests must catch the mistake. If the
solution no longer contains the text that a mutant replaces, that is an error. The mutant is never skipped.
"""

from __future__ import annotations

import difflib
from pathlib import Path

from labrpc.errors import UsageError
from tester.base import stored_files
from tester.clusters.run import reference_root
from tester.instructor.samples.planted_changes import ChangedSolution, Planted, Replacement
from tester.parts import PARTS

FOLDER = Path("tests") / "mutants"


class Mutant(Planted, frozen=True):
    """One mutant. It replaces the text `before` with `after` in `file`, where `before` must occur exactly once.

    Attributes:
        also: further replacements, if the mistake is in several places.
        of: the name of the design in tests/correct that the mutant changes, or "" if it changes the reference.
        source: where the same mistake was reported in another implementation, such as a commit's URL. Mutants with a
            source are model-labelled.
        harm: an example of a run in which the mistake does damage.
        survives: the reason why the tests cannot catch the mutant, or "" if they must catch it.
    """

    part: str
    title: str
    misconception: str
    section: str
    file: str
    before: str
    after: str
    source: str = ""
    harm: str = ""
    survives: str = ""
    also: tuple[Replacement, ...] = ()
    of: str = ""

    def difference(self, root: Path) -> str:
        """Returns the mistake as a unified diff.

        Raises:
            UsageError: `before` does not occur exactly once.
        """
        return self.solution(root).difference()

    def solution(self, root: Path) -> ChangedSolution:
        changes = Replacement(self.file, self.before, self.after), *self.also
        return ChangedSolution(f"mutant {self.name}", root, self.of, changes)


def checkout() -> Path:
    """Returns the root folder of the project's checkout.

    Raises:
        UsageError: raftlab is running from an installed package, not from a checkout.
    """
    root = reference_root()
    if not (root / FOLDER).is_dir():
        raise UsageError(f"this command needs a checkout of the project: there is no {FOLDER} in {root}")
    return root


def load(path: Path) -> Mutant:
    """Reads a mutant from a TOML file. The mutant is named after the file.

    Raises:
        UsageError: a field is missing, unknown or invalid.
    """
    mutant = stored_files.load(path, Mutant, name=path.stem)
    if mutant.part not in PARTS:
        raise UsageError(f"mutant {path} names part {mutant.part}, which is not one of {', '.join(PARTS)}")
    return mutant


def find(folder: Path, name: str) -> Mutant:
    """Reads the mutant with this name in `folder`.

    Raises:
        UsageError: there is no such mutant, or its file is invalid.
    """
    files = _files(folder)
    if name not in files:
        near = difflib.get_close_matches(name, files)
        hint = f"; did you mean {' or '.join(near)}?" if near else ";"
        raise UsageError(f"there is no mutant {name}{hint} all mutants are in {folder}")
    return load(files[name])


def load_all(folder: Path) -> list[Mutant]:
    return list(map(load, _files(folder).values()))


def _files(folder: Path) -> dict[str, Path]:
    return {file.stem: file for file in sorted(folder.glob("*.toml"))}
