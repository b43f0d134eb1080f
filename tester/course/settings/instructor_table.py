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

from labrpc.errors import UsageError
from raftlab.handed_in import RESULTS, SUBMISSIONS
from tester.base.course_table import INSTRUCTOR, CourseTable
from tester.parts import PARTS

_PART = "{part}"
_PATHS = (
    "lab", "wheel", "results", "hidden_seed_file", "seeds", "class_list", "names", "submissions", "submitted", "teams",
    "gradebook", "upload", "feedback", "handouts",
)  # fmt: skip
_DEFAULT_PATHS = {
    "lab": "lab",
    "handouts": "handouts",
    "results": RESULTS,
    "hidden_seed_file": "secret",
    "submissions": SUBMISSIONS,
    "submitted": f"{_PART}/late.csv",
    "gradebook": f"{_PART}/gradebook.csv",
    "upload": f"{_PART}/upload.csv",
}
_PUBLIC = ("lab", "wheel", "seeds", "handouts")
"""The paths that may lie in the students' lab."""
_FLAGS = ("git", "late_by_commit", "at_deadline", "all_runs", "missing_as_zero", "comments", "small_lab")
"""`small_lab` has no effect, but stored course files have it."""
_TEXTS = ("column", "scheduler")
_MOST = 1_000_000
KEYS = (
    *_PATHS,
    *_FLAGS,
    *_TEXTS,
    "of",
    "wall_limit",
    "workers",
    "least",
    "paper",
    "publish",
    "expected_failures",
    "given_raft",
)
PAPERS = ("a4", "letter")

_OF_TERM = (
    "lab", "wheel", "git", "results", "hidden_seed_file", "seeds", "class_list", "names", "least", "handouts", "paper",
    "publish", "expected_failures", "small_lab", "given_raft",
)  # fmt: skip
"""Keys that have one value for the whole semester, and so for all parts."""
_OF_PART = ("submissions", "submitted", "teams", "column")
"""Keys that need a separate value for each part.

If the parts shared one file, 2B's download would overwrite 2A's, and a regrade of 2A would read the wrong one.
"""
_ALTERNATIVES = (("hidden_seed_file", "seeds"), ("submitted", "late_by_commit", "at_deadline"))


def alternatives_of(key: str) -> tuple[str, ...]:
    """Returns `key` together with the keys that it is mutually exclusive with. Setting one overrides the others."""
    return next((group for group in _ALTERNATIVES if key in group), (key,))


class InstructorTable:
    """The [instructor] table in the TOML `data` of the course file at `path`. It is empty if there is no such table.

    Raises:
        UsageError: the table is invalid.
    """

    def __init__(self, data: dict[str, Any], path: Path | None) -> None:
        self._path = path
        top = CourseTable.top_of(data, path)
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

    def value(self, key: str, parts: Sequence[str] = (), option: str = "") -> Any:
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

    def place(self, key: str, part: str = "") -> Path | None:
        """Returns the path that `key` names, or else its default. Returns None if the course has switched `key` off."""
        return self._value(key, part) or self.default(key, part)

    def is_off(self, key: str, part: str) -> bool:
        """Whether the table sets `key` to `false` for `part`."""
        return {**self._common, **self._of_part.get(part, {})}.get(key) is False

    @property
    def published_files(self) -> set[str]:
        """The paths under `publish`. Students may get these files despite a solution or an answer, in due time."""
        return set(self.value("publish") or ())

    def default(self, key: str, part: str = "") -> Path | None:
        """Returns the default path for `key`. There is none if the table sets the key or an alternative to it."""
        if self._path is None or key not in _DEFAULT_PATHS:
            return None
        values = {**self._common, **self._of_part.get(part, {})}
        # `submitted = false` says that no list is needed. One that is there all the same must not be overlooked.
        is_switched_off = key in values and key != "submitted"
        if is_switched_off or any(map(values.get, alternatives_of(key))):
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
        if value and self._path and key in _PATHS:
            return self._path.parent / os.path.expanduser(value)
        return value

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
        return table.flag(key)
    if key in ("workers", "least"):
        return table.whole(key, 1, 1, 100 if key == "least" else _MOST)
    if key in ("of", "wall_limit"):
        return table.number(key, None, 0, _MOST, above=True) if key == "of" else table.number(key, None, 1, _MOST)
    if key == "paper":
        return table.word(key, "", PAPERS)
    if key == "publish":
        return table.files(key)
    if key == "expected_failures":
        return table.texts(key, 'tests, such as ["test_ours"]')
    if key == "given_raft":  # `course_from` checks a date, because that needs the course's time zone
        return table.value(key)
    text = table.text(key, "")
    if key in _PATHS and "{" in text.replace(_PART, ""):
        raise table.wrong(key, f"is {text!r}, but only {_PART} is allowed as a placeholder")
    return text
