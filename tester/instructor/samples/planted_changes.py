"""Builds solutions by replacing text in the reference or in another correct design.

tests/correct/actor/raft + the reference's kvraft/ --changes--> DIR/raft, DIR/kvraft      --solution DIR
"""

from __future__ import annotations

import difflib
import shutil
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from msgspec import Struct

from labrpc.errors import UsageError
from tester.base.material import place_of
from tester.base.shared_files import DESCRIPTION, shared_files
from tester.engine import code_fingerprint
from tester.parts import ELECTIVE, PACKAGES, packages_of

CORRECT = Path("tests") / "correct"
"""The folder of the correct designs. An installed package includes only the designs that some mutant changes."""


class Replacement(Struct, frozen=True, forbid_unknown_fields=True):
    """Replaces the text `before` with `after` in `file`. `before` must occur there exactly once."""

    file: str
    before: str
    after: str


@dataclass(frozen=True)
class ChangedSolution:
    """A correct design with text replacements applied. Packages that the design lacks come from the reference.

    Attributes:
        name: what error messages call this solution, such as "mutant double-vote".
        root: the folder that holds the reference's packages.
        design: the name of a folder in tests/correct, or the absolute path of a design. "" means the reference.
    """

    name: str
    root: Path
    design: str
    changes: Sequence[Replacement] = ()

    def write(self, destination: Path, *, without: Sequence[str] = ()) -> Path:
        """Writes the solution's packages into `destination`, replacing existing ones, and returns `destination`.

        Args:
            without: the names of files and folders that are not copied.

        Raises:
            UsageError: the text that a change replaces does not occur exactly once.
        """
        changed = self.changed_files()
        for package in self._packages():
            shutil.rmtree(destination / package.name, ignore_errors=True)
            shutil.copytree(package, destination / package.name, ignore=shutil.ignore_patterns("__pycache__", *without))
        for file, source in self._shared_files().items():
            if set(Path(file).parts).isdisjoint(without):
                shutil.copyfile(source, destination / file)
        for file, text in changed.items():
            (destination / file).write_text(text, encoding="utf-8")
        return destination

    def difference(self) -> str:
        """Returns the changes as a unified diff.

        Raises:
            UsageError: the text that a change replaces does not occur exactly once.
        """
        lines: list[str] = []
        for file, text in self.changed_files().items():
            before, after = self.original(file).splitlines(), text.splitlines()
            lines += difflib.unified_diff(before, after, f"a/{file}", f"b/{file}", n=2, lineterm="")
        return "\n".join(lines)

    def fingerprint(self) -> str:
        changes = [(change.file, change.before, change.after) for change in self.changes]
        shared = {self._folder / file: source for file, source in self._shared_files().items()}
        raft, kvraft, *more = self._packages()
        return code_fingerprint.solution(raft, kvraft, repr(changes) if changes else "", *more, shared=shared)

    def sources(self) -> dict[str, str]:
        """Returns the text of each of the solution's Python files by relative path, with the changes applied."""
        files = {path.relative_to(top.parent): path for top in self._packages() for path in top.rglob("*.py")}
        files |= {Path(file): source for file, source in self._shared_files().items()}
        names = sorted(files, key=lambda name: (PACKAGES.index(name.parts[0]), name))
        texts = {name.as_posix(): files[name].read_text(encoding="utf-8") for name in names}
        return texts | self.changed_files()

    def changed_files(self) -> dict[str, str]:
        """Returns the new text of each changed file, by relative path.

        Raises:
            UsageError: the text that a change replaces does not occur exactly once.
        """
        texts: dict[str, str] = {}
        for change in self.changes:
            text = texts[change.file] if change.file in texts else self.original(change.file)
            found = text.count(change.before)
            if found != 1:
                raise UsageError(
                    f"cannot apply {self.name} to {change.file}: the text to replace occurs {found} times, expected "
                    f"once; update `before` in the .toml file of {self.name} to match the current code"
                )
            texts[change.file] = text.replace(change.before, change.after)
        return texts

    @property
    def _folder(self) -> Path:
        return place_of(self.root, CORRECT.as_posix()) / self.design

    def _packages(self) -> list[Path]:
        """Returns the folders of the solution's packages.

        A package comes from the design if the design has that package, and otherwise from the reference.

        The unchanged reference includes the packages of all elective parts. Any other solution includes an elective
        package only if the solution changes or replaces that package, or another elective package that needs it.
        """
        folder = self._folder
        own = {name for name in PACKAGES if self.design and (folder / name).is_dir()}
        differing = own | {change.file.partition("/")[0] for change in self.changes}
        needed = {name for part, package in ELECTIVE.items() if package in differing for name in packages_of(part)}
        left_out = {*ELECTIVE.values()} - needed if differing else ()
        return [(folder if name in own else self.root) / name for name in PACKAGES if name not in left_out]

    def _shared_files(self) -> dict[str, Path]:
        """Returns the source of each file that the design takes from elsewhere, by its path in the solution."""
        sources = {file: place_of(self.root, path) for file, path in shared_files(self._folder).items()}
        for source in sources.values():
            if not source.is_file():
                raise UsageError(
                    f"{self._folder / DESCRIPTION} names {source}, which does not exist; correct its table [shared]"
                )
        return sources

    def original(self, file: str) -> str:
        if source := self._shared_files().get(file):
            return source.read_text(encoding="utf-8")
        package, _, rest = file.partition("/")
        folder = {path.name: path for path in self._packages()}.get(package)
        if folder is None or not (folder / rest).is_file():
            raise UsageError(
                f"{self.name} changes {file}, which does not exist; correct `file` in the .toml file of {self.name}"
            )
        return (folder / rest).read_text(encoding="utf-8")


class Planted(Struct, frozen=True, forbid_unknown_fields=True):
    """The base class of solutions that are described in a TOML file: mutants, and correct designs.

    Attributes:
        name: the solution's name. Solutions that are run together must have different names.
    """

    name: str

    def solution(self, root: Path) -> ChangedSolution:
        """Returns the solution. Packages that it lacks come from the reference in `root`."""
        raise NotImplementedError

    def plant(self, root: Path, destination: Path) -> Path:
        return self.solution(root).write(destination)

    def fingerprint(self, root: Path) -> str:
        return self.solution(root).fingerprint()
