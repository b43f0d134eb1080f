"""The system calls on a host's open files. `labrpc.storage.file_system.folder` adds the calls that take paths."""

from __future__ import annotations

import errno
import operator
import weakref
from collections.abc import Iterable
from typing import Any, Protocol

from labrpc.errors import UsageError
from labrpc.storage.file_system.constants import O_APPEND, O_DSYNC, O_RDONLY, O_WRONLY
from labrpc.storage.file_system.descriptors import POLLOUT, Description, Descriptors, failure, fileno, natural
from labrpc.storage.file_system.installed import Installed
from labrpc.storage.file_system.tree import Inode, Tree
from labrpc.wire.frames import DiskChange, Effect

MOST_FILES = 509

_LOCK_POLL_S = 0.001


class FileHost(Protocol):
    """The interface that the file system needs from its host."""

    ended: bool
    has_mappings: bool
    loader: Any

    def emit(self, effect: Effect) -> None: ...

    def instant(self) -> int: ...

    def output(self, text: str) -> None: ...

    def has_source_in(self, directory: str) -> bool: ...

    def is_in_project(self, path: str) -> bool: ...

    def may_read(self, name: str) -> bool: ...

    def copy_change(self, path: str, offset: int, data: bytes) -> None: ...

    def synchronize(self, channel: object) -> None:
        """See `HostBase.synchronize`."""

    def charge_for_file(self, size: int) -> None: ...

    def wait_for_sync(self) -> None: ...


class MemoryMap(Protocol):
    """A memory-mapped part of a file; see `labrpc.machine.stdlib.mmap`."""

    def _store(self) -> None:
        """Writes the changes made in memory back to the file."""

    def _load(self, inode: Inode, offset: int, size: int) -> None:
        """Reloads `size` bytes at `offset` of `inode` into memory, if this mapping covers them."""


class FileDescription(Description):
    """An open file or directory."""

    def __init__(self, files: OpenFiles, inode: Inode, flags: int) -> None:
        self._files, self.inode, self.flags = files, inode, flags
        self.place = 0
        self.lock = ""
        """The `flock` held through this open file: "shared", "exclusive", or "" for none."""

    def release(self) -> None:
        if self.lock:
            self._files.host.synchronize(self.inode)
        self._files._release(self.inode)


class _Input(Description):
    """The standard input. It is never ready, and reading it is a usage error."""

    flags = O_RDONLY

    def read(self, size: int) -> bytes:
        raise UsageError("server code has no input: what it works on comes in calls")

    def events(self) -> int:
        return 0


class _Output(Description):
    """The standard output or the standard error. Its lines go to the journal."""

    flags = O_WRONLY

    def __init__(self, host: FileHost) -> None:
        self._host = host

    def write(self, data: bytes) -> int:
        for line in data.decode("utf-8", "replace").splitlines():
            self._host.output(line)
        return len(data)

    def events(self) -> int:
        return POLLOUT


