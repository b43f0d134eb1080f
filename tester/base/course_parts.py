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
    "FILE", "KEYS", "RISK_COST", "VARIABLE", "active_course", "added_tests", "check_imports", "course_files",
    "course_races", "course_risk_cost", "files_of_tests", "read_course", "released_files", "use_course",
    "use_inherited_course", "use_nearest_course",
]  # fmt: skip

FILE = "course.toml"
"""The name of a course's file, both in the course's folder and in a student's lab."""

KEYS = ("title", "packages")
"""A table [part.NAME] in course.toml declares a new part if it has one of these keys."""

VARIABLE = "RAFTLAB_COURSE"
"""The environment variable that passes the path of course.toml to grading workers."""

RISK_COST = 0.2
"""The default share of its points that a run loses if it has only risked harm."""

_active: dict[str, Any] = {}
_added: dict[str, Path] = {}

_PACKAGE = re.compile(r"[a-z][a-z0-9_]*")
_TAKEN = ("build", "dist", "docs", "labrpc", "pytest", "raftlab", "setup", "tester", "tests")
"""Names that a course's package must not have, because a student's tree already uses them."""


def use_course(path: Path | None) -> dict[str, Any]:
    """Activates the course file at `path` for this process and its workers, and returns its parsed TOML.

    If `path` is None, no course is active afterwards.

    Raises:
        UsageError: the file cannot be read, a declaration is wrong, or a declared part has no tests.
    """
    data = {} if path is None else read_course(path)
    tables = data.get("part")
    own = [
        _declared(path, name, table)
        for name, table in (tables.items() if isinstance(tables, dict) else ())
        if path is not None and isinstance(table, dict) and table.keys() & KEYS
    ]
    set_course_parts(own)
    global _active, _added
    _added = {} if path is None else _added_in(path.parent.resolve())
    if data.get("races", "off") not in ("off", "fail"):
        raise UsageError(f'{path}: races is {data["races"]!r}; write "fail" if data races cost points, or else "off"')
    if type(cost := data.get("risk_cost", RISK_COST)) not in (int, float) or not 0 <= cost <= 1:
        raise UsageError(
            f"{path}: risk_cost is {cost!r}; write the fraction of points to deduct, from 0 to 1, such as 0.2"
        )
    _active = data
    if path is not None and (own or _added or course_races() != "off"):
        os.environ[VARIABLE] = str(path.absolute())
    else:
        os.environ.pop(VARIABLE, None)
    return data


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
    if os.environ.get(VARIABLE) and course_folder() is None and not _added:
        use_course(Path(os.environ[VARIABLE]))


def use_nearest_course(places: Iterable[Path]) -> None:
    """Activates the first course.toml that has a tests/labs beside it, or else no course.

    The search goes upwards from each of `places`, and ends with the lab's own folder.
    """
    above = (folder for place in map(Path.resolve, places) for folder in (place, *place.parents))
    found = (root / FILE for root in (*above, material_root()) if (root / FILE).is_file() and (root / LABS).is_dir())
    use_course(next(found, None))


def course_files(below: str) -> dict[str, Path]:
    """Returns the course's own files in `below` (tests/labs or docs/handouts), keyed by their path in a lab."""
    of_own_parts = {path: file for part in TABLE.values() for path, file in _files_of(part, below).items()}
    return (_added if below == LABS else {}) | of_own_parts


def added_tests() -> dict[str, Path]:
    """Returns the files of tests that the course adds to the lab's parts, keyed by their path in a lab."""
    return dict(_added)


def files_of_tests() -> list[Path]:
    """Returns the graded test files of the lab and the active course. Files of other courses are left out."""
    files = {f"{LABS}/{file.name}": file for file in (material_root() / LABS).glob("test_*.py")} | course_files(LABS)
    return [file for path, file in sorted(files.items()) if part_of(path) in ("", *TABLE)]


