"""Builds the students' files for what a course adds to the lab: public tests and skeletons.

A skeleton is made by removing the code that the instructor has marked as the solution:

    def vote(self) -> bool:                        def vote(self) -> bool:
        # BEGIN SOLUTION 7A: save the vote   -->       raise NotImplementedError("7A: save the vote")
        ...
        # END SOLUTION

If no text follows BEGIN SOLUTION, the marked lines are removed and no `raise` takes their place.
"""

from __future__ import annotations

import ast
import contextlib
import re
import textwrap
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from labrpc.base.project import modules_in
from labrpc.errors import UsageError
from tester.base.course_parts import course_files
from tester.base.material import LABS
from tester.base.stored_files import text_of
from tester.instructor.release.secret_tests import without_secret_tests
from tester.instructor.release.solution_lines import SUBSTANTIAL, leaks
from tester.parts import LAB_PACKAGES, PACKAGES, TABLE, course_folder

_LINE_LENGTH = 120
_HANDOUTS = "docs/handouts"
_MARK = re.compile(r"(?P<indent>\s*)#+ *(?P<word>BEGIN|END) SOLUTION\b[: ]*(?P<todo>.*)")
_LIKE_A_MARK = re.compile(r"#\W*(BEGIN|END)[\W_]*SOLUTION", re.IGNORECASE)


def files_of_own_parts() -> dict[str, bytes]:
    """Returns {path in the students' tree: content} for the parts and tests that the current course adds.

    Raises:
        UsageError: a handout or a package is missing, a SOLUTION mark is wrong, or students would get some of the
            solution.
    """
    return _own_release().files


def own_secret_lines() -> dict[str, str]:
    """Returns the lines that the course has marked as its solution. Maps each line to a file that contains it.

    Raises:
        UsageError: as for `files_of_own_parts`.
    """
    return _own_release().secret_lines


def own_skeletons() -> dict[str, bytes]:
    """Returns {path: skeleton} for the modules of the packages that the course adds.

    A package is skipped if it is missing or has no SOLUTION marks. A course that only grades, and releases nothing,
    needs neither.
    """
    folder = course_folder()
    found: dict[str, bytes] = {}
    for package in _own_packages():
        assert folder is not None
        with contextlib.suppress(UsageError):  # a release reports wrong marks
            modules = _modules_of(folder, package)
            if any(hidden for _, hidden in modules.values()):
                found |= {path: text.encode() for path, (text, _) in modules.items()}
    return found


def _own_packages() -> list[str]:
    return [name for name in PACKAGES if name not in LAB_PACKAGES]


def _modules_of(folder: Path, package: str) -> dict[str, tuple[str, list[str]]]:
    """Maps the path of each module in `package` to the result of `without_solution`."""
    files = (file for _, file in modules_in(package, folder / package) if file.stem.isidentifier())
    return {file.relative_to(folder).as_posix(): without_solution(file) for file in files}


class _OwnRelease(NamedTuple):
    files: dict[str, bytes]
    secret_lines: dict[str, str]


def _own_release() -> _OwnRelease:
    """Builds and checks the results of `files_of_own_parts` and `own_secret_lines`."""
    folder = course_folder()
    given = {path: without_secret_tests(file) for path, file in course_files(LABS).items()}
    if folder is None:
        return _OwnRelease(given, {})
    _check_handouts(folder)
    skeletons: dict[str, str] = {}
    removed: dict[str, list[str]] = {}
    for package in _own_packages():
        for path, (text, hidden) in _checked_modules_of(folder, package).items():
            if hidden:
                skeletons[path] = text
                removed[path] = hidden
            else:
                given[path] = text.encode()
    secret = _secret_lines(removed, skeletons)
    if found := leaks(secret, given):
        raise UsageError(
            f"nothing was released: {found[0]}; remove or reword that line, or put it between # BEGIN SOLUTION and # "
            "END SOLUTION"
        )
    return _OwnRelease(given | {path: text.encode() for path, text in skeletons.items()}, secret)


