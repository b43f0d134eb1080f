"""Writes the folder of results. Each file is written atomically, and files that we did not write are left alone.

    with ResultsWriter(out) as tree:
        tree.write("class.csv", b"…")

`made.json` lists the written files with their hashes. The next writer uses that list to remove outdated files: those
that it does not write again. It keeps an outdated file that somebody has edited. Before it overwrites an edited file,
it saves a copy in `kept-edits/`.

A writer also appends each new hash to `made.log` at once, so that the list survives if the process is killed.
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import itertools
import json
import os
import stat
from collections.abc import Callable, Collection, Iterable, Iterator
from pathlib import Path
from types import TracebackType
from typing import Self

from labrpc.errors import HarnessError, UsageError
from tester.course.commands import on_os_error
from tester.course.grading.grades_database import FILE as GRADES

MADE = "made.json"
_LOG = "made.log"
_KEPT = "kept-edits"


def is_ours(out: Path) -> bool:
    """Whether results were written into `out` before, even if incompletely."""
    return (out / MADE).exists() or (out / _LOG).exists()


def make_private(out: Path) -> None:
    """Creates the results folder `out`, or closes it to other users. Its owner may later open it to a group.

    Raises:
        UsageError: everybody may enter the folder, and it has other files than results, or cannot be changed.
    """
    with on_os_error(f"--out {out} cannot be written, or cannot be made private"):
        out.mkdir(mode=0o700, parents=True, exist_ok=True)
        mode = stat.S_IMODE(out.stat().st_mode)
        is_empty = not any(out.iterdir())
        # `chmod 775` opens the folder to a group on purpose, whereas 755 is what most new folders get.
        is_shared = not is_empty and (mode & stat.S_IWGRP or not mode & stat.S_IRWXO)
        to_close = mode & (stat.S_IRWXO if is_shared else stat.S_IRWXG | stat.S_IRWXO)
        if not to_close:
            return
        if not is_empty and not (out / GRADES).exists():  # others may need those files, as in /tmp
            raise UsageError(
                f"{out} has other files and is open to all users, who could read the grades; name a new folder with "
                f"--out, or run `chmod go= {out}`"
            )
        out.chmod(mode & ~to_close)


@contextlib.contextmanager
def open_to_its_group(out: Path) -> Iterator[None]:
    """Gives the files that are created in this block the permissions that the folder `out` gives its group."""
    umask = os.umask(0o077)
    os.umask(umask & ~(out.stat().st_mode & stat.S_IRWXG))
    try:
        yield
    finally:
        os.umask(umask)


def is_edited(out: Path, path: str) -> bool:
    """Whether the result file `path` exists and differs from the content that a grading wrote there."""
    return bool(edited(out, [path]))


def edited(out: Path, paths: Iterable[str]) -> list[str]:
    """Returns those of the result files `paths` for which `is_edited` holds."""
    written = _written(out)
    return [path for path in paths if _is_edited(out / path, written.get(path, ()))]


class ResultsWriter:
    """A context manager that writes result files into the folder `out`.

    When the `with` block ends without an exception, it removes the earlier result files that were not written again.

    Args:
        on_kept: is called as `on_kept(file, backup)` for each file that somebody has edited, before it is overwritten.

    Raises:
        UsageError: `out` cannot be written when the block is entered or left.
    """

    def __init__(self, out: Path, on_kept: Callable[[Path, Path], object] = lambda file, copy: None) -> None:
        self._out = out
        self._on_kept = on_kept
        self._before: dict[str, set[str]] = {}
        self._now: dict[str, str] = {}

    def __enter__(self) -> Self:
        try:
            self._out.mkdir(parents=True, exist_ok=True)
            self._before = _written(self._out)
        except OSError as error:
            raise self._refused(error) from error
        return self

    def write(self, path: str, content: bytes) -> None:
        """Writes `content` into the file `path`. The path is relative to the results folder, with / as separator.

        Raises:
            UsageError: the file cannot be written.
            HarnessError: the path leads out of the folder, or this writer has already written it.
        """
        if not _is_inside(path) or path in (MADE, _LOG) or path in self._now:
            raise HarnessError(f"{path!r} is not a valid path for a new result file")
        digest = hashlib.sha256(content).hexdigest()
        self._now[path] = digest
        try:
            if _is_edited(self._out / path, {digest, *self._before.get(path, ())}):
                self._on_kept(self._out / path, keep_copy(self._out / path, self._out / _KEPT / path))
            if digest not in self._before.get(path, ()):
                with (self._out / _LOG).open("a", encoding="utf-8") as log:
                    log.write(json.dumps([path, digest]) + "\n")
            _write(self._out / path, content)
        except OSError as error:
            raise self._refused(error) from error

    def keep_others(self) -> None:
        """Keeps all earlier result files, so that leaving the `with` block does not remove them as outdated."""
        for path in self._before.keys() - self._now.keys():
            digests = sorted(self._before[path])
            self._now[path] = next((sha for sha in digests[1:] if not _is_edited(self._out / path, [sha])), digests[0])

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        if kind is not None:
            return
        try:
            for path in sorted(self._before.keys() - self._now.keys()):
                self._remove(path)
            listed = json.dumps({"version": 1, "files": self._now}, indent=1, sort_keys=True)
            _write(self._out / MADE, f"{listed}\n".encode())
            (self._out / _LOG).unlink(missing_ok=True)
        except OSError as refused:
            raise self._refused(refused) from refused

    def _remove(self, path: str) -> None:
        old = self._out / path
        if not _is_inside(path) or old.is_symlink() or not old.is_file():
            return
        if not old.resolve().is_relative_to(self._out.resolve()):  # a folder on the way is a link to another place
            return
        if _is_edited(old, self._before[path]):
            return
        old.unlink()
        for folder in old.parents:
            if folder == self._out:
                break
            try:
                folder.rmdir()
            except OSError:  # it is not empty
                break

    def _refused(self, error: OSError) -> UsageError:
        return UsageError(f"cannot write results to {self._out}: {error}")


def _written(out: Path) -> dict[str, set[str]]:
    """Maps each result file's path to the hashes that earlier writers recorded for it.

    The hashes come from made.json and made.log. If either file is missing or invalid, it is ignored.
    """
    found: dict[str, set[str]] = {}
    with contextlib.suppress(FileNotFoundError, ValueError, LookupError, TypeError, AttributeError):
        for path, digest in json.loads((out / MADE).read_text(encoding="utf-8"))["files"].items():
            found.setdefault(str(path), set()).add(str(digest))
    with contextlib.suppress(FileNotFoundError):
        for line in (out / _LOG).read_text(encoding="utf-8").splitlines():
            with contextlib.suppress(ValueError, TypeError):  # incomplete, since the process was killed
                path, digest = json.loads(line)
                found.setdefault(str(path), set()).add(str(digest))
    return found


def _is_edited(file: Path, digests: Collection[str]) -> bool:
    return file.is_file() and hashlib.sha256(file.read_bytes()).hexdigest() not in digests


def keep_copy(file: Path, wanted: Path) -> Path:
    """Copies `file` to the path `wanted`. If that path exists, a number is added to the name, as in `class-2.csv`.

    The copy is as private as `file`, because it contains the same grades. Returns its path, or raises `OSError`.
    """
    names = itertools.chain([wanted], (wanted.with_stem(f"{wanted.stem}-{number}") for number in itertools.count(2)))
    copy = next(name for name in names if not name.exists())
    _write(copy, file.read_bytes(), mode=stat.S_IMODE(file.stat().st_mode))
    return copy


def _is_inside(path: str) -> bool:
    return not {"", ".", ".."} & set(path.split("/")) and "\\" not in path and "\0" not in path


def _write(path: Path, content: bytes, mode: int = 0o666) -> None:
    """Replaces `path` atomically. The new file has the permissions `mode`, without those that the umask removes."""
    with contextlib.suppress(OSError):
        if not path.is_symlink() and path.read_bytes() == content:
            return
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".new-{path.name}")  # a fixed name, so that a killed process's leftover is removed
    temporary.unlink(missing_ok=True)
    try:
        with open(temporary, "xb", opener=functools.partial(os.open, mode=mode)) as file:
            file.write(content)
        temporary.replace(path)
    except BaseException:
        temporary.unlink(missing_ok=True)
        raise
