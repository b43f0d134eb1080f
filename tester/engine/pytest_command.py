"""pytest as commands of ours run it: with our arguments and no others, and with Ctrl-C for itself."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

__all__ = ["run_pytest"]


_INTERRUPTED = 2
"""The exit code of pytest after Ctrl-C, and after errors of a test's file."""


def run_pytest(arguments: Sequence[str], *, folder: Path | None = None) -> int:
    """Its exit code.

    Args:
        folder: where it runs, if not here.

    Raises:
        KeyboardInterrupt: Ctrl-C has ended it.
    """
    environment = {key: value for key, value in os.environ.items() if key != "PYTEST_ADDOPTS"}
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", *arguments]
    with _ctrl_c_is_its_own() as heard:
        code = subprocess.run(command, cwd=folder, env=environment, check=False).returncode
    if heard and code == _INTERRUPTED:
        raise KeyboardInterrupt
    return code


@contextlib.contextmanager
def _ctrl_c_is_its_own() -> Iterator[list[int]]:
    """Within, Ctrl-C is for the child: it ends a command at pdb's prompt, or a search, and not at once the child.

    Gives a list of the signals that came.
    """
    heard: list[int] = []
    before = signal.signal(
        signal.SIGINT, lambda number, _: heard.append(number)
    )  # SIG_IGN would be the child's as well
    try:
        yield heard
    finally:
        signal.signal(signal.SIGINT, before)
