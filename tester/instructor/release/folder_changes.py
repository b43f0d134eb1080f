"""Compares a folder that students get with the files that a command has written into it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from tester.course.update.marker import MARKER, digest_of
from tester.course.update.released_copies import COPIES

__all__ = ["FolderChanges", "changes_in"]

_MOST_BYTES = 256 << 20


@dataclass
class FolderChanges:
    """What `folder` has besides the written files. Paths are relative to it.

    Attributes:
        edited, added: the contents by path.
        unread: the tools' own folders, and whatever is too large or cannot be read.
    """

    folder: Path
    edited: dict[str, bytes] = field(default_factory=dict)
    added: dict[str, bytes] = field(default_factory=dict)
    unread: list[str] = field(default_factory=list)


def changes_in(folder: Path, digest_by_path: Mapping[str, str]) -> FolderChanges:
    """Reads all of `folder`. `digest_by_path` has the hash of each file as it was written."""
    changes = FolderChanges(folder)
    places = [folder]
    for place in places:  # the loop appends the entries of each folder
        path = place.relative_to(folder).as_posix()
        try:
            if place.is_dir() and (place == folder or not _is_opaque(place)):
                places += sorted(place.iterdir())
            elif not place.is_file() or place.stat().st_size > _MOST_BYTES:
                changes.unread.append(path)
            elif path not in (MARKER, COPIES):
                _compare(changes, path, place.read_bytes(), digest_by_path.get(path))
        except OSError:
            changes.unread.append(path)
    return changes


def _compare(changes: FolderChanges, path: str, content: bytes, digest: str | None) -> None:
    if digest is None:
        changes.added[path] = content
    elif digest not in (digest_of(content), digest_of(content.replace(b"\r\n", b"\n"))):
        changes.edited[path] = content


def _is_opaque(folder: Path) -> bool:
    """Whether `folder` is a link, which may lead anywhere, or is git's data, a virtual environment or a cache."""
    is_tagged = (folder / "pyvenv.cfg").exists() or (folder / "CACHEDIR.TAG").exists()
    return folder.is_symlink() or folder.name in (".git", "__pycache__") or is_tagged
