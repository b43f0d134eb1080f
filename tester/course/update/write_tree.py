"""Writes a whole students' tree into a folder."""

from __future__ import annotations

import shutil
from collections.abc import Collection, Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

from labrpc.errors import UsageError
from tester.course.update.apply import remove

__all__ = ["write_tree"]


def write_tree(tree: Mapping[str, bytes], out: Path, earlier: Collection[str] = ()) -> None:
    """Writes `tree` into `out`. `earlier` lists the files of a previous version, which are removed.

    All files go to a temporary folder first, so a full disk does not damage the earlier files.

    Raises:
        UsageError: `out` cannot be written.
    """
    try:
        _write(tree, out, earlier)
    except OSError as error:
        raise UsageError(f"{out} cannot be written: {error}") from None


def _write(tree: Mapping[str, bytes], out: Path, earlier: Collection[str]) -> None:
    near = out if out.is_dir() else out.parent  # on the same disk, and where one may write
    near.mkdir(parents=True, exist_ok=True)
    with TemporaryDirectory(dir=near, prefix=f".{out.name}-") as made:
        for file, content in tree.items():
            path = Path(made) / file
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
        for file in earlier:
            remove(out, file)
        for file in tree:
            (out / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.move(Path(made) / file, out / file)
