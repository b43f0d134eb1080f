"""The operations that a durable log needs on one directory, so that a test can replace the file system.

`RealFiles` is the real directory, on POSIX: a file's contents are durable after its `fsync`, its name is durable after
`fsync_directory`, and `rename` replaces a file in one step.
"""

from __future__ import annotations

import contextlib
import errno
import os
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Protocol

from labrpc.errors import UsageError

__all__ = ["LOST_AND_FOUND", "Files", "OpenFile", "RealFiles", "fsync", "replace_durably", "replacing"]

LOST_AND_FOUND = "lost+found"
"""The folder that a new file system, such as ext4, already has. A directory that has nothing else counts as empty."""


class OpenFile(Protocol):
    """A file that is open for writing. It stays usable after it is renamed."""

    def write(self, offset: int, *parts: bytes) -> None:
        """Writes all of `parts`, one after the other, from `offset` on.

        Raises:
            OSError: it failed; some of the bytes may be written.
        """

    def fsync(self) -> None:
        """Makes the contents durable.

        Raises:
            OSError: the sync failed. There is then no way to know which writes are durable.
        """

    def close(self) -> None:
        """Closes the file without syncing it."""


class Files(Protocol):
    """The file operations on one directory. All methods except `lock` raise OSError only."""

    def path(self, name: str) -> str:
        """Returns the file's path, for error messages."""

    def lock(self, name: str) -> None:
        """Locks the directory by locking the file `name`. The lock is held until `close` or the end of the process.

        Raises:
            UsageError: another object has locked it.
        """

    def list(self) -> list[str]:
        """Returns the names of all files."""

    def read(self, name: str) -> bytes:
        """Reads a whole file."""

    def create(self, name: str) -> OpenFile:
        """Creates an empty file, or truncates the existing one."""

    def rename(self, old: str, new: str) -> None:
        """Atomically renames `old` to `new`, replacing any file named `new`."""

    def unlink(self, name: str) -> None:
        """Removes a file. Does nothing if the file is missing."""

    def fsync_directory(self) -> None:
        """Makes all creations, renames and removals so far durable."""

    def close(self) -> None:
        """Releases the lock."""


class RealFiles:
    """`Files` on the real file system. The directory is created if it is missing.

    Raises:
        OSError: the directory cannot be created or opened.
    """

    def __init__(self, directory: str | os.PathLike[str]) -> None:
        self._directory = Path(directory).absolute()
        _make_directory(self._directory)
        self._handle = os.open(self._directory, os.O_RDONLY)
        self._lock: int | None = None

    def path(self, name: str) -> str:
        return str(self._directory / name)

    def lock(self, name: str) -> None:
        import fcntl  # here, so that the rest of the package can be imported on systems without it

        handle = os.open(self.path(name), os.O_RDWR | os.O_CREAT, 0o600)
        try:
            fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            holder = os.read(handle, 20).decode("ascii", "replace").strip() or "unknown"
            os.close(handle)
            raise UsageError(
                f"{self._directory} is in use by process {holder}: "
                f"a directory has one DiskPersister at a time; close that one first"
            ) from None
        except BaseException:
            os.close(handle)
            raise
        self._lock = handle
        os.ftruncate(handle, 0)
        os.write(handle, f"{os.getpid()}\n".encode())

    def list(self) -> list[str]:
        return os.listdir(self._directory)

    def read(self, name: str) -> bytes:
        return (self._directory / name).read_bytes()

    def create(self, name: str) -> RealFile:
        return RealFile(os.open(self.path(name), os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600))

    def rename(self, old: str, new: str) -> None:
        os.rename(self.path(old), self.path(new))

    def unlink(self, name: str) -> None:
        (self._directory / name).unlink(missing_ok=True)

    def fsync_directory(self) -> None:
        fsync(self._handle)

    def close(self) -> None:
        if self._lock is not None:  # the file stays, else two processes could lock two files with the same name
            os.close(self._lock)
            self._lock = None
        if self._handle >= 0:
            os.close(self._handle)
            self._handle = -1


class RealFile:
    def __init__(self, handle: int) -> None:
        self._handle = handle

    def write(self, offset: int, *parts: bytes) -> None:
        os.lseek(self._handle, offset, os.SEEK_SET)
        left = [memoryview(part) for part in parts if part]
        while left:  # writev may write only part of the data
            written = os.writev(self._handle, left)
            while left and written >= len(left[0]):
                written -= len(left.pop(0))
            if left:
                left[0] = left[0][written:]

    def fsync(self) -> None:
        fsync(self._handle)

    def close(self) -> None:
        os.close(self._handle)


def fsync(handle: int) -> None:
    """Makes a file or a directory durable, as far as its file system can. Raises: OSError."""
    if sys.platform == "darwin":  # there, fsync leaves the data in the drive's cache
        import fcntl

        try:
            fcntl.fcntl(handle, fcntl.F_FULLFSYNC)
            return
        except OSError as error:
            # Some file systems lack it, such as SMB. After any other error a second attempt could hide a lost write.
            if error.errno not in (errno.ENOTSUP, errno.EOPNOTSUPP, errno.EINVAL, errno.ENOTTY):
                raise
    os.fsync(handle)


@contextlib.contextmanager
def replacing(path: Path) -> Iterator[Path]:
    """Yields a temporary path to write to, which atomically replaces `path` when the block ends. Raises: OSError.

    A reader never sees a partial file. If the block raises, `path` is unchanged. Nothing is synced to disk.
    """
    temporary = path.with_name(f".{path.name}.{os.getpid()}-{threading.get_native_id()}.tmp")
    try:
        yield temporary
        os.replace(temporary, path)
    except BaseException:
        with contextlib.suppress(OSError):
            temporary.unlink()
        raise


def replace_durably(path: Path, contents: bytes) -> None:
    """Atomically and durably replaces the contents of the file at `path`. Raises: OSError."""
    temporary = path.with_suffix(".tmp")
    try:
        with open(temporary, "wb") as file:
            file.write(contents)
            file.flush()
            fsync(file.fileno())
        os.rename(temporary, path)
    except OSError:
        with contextlib.suppress(OSError):
            temporary.unlink()
        raise
    handle = os.open(path.parent, os.O_RDONLY)
    try:
        fsync(handle)
    finally:
        os.close(handle)


def _make_directory(directory: Path) -> None:
    """Creates `directory` and its missing parents. Their names are durable when it returns."""
    if not directory.parent.is_dir():
        _make_directory(directory.parent)
    is_new = not directory.is_dir()
    if is_new:
        directory.mkdir(mode=0o700, exist_ok=True)
    try:  # sync the parent even if the directory existed: its creator may have crashed before syncing
        parent = os.open(directory.parent, os.O_RDONLY)
    except PermissionError:
        if is_new:
            raise
        return
    try:
        fsync(parent)
    finally:
        os.close(parent)
