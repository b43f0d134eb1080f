"""Runs pytest in a subprocess. The subprocess ignores `PYTEST_ADDOPTS`, and handles Ctrl-C itself."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from labrpc.base.child_processes import start_python
from raftlab.handed_in import is_handed_in
from raftlab.labs import is_lab
from raftlab.scratch_files import clashing_files

_INTERRUPTED = 2
"""The exit code of pytest after Ctrl-C, and after an error in collecting a test file."""


def start_pytest(
    arguments: Sequence[str], env: Mapping[str, str] = os.environ, **options: Any
) -> subprocess.Popen[Any]:
    """Starts pytest as a child of this process. The `options` are those of `subprocess.Popen`."""
    own = {key: value for key, value in env.items() if not key.startswith(("PYTEST_ADDOPTS", "PYTEST_XDIST"))}
    folder = Path(options.get("cwd") or Path.cwd())
    hides_library = is_lab(folder) and clashing_files(folder)  # the plugin adds a lab's folder itself
    sees_folder = not (hides_library or is_handed_in(folder))
    return start_python("pytest", "-p", "no:cacheprovider", *arguments, sees_folder=sees_folder, env=own, **options)


def run_pytest(arguments: Sequence[str], *, folder: Path | None = None) -> int:
    """Runs pytest in `folder` (by default the current one), and returns its exit code.

    Raises:
        KeyboardInterrupt: Ctrl-C ended pytest.
    """
    with _leave_ctrl_c_to_child() as signals:
        code = start_pytest(arguments, cwd=folder).wait()
    if signals and code == _INTERRUPTED:
        raise KeyboardInterrupt
    return code


@contextlib.contextmanager
def _leave_ctrl_c_to_child() -> Iterator[list[int]]:
    """Keeps Ctrl-C from interrupting this process. Yields a list that collects the signals instead.

    The child decides what Ctrl-C means. It might just stop a search or a pdb command, and keep running.
    """
    signals: list[int] = []
    before = signal.signal(signal.SIGINT, lambda number, _: signals.append(number))  # the child would inherit SIG_IGN
    try:
        yield signals
    finally:
        signal.signal(signal.SIGINT, before)