class OpenFiles(Descriptors):
    """The descriptor table of one incarnation, extended by the system calls that work only on files.

    Args:
        stored: the encoded tree that the host starts with. If it is b"", files do not survive a crash. System calls
            then take no time and do not count as effects. The coordinator still gets a copy of each file, as output.
    """

    def __init__(self, host: FileHost, stored: bytes) -> None:
        super().__init__()
        for stream in (_Input(), _Output(host), _Output(host)):
            self.add(stream)
        self.host = host
        self.survives = bool(stored)
        self.tree = Tree.decode(stored) if stored else Tree(1 << 62)
        self.mappings: dict[int, weakref.ref[MemoryMap]] = {}
        self._null = Inode(0, 0o020666)
        """/dev/null."""
        self._used = sum(len(inode.data) for inode in self.tree.inodes.values())
        """The total size in bytes of all files that have a name or are open."""
        self._syncs = 0

    def file(self, fd: Any, otherwise: int = errno.EINVAL) -> FileDescription:
        """Returns the open file `fd`. Raises an `OSError` with errno `otherwise` if `fd` is open but is not a file."""
        found = self.description(fd)
        if not isinstance(found, FileDescription):
            raise failure(otherwise)
        return found

    def is_redirected(self, fd: int) -> bool:
        """Whether `fd` no longer refers to the original stdout or stderr, whose lines go to the journal."""
        return not isinstance(self.descriptions.get(fd), _Output)

    def lseek(self, fd: int, position: int, whence: int, /) -> int:
        file = self.file(fd, errno.ESPIPE)
        if whence not in (0, 1, 2):
            raise failure(errno.EINVAL)
        if file.inode is not self._null:
            file.place = natural(operator.index(position) + (0, file.place, len(file.inode.data))[whence])
        return file.place

    def pread(self, fd: int, length: int, offset: int, /) -> bytes:
        length, offset, file = natural(length), natural(offset), self.file(fd, errno.ESPIPE)
        if file.inode.is_directory or not file.is_readable:
            raise failure(errno.EISDIR if file.inode.is_directory else errno.EBADF)
        return bytes(file.inode.data[offset : offset + length])

    def read(self, fd: int, length: int, /) -> bytes:
        file = self.descriptions.get(fd)
        if not isinstance(file, FileDescription):
            return super().read(fd, length)
        data = self.pread(fd, length, file.place)
        file.place += len(data)
        return data

    def pwrite(self, fd: int, data: Any, offset: int, /) -> int:
        offset = natural(offset)
        return self._write(self.file(fd, errno.ESPIPE), data, offset)

    def write(self, fd: int, data: Any, /) -> int:
        file = self.descriptions.get(fd)
        return self._write(file, data) if isinstance(file, FileDescription) else super().write(fd, data)

    def pwritev(self, fd: int, buffers: Iterable[Any], offset: int, /) -> int:
        return self.pwrite(fd, b"".join(buffers), offset)

    def ftruncate(self, fd: int, length: int, /) -> None:
        length, file = natural(length), self.file(fd)
        if not file.is_writable:
            raise failure(errno.EINVAL)
        self.resize(file.inode, length)

    def posix_fallocate(self, fd: int, offset: int, length: int, /) -> None:
        is_writable, end = self.description(fd).is_writable, natural(offset) + natural(length - 1) + 1
        if not is_writable:
            raise failure(errno.EBADF)
        self.ftruncate(fd, max(len(self.file(fd, errno.ESPIPE).inode.data), end))

    def fsync(self, fd: Any) -> None:
        self.sync_inode(self.file(fileno(fd)).inode)

    fdatasync = fsync

    def sync(self) -> None:
        self.sync_inode(*self.tree.inodes.values())

    def flock(self, fd: Any, kind: str, *, waits: bool) -> None:
        """Takes a "shared" or "exclusive" lock on the file, or releases the lock if `kind` is ""."""
        file = self.file(fd)
        file.lock = ""
        while kind and any(
            other.inode is file.inode and other.lock and "exclusive" in (kind, other.lock)
            for other in self._open_files()
        ):
            if not waits:
                raise failure(errno.EWOULDBLOCK)
            self._unlocked(lambda: self.host.loader.import_module("time").sleep(_LOCK_POLL_S))
        file.lock = kind
        self.host.synchronize(file.inode)

    # -------------------------------------------------------------- for memory maps and for the calls that take paths

    def store(self, inode: Inode, offset: int, data: bytes) -> None:
        """Writes `data` without letting time pass. The caller must have checked that the disk has room for it."""
        size = len(inode.data)
        self._used += max(0, offset + len(data) - size)
        if self.survives:
            self._change("write", inode, number=offset, data=data)
        else:  # the same, but quicker: a solution may log every step
            inode.write(offset, data)
        self._propagate(inode, min(offset, size), offset + len(data))

    def resize(self, inode: Inode, size: int) -> None:
        old = len(inode.data)
        if size == old or inode is self._null:
            return
        if self._used + size - old > self.tree.capacity:
            raise self._full()
        self._used += size - old
        self._change("resize", inode, number=size)
        self._propagate(inode, min(old, size), max(old, size))

    def sync_inode(self, *inodes: Inode) -> None:
        """Blocks until all changes made to `inodes` so far are durable."""
        if not self.survives:
            return
        numbered = list(enumerate((inode for inode in inodes if inode.number in self.tree.inodes), self._syncs))
        self._syncs += len(numbered)
        for number, inode in numbered:
            self._emit(DiskChange(0, "sync", inode.number, inode.path, number))
        self._unlocked(self.host.wait_for_sync)
        for number, inode in numbered:
            self._emit(DiskChange(0, "synced", inode.number, inode.path, number))

    def store_mappings(self) -> None:
        with self.mu:
            for mapping in self._mapped():
                mapping._store()

    def _mapped(self) -> list[MemoryMap]:
        return [mapping for ref in list(self.mappings.values()) if (mapping := ref()) is not None]

    def _write(self, file: FileDescription, buffer: Any, offset: int | None = None) -> int:
        """Writes as much of `buffer` as fits on the disk, at `offset` or else at the file's current position."""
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
        self._check_own(inode)
        fields.setdefault("time_ns", self._now())
        change = DiskChange(0, action, inode.number, path or inode.path, **fields)
        has_name = inode.links
        self.tree.apply(change, inode)
        if has_name and self.survives:
            self._emit(change)

    def _check_own(self, inode: Inode) -> None:
        if isinstance(inode, Installed):
            raise failure(errno.EROFS, inode.path, "it is a real file of a package")

    def _propagate(self, inode: Inode, begin: int, end: int) -> None:
        """Updates the memory maps after the bytes from `begin` to `end` have changed.

        If files do not survive crashes, also sends these bytes to the coordinator, which keeps a copy of the file.
        """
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

    def _open_files(self) -> list[FileDescription]:
        return [file for file in self.descriptions.values() if isinstance(file, FileDescription)]

    def _release(self, inode: Inode) -> None:
        if not inode.links and not any(file.inode is inode for file in self._open_files()):
            self._used -= len(inode.data)

    def _full(self) -> OSError:
        return failure(errno.ENOSPC, hint=f"a server's files may have {self.tree.capacity} bytes; see disk_size")
