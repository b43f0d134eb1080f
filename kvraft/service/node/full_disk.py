"""Tells the operator of a node whose disk is full where the disk is, and how much space a restart needs."""

from __future__ import annotations

import contextlib
import errno
import math
import os
import shutil
from pathlib import Path
from typing import TypeVar

from kvraft.service.node.settings import Settings

__all__ = ["explain_if_full"]

E = TypeVar("E", bound=BaseException)

_MIB = 1 << 20
_SMALL_FILES = 256 << 10
"""The bytes that a start needs for its small files, and for rounding up to the file system's blocks."""


def explain_if_full(error: E, settings: Settings) -> E | OSError:
    """Returns `error` itself, unless it means that the disk or the quota is full.

    In that case, returns an OSError with the same `errno`, whose text says how much space the node needs.
    """
    if not isinstance(error, OSError) or error.errno not in (errno.ENOSPC, errno.EDQUOT):
        return error
    folder = settings.log_folder
    log = _size(folder / "log")
    snapshot = max(map(_size, folder.glob("snapshot-*[0-9]")), default=0)
    needs = f"a restart needs {math.ceil((log + _SMALL_FILES) / _MIB):,} MiB of free space"
    if log:  # a new snapshot holds at most what the old one and the log hold
        more = math.ceil((snapshot + log) / _MIB)
        needs += f" to copy the log, and the next snapshot needs about {more:,} MiB more"
    with contextlib.suppress(OSError):
        if error.errno == errno.ENOSPC:  # the free space says nothing about a quota
            needs += f" ({shutil.disk_usage(folder).free // _MIB:,} MiB are free now)"
    explained = OSError(f"cannot write to {settings.data}: {os.strerror(error.errno)}; {needs}")
    explained.errno = error.errno  # set afterwards, so that the text does not begin with "[Errno 28]"
    return explained


def _size(path: Path) -> int:
    try:
        return path.stat().st_size
    except OSError:
        return 0
