"""The real files that a project's host may read: source code and package data.

If the host has a simulated file at the same path, that file hides the real one.
"""

from __future__ import annotations

import functools
import os
import stat
import zlib
from collections.abc import Callable

from labrpc.storage.file_system.tree import DIRECTORY, REGULAR, Inode

_MTIME_NS = 10**18


class Installed(Inode):
    """An inode for the real file or directory `name`. Its number, mode and time are the same on every machine."""

    path = ""

    def __init__(self, path: str, name: str, mode: int) -> None:
        super().__init__(1 << 32 | zlib.crc32(os.fsencode(path)), mode, _MTIME_NS)
        self.path, self.name, self.links = path, name, 1
        if not self.is_directory:
            del self.data

    @classmethod
    def find(cls, path: str, may_read: Callable[[str], bool]) -> Installed | None:
        """Returns the real file or directory at the host's absolute `path`, or None if it is missing or not allowed."""
        name = os.path.normpath(path[max(0, path.rfind(":") - 1) :] if os.name == "nt" else path)  # from the drive on
        try:
            mode = os.stat(name).st_mode if may_read(name) and "__pycache__" not in name else 0
        except OSError:
            return None
        kind = {stat.S_IFDIR: DIRECTORY, stat.S_IFREG: REGULAR}.get(stat.S_IFMT(mode))
        return cls(path, name, kind) if kind else None

    @functools.cached_property
    def data(self) -> bytearray:  # type: ignore[override]
        with open(self.name, "rb") as file:
            return bytearray(file.read())

    def names(self) -> set[str]:
        return set(os.listdir(self.name) if self.is_directory else ()) - {"__pycache__"}
