"""Reads the skeletons, which are the starter code of the lab's packages and of those that a course adds."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from tester.instructor.release.release_rules import STUDENT


def starter_code(root: Path) -> dict[str, bytes]:
    """Returns the starter code of the lab's own packages, by path in a lab. `root` is a checkout or a package."""
    folder = root / STUDENT
    return {file.relative_to(folder).as_posix(): file.read_bytes() for file in sorted(folder.glob("*/*.py"))}


def skeleton_json(files: Mapping[str, bytes]) -> bytes:
    """Encodes {path: skeleton source} as JSON.

    A lab that lacks the reference solution cannot make the skeletons itself, and reads them from this JSON instead.
    """
    return (json.dumps({path: source.decode() for path, source in sorted(files.items())}, indent=1) + "\n").encode()
