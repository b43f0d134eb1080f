"""Finds the files that the graded tests are made of, and notices if one of them changes while tests are running.

    the lab's tests/labs, the course's tests/labs     every file, except those of editors and of the system
    the rest of the course's folder                   the files and folders that a test names in a string

Results are stored under a hash of these files and of the harness (see `code_fingerprint`). That hash is taken once, but
workers read the files again and again, so a result may be reused only if `InputWatch` has seen no change since.
"""

from __future__ import annotations

import ast
import contextlib
import hashlib
import os
import re
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.course_parts import course_files
from tester.base.material import LABS, material_root
from tester.base.shell_words import relative
from tester.base.text import some
from tester.engine.deciding_code import source_files

_LEFT_BY_TOOLS = re.compile(r"\..*|#.*#|.*~|__pycache__|Thumbs\.db|[Dd]esktop\.ini")
MAY_READ_FILES = re.compile(rb"__file__|\b(?:open|Path)\(")
_TAKES_PATHS = ("Path", "join", "joinpath", "listdir", "with_name")


def code_of_tests() -> tuple[Path, ...]:
    """Returns the Python files in the lab's tests/labs, and the course's own tests."""
    root = material_root()
    files = {path.relative_to(root).as_posix(): path for path in _files_in(root / LABS) if path.suffix == ".py"}
    files |= course_files(LABS)
    return tuple(files[name] for name in sorted(files))


def data_of_tests() -> list[tuple[str, Path]]:
    """Returns the other files that tests may read. Each comes with a name that is the same on every machine."""
    code = code_of_tests()
    return sorted(
        (file.relative_to(root).as_posix(), file)
        for root, place in _places(code)
        for file in _files_in(place)
        if file not in code
    )


def hashes_of_data() -> list[tuple[str, str]]:
    """Returns the name and the SHA-256 hash of each file of `data_of_tests`."""
    hashes = []
    for name, path in data_of_tests():
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:  # a running test may have removed it
            hashes.append((name, hashlib.file_digest(file, "sha256").hexdigest()))
    return hashes


class InputWatch:
    """Watches the tests, their data and the harness. Create it before you hash them, and before any worker starts.

    It compares sizes and times of modification, so it also notices an edit that has been undone.
    """

    def __init__(self) -> None:
        self._places = [place for _, place in _places(code_of_tests())]
        self._harness = [*map(str, source_files().values())]
        self._before = self._states()
        self.changed_data: set[str] = set()
        """The data files that are known to have changed, as they are shown to the user."""
        self.on_changed_data: Callable[[], None] = lambda: None
        """Called once, when the first file is added to `changed_data`."""

    def changed_files(self) -> list[str]:
        """Returns the paths of the files that were written, added or removed since this object was created."""
        return sorted({file for file, _ in self._states().items() ^ self._before.items()})

    def check(self) -> None:
        """Adds the data files that have changed to `changed_data`. Call it before you store a result.

        Raises:
            UsageError: a Python file has changed, so the results that have arrived since the last call do not count.
        """
        changed = [relative(Path(file)) for file in self.changed_files()]
        if code := [file for file in changed if file.endswith(".py")]:
            raise UsageError(
                f"stopped, because {some(code)} changed while the tests were running, and the results would mix two "
                "versions of the tests; finish your edits, and then run the same command again"
            )
        self.add_changed_data(changed)

    def add_changed_data(self, names: Iterable[str]) -> None:
        new = set(names)
        if new and not self.changed_data:
            self.on_changed_data()
        self.changed_data |= new

    def _states(self) -> dict[str, tuple[int, int, int]]:
        states = {}
        for file in (*self._harness, *(str(file) for place in self._places for file in _files_in(place))):
            try:
                found = os.stat(file)
            except OSError:  # it has just been removed
                continue
            states[file] = found.st_mtime_ns, found.st_size, found.st_ino
        return states


def _places(code: Iterable[Path]) -> set[tuple[Path, Path]]:
    """Returns the files and folders that the tests in `code` may read, each after the folder of its lab or course."""
    roots = {material_root(), *(file.parents[2] for file in course_files(LABS).values())}
    named = {
        (root, place)
        for root in roots
        for file in code
        if file.is_relative_to(root / LABS)
        for place in _named_by(file, root)
    }
    return {(root, root / LABS) for root in roots} | named


def _named_by(test: Path, root: Path) -> set[Path]:
    """Returns the files and folders below `root` that the strings in the file `test` name.

    A folder counts only if its name is used as a path, because `case["results"]` does not mean the folder results/.
    """
    source = test.read_bytes()
    try:
        nodes = [*ast.walk(ast.parse(source))] if MAY_READ_FILES.search(source) else []
    except SyntaxError, ValueError:  # importing the file reports it
        return set()
    in_paths = {part for node in nodes for part in _parts_of_path(node)}
    named = (
        (Path(os.path.normpath(folder / node.value)), os.path.exists if node in in_paths else os.path.isfile)
        for node in nodes
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and node.value.strip("./")
        for folder in (test.parent, test.parent.parent, root)
    )
    return {path for path, counts in named if root in path.parents and counts(path)}


def _parts_of_path(node: ast.AST) -> list[ast.expr]:
    match node:
        case ast.BinOp(op=ast.Div()):
            return [node.left, node.right]
        case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)) if name in _TAKES_PATHS:
            return node.args
    return []


def _files_in(place: Path, above: frozenset[str] = frozenset()) -> Iterator[Path]:
    """Yields the readable files in or below `place`. It follows links, unless they lead to a folder in `above`."""
    if not os.access(place, os.R_OK):
        return
    if os.path.isfile(place):
        yield place
    elif os.path.isdir(place) and (real := os.path.realpath(place)) not in above:
        try:
            paths = [*place.iterdir()]
        except FileNotFoundError:  # a running test has removed it
            return
        for path in paths:
            if not _LEFT_BY_TOOLS.fullmatch(path.name):
                yield from _files_in(path, above | {real})
