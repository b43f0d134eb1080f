"""Tracks the log's pending file system calls, and detects that the log or its directory is lost.

An open file accepts writes and fsyncs after it has been deleted or overwritten, but a restart would not find the data.
So a thread waits here while the directory or the log is missing from its path, has been replaced, or lacks what was
written to it. The thread goes on if the original is put back.
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import threading
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from labrpc.storage.files import Files, OpenFile, RealFiles

RETRY_SECONDS = 0.2
"""The interval at which a waiting thread checks whether a lost directory is back."""

_LOG = "log"

_TAIL_BYTES = 4096
"""A check of the log reads its last write, and this many bytes before that write."""


def lacks_descriptors(error: BaseException | None) -> bool:
    return isinstance(error, OSError) and error.errno in (errno.EMFILE, errno.ENFILE)


@dataclass(eq=False, slots=True)
class Call:
    """A pending file system call, described by `text`.

    If `is_loss` is true, the thread is instead waiting for a lost file to come back.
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

    def run[T](self, text: str, function: Callable[..., T], *arguments: Any, is_loss: bool = False) -> T:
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


class _Problem(NamedTuple):
    """Why a thread must wait. Unless `is_loss` is true, the check itself has failed, and the file may be intact."""

    text: str
    is_loss: bool = True


class WatchedFiles:
    """Wraps `files`, and tracks each call in `calls`. A lost directory is detected only if `files` is a `RealFiles`."""

    def __init__(self, files: Files, calls: DiskCalls) -> None:
        self._files, self._calls = files, calls
        self._folder, self._log = files.path(""), files.path(_LOG)
        self._has_given_up = threading.Event()
        # The stat results of the opened directory and log. Both are kept open, so no other file gets their inodes.
        self._opened = {self._folder: self._stat(self._folder)} if isinstance(files, RealFiles) else {}
        self._open_log: _WatchedLog | None = None

    def wait_for_log(self, size: int) -> None:
        """Blocks while the open log file is missing from its path, or has lost a part of its first `size` bytes.

        Raises:
            OSError: the file is lost, and `give_up` has been called.
        """
        self._wait_for(self._log, size)

    def in_folder[T](self, text: str, function: Callable[..., T], *arguments: Any) -> T:
        """Waits until the directory is at its path, and then calls `function`, which may access files there by name.

        Raises:
            OSError: `function` failed, or the directory is lost and `give_up` has been called.
        """
        while True:
            self._wait_for(self._folder)
            try:
                return self._calls.run(text, function, *arguments)
            except FileNotFoundError:
                if not self._problem(self._folder):
                    raise

    def give_up(self) -> None:
        """Stops waiting for lost files. From now on a loss raises OSError, also in threads that are already waiting."""
        self._has_given_up.set()

    def _wait_for(self, path: str, size: int = 0) -> None:
        while problem := self._problem(path, size):
            self._calls.run(problem.text, self._poll, problem, path, size, is_loss=problem.is_loss)

    def _poll(self, problem: _Problem, path: str, size: int) -> None:
        while self._problem(path, size) == problem:
            if self._has_given_up.wait(RETRY_SECONDS):
                raise OSError(errno.ENOENT, problem.text)

    def _problem(self, path: str, size: int = 0) -> _Problem | None:
        """Checks the file that was opened at `path`. Returns None if it is still there. `size` is given for the log."""
        if (opened := self._opened.get(path)) is None:
            return None
        try:
            found = self._stat(path)
            if (found.st_dev, found.st_ino) != (opened.st_dev, opened.st_ino):
                return _Problem(f"{path} was replaced")
            if size and self._open_log is not None and not self._open_log.has_its_ends(size):
                return _Problem(f"{path} was truncated or overwritten")
        except FileNotFoundError, NotADirectoryError:
            return _Problem(f"{path} was deleted or moved")
        except OSError as error:
            return _Problem(f"repeating a failed check of {path} ({error.strerror})", is_loss=False)
        return None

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
        final_name, path = name.removesuffix(".tmp"), self.path(name)
        if final_name != _LOG or not self._opened:
            return _WatchedFile(file, self.path(final_name), self._calls)
        try:
            opened = self.in_folder(f"opening {name}", os.stat, path)
            reader = self.in_folder(f"opening {name}", os.open, path, os.O_RDONLY)
        except OSError:
            file.close()
            raise
        self._opened[self._log] = opened
        self._open_log = _WatchedLog(file, self._log, self._calls, reader)
        return self._open_log

    def rename(self, old: str, new: str) -> None:
        self.in_folder(f"renaming {old}", self._files.rename, old, new)

    def unlink(self, name: str) -> None:
        self.in_folder(f"removing {name}", self._files.unlink, name)

    def fsync_directory(self) -> None:
        with _naming(self._folder):
            self._calls.run("an fsync of the directory", self._files.fsync_directory)

    def close(self) -> None:
        self._calls.run("closing the directory", self._files.close)


@contextlib.contextmanager
def _naming(path: str) -> Iterator[None]:
    """Adds `path` to an OSError in the block, because the error of a call on a descriptor names no file."""
    try:
        yield
    except OSError as error:
        error.filename = path
        raise


class _WatchedFile:
    def __init__(self, file: OpenFile, path: str, calls: DiskCalls) -> None:
        self._file, self._path, self._calls = file, path, calls
        self._name = os.path.basename(path)

    def write(self, offset: int, *parts: bytes) -> None:
        with _naming(self._path):
            self._calls.run(f"a write to {self._name}", self._file.write, offset, *parts)

    def fsync(self) -> None:
        with _naming(self._path):
            self._calls.run(f"an fsync of {self._name}", self._file.fsync)

    def close(self) -> None:
        self._calls.run(f"closing {self._name}", self._file.close)


class _WatchedLog(_WatchedFile):
    """The open log, which remembers what it has written to both ends of the file.

    The file's size proves nothing: after `echo > log` or `cp older log`, the next write restores it, and leaves a hole
    before the written bytes. `reader` is a descriptor of the file, which stays open so that a check needs no new one.
    """

    def __init__(self, file: OpenFile, path: str, calls: DiskCalls, reader: int) -> None:
        super().__init__(file, path, calls)
        self._reader = reader
        self._header = self._tail = b""
        self._tail_offset = 0

    def write(self, offset: int, *parts: bytes) -> None:
        super().write(offset, *parts)
        if offset == 0:  # a whole new log, which is too long to keep
            self._header, self._tail = parts[0], parts[-1][-_TAIL_BYTES:]
        else:
            preceding_bytes = self._tail_up_to(offset)[-_TAIL_BYTES:]
            self._tail = b"".join([preceding_bytes, *parts])
        self._tail_offset = offset + sum(map(len, parts)) - len(self._tail)

    def has_its_ends(self, size: int) -> bool:
        """Whether the first `size` bytes of the file begin and end as they were written. Raises: OSError."""
        return self._contains(0, self._header) and self._contains(self._tail_offset, self._tail_up_to(size))

    def _tail_up_to(self, end: int) -> bytes:
        return self._tail[: end - self._tail_offset]

    def _contains(self, offset: int, expected: bytes) -> bool:
        return self._calls.run("a check of the log", os.pread, self._reader, len(expected), offset) == expected

    def close(self) -> None:
        try:
            super().close()
        finally:
            self._calls.run(f"closing {self._name}", os.close, self._reader)
