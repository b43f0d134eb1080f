"""Caches results that are slow to derive from source code, so that the next process need not parse that code again.

    $XDG_CACHE_HOME/raftlab, %LOCALAPPDATA%/raftlab, or ~/.cache/raftlab      it may be removed at any time

A result's key is a hash of all its inputs, so it is never out of date. When there are too many files, the oldest are
removed. A cache that is damaged or cannot be written only costs time.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import sys
from collections.abc import Callable
from pathlib import Path

_FILES = 4096
_LARGEST = 1 << 18
"""The size in bytes of the largest result that is cached."""
_CHECKSUM_BYTES = 32
_WRITES_PER_CLEANUP = 64
"""The average number of writes between two removals of old files."""


def cached(make: Callable[[], bytes], *inputs: bytes) -> bytes:
    """Returns `make()`, from the cache if possible. The result must depend only on `inputs` and Python's version."""
    python = f"{sys.version} {sys.flags.optimize}".encode()
    key = hashlib.sha256(b"".join(hashlib.sha256(part).digest() for part in (python, *inputs))).digest()
    folder = cache_folder()
    if folder is None:
        return make()
    file = folder / key[:12].hex()
    with contextlib.suppress(OSError):
        kept = file.read_bytes()
        if kept[:_CHECKSUM_BYTES] == _checksum(key, kept[_CHECKSUM_BYTES:]):  # false while another process writes it
            return kept[_CHECKSUM_BYTES:]
    result = make()
    if len(result) <= _LARGEST:
        with contextlib.suppress(OSError):
            file.write_bytes(_checksum(key, result) + result)
            if not key[-1] % _WRITES_PER_CLEANUP:
                _remove_oldest(folder)
    return result


def _remove_oldest(folder: Path) -> None:
    with os.scandir(folder) as entries:
        files = [entry for entry in entries if entry.is_file()]
    if len(files) > _FILES:
        for entry in sorted(files, key=lambda file: file.stat().st_mtime_ns)[: -_FILES * 3 // 4]:
            os.unlink(entry)


def _checksum(key: bytes, result: bytes) -> bytes:
    return hashlib.sha256(key + result).digest()


def cache_folder() -> Path | None:
    """Returns the cache's folder, or None if it is unusable.

    The folder holds code, so it counts as unusable if another user has access to it.
    """
    try:
        home = os.environ.get("XDG_CACHE_HOME") or os.environ.get("LOCALAPPDATA") or Path.home() / ".cache"
        folder = Path(home, "raftlab")
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        if sys.platform == "win32":  # there a user's folders are private
            return folder
        found = folder.stat()
        return folder if found.st_uid == os.getuid() and not found.st_mode & 0o077 else None
    except OSError, RuntimeError:  # no home
        return None
