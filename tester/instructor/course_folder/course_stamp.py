"""Tells the course files of one folder apart, so that they do not overwrite each other's results or handouts.

What a course file produces is stamped with the file's name and rules. An edited file still has the name, and a renamed
file still has the rules. A stamp has no path, so the course's folder can be moved or copied.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

import tomli_w

from labrpc.errors import UsageError
from tester.base.course_parts import FILE, read_course
from tester.base.course_table import INSTRUCTOR
from tester.course.settings.course_file import Course
from tester.course.update.marker import digest_of


class Stamp(NamedTuple):
    """The hashes of a course file's name and of its rules. They are hashes because the handouts are public."""

    name: str
    rules: str


def without_table(data: Mapping[str, Any], **added: object) -> bytes:
    """Writes a course's TOML `data` as others get it: without [instructor], and with the `added` keys that it lacks."""
    return tomli_w.dumps({key: value for key, value in {**added, **data}.items() if key != INSTRUCTOR}).encode()


def stamp_of(file: Path, course: Course) -> Stamp:
    """Returns the stamp of a course file. Its `rules` are "" if the file is missing or is not TOML.

    If `file` is the file of the loaded `course`, it is not read again.
    """
    if course.path and file.resolve() == course.path.resolve():
        data = course.data
    else:
        try:
            _, data = read_course(file)
        except UsageError:
            return Stamp(_name_hash(file), "")
    return Stamp(_name_hash(file), digest_of(without_table(data)))


def check_owner(course: Course, stamp: Stamp, what: str, key: str) -> list[str]:
    """Checks that `course` may replace `what`, which has `stamp`. Returns a warning if the file's name is new.

    Raises:
        UsageError: the stamp is that of another file. The message advises setting `key` under [instructor].
    """
    path = course.path
    if path is None or stamp.name == _name_hash(path):
        return []
    if owner := _other_owner(course, stamp):
        raise UsageError(
            f"{what} belong to {owner}, and {path} would overwrite them; give {path} a folder of its own, with "
            f'`{key} = "{key}-{path.stem}"` under [instructor], or, if it replaces {owner}, move {owner} out of '
            "its folder"
        )
    return [f"{what} came from a course file with another name; {path} takes that file's place"]


def about_other_lab(course: Course, lab: Path) -> list[str]:
    """Returns a warning if `lab` has the rules of another course file. That file may be a backup, so it is no error."""
    if course.path is None or not (lab / FILE).is_file():
        return []
    owner = _other_owner(course, Stamp("", stamp_of(lab / FILE, course).rules))
    if owner is None:
        return []
    return [
        f"the rules of {course.path} replace those of {owner} in {lab}; if you use both files, give each its own lab"
    ]


def _other_owner(course: Course, stamp: Stamp) -> Path | None:
    """Returns the file beside `course` that fits `stamp` better than `course` does, if there is one."""
    assert course.path is not None
    files = [file for file in sorted(course.folder.iterdir()) if file.is_file()]
    with_name = [file for file in files if _name_hash(file) == stamp.name]
    candidates = [*with_name, course.path, *(file for file in files if file.suffix == ".toml")]
    with_rules = [file for file in candidates if stamp.rules and stamp_of(file, course).rules == stamp.rules]
    owner = [*with_rules, *with_name, course.path][0]
    return None if owner.samefile(course.path) else owner


def _name_hash(file: Path) -> str:
    return digest_of(os.fsencode(file.resolve().name))
