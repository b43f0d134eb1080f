"""Explains an error of the file system to the operator: which file it concerns, and what to do."""

from __future__ import annotations

import contextlib
import errno
import math
import os
import shutil
from pathlib import Path

from kvraft.service.consensus.watched_files import lacks_descriptors
from kvraft.service.node.settings import Settings

_MIB = 1 << 20
_SMALL_FILES = 256 << 10
"""The bytes that a start needs for its small files, and for rounding up to the file system's blocks."""


def explain_disk_error[E: BaseException](error: E, settings: Settings) -> E | OSError:
    """Returns an OSError with the same `errno` and with advice, or `error` itself if there is no advice for it."""
    if not isinstance(error, OSError):
        return error
    path = error.filename or settings.data
    if error.errno in (errno.ENOSPC, errno.EDQUOT):
        text = f"cannot write to {settings.data}: {os.strerror(error.errno)}; {_space_needed(error, settings)}"
    elif error.errno in (errno.EIO, errno.EROFS):
        text = f"cannot use {path}: {error.strerror}; check the disk and the kernel's log, then restart the node"
    elif lacks_descriptors(error):
        text = f"cannot open {path}: {error.strerror}; raise the limit (ulimit -n), then restart the node"
    else:
        return error
    explained = OSError(text)
    explained.errno = error.errno  # set afterwards, so that the text does not begin with "[Errno 28]"
    return explained


def _space_needed(error: OSError, settings: Settings) -> str:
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
    return needs


def _size(path: Path) -> int:
    try:
        return path.stat().st_size
    except OSError:
        return 0
