"""Finds the author of a submission from the name that a course system gave it in a download."""

from __future__ import annotations

from collections.abc import Iterable

from tester.instructor.platforms import canvas, classroom50, github, gradescope, moodle
from tester.instructor.platforms.owner import Owner

__all__ = ["is_download", "owners_in"]


def owners_in(names: Iterable[str], folder: str = "") -> dict[str, Owner]:
    """Maps each file or folder in `names` to its owner, if a course system named it. They all lie in `folder`."""
    names = list(names)
    found = moodle.owners_in(names)
    found |= canvas.owners_in(name for name in names if name not in found)
    found |= gradescope.owners_in(names)
    others = [name for name in names if name not in found]
    return found | github.owners_in(others, folder) | classroom50.owners_in(others, folder)


def is_download(names: Iterable[str], folder: str = "") -> bool:
    """Whether the entries `names` of `folder` are a course system's download.

    A download is treated as a class even if it has only one entry.
    """
    names = list(names)
    return gradescope.METADATA in names or bool(owners_in(names, folder))