def _check_handouts(folder: Path) -> None:
    """Raises `UsageError` if one of the course's own parts has no handout."""
    for part in TABLE.values():
        path = f"{_HANDOUTS}/{part.name.lower()}.md"
        if part.folder and not (folder / path).is_file():
            raise UsageError(f"part {part.name} has no handout; write it in {folder / path}")


def _checked_modules_of(folder: Path, package: str) -> dict[str, tuple[str, list[str]]]:
    """Returns the same as `_modules_of`, but raises `UsageError` if the package is missing or marks no solution."""
    if not (folder / package / "__init__.py").is_file():
        raise UsageError(
            f"there is no {folder / package}/__init__.py; create that package, and put your part's reference "
            "solution in it"
        )
    modules = _modules_of(folder, package)
    if not any(hidden for _, hidden in modules.values()):
        raise UsageError(
            f"students would get all of {folder / package}, including the solution; put the code that students "
            "must write between the lines # BEGIN SOLUTION and # END SOLUTION"
        )
    return modules


def _secret_lines(removed: Mapping[str, list[str]], skeletons: Mapping[str, str]) -> dict[str, str]:
    """Maps each line that must not leak to its file. `removed` has the lines that were cut out of each file."""
    secret = {}
    for path, lines in removed.items():
        for line in map(str.strip, lines):
            is_also_given = any(line in text for text in skeletons.values())
            if len(line) >= SUBSTANTIAL and not is_also_given:
                secret[line] = path
    return secret


def without_solution(file: Path) -> tuple[str, list[str]]:
    """Removes the marked solution from a module. Returns the remaining skeleton, and the removed lines.

    Raises:
        UsageError: the marks are misspelt or not in pairs, or what is left is not Python.
    """
    lines = text_of(file, file.read_bytes()).splitlines()
    text, hidden = _split_at_marks(file, lines)
    try:
        ast.parse(text)
    except SyntaxError as error:
        raise UsageError(
            f"{file} is not valid Python once its solution is removed ({error.msg}); if the solution is a function's "
            "whole body, add the students' task to the opening comment, as in: # BEGIN SOLUTION 7A: count the votes"
        ) from None
    if hidden:
        text = f"{text.rstrip()}\n"
    return text, hidden


def _split_at_marks(file: Path, lines: list[str]) -> tuple[str, list[str]]:
    """Returns the text outside the SOLUTION marks, with a `raise` for each task, and the lines between the marks."""
    text = ""
    hidden = []
    begun = 0  # the line number of the open BEGIN mark, or 0 outside a solution
    for number, line in enumerate(lines, start=1):
        mark = _MARK.fullmatch(line)
        expected = "END" if begun else "BEGIN"
        if mark and mark["word"] == expected:
            begun = 0 if begun else number
            if begun:
                text += _raise_for(mark)
        elif _LIKE_A_MARK.search(line):
            raise UsageError(
                f"{file}:{number}: this solution mark is misspelled or misplaced; the next mark must be # {expected} "
                "SOLUTION, on a line of its own"
            )
        elif begun:
            hidden.append(line)
        else:
            text += f"{line}\n"
    if begun:
        raise UsageError(f"{file}:{begun}: this # BEGIN SOLUTION is never closed; add the line # END SOLUTION")
    return text, hidden


def _raise_for(mark: re.Match[str]) -> str:
    """Returns the statement that replaces the solution behind a BEGIN `mark`, or "" if the mark names no task."""
    if not mark["todo"]:
        return ""
    task = mark["todo"].strip().replace("\\", "/").replace('"', "'")  # either character could break the string
    return _not_implemented(task, mark["indent"])


def _not_implemented(text: str, indent: str) -> str:
    """Returns the source of a statement that raises `NotImplementedError(text)`, on several lines if it is long."""
    one_line = f'{indent}raise NotImplementedError("{text}")'
    if len(one_line) <= _LINE_LENGTH:
        return one_line + "\n"
    inner = indent + "    "
    pieces = textwrap.wrap(text, _LINE_LENGTH - len(inner) - 3, drop_whitespace=False)
    return f"{indent}raise NotImplementedError(\n" + "".join(f'{inner}"{piece}"\n' for piece in pieces) + f"{indent})\n"
