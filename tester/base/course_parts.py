"""Loads the parts and tests that a course adds to the lab. They lie beside course.toml, in the same layout as a lab:

    course.toml                        [part.7A] with a title and packages
    twophase/                          a package: the reference solution
    tests/labs/test_7a_commit.py       the graded tests, with their points
    docs/handouts/7a.md                the handout
    tests/labs/test_2b_ours.py         more tests of a part of the lab, which need no declaration

Importing a graded test needs the course's parts, so a process has one active course. Only what decides a run is checked
here, so that a mistake in the grading rules does not stop pytest. A course's tests are trusted code, so a course is
never loaded from a submission.
"""

from __future__ import annotations

import json
import os
import re
import sys
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from labrpc.errors import UsageError
from raftlab.handed_in import COURSE_FILE, as_toml, is_handed_in
from raftlab.labs import MARKER, MOST_MARKER_MIB, is_lab
from tester.base.course_table import CourseTable
from tester.base.material import LABS, material_root
from tester.base.stored_files import bytes_of, parse_toml, text_of
from tester.parts import LAB_PACKAGES, LAB_PARTS, NAME, TABLE, Part, part_of, set_course_parts

FILE = COURSE_FILE
"""The name of a course's file, both in the course's folder and in a student's lab."""

KEYS = ("title", "packages")
"""A table [part.NAME] in course.toml declares a new part if it has one of these keys."""

VARIABLE = "RAFTLAB_COURSE"
"""The environment variable that passes the path of course.toml to grading workers."""

_PACKAGE = re.compile(r"[a-z][a-z0-9_]*")
_TAKEN = ("build", "dist", "docs", "labrpc", "pytest", "raftlab", "setup", "tester", "tests")
"""Names that a course's package must not have, because a student's tree already uses them."""


@dataclass(frozen=True)
class Declarations:
    """What a course file says about the tests and their runs. The defaults stand for no course.

    Attributes:
        path: the path of the file, as the user has given it.
        content: the bytes of the file.
        data: the parsed TOML of the whole file.
        added_tests: the files of tests that the course adds to the lab's parts, keyed by their path in a lab.
        races: the value for `Options.races`: "off" or "fail".
        risk_cost: the share of its points that a run loses if it has only risked harm.
    """

    path: Path | None = None
    content: bytes = field(default=b"", repr=False)
    data: dict[str, Any] = field(default_factory=dict)
    own_parts: tuple[Part, ...] = ()
    added_tests: Mapping[str, Path] = field(default_factory=dict)
    races: str = "off"
    risk_cost: float = 0.2


_active = Declarations()


def active_course() -> Declarations:
    return _active


def activate(course: Declarations) -> None:
    """Makes `course` the active course of this process and its workers."""
    global _active
    _active = course
    set_course_parts(course.own_parts)
    # Workers only make runs, so they need the course only if it has tests of its own, or changes how runs are judged.
    if course.path and (course.own_parts or course.added_tests or course.races != "off"):
        os.environ[VARIABLE] = str(course.path.absolute())
    else:
        os.environ.pop(VARIABLE, None)


def use_course(path: Path | None) -> None:
    """Reads the course file at `path`, and activates it. If `path` is None, no course is active afterwards.

    Raises:
        UsageError: the file was handed in or cannot be read, a declaration is wrong, or a declared part has no tests.
    """
    if path is None:
        activate(Declarations())
        return
    if is_handed_in(path.parent) or is_handed_in(path.resolve().parent):  # the file may be a link
        raise UsageError(f"{path} was handed in, and may name tests that would run with your permissions; use your own")
    content, data = read_course(path)
    activate(declarations_in(data, path, content))


def declarations_in(data: dict[str, Any], path: Path, content: bytes = b"") -> Declarations:
    """Checks the declarations in the parsed TOML `data` of the file at `path`. Raises `UsageError` for a mistake."""
    top = CourseTable.top_of(data, path)
    folder = path.parent.resolve()
    own_parts = _declared_parts(top, folder)
    races = top.value("races", "off")
    if races not in ("off", "fail"):
        raise top.wrong("races", f'is {races!r}; write "fail" if data races cost points, or else "off"')
    cost = top.value("risk_cost", Declarations.risk_cost)
    is_number = type(cost) in (int, float)  # `isinstance` would accept true and false
    if not is_number or not 0 <= cost <= 1:
        raise top.wrong("risk_cost", f"is {cost!r}; write the fraction of points to deduct, from 0 to 1, such as 0.2")
    return Declarations(path, content, data, own_parts, _added_in(folder), races, cost)


def use_inherited_course() -> None:
    """Activates the course that the parent process has passed to this worker in `VARIABLE`, if it passed one."""
    has_course_tests = _active.own_parts or _active.added_tests
    if os.environ.get(VARIABLE) and not has_course_tests:
        use_course(Path(os.environ[VARIABLE]))


def use_nearest_course(places: Iterable[Path]) -> None:
    """Activates the first course.toml that has a tests/labs beside it, or else no course.

    The search goes upwards from each of `places`, and ends with the lab's own folder.
    """
    folders: list[Path] = []
    for place in map(Path.resolve, places):
        folders += [place, *place.parents]
    folders.append(material_root())
    files = (folder / FILE for folder in folders if (folder / FILE).is_file() and (folder / LABS).is_dir())
    use_course(next((file for file in files if not is_handed_in(file)), None))


def course_files(below: str) -> dict[str, Path]:
    """Returns the course's own files in `below` (tests/labs or docs/handouts), keyed by their path in a lab."""
    files = dict(_active.added_tests) if below == LABS else {}
    for part in TABLE.values():
        files |= _files_of(part, below)
    return files


