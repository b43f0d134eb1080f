"""The system calls on a host's open files. `labrpc.storage.file_system.folder` adds those on names."""

from __future__ import annotations

import errno
import operator
import os
import threading
import weakref
from collections.abc import Callable, Iterable
from typing import Any, Protocol

from labrpc.storage.file_system.constants import O_ACCMODE, O_APPEND, O_DSYNC, O_NONBLOCK, O_RDONLY, O_WRONLY
from labrpc.storage.file_system.tree import Inode, Tree
from labrpc.wire.frames import DiskChange, Effect

__all__ = ["DESCRIPTORS", "FileDescription", "FileHost", "MemoryMap", "OpenFiles", "failure"]

DESCRIPTORS = range(3, 512)
"""The descriptors that files may have."""

_LOCK_POLL_S = 0.001


class FileHost(Protocol):
    """A host as its files see it."""

    ended: bool
    has_mappings: bool
    loader: Any

    def emit(self, effect: Effect) -> None: ...

    def instant(self) -> int: ...

    def output(self, text: str) -> None: ...

    def has_source_in(self, directory: str) -> bool: ...

    def copy_change(self, path: str, offset: int, data: bytes) -> None: ...

    def synchronize(self, channel: object) -> None:
        """See `HostBase.synchronize`."""

    def charge_for_file(self, size: int) -> None: ...

    def wait_for_sync(self) -> None: ...


class MemoryMap(Protocol):
    """A part of a file in memory; see `labrpc.hosts.code.stdlib.mmap`."""

    def _store(self) -> None:
        """Writes to the file what has changed in memory."""

    def _load(self, inode: Inode, offset: int, size: int) -> None:
        """Reads these bytes anew, if it maps them."""


class FileDescription:
    """What `os.open` makes, and `os.dup` shares."""

    __slots__ = ("flags", "inode", "is_readable", "is_writable", "lock", "place")

    def __init__(self, inode: Inode, flags: int) -> None:
        self.inode, self.flags = inode, flags
        self.is_readable, self.is_writable = flags & O_ACCMODE != O_WRONLY, flags & O_ACCMODE != O_RDONLY
        self.place = 0
        self.lock = ""
        """The `flock` that it holds: "shared", "exclusive" or none."""


def failure(number: int, path: Any = None, hint: str = "") -> OSError:
    """The error of a system call. It is of the subclass that `number` stands for."""
    text = os.strerror(number) + (hint and f" ({hint})")
    return OSError(number, text) if path is None else OSError(number, text, os.fspath(path))


