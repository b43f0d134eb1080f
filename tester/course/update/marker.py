"""Reads and writes the marker release.json, which lists the lab's files in a student's tree, with their hashes."""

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
    """The content of release.json: a record of the files that the lab has written into a tree.

    Attributes:
        student: the folders in which students write.
        files: the SHA-256 of each file as it was released, by path.
    """

    student: tuple[str, ...]
    files: Mapping[str, str]

    @property
    def digest(self) -> str:
        return digest_of(self.text())

    def text(self) -> bytes:
        name, version = _FORMAT
        files = dict(sorted(self.files.items()))
        data = {"format": name, "version": version, "student": list(self.student), "files": files}
        return (json.dumps(data, indent=1) + "\n").encode()


def digest_of(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def marker_of(student: Iterable[str], files: Mapping[str, bytes]) -> Marker:
    return Marker(tuple(student), {file: digest_of(content) for file, content in files.items()})


def marker_in(folder: Path) -> Marker | None:
    """Reads the marker of the tree in `folder`. Returns None if it is missing or invalid."""
    try:
        return read_marker((folder / MARKER).read_bytes())
    except OSError:
        return None


def read_marker(text: str | bytes) -> Marker | None:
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
