"""A folder for a local cluster, which is removed even if the command that made it is killed."""

from __future__ import annotations

import contextlib
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

__all__ = ["data_folder"]

_REMOVER = "import shutil, sys; sys.stdin.read(); shutil.rmtree(sys.argv[1], ignore_errors=True)"


@contextlib.contextmanager
def data_folder(data: Path | None, prefix: str) -> Iterator[tuple[Path, list[int]]]:
    """Yields `data`, or a temporary folder if that is None, and file descriptors to pass to processes that use it.

    A helper process removes the temporary folder once the block has ended and all holders of the descriptors are gone.
    """
    if data is not None:
        yield data, []
        return
    folder = tempfile.mkdtemp(prefix=prefix)
    command = [sys.executable, "-I", "-S", "-c", _REMOVER, folder]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, start_new_session=True) as remover:
        assert remover.stdin is not None
        yield Path(folder), [remover.stdin.fileno()]
