"""Finds out when the instructor saved a download, which shows whether it is older or newer than a list."""

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from labrpc.base.folder_walk import walk
from tester.course.submission.member_paths import is_passed_over


class Saved(NamedTuple):
    """When files were saved, in seconds since 1970.

    Attributes:
        at: the date that the files bear. A copy may keep it, and so may a file that is unpacked.
        by: when the files were put on this disk, so that they cannot have been submitted later.
    """

    at: float = 0.0
    by: float = 0.0


def saved(top: Path) -> Saved:
    """Returns the last change to the file `top`, or to anything in that folder."""
    changes = [*map(_change_of, _paths_in(top))]
    return Saved(max(change.at for change in changes), max(change.by for change in changes))


def _paths_in(top: Path) -> Iterator[Path]:
    yield top
    for folder, folders, files in walk(top):
        folders[:] = [name for name in folders if not is_passed_over([name])]
        yield from (folder / name for name in (*folders, *files))


def _change_of(path: Path) -> Saved:
    with contextlib.suppress(OSError):  # reading the submission reports that
        status = os.lstat(path)
        # An unpacked file has the date that its student gave it, which may lie in the future.
        return Saved(min(status.st_mtime, status.st_ctime), status.st_ctime)
    return Saved()
