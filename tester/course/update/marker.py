"""release.json, the file in a student's tree that lists the files which came from the lab, with their hashes."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

from raftlab.labs import MARKER

__all__ = ["MARKER", "Marker", "digest_of", "marker_in", "marker_of", "read_marker"]

_FORMAT = ("raftlab-release", 1)


@dataclass(frozen=True)
class Marker:
    """What the lab put into a tree.

    Attributes:
        student: the folders in which students write.
        files: path -> SHA-256 of the file as it was released.
    """

    student: tuple[str, ...]
    files: Mapping[str, str]

    @property
    def digest(self) -> str:
        """A hash of all files."""
        return digest_of(self.text())

    def text(self) -> bytes:
        """The content of the file."""
        name, version = _FORMAT
        files = dict(sorted(self.files.items()))
        data = {"format": name, "version": version, "student": list(self.student), "files": files}
        return (json.dumps(data, indent=1) + "\n").encode()


def digest_of(content: bytes) -> str:
    """The hash that a marker has of a file with this content."""
    return hashlib.sha256(content).hexdigest()


def marker_of(student: Iterable[str], files: Mapping[str, bytes]) -> Marker:
    """The marker of a release with these files."""
    return Marker(tuple(student), {file: digest_of(content) for file, content in files.items()})


def marker_in(folder: Path) -> Marker | None:
    """The marker of the tree in `folder`; None if it has no valid one."""
    try:
        return read_marker((folder / MARKER).read_bytes())
    except OSError:
        return None


def read_marker(text: str | bytes) -> Marker | None:
    """The marker with this text; None if it is no valid marker."""
    try:
        data = json.loads(text)
    except ValueError:
        return None
    if not isinstance(data, dict) or (data.get("format"), data.get("version")) != _FORMAT:
        return None
    student, files = data.get("student", []), data.get("files")
    if not isinstance(student, list) or not isinstance(files, dict) or not all(map(_is_inside, [*student, *files])):
        return None
    return Marker(tuple(student), files)


def _is_inside(path: object) -> bool:
    return isinstance(path, str) and not PurePosixPath(path).is_absolute() and ".." not in PurePosixPath(path).parts
