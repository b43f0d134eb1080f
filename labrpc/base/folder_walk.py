"""Lists a user's folders down to a fixed depth.

A runaway script can leave folders that are nested so deeply that the system refuses their paths.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

MOST_FOLDERS = 64
"""How deeply the folders of a submission may be nested."""


def walk(top: Path) -> Iterator[tuple[Path, list[str], list[str]]]:
    """Does what `os.walk` does, but ends just beyond `MOST_FOLDERS`, so that callers can still see an excess."""
    for place, folders, files in os.walk(top):
        yield Path(place), folders, files
        if len(Path(place).relative_to(top).parts) > MOST_FOLDERS:
            folders.clear()


def files_below(top: Path, pattern: str) -> Iterator[Path]:
    """Yields the files that `walk` finds and whose names match `pattern`, such as `*.py`."""
    for place, _, files in walk(top):
        yield from (place / name for name in files if Path(name).match(pattern))
