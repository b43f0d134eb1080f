"""Notices that the code of a kept run has been edited, so that the run's line numbers may no longer fit."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from tester.base.text import some

__all__ = ["SourceFile", "note_on_changes"]


class SourceFile(NamedTuple):
    """A file under test, as it was in a run.

    Attributes:
        place: its path, seen from the folder of the kept run. So the lab can be moved.
    """

    place: str
    digest: str

    @classmethod
    def of(cls, file: Path, text: str, folder: Path) -> SourceFile:
        """`file`, which had `text` in the run that is kept in `folder`."""
        try:
            return cls(Path(os.path.relpath(file.resolve(), folder.resolve())).as_posix(), _digest(text))
        except ValueError:  # on another drive
            return cls(str(file), _digest(text))


def note_on_changes(folder: Path, sources: Mapping[str, SourceFile]) -> str:
    """Names the `sources` that differ now, for the run that is kept in `folder`; "" if none does."""
    changed, missing = [], []
    for name, source in sorted(sources.items()):
        try:
            if _digest((folder / source.place).read_bytes().decode("utf-8", "replace")) != source.digest:
                changed.append(name)
        except OSError:
            missing.append(name)
    facts = []
    if changed:
        facts.append(f"{some(changed)} {'has' if len(changed) == 1 else 'have'} changed since this run")
    if missing:
        facts.append(f"{some(missing)} can no longer be found")
    return f"{', and '.join(facts)}; the run's line numbers refer to the code as it was" if facts else ""


def _digest(text: str) -> str:
    """Ignores what an editor may change without moving a line: line ends, and a byte order mark."""
    return hashlib.sha256(text.removeprefix("\ufeff").replace("\r\n", "\n").encode()).hexdigest()[:16]
