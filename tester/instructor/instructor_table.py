"""Reads the table [instructor] of course.toml, which holds default options for the instructor's commands.

Order of precedence, highest first: the command line, [instructor.2A], [instructor], the option's built-in default.
A path that a command cannot do without has its default in `_DEFAULT_PATHS`.

Paths in the table are relative to course.toml. A command that hands out a copy of course.toml first removes the table.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import tomli_w

from labrpc.errors import UsageError
from tester.base.course_parts import read_course, use_course
from tester.course.rules.course_table import INSTRUCTOR, CourseTable
from tester.parts import PARTS

__all__ = [
    "KEYS",
    "PAPERS",
    "InstructorTable",
    "alternatives_of",
    "has_table",
    "is_set",
    "path_in",
    "published_files",
    "without_table",
]

_PART = "{part}"
_PATHS = (
    "lab", "wheel", "results", "hidden_seed_file", "seeds", "class_list", "names", "submissions", "submitted", "teams",
    "gradebook", "upload", "feedback", "handouts",
)  # fmt: skip
_DEFAULT_PATHS = {
    "lab": "lab",
    "handouts": "handouts",
    "results": "grades",
    "hidden_seed_file": "secret",
    "submissions": f"{_PART}/submissions",
    "submitted": f"{_PART}/late.csv",
    "gradebook": f"{_PART}/gradebook.csv",
    "upload": f"{_PART}/upload.csv",
}
_PUBLIC = ("lab", "wheel", "seeds", "handouts")
"""The paths that may lie in the students' lab."""
_FLAGS = ("git", "late_by_commit", "at_deadline", "all_runs", "missing_as_zero", "comments", "small_lab", "given_raft")
_TEXTS = ("column", "scheduler")
_MOST = 1_000_000
KEYS = (*_PATHS, *_FLAGS, *_TEXTS, "of", "wall_limit", "workers", "least", "paper", "publish")
PAPERS = ("a4", "letter")

_OF_TERM = (
    "lab", "wheel", "git", "results", "hidden_seed_file", "seeds", "class_list", "names", "least", "handouts", "paper",
    "publish", "small_lab", "given_raft",
)  # fmt: skip
"""Keys that have one value for the whole term, and so for all parts."""
_OF_PART = ("submissions", "submitted", "teams", "column")
"""Keys that need a separate value for each part.

If the parts shared one file, 2B's download would overwrite 2A's, and a regrade of 2A would read the wrong one.
"""
_ALTERNATIVES = (("hidden_seed_file", "seeds", "hidden_seed"), ("submitted", "late_by_commit", "at_deadline"))


def alternatives_of(key: str) -> tuple[str, ...]:
    """Returns `key` together with the keys that it is mutually exclusive with. Setting one overrides the others."""
    return next((group for group in _ALTERNATIVES if key in group), (key,))


def has_table(path: Path) -> bool:
    """Whether `path` is a course file that has an [instructor] table.

    Raises:
        UsageError: the file cannot be read.
    """
    return path.is_file() and INSTRUCTOR in read_course(path)


def path_in(course: Path, key: str) -> Path | None:
    """Returns where the course keeps its lab, results or secret, or None if the course has switched `key` off."""
    if not has_table(course):
        return course.parent / _DEFAULT_PATHS[key]
    table = InstructorTable(course)
    return table.value(key, (), "") or table.default(key)


def is_set(course: Path | None, flag: str) -> bool:
    """Whether the course has `flag = true` under [instructor]. The flag must have one value for the whole term."""
    return course is not None and has_table(course) and bool(InstructorTable(course).value(flag, (), ""))


def published_files(course: Path | None) -> set[str]:
    """Returns the paths of the files that students may get although they contain a solution or an answer."""
    if course is None or not has_table(course):
        return set()
    return set(InstructorTable(course).value("publish", (), "") or ())


def without_table(path: Path, **added: object) -> bytes:
    """Returns the course file without [instructor] and comments, and with those of the `added` keys that it lacks."""
    data = read_course(path)
    rules = {key: value for key, value in (added | data).items() if key != INSTRUCTOR}
    return tomli_w.dumps(rules).encode()


