"""The log's directory, watched: which calls of the file system are under way, and whether it is still in its place.

An open file takes writes and fsyncs after it has been deleted, but no restart finds them. So a thread waits here while
the path leads to another directory or log than the one that was opened, and goes on if that one is put back.
"""

from __future__ import annotations

import asyncio
import errno
import os
import threading
from collections.abc import AsyncIterator, Callable, Iterable
from dataclasses import dataclass
from typing import Any, TypeVar

from labrpc.storage.files import Files, OpenFile, RealFiles

__all__ = ["Call", "DiskCalls", "WatchedFiles"]

T = TypeVar("T")

RETRY_SECONDS = 0.2
"""Between two checks for a lost directory."""

_LOG = "log"


@dataclass(eq=False, slots=True)
class Call:
    """Work of one thread on the disk. `is_loss`: the thread waits for a lost file, and `text` describes the loss."""

    text: str
    is_loss: bool = False


class DiskCalls:
    """The calls that have not returned. Any thread may use it; the one that finds a loss calls `on_loss`."""

    def __init__(self, on_loss: Callable[[], object] = lambda: None) -> None:
        self._on_loss = on_loss
        self._calls: dict[Call, None] = {}

    def under_way(self) -> list[Call]:
        """The oldest first."""
        return list(self._calls.copy())

    def run(self, text: str, function: Callable[..., T], *arguments: Any, is_loss: bool = False) -> T:
        """Calls `function`, and lists it as under way until it returns."""
        call = Call(text, is_loss)
        self._calls[call] = None
        try:
            if is_loss:
                self._on_loss()
            return function(*arguments)
        finally:
            del self._calls[call]

    async def reading(self, pieces: Iterable[bytes]) -> AsyncIterator[bytes]:
        """Yields the pieces of a snapshot. A thread reads each, so a hung disk does not stop the event loop."""
        rest = iter(pieces)
        while (
            piece := await asyncio.to_thread(self.run, "reading the snapshot", lambda: next(rest, None))
        ) is not None:
            yield piece


class WatchedFiles:
    """`files`, with each call listed in `calls`. Only a directory of `RealFiles` can be lost."""

    def __init__(self, files: Files, calls: DiskCalls) -> None:
        self._files, self._calls = files, calls
        self._folder, self._log = files.path(""), files.path(_LOG)
        self._has_given_up = threading.Event()
        # What the two paths must lead to. Both are kept open, so no other file gets their inodes.
        self._opened = {self._folder: self._stat(self._folder)} if isinstance(files, RealFiles) else {}

    def wait_for_log(self, size: int) -> None:
        """Returns once the open log is in its place, with `size` bytes or more. Raises: OSError: after `give_up`."""
        self._wait_for(self._log, size)

    def in_folder(self, text: str, function: Callable[..., T], *arguments: Any) -> T:
        """Calls `function`, which uses paths, once the directory is in its place. Raises: OSError."""
        while True:
            self._wait_for(self._folder)
            try:
                return self._calls.run(text, function, *arguments)
            except FileNotFoundError:
                if not self._loss(self._folder):
                    raise

    def give_up(self) -> None:
        """From now on a loss raises OSError, also in the threads that are waiting."""
        self._has_given_up.set()

    def _wait_for(self, path: str, size: int = 0) -> None:
        if loss := self._loss(path, size):
            self._calls.run(loss, self._poll, path, size, is_loss=True)

    def _poll(self, path: str, size: int) -> None:
        while loss := self._loss(path, size):
            if self._has_given_up.wait(RETRY_SECONDS):
                raise OSError(errno.ENOENT, loss)

    def _loss(self, path: str, size: int = 0) -> str:
        """What has happened to the file that was opened at `path`; "" if it is still there."""
        if (opened := self._opened.get(path)) is None:
            return ""
        try:
            found = self._stat(path)
        except FileNotFoundError:
            return f"{path} was deleted or moved"
        except OSError as error:
            return f"{path} cannot be reached ({error.strerror})"
        if (found.st_dev, found.st_ino) != (opened.st_dev, opened.st_ino):
            return f"{path} was replaced"
        return f"{path} was cut short" if found.st_size < size else ""

    def _stat(self, path: str) -> os.stat_result:
        return self._calls.run("a check of the directory", os.stat, path)

    # -------------------------------------------------------------- the methods of `Files`

    def path(self, name: str) -> str:
        return self._files.path(name)

    def lock(self, name: str) -> None:
        self.in_folder("locking the directory", self._files.lock, name)

    def list(self) -> list[str]:
        return self.in_folder("listing the directory", self._files.list)

    def read(self, name: str) -> bytes:
        return self.in_folder(f"reading {name}", self._files.read, name)

    def create(self, name: str) -> OpenFile:
        file = self.in_folder(f"creating {name}", self._files.create, name)
        return _WatchedFile(file, name.removesuffix(".tmp"), self._calls)

    def rename(self, old: str, new: str) -> None:
        if new == _LOG and self._opened:
            self._opened[self._log] = self.in_folder(f"renaming {old}", os.stat, self.path(old))
        self.in_folder(f"renaming {old}", self._files.rename, old, new)

    def unlink(self, name: str) -> None:
        self.in_folder(f"removing {name}", self._files.unlink, name)

    def fsync_directory(self) -> None:
        self._calls.run("an fsync of the directory", self._files.fsync_directory)

    def close(self) -> None:
        self._calls.run("closing the directory", self._files.close)


class _WatchedFile:
    def __init__(self, file: OpenFile, name: str, calls: DiskCalls) -> None:
        self._file, self._name, self._calls = file, name, calls

    def write(self, offset: int, *parts: bytes) -> None:
        self._calls.run(f"a write to {self._name}", self._file.write, offset, *parts)

    def fsync(self) -> None:
        self._calls.run(f"an fsync of {self._name}", self._file.fsync)

    def close(self) -> None:
        self._calls.run(f"closing {self._name}", self._file.close)
