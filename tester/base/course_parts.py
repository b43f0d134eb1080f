"""Loads the parts and tests that a course adds to the lab. They lie beside course.toml, in the same layout as a lab:

    course.toml                        [part.7A] with a title and packages
    twophase/                          a package: the reference solution
    tests/labs/test_7a_commit.py       the graded tests, with their points
    docs/handouts/7a.md                the handout
    tests/labs/test_2b_ours.py         more tests of a part of the lab, which need no declaration

A process uses one course at a time. A course's tests are trusted code, so a course is never loaded from a submission.
"""

from __future__ import annotations

import json
import os
import re
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from labrpc.errors import UsageError
from raftlab.labs import MARKER, is_lab
from tester.base.material import LABS, material_root
from tester.base.stored_files import decoded, parse_toml
from tester.parts import LAB_PACKAGES, LAB_PARTS, NAME, TABLE, Part, course_folder, part_of, set_course_parts

__all__ = [
    "FILE",
    "KEYS",
    "RISK_COST",
    "VARIABLE",
    "active_course",
    "added_tests",
    "check_imports",
    "course_files",
    "course_races",
    "course_risk_cost",
    "files_of_tests",
    "read_course",
    "released_files",
    "use_course",
    "use_inherited_course",
    "use_nearest_course",
]

FILE = "course.toml"
"""The name of a course's file, both in the course's folder and in a student's lab."""

KEYS = ("title", "packages")
"""A table [part.NAME] in course.toml declares a new part if it has one of these keys."""

VARIABLE = "RAFTLAB_COURSE"
"""The environment variable that passes the path of course.toml to grading workers."""

RISK_COST = 0.2
"""The default share of its points that a run loses if it has only risked harm."""

_active: dict[str, Any] = {}
"""The parsed TOML of the active course."""
_added: dict[str, Path] = {}
"""The files of tests that the active course adds to the lab's parts, keyed by their path in a lab."""

_PACKAGE = re.compile(r"[a-z][a-z0-9_]*")
_TAKEN = ("build", "dist", "docs", "labrpc", "pytest", "raftlab", "setup", "tester", "tests")
"""Names that a course's package must not have, because a student's tree already uses them."""


def use_course(path: Path | None) -> dict[str, Any]:
    """Activates the course file at `path` for this process and its workers, and returns its parsed TOML.

    If `path` is None, no course is active afterwards.

    Raises:
        UsageError: the file cannot be read, a declaration is wrong, or a declared part has no tests.
    """
    global _active, _added
    if path is None:
        set_course_parts([])
        _added = {}
        _active = {}
        os.environ.pop(VARIABLE, None)
        return _active

    data = read_course(path)
    own_parts = _declared_parts(path, data)
    set_course_parts(own_parts)
    _added = _added_in(path.parent.resolve())
    _check_races(path, data)
    _check_risk_cost(path, data)
    _active = data

    # Workers only make runs, so they need the course only if it has tests of its own, or changes how runs are judged.
    if own_parts or _added or course_races() != "off":
        os.environ[VARIABLE] = str(path.absolute())
    else:
        os.environ.pop(VARIABLE, None)
    return data


def _check_races(path: Path, data: dict[str, Any]) -> None:
    races = data.get("races", "off")
    if races not in ("off", "fail"):
        raise UsageError(f'{path}: races is {races!r}; write "fail" if data races cost points, or else "off"')


def _check_risk_cost(path: Path, data: dict[str, Any]) -> None:
    cost = data.get("risk_cost", RISK_COST)
    is_number = type(cost) in (int, float)  # `isinstance` would accept true and false
    if not is_number or not 0 <= cost <= 1:
        raise UsageError(
            f"{path}: risk_cost is {cost!r}; write the fraction of points to deduct, from 0 to 1, such as 0.2"
        )


def course_races() -> str:
    """Returns the active course's value for `Options.races`: "off" or "fail"."""
    return str(_active.get("races", "off"))


def course_risk_cost() -> float:
    return float(_active.get("risk_cost", RISK_COST))


def active_course() -> dict[str, Any]:
    """Returns the parsed TOML of the active course, which is empty if there is none."""
    return _active


def use_inherited_course() -> None:
    """Activates the course that the parent process has passed to this worker in `VARIABLE`, if it passed one."""
    has_course_tests = course_folder() is not None or bool(_added)
    if os.environ.get(VARIABLE) and not has_course_tests:
        use_course(Path(os.environ[VARIABLE]))