class InstructorTable:
    """The [instructor] table of the course file at `path`. It is empty if the file has no such table.

    Raises:
        UsageError: the file cannot be read, or the table is invalid.
    """

    def __init__(self, path: Path) -> None:
        self._path, top = path, CourseTable(use_course(path), f"{path}: ")
        of_course = [("", table) for table in (top, top.table("late"), *top.tables("test").values())]
        of_parts = [(f".{part}", table) for part, table in top.tables("part").items()]
        for name, other in (*of_course, *of_parts):
            for key in filter(other.data.__contains__, KEYS):
                raise other.wrong(key, f"belongs under [{INSTRUCTOR}{name}]; move it there")
        table = top.table(INSTRUCTOR)
        self._of_part = {part: _values(table.table(part)) for part in PARTS}
        self._common = _values(table)
        for key in _OF_PART:
            if self._common.get(key) and _PART not in self._common[key]:
                how = f"use the placeholder {_PART} in its value, or move it to a table such as [{INSTRUCTOR}.2A]"
                raise table.wrong(key, f"would be the same for all parts, but each part needs its own; {how}")
        for key in _OF_TERM:
            if _PART in str(self._common.get(key)) or any(key in values for values in self._of_part.values()):
                raise UsageError(
                    f"{path}: the key {key} must have one value for the whole semester; write it under "
                    f"[{INSTRUCTOR}], without {_PART}"
                )
        self._check_lab()

    def value(self, key: str, parts: Sequence[str], option: str) -> Any:
        """Returns the value of `key` for `parts`, or None if the table does not set it.

        Raises:
            UsageError: the parts have different values. The message tells the user to pass `option`, such as `--of`.
        """
        found = {self._value(key, part) for part in parts or [""]}
        if len(found) > 1:
            how = f"name one part with --parts, or give {option}"
            raise UsageError(
                f"{self._path}: the key {key} has different values for the parts {', '.join(parts)}; {how}"
            )
        return found.pop()

    def default(self, key: str, part: str = "") -> Path | None:
        """Returns the default path for `key`. There is none if the table sets the key or an alternative to it."""
        values = {**self._common, **self._of_part.get(part, {})}
        if key not in _DEFAULT_PATHS or key in values or any(map(values.get, alternatives_of(key))):
            return None
        path = self._path.parent / _DEFAULT_PATHS[key].replace(_PART, part)
        lab = self._value("lab", "")
        is_handed_out = lab and key not in _PUBLIC and path.resolve().is_relative_to(lab.resolve())
        return None if is_handed_out else path

    def _value(self, key: str, part: str) -> Any:
        own = self._of_part.get(part, {})
        is_own = key in own or any(map(own.get, alternatives_of(key)))
        value = (own if is_own else self._common).get(key) or None
        if isinstance(value, str):
            value = value.replace(_PART, part)
        return self._path.parent / os.path.expanduser(value) if value and key in _PATHS else value

    def _check_lab(self) -> None:
        lab = self._value("lab", "")
        for key in (name for name in _PATHS if lab and name not in _PUBLIC):
            for path in filter(None, (self._value(key, part) for part in PARTS)):
                if path.resolve().is_relative_to(lab.resolve()):
                    raise UsageError(
                        f"{self._path}: the key {key} names a path in the folder {lab}, which students get; move "
                        f"{path} out of that folder"
                    )


def _values(table: CourseTable) -> dict[str, Any]:
    """Validates one table, such as [instructor.2A], and returns its values by key.

    `false` means that a key is unset.
    """
    if "hidden_seed" in table.data:
        raise table.wrong(
            "hidden_seed",
            "must not be in this file; put the secret into a file of its own, and set `hidden_seed_file` to the path "
            "of the new file",
        )
    found = {key: table.data[key] is not False and _checked(table, key) for key in KEYS if key in table.data}
    table.done(*KEYS)
    for keys in _ALTERNATIVES:
        if len(both := [key for key in keys if found.get(key)]) > 1:
            raise table.wrong(both[0], f"and {both[1]} cannot be combined; keep only one of them")
    return found


def _checked(table: CourseTable, key: str) -> object:
    if key in _FLAGS:
        if table.data[key] is not True:
            raise table.wrong(key, f"is {table.data[key]!r}, not true or false")
        return True
    if key in ("workers", "least"):
        return table.whole(key, 1, 1, 100 if key == "least" else _MOST)
    if key in ("of", "wall_limit"):
        return table.number(key, None, 0, _MOST, above=True) if key == "of" else table.number(key, None, 1, _MOST)
    if key == "paper":
        return table.word(key, "", PAPERS)
    if key == "publish":
        return _file_list(table, key)
    text = table.text(key, "")
    if key in _PATHS and "{" in text.replace(_PART, ""):
        raise table.wrong(key, f"is {text!r}, but only {_PART} is allowed as a placeholder")
    return text


def _file_list(table: CourseTable, key: str) -> tuple[str, ...]:
    paths = table.data[key]
    if not isinstance(paths, list) or not all(isinstance(path, str) for path in paths):
        raise table.wrong(key, f'is {paths!r}; write a list of files, such as ["docs/handouts/2a-answers.md"]')
    return tuple(Path(path).as_posix() for path in paths)
