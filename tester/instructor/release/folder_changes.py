"""Compares a folder that students get with the files that a command has written into it."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from raftlab.labs import MARKER
from tester.course.update.apply import STAGE
from tester.course.update.marker import digest_of
from tester.course.update.released_copies import COPIES

_MOST_BYTES = 256 << 20


@dataclass
class FolderChanges:
    """What `folder` has besides the written files. Paths are relative to it.

    Attributes:
        edited, added: the contents by path.
        of_tools: git's data, virtual environments and caches.
        unread: links to folders, and whatever is too large or cannot be read.
    """

    folder: Path
    edited: dict[str, bytes] = field(default_factory=dict)
    added: dict[str, bytes] = field(default_factory=dict)
    of_tools: list[str] = field(default_factory=list)
    unread: list[str] = field(default_factory=list)


def changes_in(folder: Path, *written: Mapping[str, str], ignored: Collection[str] = ()) -> FolderChanges:
    """Reads all of `folder`, except the `ignored` paths and what the next update replaces anyway.

    Each of `written` maps paths to hashes. A file with any of its hashes is no change.
    """
    changes = FolderChanges(folder)
    places = [*folder.iterdir()] if folder.is_dir() else []
    for place in places:  # the loop appends the entries of each folder
        path = place.relative_to(folder).as_posix()
        if path in (MARKER, COPIES, STAGE, *ignored):
            continue
        try:
            if _belongs_to_a_tool(place):
                changes.of_tools.append(path)
            elif place.is_dir() and not place.is_symlink():
                places += sorted(place.iterdir())
            elif place.is_file() and place.stat().st_size <= _MOST_BYTES:
                _compare(changes, path, place.read_bytes(), {digests[path] for digests in written if path in digests})
            else:
                changes.unread.append(path)
        except OSError:
            changes.unread.append(path)
    return changes


def _compare(changes: FolderChanges, path: str, content: bytes, digests: set[str]) -> None:
    if not digests:
        changes.added[path] = content
    elif digests.isdisjoint(map(digest_of, (content, content.replace(b"\r\n", b"\n")))):
        changes.edited[path] = content


def _belongs_to_a_tool(place: Path) -> bool:
    is_tagged = place.is_dir() and ((place / "pyvenv.cfg").exists() or (place / "CACHEDIR.TAG").exists())
    return is_tagged or place.name in (".git", "__pycache__")
