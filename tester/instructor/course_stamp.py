"""Tells the course files of one folder apart, so that they do not overwrite each other's results or handouts.

What a course file produces is stamped with the file's name and rules. An edited file still has the name, and a renamed
file still has the rules. A stamp has no path, so the course's folder can be moved or copied.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import NamedTuple

from labrpc.errors import UsageError
from tester.base.course_parts import FILE
from tester.course.update.marker import digest_of
from tester.instructor.instructor_table import without_table

__all__ = ["Stamp", "about_other_lab", "check_owner", "stamp_of"]


class Stamp(NamedTuple):
    """The hashes of a course file's name and of its rules. They are hashes because the handouts are public."""

    name: str
    rules: str


def stamp_of(course: Path) -> Stamp:
    """Returns the stamp of a course file. Its `rules` are "" if the file is missing or is not TOML."""
    try:
        rules = digest_of(without_table(course))
    except UsageError:
        rules = ""
    return Stamp(_name_hash(course), rules)


def check_owner(course: Path, stamp: Stamp, what: str, key: str) -> list[str]:
    """Checks that `course` may replace `what`, which has `stamp`. Returns a warning if the file's name is new.

    Raises:
        UsageError: the stamp is that of another file. The message advises setting `key` under [instructor].
    """
    if stamp.name == _name_hash(course):
        return []
    if owner := _other_owner(course, stamp):
        raise UsageError(
            f"{what} belong to {owner}, and {course} would overwrite them; give {course} a folder of its own, with "
            f'`{key} = "{key}-{course.stem}"` under [instructor], or, if it replaces {owner}, move {owner} out of '
            "its folder"
        )
    return [f"{what} came from a course file with another name; {course} takes that file's place"]


def about_other_lab(course: Path | None, lab: Path) -> list[str]:
    """Returns a warning if `lab` has the rules of another course file. That file may be a backup, so it is no error."""
    if course is None or not (lab / FILE).is_file():
        return []
    owner = _other_owner(course, Stamp("", stamp_of(lab / FILE).rules))
    if owner is None:
        return []
    return [f"the rules of {course} replace those of {owner} in {lab}; if you use both files, give each its own lab"]


def _other_owner(course: Path, stamp: Stamp) -> Path | None:
    """Returns the file beside `course` that fits `stamp` better than `course` does, if there is one."""
    files = [file for file in sorted(course.parent.iterdir()) if file.is_file()]
    with_name = [file for file in files if _name_hash(file) == stamp.name]
    candidates = [*with_name, course, *(file for file in files if file.suffix == ".toml")]
    with_rules = [file for file in candidates if stamp.rules and stamp_of(file).rules == stamp.rules]
    owner = [*with_rules, *with_name, course][0]
    return None if owner.samefile(course) else owner


def _name_hash(file: Path) -> str:
    return digest_of(os.fsencode(file.resolve().name))
