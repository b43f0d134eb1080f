"""Reads the archive in which the full package holds most data files and instructor's modules. setup.py writes it.

It is a bzip2 file of fields: the number of files, all paths, then all contents.
The bytes 0 0 end a field, and 0 1 stands for a 0.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from pathlib import Path

from labrpc.errors import UsageError
from raftlab.labs import INSTALLED
from tester.base.material import MATERIAL

__all__ = ["ARCHIVE", "archived_files", "installed_file"]

ARCHIVE = "archive.bz2"
"""Its name in the folder `MATERIAL`."""


@cache
def archived_files(material: Path) -> Mapping[str, bytes]:
    """The files in the archive of the folder `material`, by their paths in a checkout; none if it has no archive.

    Raises:
        UsageError: the archive is damaged.
    """
    archive = material / ARCHIVE
    if not archive.is_file():
        return {}
    import bz2  # not above: some Pythons are built without it, and students have no archive

    packed = archive.read_bytes()
    try:
        content = bz2.decompress(packed)
        count, *fields, _ = (field.replace(b"\0\1", b"\0") for field in content.split(b"\0\0"))
        # bz2 silently ignores a damaged later stream; the count reveals it.
        return dict(zip(map(bytes.decode, fields[: int(count)]), fields[int(count) :], strict=True))
    except (OSError, ValueError):
        raise UsageError(f"{archive} is damaged; install the package again") from None


def installed_file(path: Path) -> bytes:
    """The content of a file in this installation's packages, whether it is at `path` or in the archive.

    Raises:
        OSError: it is in neither place, or cannot be read.
        UsageError: the archive is damaged.
    """
    try:
        return path.read_bytes()
    except FileNotFoundError:
        files, place = archived_files(INSTALLED / MATERIAL), path.resolve()
        if place.is_relative_to(INSTALLED) and (name := place.relative_to(INSTALLED).as_posix()) in files:
            return files[name]
        raise
