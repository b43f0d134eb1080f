"""`open` for hosts. It also routes every system call on files to the running host's folder.

    open("log", "a") --> TextIOWrapper --> BufferedWriter --> FileIO --system calls--> Folder

The buffers are Python's own, so a crash loses what is in them. In the graded parts, a host's folder does not survive
crashes, and the tester keeps copies of its files after a failure. Such a folder has no buffers, so that the copies are
complete.
"""

from __future__ import annotations

import errno
import functools
import gc
import io
import operator
import os
import threading
from collections.abc import Callable
from typing import Any

from labrpc.base import context
from labrpc.machine.stdlib.buffers import BUFFERS, refuse_pickling
from labrpc.storage.file_system.constants import (
    O_APPEND,
    O_CLOEXEC,
    O_CREAT,
    O_EXCL,
    O_RDONLY,
    O_RDWR,
    O_TRUNC,
    O_WRONLY,
)
from labrpc.storage.file_system.descriptors import failure
from labrpc.storage.file_system.folder import Folder
from labrpc.storage.file_system.open_files import FileDescription

_BUFFER_SIZE = 8192
"""A fixed size, so that a stored run replays even though Python's default differs between versions."""
_FLAGS = {"r": 0, "w": O_CREAT | O_TRUNC, "a": O_CREAT | O_APPEND, "x": O_CREAT | O_EXCL}


class _Collector(threading.local):
    """Tracks whether this thread is collecting garbage.

    During a collection, a finalizer may run outside any host, or on a host that does not own its object.
    """

    is_active = False
    nowhere: Folder | None = None

    def on_phase(self, phase: str, info: object) -> None:
        self.is_active, self.nowhere = phase == "start", None


_collector = _Collector()


@functools.cache
def _watch_collector() -> None:
    gc.callbacks.append(_collector.on_phase)


class _Nowhere(Folder):
    """The folder that finalizers see during garbage collection. It is a throwaway, so that they cannot affect a run."""

    def __init__(self) -> None:
        super().__init__(self, b"")  # type: ignore[arg-type]

    def unlink(self, *args: Any, **options: Any) -> None:
        pass

    remove = copy_change = output = unlink


def current_folder(what: str) -> Folder:
    """Returns the running host's folder. If no host is running, raises an error that names the function `what`."""
    if _collector.is_active:
        _collector.nowhere = _collector.nowhere or _Nowhere()
        return _collector.nowhere
    _watch_collector()
    host: Any = context.require(what)
    folder: Folder = host.folder
    if folder.mappings:
        folder.store_mappings()
    return folder


def is_collecting() -> bool:
    """Whether this thread is collecting garbage. Collections are tracked only from the first call on."""
    _watch_collector()
    return _collector.is_active


def is_running(folder: Folder) -> bool:
    """Whether the calling code runs on the incarnation that owns `folder`."""
    return folder is (_collector.nowhere if _collector.is_active else getattr(context.here(), "used_folder", None))


def on_host(name: str) -> Callable[..., Any]:
    """Returns a function that makes system call `name` on the running host.

    Like a builtin, the function does not become a bound method when it is stored in a class.
    """

    def call(*args: Any, **options: Any) -> Any:
        folder = current_folder(name)
        with folder.mu:
            return getattr(folder, name)(*args, **options)

    call.__name__ = call.__qualname__ = name
    return staticmethod(call)


_close, _ftruncate, _read = map(on_host, ("close", "ftruncate", "read"))


