"""Tracks the log's pending file system calls, and detects that the log or its directory was moved or deleted.

An open file accepts writes and fsyncs after it has been deleted, but a restart would not find the data. So a thread
waits here while the directory or the log is missing from its path, or has been replaced. The thread goes on if the
original is put back.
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
"""The interval at which a waiting thread checks whether a lost directory is back."""

_LOG = "log"


@dataclass(eq=False, slots=True)
class Call:
    """A pending file system call, described by `text`.

    If `is_loss` is true, the thread is instead waiting for a moved or deleted file to come back.
    """

    text: str
    is_loss: bool = False


class DiskCalls:
    """Tracks the file system calls under way, from any thread. A thread that finds a file lost calls `on_loss`."""

    def __init__(self, on_loss: Callable[[], object] = lambda: None) -> None:
        self._on_loss = on_loss
        self._calls: dict[Call, None] = {}

    def under_way(self) -> list[Call]:
        """Returns the calls that have not finished, the oldest first."""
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
        """Yields the pieces of a snapshot. They are read on a thread, so a hung disk cannot block the event loop."""
        rest = iter(pieces)
        while (
            piece := await asyncio.to_thread(self.run, "reading the snapshot", lambda: next(rest, None))
        ) is not None:
            yield piece


class WatchedFiles:
    """Wraps `files`, and tracks each call in `calls`. A lost directory is detected only if `files` is a `RealFiles`."""

    def __init__(self, files: Files, calls: DiskCalls) -> None:
        self._files, self._calls = files, calls
        self._folder, self._log = files.path(""), files.path(_LOG)
        self._has_given_up = threading.Event()
        # The stat results of the opened directory and log. Both are kept open, so no other file gets their inodes.
        self._opened = {self._folder: self._stat(self._folder)} if isinstance(files, RealFiles) else {}

    def wait_for_log(self, size: int) -> None:
        """Blocks while the open log file is missing from its path, has been emptied, or is shorter than `size` bytes.

        Raises:
            OSError: the file is lost, and `give_up` has been called.
        """
        self._wait_for(self._log, size)

    def in_folder(self, text: str, function: Callable[..., T], *arguments: Any) -> T:
        """Waits until the directory is at its path, and then calls `function`, which may access files there by name.

        Raises:
            OSError: `function` failed, or the directory is lost and `give_up` has been called.
        """
        while True:
            self._wait_for(self._folder)
            try:
                return self._calls.run(text, function, *arguments)
            except FileNotFoundError:
                if not self._loss(self._folder):
                    raise

    def give_up(self) -> None:
        """Stops waiting for lost files. From now on a loss raises OSError, also in threads that are already waiting."""
        self._has_given_up.set()

    def _wait_for(self, path: str, size: int = 0) -> None:
        if loss := self._loss(path, size):
            self._calls.run(loss, self._poll, path, size, is_loss=True)

    def _poll(self, path: str, size: int) -> None:
        while loss := self._loss(path, size):
            if self._has_given_up.wait(RETRY_SECONDS):
                raise OSError(errno.ENOENT, loss)

    def _loss(self, path: str, size: int = 0) -> str:
        """Describes how the file that was opened at `path` was lost. Returns "" if it is still there."""
        if (opened := self._opened.get(path)) is None:
            return ""
        try:
            found = self._stat(path)
            is_truncated = size > 0 and (found.st_size < size or self._has_lost_its_header(path))
        except FileNotFoundError:
            return f"{path} was deleted or moved"
        except OSError as error:
            return f"{path} cannot be reached ({error.strerror})"
        if (found.st_dev, found.st_ino) != (opened.st_dev, opened.st_ino):
            return f"{path} was replaced"
        return f"{path} was truncated" if is_truncated else ""

    def _has_lost_its_header(self, log: str) -> bool:
        """A write to an emptied log gives the file its old size again, but leaves zeros where the header was."""
        return self._calls.run("a check of the log", _first_byte, log) == b"\0"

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


def _first_byte(path: str) -> bytes:
    with open(path, "rb", buffering=0) as file:
        return file.read(1)


class _WatchedFile:
    def __init__(self, file: OpenFile, name: str, calls: DiskCalls) -> None:
        self._file, self._name, self._calls = file, name, calls

    def write(self, offset: int, *parts: bytes) -> None:
        self._calls.run(f"a write to {self._name}", self._file.write, offset, *parts)

    def fsync(self) -> None:
        self._calls.run(f"an fsync of {self._name}", self._file.fsync)

    def close(self) -> None:
        self._calls.run(f"closing {self._name}", self._file.close)
