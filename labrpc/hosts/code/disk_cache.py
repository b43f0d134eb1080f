"""Keeps what is slow to derive from source code, so that the next process need not parse that code again.

    $XDG_CACHE_HOME/raftlab, %LOCALAPPDATA%/raftlab, or ~/.cache/raftlab      it may be removed at any time

A result is found by a hash of all that it depends on, so it is never out of date. When there are too many files, the
oldest are removed. A cache that is damaged or cannot be written only costs time.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import sys
from collections.abc import Callable
from pathlib import Path

__all__ = ["cache_folder", "cached"]

_FILES = 4096
_LARGEST = 1 << 18
"""Bytes of the largest result that is kept."""
_SEAL_BYTES = 32
_WRITES_A_CLEANING = 64
"""On average."""


def cached(make: Callable[[], bytes], *inputs: bytes) -> bytes:
    """What `make` returns. It may depend on `inputs` and on this Python only."""
    python = f"{sys.version} {sys.flags.optimize}".encode()
    key = hashlib.sha256(b"".join(hashlib.sha256(each).digest() for each in (python, *inputs))).digest()
    folder = cache_folder()
    if folder is None:
        return make()
    file = folder / key[:12].hex()
    with contextlib.suppress(OSError):
        kept = file.read_bytes()
        if kept[:_SEAL_BYTES] == _seal(key, kept[_SEAL_BYTES:]):  # not so while another process writes it
            return kept[_SEAL_BYTES:]
    result = make()
    if len(result) <= _LARGEST:
        with contextlib.suppress(OSError):
            file.write_bytes(_seal(key, result) + result)
            if not key[-1] % _WRITES_A_CLEANING:
                _remove_oldest(folder)
    return result


def _remove_oldest(folder: Path) -> None:
    with os.scandir(folder) as entries:
        files = [entry for entry in entries if entry.is_file()]
    if len(files) > _FILES:
        for entry in sorted(files, key=lambda each: each.stat().st_mtime_ns)[: -_FILES * 3 // 4]:
            os.unlink(entry)


def _seal(key: bytes, result: bytes) -> bytes:
    return hashlib.sha256(key + result).digest()


def cache_folder() -> Path | None:
    """The cache's folder, if it is this user's alone: it holds code that will be executed."""
    try:
        home = os.environ.get("XDG_CACHE_HOME") or os.environ.get("LOCALAPPDATA") or Path.home() / ".cache"
        folder = Path(home, "raftlab")
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        if sys.platform == "win32":  # there a user's folders are private
            return folder
        found = folder.stat()
        return folder if found.st_uid == os.getuid() and not found.st_mode & 0o077 else None
    except (OSError, RuntimeError):  # no home
        return None