class FileIO(io.RawIOBase):
    __module__ = "_io"
    _closefd, _fd = False, -1
    _blksize = 4096

    def __init__(self, file: Any, mode: str = "r", closefd: bool = True, opener: Any = None) -> None:
        access = str.replace(mode, "b", "", 1).replace("+", "", 1)
        if access not in _FLAGS:
            advice = "Must have exactly one of create/read/write/append mode and at most one plus"
            raise ValueError(f"invalid mode: {mode}" if mode.strip("rwaxb+") else advice)
        self._reads, self._writes = access == "r" or "+" in mode, access != "r" or "+" in mode
        self._folder = folder = current_folder("open")
        if is_given := hasattr(file, "__index__"):
            fd = operator.index(file)
        elif not closefd:
            raise ValueError("Cannot use closefd=False with file name")
        else:
            flags = _FLAGS[access] | O_CLOEXEC | (O_RDWR if "+" in mode else O_WRONLY if self._writes else O_RDONLY)
            file = os.fspath(file)
            if opener is not None:
                fd = opener(file, flags)
            else:
                with folder.mu:
                    fd = folder.open(file, flags, 0o666)
        if fd < 0:
            raise ValueError("negative file descriptor" if is_given else f"opener returned {fd}")
        opened = folder.description(fd)
        self._is_seekable = isinstance(opened, FileDescription)
        if isinstance(opened, FileDescription):
            if opened.inode.is_directory:
                if not is_given:
                    _close(fd)
                raise failure(errno.EISDIR, None if is_given else file)
            if access == "a":
                opened.place = len(opened.inode.data)
        self.name = file
        self._fd, self._closefd = fd, closefd
        self._mode = f"{access}b+" if "+" in mode else f"{access}b"

    closefd = property(lambda self: self._closefd)
    mode = property(lambda self: self._mode)

    def __repr__(self) -> str:
        name = f"name={self.name!r}" if hasattr(self, "name") else f"fd={self._fd}"
        return (
            "<_io.FileIO [closed]>" if self.closed else f"<_io.FileIO {name} mode={self.mode!r} closefd={self.closefd}>"
        )

    __getstate__ = refuse_pickling

    def fileno(self) -> int:
        if self._fd < 0:
            raise ValueError("I/O operation on closed file")
        return self._fd

    def readable(self) -> bool:
        return self.fileno() >= 0 and self._reads

    def writable(self) -> bool:
        return self.fileno() >= 0 and self._writes

    def seekable(self) -> bool:
        return self.fileno() >= 0 and self._is_seekable

    def seek(self, offset: int, whence: int = os.SEEK_SET, /) -> int:
        fd = self.fileno()
        return self._folder.lseek(fd, offset, whence) if is_running(self._folder) else 0

    def tell(self) -> int:
        return FileIO.seek(self, 0, os.SEEK_CUR)

    def readall(self) -> Any:
        parts = []
        while part := FileIO.read(self, 1 << 30):
            parts.append(part)
        return b"".join(parts) if parts else part

    def read(self, size: int | None = -1, /) -> Any:
        if not self.readable():
            raise io.UnsupportedOperation("File not open for reading")
        try:
            return self.readall() if size is None or size < 0 else _read(self._fd, size)
        except BlockingIOError:
            return None

    def readinto(self, buffer: Any, /) -> int | None:
        with memoryview(buffer) as view, view.cast("B") as target:
            if (data := FileIO.read(self, len(target))) is None:
                return None
            target[: len(data)] = data
        return len(data)

    def write(self, data: Any, /) -> int | None:
        if (self._fd < 0 or not self._writes) and not self.writable():
            raise io.UnsupportedOperation("File not open for writing")
        folder = self._folder
        if not is_running(folder):
            return memoryview(data).nbytes
        with folder.mu:
            if folder.mappings:
                folder.store_mappings()
            try:
                return folder.write(self._fd, data)
            except BlockingIOError:
                return None

    def truncate(self, size: int | None = None, /) -> int:
        if not self.writable():
            raise io.UnsupportedOperation("File not open for writing")
        size = self.tell() if size is None else size
        _ftruncate(self._fd, size)
        return size

    def close(self) -> None:
        try:
            super().close()
        finally:
            fd, self._fd = self._fd, -1
            if fd >= 0 and self._closefd and is_running(self._folder):
                with self._folder.mu:
                    self._folder.close(fd)


def open(
    file: Any,
    mode: str = "r",
    buffering: int = -1,
    encoding: str | None = None,
    errors: str | None = None,
    newline: str | None = None,
    closefd: bool = True,
    opener: Any = None,
) -> Any:
    """See the built-in `open`. By default, text is UTF-8 with Linux line endings on every platform."""
    letters = set(mode)
    if len(letters) < len(mode) or not letters.issubset("rwaxbt+") or ("b" in mode and "t" in mode):
        raise ValueError(f"invalid mode: {mode!r}")
    is_wrong = (encoding, errors, newline) != (None, None, None) if "b" in mode else not buffering
    if is_wrong and current_folder("open").survives:
        raise ValueError("binary mode takes no encoding, errors or newline, and text mode must be buffered")
    stream: Any = FileIO(file, mode.replace("t", ""), closefd, opener)
    survives = stream._folder.survives
    if survives and buffering:
        kind = BUFFERS["BufferedRandom" if "+" in mode else "BufferedReader" if "r" in mode else "BufferedWriter"]
        stream = kind(stream, buffering if buffering > 1 else _BUFFER_SIZE)
    if "b" in mode:
        return stream
    encoding = "utf-8" if encoding in (None, "locale") else encoding
    newline = "\n" if newline is None and "r" not in mode else newline  # also on Windows
    text = io.TextIOWrapper(stream, encoding, errors, newline, buffering == 1, write_through=not survives)
    text.mode = mode  # type: ignore[misc]
    return text
