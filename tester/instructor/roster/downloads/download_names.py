"""Finds the author of a submission from the name that a course system gave it in a download."""

from __future__ import annotations

from collections.abc import Iterable

from tester.instructor.platforms import canvas, classroom50, github, gradescope, moodle
from tester.instructor.platforms.owner import Owner


def owners_in(names: Iterable[str], folder: str = "") -> dict[str, Owner]:
    """Maps each file name in `names` to the file's owner. Names that fit no course system's pattern are left out.

    `folder` is the name of the folder that contains the files.
    """
    names = list(names)
    found = moodle.owners_in(names)
    found |= canvas.owners_in(name for name in names if name not in found)
    found |= gradescope.owners_in(names)
    others = [name for name in names if name not in found]
    return found | github.owners_in(others, folder) | classroom50.owners_in(others, folder)


def is_download(names: Iterable[str], folder: str = "") -> bool:
    """Whether a folder is a course system's download, judging by its name `folder` and the `names` of its entries.

    A download is treated as a class even if it has only one entry.
    """
    names = list(names)
    return gradescope.METADATA in names or bool(owners_in(names, folder))
