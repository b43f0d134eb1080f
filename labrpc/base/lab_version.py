"""The lab's version. It appears in the output of `--version`, and in the status of a key/value node."""

from __future__ import annotations

import functools
import platform
from pathlib import Path


@functools.cache
def lab_version() -> str:
    """Returns the version, such as "0.1.0", or "unknown" in a checkout that was not installed."""
    import importlib.metadata  # slow, and few commands need it

    try:
        return importlib.metadata.version("raftlab")
    except importlib.metadata.PackageNotFoundError:
        return "unknown"


def version_line() -> str:
    """Returns a line for bug reports, such as "raftlab 0.1.0 from /path/to/lab (Python 3.15.1)"."""
    return f"raftlab {lab_version()} from {Path(__file__).parents[2]} (Python {platform.python_version()})"
