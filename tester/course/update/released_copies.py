"""Keeps a copy of the files that decide points, so that `tester restore` can find them.

A lab may have no git history, or only that of an earlier release.
"""

from __future__ import annotations

import io
import zipfile
import zlib
from collections.abc import Mapping
from pathlib import Path

from tester.course.update.content_hash import decides_points

COPIES = ".raftlab/released.zip"
"""The place of the copies in a lab. They are packed, so that a search in an editor does not find each file twice."""


def packed_copies(files: Mapping[str, bytes]) -> bytes:
    """Returns the content of `COPIES` for a lab that has these `files`."""
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for path in sorted(filter(decides_points, files)):
            archive.writestr(zipfile.ZipInfo(path), files[path], zipfile.ZIP_DEFLATED)
    return packed.getvalue()


def copy_in(lab: Path, path: str) -> bytes | None:
    """Returns the copy of a file, or None if there is none. It may be outdated, so compare it with the marker."""
    try:
        with zipfile.ZipFile(lab / COPIES) as archive:
            return archive.read(path)
    except OSError, KeyError, EOFError, zipfile.BadZipFile, zlib.error:
        return None