def use_nearest_course(places: Iterable[Path]) -> None:
    """Activates the first course.toml that has a tests/labs beside it, or else no course.

    The search goes upwards from each of `places`, and ends with the lab's own folder.
    """
    use_course(_nearest_course(places))


def _nearest_course(places: Iterable[Path]) -> Path | None:
    folders: list[Path] = []
    for place in map(Path.resolve, places):
        folders += [place, *place.parents]
    folders.append(material_root())
    for folder in folders:
        if (folder / FILE).is_file() and (folder / LABS).is_dir():
            return folder / FILE
    return None


def course_files(below: str) -> dict[str, Path]:
    """Returns the course's own files in `below` (tests/labs or docs/handouts), keyed by their path in a lab."""
    files = added_tests() if below == LABS else {}
    for part in TABLE.values():
        files |= _files_of(part, below)
    return files


def added_tests() -> dict[str, Path]:
    """Returns the files of tests that the course adds to the lab's parts, keyed by their path in a lab."""
    return dict(_added)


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
        marker = json.loads((folder / MARKER).read_bytes())
        return dict(marker["files"])
    except (OSError, ValueError, KeyError, TypeError):  # a checkout has no marker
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


def _declared_parts(path: Path, data: dict[str, Any]) -> list[Part]:
    """Returns the new parts that the course file at `path` declares.

    A value that is not a table is skipped here. It is reported when the course's grading rules are read.
    """
    tables = data.get("part")
    if not isinstance(tables, dict):
        return []
    parts = []
    for name, table in tables.items():
        if isinstance(table, dict) and table.keys() & KEYS:
            parts.append(_declared_part(path, name, table))
    return parts


def _declared_part(path: Path, name: str, table: dict[str, Any]) -> Part:
    """Checks the table [part.`name`], and returns the part that it declares."""
    where = f"{path}: part.{name}"
    if any(name == part.name for part in LAB_PARTS):
        raise UsageError(
            f"{where} is a built-in part; remove the keys `title` and `packages`, or give your part another name"
        )
    if not NAME.fullmatch(name):
        raise UsageError(f"{where}: a part's name is a digit and a capital letter; write [part.7A], for example")
    title = table.get("title")
    if not isinstance(title, str) or not title.strip() or not title.isprintable():
        raise UsageError(f'{where} needs a title on one line, such as title = "two-phase commit"')
    packages = _checked_packages(table.get("packages"), where)
    part = Part(name, title, packages, folder=path.parent.resolve())
    _check_tests(part, where)
    return part


def _checked_packages(packages: object, where: str) -> tuple[str, ...]:
    if not isinstance(packages, list) or not packages:
        raise UsageError(f'{where} needs a list of the folders that students submit, such as packages = ["twophase"]')
    for package in packages:
        if not isinstance(package, str) or not _PACKAGE.fullmatch(package):
            raise UsageError(f"{where}.packages names {package!r}; write a folder's name that has only a-z, 0-9 and _")
        if package in _TAKEN or package in sys.stdlib_module_names:
            raise UsageError(f"{where}.packages names {package}, a name that Python or the lab uses; rename it")
    return tuple(packages)


def _check_tests(part: Part, where: str) -> None:
    assert part.folder is not None
    files = _files_of(part, LABS)
    if not files and not is_lab(part.folder):  # a student's tree may get the tests later
        raise UsageError(f"{where} has no tests; write them in {part.folder / LABS}/test_{part.name.lower()}_NAME.py")
    check_imports(files.values(), (*LAB_PACKAGES, *part.packages))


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


def read_course(path: Path) -> dict[str, Any]:
    """Parses a course file as TOML. Raises `UsageError` if it cannot be read or parsed."""
    try:
        text = re.sub("\r\n?", "\n", decoded(path.read_bytes()))
        return parse_toml(text.replace("\N{NO-BREAK SPACE}", " "))  # common in text pasted from the web
    except OSError as error:
        raise UsageError(f"{path} cannot be read: {error.strerror or error}") from None
    except UnicodeDecodeError as error:
        raise UsageError(f"{path} is not UTF-8 (byte {error.start}); save it as UTF-8") from None
    except ValueError as error:
        raise UsageError(f"{path} is not TOML: {error}") from None