def _added_in(folder: Path) -> dict[str, Path]:
    """Finds the files in `folder` that add tests to the lab's parts. One with the name of a lab's file is a copy.

    In a students' tree only released files count: any other is a student's own.
    """
    parts = {part.name for part in LAB_PARTS}
    found = {f"{LABS}/{file.name}": file for file in sorted((folder / LABS).glob("test_*.py")) if file.is_file()}
    added = [path for path in found if part_of(path) in parts and not (material_root() / path).exists()]
    released = released_files(folder) if added else None
    return {path: found[path] for path in added if released is None or path in released}


def released_files(folder: Path) -> dict[str, str] | None:
    """Returns the SHA-256 of each file that a release wrote into `folder`, or None if that is no students' tree."""
    try:
        return dict(json.loads((folder / MARKER).read_bytes())["files"]) if is_lab(folder) else None
    except (OSError, ValueError, KeyError, TypeError):  # a checkout has no marker
        return None


def _files_of(part: Part, below: str) -> dict[str, Path]:
    found = (part.folder / below).glob("*.py" if below == LABS else "*[!~]") if part.folder else ()
    files = {f"{below}/{file.name}": file for file in sorted(found) if file.is_file()}
    return {path: file for path, file in files.items() if part_of(path) == part.name}


def _declared(path: Path, name: str, table: dict[str, Any]) -> Part:
    where = f"{path}: part.{name}"
    if any(name == part.name for part in LAB_PARTS):
        raise UsageError(
            f"{where} is a built-in part; remove the keys `title` and `packages`, or give your part another name"
        )
    if not NAME.fullmatch(name):
        raise UsageError(f"{where}: a part's name is a digit and a capital letter; write [part.7A], for example")
    title, packages = map(table.get, KEYS)
    if not isinstance(title, str) or not title.strip() or not title.isprintable():
        raise UsageError(f'{where} needs a title on one line, such as title = "two-phase commit"')
    if not isinstance(packages, list) or not packages:
        raise UsageError(f'{where} needs a list of the folders that students submit, such as packages = ["twophase"]')
    for package in packages:
        if not isinstance(package, str) or not _PACKAGE.fullmatch(package):
            raise UsageError(f"{where}.packages names {package!r}; write a folder's name that has only a-z, 0-9 and _")
        if package in _TAKEN or package in sys.stdlib_module_names:
            raise UsageError(f"{where}.packages names {package}, a name that Python or the lab uses; rename it")
    part = Part(name, title, tuple(packages), folder=path.parent.resolve())
    _check_tests(part, where)
    return part


def _check_tests(part: Part, where: str) -> None:
    assert part.folder is not None
    files = _files_of(part, LABS)
    if not files and not is_lab(part.folder):  # a student's tree may get the tests later
        raise UsageError(f"{where} has no tests; write them in {part.folder / LABS}/test_{part.name.lower()}_NAME.py")
    check_imports(files.values(), (*LAB_PACKAGES, *part.packages))


def check_imports(files: Iterable[Path], packages: Iterable[str]) -> None:
    """Raises `UsageError` if one of these files of tests imports one of a solution's `packages`."""
    names = "|".join(packages)
    for file in files:
        text = file.read_text(encoding="utf-8", errors="replace")
        if found := re.search(rf"^\s*(?:import\s+({names})\b|from\s+({names})\b[\w.]*\s+import\b)", text, re.MULTILINE):
            package = found[1] or found[2]
            raise UsageError(
                f"{file} imports {package}, but the code under test must run only on simulated hosts; "
                f'remove the import and name the class in a string, as in solution_cluster("{package}:Server", 3)'
            )


def read_course(path: Path) -> dict[str, Any]:
    """Parses a course file as TOML. Raises `UsageError` if it cannot be read or parsed."""
    try:
        text = "\n".join(re.split("\r\n?|\n", decoded(path.read_bytes())))
        return parse_toml(text.replace("\N{NO-BREAK SPACE}", " "))  # common in text pasted from the web
    except OSError as error:
        raise UsageError(f"{path} cannot be read: {error.strerror or error}") from None
    except UnicodeDecodeError as error:
        raise UsageError(f"{path} is not UTF-8 (byte {error.start}); save it as UTF-8") from None
    except ValueError as error:
        raise UsageError(f"{path} is not TOML: {error}") from None
