"""Checks and normalises the paths in a submission. A path in an archive can be any text that its author chose."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable, Iterator, Sequence

from labrpc.base.folder_walk import MOST_FOLDERS
from tester.course.submission.folders_and_archives import Member, Refused
from tester.parts import PACKAGES

_MOST_PATH = 4096
_NOT_LOOKED_INTO = ("__MACOSX", "__pycache__")


def checked(members: Iterable[Member]) -> Iterator[Member]:
    """Yields `members`. Raises `Refused` if a path is unsafe, for example absolute, too long, or with `..` in it."""
    for member in members:
        if problem := _problem_of(member.path):
            raise Refused(f"the path {member.path[:100]!a} {problem}")
        if plain_path(member.path):  # otherwise it is the top folder itself, such as ./
            yield member


def _problem_of(path: str) -> str:
    """Says why `path` is unsafe, in words that follow the path in a sentence. Returns "" if it is safe."""
    if path.count("/") > MOST_FOLDERS:
        return f"is more than {MOST_FOLDERS} folders deep; remove these folders"
    if len(path) > _MOST_PATH:
        return "is too long"
    if path.startswith(("/", "\\")) or re.match("[A-Za-z]:", path):
        return "is absolute"
    names = path.split("/")
    names_on_windows = path.split("\\")
    if ".." in names or ".." in names_on_windows:
        return "leads out of the submission"
    if any(len(name) > 255 for name in names):
        return "has a name of more than 255 characters"
    if "\\" in path and any(package in names_on_windows for package in PACKAGES):
        return "uses \\ instead of /; create the archive with another program"
    return ""


def plain_path(path: str) -> str:
    """Returns `path` without ./, // and a trailing /."""
    return "/".join(part for part in path.split("/") if part not in ("", "."))


def is_passed_over(parts: Sequence[str]) -> bool:
    """Whether the path with these components is hidden, or lies in a folder that macOS or Python has generated."""
    return any(part.startswith(".") or part in _NOT_LOOKED_INTO for part in parts)


def folded(name: str) -> str:
    """Normalises a name, so that two names are equal if Python or some file system treats them as the same."""
    return unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", name).casefold())
