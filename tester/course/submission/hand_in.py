"""Writes the archive that a student hands in, from the files that `tester check` grades."""

from __future__ import annotations

import io
import zipfile
from pathlib import Path

from labrpc.base.output_paths import STDOUT, write_output
from labrpc.errors import UsageError
from labrpc.storage.files import replacing
from tester.course.commands import on_os_error
from tester.course.submission.given_files import own_files
from tester.course.submission.submission import Submission


def write_hand_in(submission: Submission, path: Path) -> int:
    """Zips the student's own files, and returns their number. Skeleton files are omitted: the grading adds them.

    Raises:
        UsageError: `path` is a file that does not end in .zip, or cannot be written.
    """
    if path != STDOUT and path.suffix.lower() != ".zip":
        raise UsageError(f"--hand-in {path} must end in .zip; name a file such as hand-in.zip")
    files = own_files(submission.files)
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, source in sorted(files.items()):
            archive.writestr(name, source)
    with on_os_error(f"--hand-in {path} cannot be written"):
        if path == STDOUT:
            write_output(path, packed.getvalue(), must_be_whole=True)
        else:
            with replacing(path) as new:
                new.write_bytes(packed.getvalue())
    return len(files)