def files_of_tests() -> list[Path]:
    """Returns the graded test files of the lab and the active course. Files of other courses are left out."""
    files = {f"{LABS}/{file.name}": file for file in (material_root() / LABS).glob("test_*.py")}
    files |= course_files(LABS)
    known_parts = ("", *TABLE)  # "" is the part of a file whose name has none
    return [file for path, file in sorted(files.items()) if part_of(path) in known_parts]


def _added_in(folder: Path) -> dict[str, Path]:
    """Finds the files in `folder` that add tests to the lab's parts, keyed by their path in a lab."""
    lab_parts = {part.name for part in LAB_PARTS}
    added = {}
    for path, file in _files_matching(folder, LABS, "test_*.py").items():
        # A file with the name of one of the lab's files is a copy of that file.
        if part_of(path) in lab_parts and not (material_root() / path).exists():
            added[path] = file
    if not added:
        return {}
    released = released_files(folder)
    if released is None:
        return added
    # In a students' tree only released files count, because any other file is a student's own.
    return {path: file for path, file in added.items() if path in released}


def released_files(folder: Path) -> dict[str, str] | None:
    """Returns the SHA-256 of each file that a release wrote into `folder`, or None if that is no students' tree."""
    try:
        if not is_lab(folder):
            return None
        marker = json.loads(bytes_of(folder / MARKER, most_mib=MOST_MARKER_MIB))
        return dict(marker["files"])
    except OSError, ValueError, KeyError, TypeError, RecursionError:  # a checkout has no marker
        return None


def _files_of(part: Part, below: str) -> dict[str, Path]:
    """Returns the files in `below` that the course has written for its `part`, keyed by their path in a lab."""
    if part.folder is None:  # the part is one of the lab's
        return {}
    pattern = "*.py" if below == LABS else "*[!~]"  # a name that ends in ~ is an editor's backup
    files = _files_matching(part.folder, below, pattern)
    return {path: file for path, file in files.items() if part_of(path) == part.name}


def _files_matching(folder: Path, below: str, pattern: str) -> dict[str, Path]:
    """Returns the files in `folder / below` that match `pattern`, keyed and sorted by their path in a lab."""
    return {f"{below}/{file.name}": file for file in sorted((folder / below).glob(pattern)) if file.is_file()}


def _declared_parts(top: CourseTable, folder: Path) -> tuple[Part, ...]:
    """Returns the new parts of the course in `folder`.

    A value that is not a table is skipped here. It is reported when the course's grading rules are read.
    """
    if not isinstance(top.data.get("part"), dict):
        return ()
    tables = top.table("part")
    names = [name for name, table in tables.data.items() if isinstance(table, dict) and table.keys() & KEYS]
    return tuple(_declared_part(tables, name, folder) for name in names)


def _declared_part(tables: CourseTable, name: str, folder: Path) -> Part:
    """Checks the table [part.`name`], and returns the part that it declares. `tables` is the table [part]."""
    if any(name == part.name for part in LAB_PARTS):
        raise tables.wrong(
            name, "is a built-in part; remove the keys `title` and `packages`, or give your part another name"
        )
    if not NAME.fullmatch(name):
        raise UsageError(
            f"{tables.at(name)}: a part's name is a digit and a capital letter; write [part.7A], for example"
        )
    table = tables.table(name)
    title, packages = table.value("title"), table.value("packages")
    if not isinstance(title, str) or not title.strip() or not title.isprintable():
        raise tables.wrong(name, 'needs a title on one line, such as title = "two-phase commit"')
    if not isinstance(packages, list) or not packages:
        raise tables.wrong(name, 'needs a list of the folders that students submit, such as packages = ["twophase"]')
    for package in packages:
        if not isinstance(package, str) or not _PACKAGE.fullmatch(package):
            raise table.wrong("packages", f"names {package!r}; write a folder's name that has only a-z, 0-9 and _")
        if package in _TAKEN or package in sys.stdlib_module_names:
            raise table.wrong("packages", f"names {package}, a name that Python or the lab uses; rename it")

    part = Part(name, title, tuple(packages), folder=folder)
    files = _files_of(part, LABS)
    if not files and not is_lab(folder):  # a student's tree may get the tests later
        raise tables.wrong(name, f"has no tests; write them in {folder / LABS}/test_{name.lower()}_NAME.py")
    check_imports(files.values(), (*LAB_PACKAGES, *part.packages))
    return part


def check_imports(files: Iterable[Path], packages: Iterable[str]) -> None:
    """Raises `UsageError` if one of these files of tests imports one of a solution's `packages`."""
    names = "|".join(packages)
    plain_import = rf"import\s+({names})\b"
    from_import = rf"from\s+({names})\b[\w.]*\s+import\b"
    for file in files:
        text = file.read_text(encoding="utf-8", errors="replace")
        if found := re.search(rf"^\s*(?:{plain_import}|{from_import})", text, re.MULTILINE):
            package = found[1] or found[2]
            raise UsageError(
                f"{file} imports {package}, but the code under test must run only on simulated hosts; "
                f'remove the import and name the class in a string, as in solution_cluster("{package}:Server", 3)'
            )


def read_course(path: Path) -> tuple[bytes, dict[str, Any]]:
    """Returns a course file's bytes and its parsed TOML. Raises `UsageError` if it cannot be read or parsed."""
    try:
        content = bytes_of(path, most_mib=1)
        return content, parse_toml(as_toml(text_of(path, content)))
    except OSError as error:
        raise UsageError(f"{path} cannot be read: {error.strerror or error}") from None
    except ValueError as error:
        raise UsageError(f"{path} is not TOML: {error}") from None
