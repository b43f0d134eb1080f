"""Detects edits to the code of a kept run, after which the run's line numbers may be wrong."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from tester.base.text import some


class SourceFile(NamedTuple):
    """The path and the hash of a file under test, as it was in a run.

    Attributes:
        place: the path, relative to the folder of the kept run so that the lab can be moved.
    """

    place: str
    digest: str

    @classmethod
    def of(cls, file: Path, text: str, folder: Path) -> SourceFile:
        """Returns the record for `file`, whose content was `text` in the run that is kept in `folder`."""
        try:
            return cls(Path(os.path.relpath(file.resolve(), folder.resolve())).as_posix(), _digest(text))
        except ValueError:  # on another drive
            return cls(str(file), _digest(text))


def note_on_changes(folder: Path, sources: Mapping[str, SourceFile]) -> str:
    """Returns a note that lists the `sources` which were edited or deleted since the run in `folder`, or "" if none."""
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


def is_edited_in(folder: Path, sources: Mapping[str, SourceFile], texts: Mapping[str, str]) -> bool:
    """Whether `texts`, which maps paths to contents, has an edited version of a source of the run in `folder`."""
    digests = dict(sources.values())
    now = (SourceFile.of(Path(path), text, folder) for path, text in texts.items())
    return any(digests.get(file.place, file.digest) != file.digest for file in now)


def _digest(text: str) -> str:
    """Hashes `text`, ignoring line endings and a byte order mark. Editors change those without moving any line."""
    return hashlib.sha256(text.removeprefix("\ufeff").replace("\r\n", "\n").encode()).hexdigest()[:16]
