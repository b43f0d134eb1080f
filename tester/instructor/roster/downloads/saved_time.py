"""Finds out when the instructor saved a download, which shows whether it is older or newer than a list."""

import contextlib
import os
from pathlib import Path

from labrpc.base.folder_walk import walk
from tester.course.submission.member_paths import is_passed_over


def saved_at(top: Path) -> float:
    """Returns the last change to the file `top`, or to anything in that folder, in seconds since 1970."""
    latest = _changed_at(top)
    for folder, folders, files in walk(top):
        folders[:] = [name for name in folders if not is_passed_over([name])]
        latest = max([latest, *(_changed_at(folder / name) for name in (*folders, *files))])
    return latest


def _changed_at(path: Path) -> float:
    with contextlib.suppress(OSError):  # reading the submission reports that
        status = os.lstat(path)
        # An unpacked file has the date that its student gave it, which may lie in the future.
        return min(status.st_mtime, status.st_ctime)
    return 0.0
