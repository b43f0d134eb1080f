"""Checks that each test of a course that earns points under pytest is also released and graded.

A file that would be left out is refused, or named in a warning. Such a file is only read, never imported: the current
folder may be a submission.
"""

from __future__ import annotations

import ast
import hashlib
import sys
from collections.abc import Iterator
from pathlib import Path

from labrpc.errors import UsageError
from raftlab.labs import HARNESS, is_lab
from tester.base.course_parts import FILE, active_course, check_imports, course_files, released_files
from tester.base.material import LABS, material_root
from tester.base.shell_words import relative
from tester.base.text import some
from tester.clusters.cluster_table import CLUSTERS
from tester.course.settings.course_file import Course
from tester.engine.canonical_code import canonical
from tester.engine.graded import GradedTest, all_tests
from tester.parts import PACKAGES, TABLE, part_of

_CHANGE_LAB = "to change a built-in test, edit a clone of raftlab and install that clone"


def check_course_tests(course: Course) -> list[str]:
    """Returns warnings about the tests with points that will not count in the active `course`.

    Raises:
        UsageError: a test of the course cannot be released or graded as it is.
    """
    folder = course.folder.resolve() if course.path else None
    warnings = [] if folder is None else [*_check_files(folder)]
    for file in active_course().added_tests.values():
        assert folder is not None
        _check_stands_alone(file, folder)
    if course_files(LABS):
        _check_names()
    here = Path.cwd().resolve()
    if here not in (folder, material_root()) and (unused := [*map(relative, _left_out(here))]):
        warnings.append(
            f"the tests in {some(unused)} are not used; if they are your course's, add --course {FILE} "
            "(that file may be empty)"
        )
    return warnings


def _check_files(folder: Path) -> Iterator[str]:
    """Refuses the files in a course's `folder` that would be left out, or yields a warning for them."""
    released = released_files(folder)
    if released is not None and folder == material_root():  # a student checks their own work
        return
    for file in _left_out(folder):
        path = file.relative_to(folder).as_posix()
        if released is not None:
            forms = _read(file), _read(file).replace(b"\r\n", b"\n")
            if all(hashlib.sha256(form).hexdigest() != released.get(path) for form in forms):
                yield (
                    f"{relative(file)} is not used, because it was added or edited inside the students' lab; to use "
                    f"your own tests, copy {FILE} to a folder outside the lab, put the tests in {LABS} there, and "
                    f"give --course that copy of {FILE}"
                )
        elif part_of(path) not in ("", *TABLE):
            yield (
                f"{relative(file)} is neither released nor graded, since there is no part {part_of(path)}; declare "
                f"that part in {FILE}, or name the file after another part"
            )
        elif (material_root() / LABS / file.name).exists():
            raise UsageError(
                f"{relative(file)} is an edited copy of a built-in test file, and only the original is released and "
                f"graded; move your own tests to {LABS}/{file.name[:8]}ours.py, and delete the copy; to change a "
                f"test's points, edit {FILE}; {_CHANGE_LAB}"
            )
        else:
            raise UsageError(
                f"{relative(file)} has tests with points, but would be neither released nor graded, because of the "
                f"file's name or folder; use a path with the part's name, such as {LABS}/test_2b_ours.py; to keep the "
                "file out of the course, move it to a folder outside tests/"
            )


def _left_out(folder: Path) -> Iterator[Path]:
    """Yields the files in `folder` that have tests with points, and are neither used nor copies of the lab's."""
    labs = [*(material_root() / LABS).glob("test_*.py")]
    used = {*labs, *course_files(LABS).values()}
    # A lab has the harness's tests, and a student's experiments, beside the graded tests.
    found = (folder / LABS).rglob("*.py") if is_lab(folder) else (*folder.glob("*.py"), *folder.glob("tests/**/*.py"))
    for file in sorted(found):
        is_collected = file.name.startswith("test_") or file.stem.endswith("_test") or file.parent == folder / LABS
        if not is_collected or file in used:
            continue
        source = _read(file)
        if not _has_points(source):
            continue
        code = canonical(_parsed(source))
        if all(code != canonical(_parsed(_read(lab))) for lab in labs if lab.name == file.name):
            yield file


def _has_points(source: bytes) -> bool:
    """Whether a module marks a test with `part("2B", points=…)` or `pytest.mark.points`."""
    for node in ast.walk(_parsed(source)):
        match node:
            case ast.Attribute(attr="points", value=ast.Attribute(attr="mark") | ast.Name(id="mark")):
                return True
            case ast.Call(keywords=keywords) if b"tester" in source and any(key.arg == "points" for key in keywords):
                return True
    return False


def _check_stands_alone(file: Path, folder: Path) -> None:
    """Refuses a file of tests that needs other files of the course's `folder`, which students do not get."""
    check_imports([file], PACKAGES)
    places = (file.parent, file.parent.parent, folder)
    for name in _imported(_parsed(_read(file))):
        top = name.partition(".")[0]
        paths = (place / path for place in places for path in (f"{top}.py", f"{top}/__init__.py"))
        if top not in (*HARNESS, *sys.stdlib_module_names) and (top in ("", "tests") or any(map(Path.is_file, paths))):
            raise UsageError(
                f"{relative(file)} imports {name}, but a test file is released and graded without your other modules; "
                "copy the imported code into the test file"
            )
    for conftest in (place / "conftest.py" for place in places):
        for node in _parsed(_read(conftest)).body:
            if isinstance(node, ast.FunctionDef) and node.name in (*CLUSTERS, "lab_run"):
                raise UsageError(
                    f"{relative(conftest)} replaces the fixture {node.name}, but neither students nor `tester grade` "
                    f"have that file; make the fixture a plain function in {relative(file)}"
                )


def _check_names() -> None:
    """Refuses two tests of one name if either is graded, since a grading finds a test by its name alone."""
    first: dict[str, GradedTest] = {}
    for test in all_tests():
        other = first.setdefault(test.name, test)
        if other is not test and (test.part or other.part):
            raise UsageError(f"{other.file} and {test.file} both define {test.name}; rename yours")


def _imported(module: ast.Module) -> Iterator[str]:
    """Yields the names of the modules that `module` imports. A relative name begins with a dot."""
    for node in ast.walk(module):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield "." * node.level + (node.module or "")


def _read(file: Path) -> bytes:
    try:
        return file.read_bytes() if file.is_file() else b""
    except OSError:
        return b""


def _parsed(source: bytes) -> ast.Module:
    """Parses a module. Invalid Python counts as empty: it earns no points under pytest either."""
    try:
        return ast.parse(source)
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return ast.Module([], [])
