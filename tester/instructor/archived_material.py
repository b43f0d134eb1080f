"""Unpacks the material that an installed package holds in one archive: pages, mutants and correct designs.

setup.py writes the archive. A process that needs one of its files unpacks it into a private temporary folder, which is
removed when the process ends.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from labrpc.errors import UsageError
from tester.base.material_archive import ARCHIVE, archived_files

__all__ = ["unpacked"]


def unpacked(path: Path) -> Path:
    """Returns where the archived files at or below `path` can be read; `path` itself outside a package's material.

    Raises:
        UsageError: the archive is damaged, or cannot be unpacked.
    """
    for folder in (path, *path.parents):
        if folder.name == "material" and (folder / ARCHIVE).is_file():
            return Path(_unpack(folder / ARCHIVE).name) / path.relative_to(folder)
    return path


@cache
def _unpack(archive: Path) -> TemporaryDirectory[str]:
    try:
        folder = TemporaryDirectory(prefix="raftlab-material-")
        for name, content in archived_files(archive.parent).items():
            file = Path(folder.name, name)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)
    except OSError as error:
        raise UsageError(f"{archive} cannot be unpacked into a temporary folder: {error}") from None
    return folder
