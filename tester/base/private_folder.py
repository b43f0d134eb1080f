"""Keeps a folder with students' work from git and from the machine's other users."""

from __future__ import annotations

import contextlib
from pathlib import Path

from labrpc.errors import UsageError


def hide_from_others(folder: Path) -> None:
    """Creates `folder` if necessary, and makes it private. Later calls change nothing, so its owner can share it.

    Raises:
        UsageError: `folder` is a link, which a submission could have brought along.
    """
    if folder.is_symlink():
        raise UsageError(f"{folder} is a link, so the files that are saved there may not be private; remove the link")
    # If the folder cannot be written, whoever then writes there says so.
    with contextlib.suppress(OSError):
        folder.mkdir(parents=True, exist_ok=True)
        with (folder / ".gitignore").open("x", encoding="ascii") as patterns:
            patterns.write("*\n")
        folder.chmod(0o700)
