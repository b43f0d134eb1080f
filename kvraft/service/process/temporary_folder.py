"""A folder for a local cluster, which is removed even if the command that made it is killed."""

from __future__ import annotations

import contextlib
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

_REMOVER = "import shutil, sys; sys.stdin.read(); shutil.rmtree(sys.argv[1], ignore_errors=True)"


@contextlib.contextmanager
def data_folder(data: Path | None, prefix: str) -> Iterator[tuple[Path, list[int]]]:
    """Yields (folder, descriptors). The folder is `data`, or a temporary folder if `data` is None.

    Pass the file descriptors on to each process that uses the folder. A helper process removes a temporary folder once
    the block has ended and all of those processes have exited.
    """
    if data is not None:
        yield data, []
        return
    folder = tempfile.mkdtemp(prefix=prefix)
    command = [sys.executable, "-I", "-S", "-c", _REMOVER, folder]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, start_new_session=True) as remover:
        assert remover.stdin is not None
        yield Path(folder), [remover.stdin.fileno()]
