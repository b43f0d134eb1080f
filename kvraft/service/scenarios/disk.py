"""A directory on a disk that can be made slow or full."""

from __future__ import annotations

import errno
import os
import time
from pathlib import Path

from labrpc.storage.files import OpenFile, RealFiles


class BadDisk:
    """The current faults of a disk. One thread may change them, and any thread may read them.

    Attributes:
        delay: the extra seconds that each fsync takes.
        is_full: whether writes fail because the disk is full.
    """

    def __init__(self) -> None:
        self.delay = 0.0
        self.is_full = False


class FaultyFiles(RealFiles):
    """A real directory whose writes and fsyncs suffer the faults of `disk`."""

    def __init__(self, directory: str | os.PathLike[str], disk: BadDisk) -> None:
        super().__init__(directory)
        self._disk = disk

    def create(self, name: str) -> FaultyFile:  # type: ignore[override]
        _check(self._disk, name)
        return FaultyFile(super().create(name), name, self._disk)

    def fsync_directory(self) -> None:
        time.sleep(self._disk.delay)
        super().fsync_directory()


class FaultyFile:
    def __init__(self, file: OpenFile, name: str, disk: BadDisk) -> None:
        self._file, self._name, self._disk = file, name, disk

    def write(self, offset: int, *parts: bytes) -> None:
        _check(self._disk, self._name)
        self._file.write(offset, *parts)

    def fsync(self) -> None:
        time.sleep(self._disk.delay)
        self._file.fsync()

    def close(self) -> None:
        self._file.close()


def _check(disk: BadDisk, name: str) -> None:
    if disk.is_full:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), str(Path(name)))