class OpenFiles:
    """The descriptors of one incarnation. Methods are named as in `os`, and must be called with `mu` held once.

    Args:
        stored: the encoded tree that the host starts with. Without one the files are for this incarnation only: calls
            then take no time and are no effects, and the coordinator gets a copy that counts as output.
    """

    def __init__(self, host: FileHost, stored: bytes) -> None:
        self.host = host
        self.survives = bool(stored)
        self.tree = Tree.decode(stored) if stored else Tree(1 << 62)
        self.mu = threading.RLock()
        """For real hosts. A virtual host is never preempted in a system call."""
        self.mappings: dict[int, weakref.ref[MemoryMap]] = {}
        self._open: dict[int, FileDescription] = {}
        self._null = Inode(0, 0o020666)
        """/dev/null."""
        self._used = sum(len(inode.data) for inode in self.tree.inodes.values())
        """Bytes of all files that have a name or are open."""
        self._syncs = 0

    def file(self, fd: Any) -> FileDescription:
        """The open file behind a descriptor, or behind an object with `fileno`."""
        found = self._open.get(
            fd if isinstance(fd, int) else fd.fileno() if hasattr(fd, "fileno") else operator.index(fd)
        )
        if found is None:
            raise failure(errno.EBADF)
        return found

    def close(self, fd: int) -> None:
        inode = self.file(fd).inode
        if self._open.pop(fd).lock:
            self.host.synchronize(inode)
        self._release(inode)

    def dup(self, fd: int, /) -> int:
        self._open[new := self._free_descriptor()] = self.file(fd)
        return new

    def isatty(self, fd: int, /) -> bool:
        return False

    def get_inheritable(self, fd: int, /) -> bool:
        return False

    def set_inheritable(self, fd: int, inheritable: bool, /) -> None:
        """No-op: a host starts no process."""

    def get_blocking(self, fd: int, /) -> bool:
        return not self.file(fd).flags & O_NONBLOCK

    def set_blocking(self, fd: int, blocking: bool, /) -> None:
        file = self.file(fd)
        file.flags = file.flags & ~O_NONBLOCK | (0 if blocking else O_NONBLOCK)

    def lseek(self, fd: int, position: int, whence: int, /) -> int:
        file = self.file(fd)
        if whence not in (0, 1, 2):
            raise failure(errno.EINVAL)
        file.place = _natural(operator.index(position) + (0, file.place, len(file.inode.data))[whence])
        return file.place

    def pread(self, fd: int, length: int, offset: int, /) -> bytes:
        file = self.file(fd)
        if file.inode.is_directory or not file.is_readable:
            raise failure(errno.EISDIR if file.inode.is_directory else errno.EBADF)
        return bytes(file.inode.data[_natural(offset) : offset + _natural(length)])

    def read(self, fd: int, length: int, /) -> bytes:
        file = self.file(fd)
        data = self.pread(fd, length, file.place)
        file.place += len(data)
        return data

    def pwrite(self, fd: int, data: Any, offset: int, /) -> int:
        return self._write(self.file(fd), data, _natural(offset))

    def write(self, fd: int, data: Any, /) -> int:
        if fd in (1, 2):
            for line in bytes(data).decode("utf-8", "replace").splitlines():
                self.host.output(line)
            return len(data)
        return self._write(self.file(fd), data)

    def writev(self, fd: int, buffers: Iterable[Any], /) -> int:
        return self.write(fd, b"".join(buffers))

    def pwritev(self, fd: int, buffers: Iterable[Any], offset: int, /) -> int:
        return self.pwrite(fd, b"".join(buffers), offset)

    def ftruncate(self, fd: int, length: int, /) -> None:
        file = self.file(fd)
        if not file.is_writable:
            raise failure(errno.EINVAL)
        self.resize(file.inode, _natural(length))

    def posix_fallocate(self, fd: int, offset: int, length: int, /) -> None:
        self.ftruncate(fd, max(len(self.file(fd).inode.data), _natural(offset) + _natural(length)))

    def fsync(self, fd: Any) -> None:
        self.sync_inode(self.file(fd).inode)

    fdatasync = fsync

    def sync(self) -> None:
        self.sync_inode(*self.tree.inodes.values())

    def flock(self, fd: Any, kind: str, *, waits: bool) -> None:
        """Takes a lock of this kind, or releases it; see `FileDescription.lock`."""
        file = self.file(fd)
        file.lock = ""
        while kind and any(
            other.inode is file.inode and other.lock and "exclusive" in (kind, other.lock)
            for other in self._open.values()
        ):
            if not waits:
                raise failure(errno.EWOULDBLOCK)
            self._unlocked(lambda: self.host.loader.import_module("time").sleep(_LOCK_POLL_S))
        file.lock = kind
        self.host.synchronize(file.inode)

    # -------------------------------------------------------------- for mappings and for the calls on names

    def store(self, inode: Inode, offset: int, data: bytes) -> None:
        """Writes `data`, for which there is room, and takes no time."""
        size = len(inode.data)
        self._used += max(0, offset + len(data) - size)
        if self.survives:
            self._change("write", inode, number=offset, data=data)
        else:  # the same, but quicker: a solution may log every step
            inode.write(offset, data)
        self._show(inode, min(offset, size), offset + len(data))

    def resize(self, inode: Inode, size: int) -> None:
        old = len(inode.data)
        if size == old or inode is self._null:
            return
        if self._used + size - old > self.tree.capacity:
            raise self._full()
        self._used += size - old
        self._change("resize", inode, number=size)
        self._show(inode, min(old, size), max(old, size))

    def sync_inode(self, *inodes: Inode) -> None:
        """Returns when the changes that these inodes have now are safe."""
        if not self.survives:
            return
        numbered = list(enumerate((inode for inode in inodes if inode.links), self._syncs))
        self._syncs += len(numbered)
        for number, inode in numbered:
            self._emit(DiskChange(0, "sync", inode.number, inode.path, number))
        self._unlocked(self.host.wait_for_sync)
        for number, inode in numbered:
            self._emit(DiskChange(0, "synced", inode.number, inode.path, number))

    def store_mappings(self) -> None:
        """Writes what code has stored into the buffers of mappings."""
        with self.mu:
            for mapping in self._mapped():
                mapping._store()

    def _mapped(self) -> list[MemoryMap]:
        return [mapping for each in list(self.mappings.values()) if (mapping := each()) is not None]

    def _write(self, file: FileDescription, buffer: Any, offset: int | None = None) -> int:
        """Writes as much as there is room for, at `offset` or else at the file's place."""
        data, inode = memoryview(buffer).tobytes(), file.inode
        if not file.is_writable:
            raise failure(errno.EBADF)
        if not data or inode is self._null:
            return len(data)
        begin = len(inode.data) if file.flags & O_APPEND else file.place if offset is None else offset
        room = len(inode.data) + self.tree.capacity - self._used - begin
        if room <= 0:
            raise self._full()
        data = data[:room]
        if offset is None:
            file.place = begin + len(data)
        if self.survives:
            self.host.charge_for_file(len(data))
        self.store(inode, begin, data)
        if file.flags & O_DSYNC:
            self.sync_inode(inode)
        return len(data)

    def _change(self, action: str, inode: Inode, path: str = "", **fields: Any) -> None:
        """Changes the tree, and notifies the coordinator unless the file has no name."""
        fields.setdefault("time_ns", self._now())
        change = DiskChange(0, action, inode.number, path or inode.path, **fields)
        has_name = inode.links
        self.tree.apply(change, inode)
        if has_name and self.survives:
            self._emit(change)

    def _show(self, inode: Inode, begin: int, end: int) -> None:
        """Passes changed bytes on to memory maps, and to the coordinator's copy if the files are not durable."""
        for mapping in self._mapped() if self.mappings else ():
            mapping._load(inode, begin, end - begin)
        if not self.survives and inode.links:
            path = inode.path
            if end > len(inode.data):
                self.host.copy_change(path, -1, b"")
                begin = 0
            self.host.copy_change(path, begin, bytes(inode.data[begin:end]))

    def _emit(self, change: DiskChange) -> None:
        if not self.host.ended:
            change.at = self.host.instant()
            self.host.emit(change)

    def _now(self) -> int:
        return int(self.host.loader.import_module("time").time_ns()) if self.survives and not self.host.ended else 0

    def _unlocked(self, wait: Callable[[], object]) -> None:
        self.mu.release()
        try:
            wait()
        finally:
            self.mu.acquire()

    def _free_descriptor(self) -> int:
        for fd in DESCRIPTORS:
            if fd not in self._open:
                return fd
        raise failure(errno.EMFILE, hint=f"a server may have {len(DESCRIPTORS)} open files")

    def _release(self, inode: Inode) -> None:
        """Frees the room of a file if it has no name and is not open."""
        if not inode.links and not any(file.inode is inode for file in self._open.values()):
            self._used -= len(inode.data)

    def _full(self) -> OSError:
        return failure(errno.ENOSPC, hint=f"a server's files may have {self.tree.capacity} bytes; see disk_size")


def _natural(number: int) -> int:
    if operator.index(number) < 0:
        raise failure(errno.EINVAL)
    return operator.index(number)
