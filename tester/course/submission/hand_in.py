"""Writes the archive that a student hands in, from the files that `tester check` grades."""

from __future__ import annotations

import zipfile
from pathlib import Path

from labrpc.errors import UsageError
from labrpc.storage.files import replacing
from tester.course.commands import on_os_error
from tester.course.submission.given_files import own_files
from tester.course.submission.submission import Submission

__all__ = ["write_hand_in"]


def write_hand_in(submission: Submission, path: Path) -> int:
    """Zips the student's own files, and returns their number. Skeleton files are omitted: the grading adds them.

    Raises:
        UsageError: `path` does not end in .zip, or cannot be written.
    """
    if path.suffix.lower() != ".zip":
        raise UsageError(f"--hand-in {path} must end in .zip; name a file such as hand-in.zip")
    files = own_files(submission.files)
    with (
        on_os_error(f"--hand-in {path} cannot be written"),
        replacing(path) as new,
        zipfile.ZipFile(new, "w", zipfile.ZIP_DEFLATED) as archive,
    ):
        for name, source in sorted(files.items()):
            archive.writestr(name, source)
    return len(files)
