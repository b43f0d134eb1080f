"""A SQLite VFS (sqlite.org/vfs.html) that uses a host's disk, clock and randomness.

It syncs and locks like SQLite's own VFS for Unix. No exception passes through C: a callback returns an I/O error.
"""

from __future__ import annotations

import _sqlite3
import ctypes
import errno
import itertools
import os
import posixpath
import sqlite3
import sys
import weakref
from collections import defaultdict
from collections.abc import Callable
from ctypes import addressof, c_char_p, c_int, c_int64, c_void_p, memmove
from typing import Any

from labrpc.base import context
from labrpc.machine.stdlib.files import is_running
from labrpc.storage.file_system.constants import O_CREAT, O_RDONLY, O_RDWR

_library = ctypes.CDLL("sqlite3.dll" if sys.platform == "win32" else getattr(_sqlite3, "__file__", None))
_library.sqlite3_vfs_find.restype = c_void_p

_CREATE, _DELETE_ON_CLOSE, _ANY_JOURNAL = 0x4, 0x8, 0x84800
_SHARED, _RESERVED, _PENDING, _EXCLUSIVE = 1, 2, 3, 4
_SHM_UNLOCK, _SHM_EXCLUSIVE = 1, 8
_POWERSAFE_OVERWRITE, _SECTOR, _LONGEST_PATH = 0x1000, 4096, 512
_JULIAN_EPOCH_MS = 210_866_760_000_000

_files: dict[int, _File] = {}
"""The open files, by the address of their `sqlite3_file`.

A `_File` holds no reference to its host, so this dict does not keep connections alive.
"""
_forever: list[object] = [_files]
"""Objects that are never freed, because SQLite may use them to close a connection as late as Python's exit."""
ctypes.pythonapi.Py_IncRef(ctypes.py_object(_forever))


class Vfs:
    """The VFS of one incarnation. If hosts shared a VFS, SQLite would let them share caches."""

    def __init__(self, host: Any) -> None:
        self.host, self.folder, self._time = host, host.folder, host.loader.import_module("time")
        self.random = host.streams.stream("sqlite")
        self.thread = host.loader.import_module("threading").get_ident
        self.errors: dict[int, BaseException] = {}
        """Exceptions from callbacks, by thread. The thread raises its exception when it returns from SQLite."""
        self._inodes: dict[int, _Inode] = {}
        self._temporary = itertools.count()
        _forever.append(struct := _Struct(2, ctypes.sizeof(c_void_p), _LONGEST_PATH, methods=_VFS_METHODS))
        self.address = addressof(struct)
        self.name = f"host{self.address}"
        struct.name = self.name.encode()
        _library.sqlite3_vfs_register(ctypes.byref(struct), 0)
        weakref.finalize(self, _library.sqlite3_vfs_unregister, ctypes.byref(struct))
        host.stdlib["sqlite_vfs"] = self

    def reseed(self) -> None:
        """Resets SQLite's process-wide random generator, so that its next use takes a seed from the running host."""
        _library.sqlite3_randomness(0, None)

    def call(self, name: str, *args: Any) -> Any:
        with self.folder.mu:
            return getattr(self.folder, name)(*args)

    def open(self, name: bytes | None, address: int, flags: int, granted: int) -> int:
        path = name or b"/tmp/etilqs_%d" % next(self._temporary)
        try:
            fd = self.call("open", path, O_RDWR | (O_CREAT if flags & _CREATE else 0), 0o644)
        except OSError:
            return sqlite3.SQLITE_CANTOPEN
        # All connections share one descriptor: programs leave connections to the garbage collector, which seldom runs.
        inode = self._inodes.setdefault(number := self.call("fstat", fd).st_ino, _Inode(number, fd))
        if inode.fd != fd:
            self.call("close", fd)
        if flags & _DELETE_ON_CLOSE:
            self.call("unlink", path)
        _files[address] = _File(self.address, inode, path if flags & _CREATE and flags & _ANY_JOURNAL else b"")
        c_void_p.from_address(address).value = addressof(_FILE_METHODS)
        if granted:
            c_int.from_address(granted).value = flags
        return 0

    def close(self, inode: _Inode) -> None:
        self.call("close", self._inodes.pop(inode.number).fd)

    def delete(self, path: bytes, syncs: int) -> int:
        if not self.call("access", path, 0):
            return sqlite3.SQLITE_IOERR_DELETE_NOENT
        self.call("unlink", path)
        if syncs:
            self.sync_name(path)
        return 0

    def sync(self, fd: int) -> None:
        self.call("fsync", fd)
        self.reseed()

    def sync_name(self, path: bytes) -> None:
        self.sync(fd := self.call("open", posixpath.dirname(path), O_RDONLY))
        self.call("close", fd)

    def access(self, path: bytes, asks_for_rights: int, result: int) -> None:
        exists = self.call("access", path, 0) and bool(asks_for_rights or self.call("stat", path).st_size)
        c_int.from_address(result).value = exists

    def full_path(self, path: bytes, room: int, result: int) -> int:
        full = posixpath.normpath(posixpath.join(self.call("getcwdb"), path.replace(os.sep.encode(), b"/"))) + b"\0"
        if len(full) > room:
            return sqlite3.SQLITE_CANTOPEN
        memmove(result, full, len(full))
        return 0

    def sleep(self, microseconds: int) -> int:
        self._time.sleep(microseconds / 1e6)
        self.reseed()
        return microseconds

    def now(self, result: int) -> None:
        c_int64.from_address(result).value = _JULIAN_EPOCH_MS + self._time.time_ns() // 1_000_000


class _Inode:
    """The state that all connections to one file share."""

    def __init__(self, number: int, fd: int) -> None:
        self.number, self.fd, self.users = number, fd, 0
        self.locks: dict[_File, int] = {}
        self.regions: list[Any] = []
        """The index of the write-ahead log. After a crash SQLite builds it anew, so it needs no file."""
        self.mappers: set[_File] = set()
        self.slots: dict[int, dict[_File, int]] = defaultdict(dict)
        """For each lock of that index, the files that hold it and their lock flags."""


class _File:
    """One connection's handle on a file. For a new journal, `unsynced_name` holds its path until the first sync."""

    def __init__(self, owner: int, inode: _Inode, unsynced_name: bytes) -> None:
        self._owner, self._inode, self._unsynced_name = owner, inode, unsynced_name
        inode.users += 1

    def _call(self, name: str, *args: Any) -> Any:
        return _running(self._owner).call(name, self._inode.fd, *args)

    def _synchronize(self) -> None:
        _running(self._owner).host.synchronize(self._inode)

    def close(self) -> None:
        self._inode.locks.pop(self, None)
        self._inode.users -= 1
        if not self._inode.users:
            _running(self._owner).close(self._inode)

    def read(self, buffer: int, size: int, offset: int) -> int:
        data = self._call("pread", size, offset)
        memmove(buffer, data.ljust(size, b"\0"), size)
        return sqlite3.SQLITE_IOERR_SHORT_READ if len(data) < size else 0

    def write(self, buffer: int, size: int, offset: int) -> int:
        return sqlite3.SQLITE_FULL if self._call("pwrite", ctypes.string_at(buffer, size), offset) < size else 0

    def truncate(self, size: int) -> None:
        self._call("ftruncate", size)

    def sync(self, flags: int) -> None:
        _running(self._owner).sync(self._inode.fd)
        if self._unsynced_name:
            _running(self._owner).sync_name(self._unsynced_name)
            self._unsynced_name = b""

    def size(self, result: int) -> None:
        c_int64.from_address(result).value = self._call("fstat").st_size

    def lock(self, level: int) -> int:
        self._synchronize()
        locks = self._inode.locks
        if locks.get(self, 0) >= level:
            return 0
        highest = max((held for file, held in locks.items() if file is not self), default=0)
        if highest >= (_PENDING if level == _SHARED else _RESERVED):
            return sqlite3.SQLITE_BUSY
        if level == _EXCLUSIVE and highest:
            if locks[self] == _RESERVED:
                locks[self] = _PENDING  # keeps new readers out
            return sqlite3.SQLITE_BUSY
        locks[self] = level
        return 0

    def unlock(self, level: int) -> None:
        if self._inode.locks.pop(self, 0) and level:
            self._inode.locks[self] = level
        self._synchronize()

    def is_reserved(self, result: int) -> None:
        c_int.from_address(result).value = any(level > _SHARED for level in self._inode.locks.values())

    def map_index(self, region: int, size: int, extends: int, result: int) -> None:
        regions = self._inode.regions
        self._inode.mappers.add(self)
        while extends and len(regions) <= region:
            regions.append((ctypes.c_char * size)())
        c_void_p.from_address(result).value = addressof(regions[region]) if region < len(regions) else None

    def lock_index(self, first: int, count: int, flags: int) -> int:
        slots = [self._inode.slots[number] for number in range(first, first + count)]
        others = (held for slot in slots for file, held in slot.items() if file is not self)
        if not flags & _SHM_UNLOCK and any((flags | held) & _SHM_EXCLUSIVE for held in others):
            return sqlite3.SQLITE_BUSY
        for slot in slots:
            slot[self] = flags
            if flags & _SHM_UNLOCK:
                del slot[self]
        self._synchronize()
        return 0

    def unmap_index(self, deletes: int) -> None:
        for slot in self._inode.slots.values():
            slot.pop(self, None)
        self._inode.mappers.discard(self)
        if not self._inode.mappers:
            self._inode.regions.clear()


def _current() -> Vfs | None:
    return getattr(context.here(), "stdlib", {}).get("sqlite_vfs")


def _running(address: int) -> Vfs:
    """Returns the running host's VFS, which must be the one at `address`.

    Raises `OSError` after a crash, and during garbage collection, which must not change a disk.
    """
    vfs = _current()
    if vfs is None or vfs.address != address or vfs.host.ended or not is_running(vfs.folder):
        raise OSError
    return vfs


def _open(vfs: int, name: bytes | None, address: int, *rest: Any) -> int:
    c_void_p.from_address(address).value = None  # or SQLite would close a file that could not be opened
    return _running(vfs).open(name, address, *rest)


def _seed(_: int, size: int, result: int) -> int:
    vfs = _current()
    memmove(result, vfs.random.draw(1 << 64).to_bytes(8).ljust(size) if vfs else os.urandom(size), size)
    return size


def _defer(error: BaseException) -> None:
    if (vfs := _current()) and not vfs.host.ended:
        vfs.errors[vfs.thread()] = error


def _callback(find: Callable[[int], Any], method: Callable[..., int | None], *types: Any) -> int | None:
    """Returns the address of a C function that calls `method`.

    The C function's first argument is an address. `find` turns it into the object on which `method` is called.

    `types` must not contain typed pointers, because ctypes cannot create one while an exception is set.
    """
    failed, is_exiting, raise_pending = sqlite3.SQLITE_IOERR, sys.is_finalizing, ctypes.pythonapi.PyErr_Occurred

    def call(address: int, *args: Any) -> int:
        try:
            raise_pending()  # CPython resets a failed statement after it has set its exception
        except BaseException as error:
            _defer(error)
        if is_exiting():
            return failed
        try:
            return method(find(address), *args) or 0
        except OSError as error:
            return sqlite3.SQLITE_FULL if error.errno == errno.ENOSPC else failed
        except BaseException as error:
            _defer(error)
            return failed

    _forever.append(function := ctypes.CFUNCTYPE(c_int, c_void_p, *types)(call))
    return ctypes.cast(function, c_void_p).value


class _Struct(ctypes.Structure):
    """SQLite's struct `sqlite3_vfs`, version 2."""

    _fields_ = (
        ("version", c_int),
        ("file_size", c_int),
        ("longest_path", c_int),
        ("next", c_void_p),
        ("name", c_char_p),
        ("data", c_void_p),
        ("methods", c_void_p * 13),
    )


class _FileMethods(ctypes.Structure):
    """SQLite's struct `sqlite3_io_methods`, version 2."""

    _fields_ = ("version", c_int), ("methods", c_void_p * 16)


_file = _files.__getitem__
_FILE_METHODS = _FileMethods(
    2,
    (
        _callback(_files.pop, _File.close),
        _callback(_file, _File.read, c_void_p, c_int, c_int64),
        _callback(_file, _File.write, c_void_p, c_int, c_int64),
        _callback(_file, _File.truncate, c_int64),
        _callback(_file, _File.sync, c_int),
        _callback(_file, _File.size, c_void_p),
        _callback(_file, _File.lock, c_int),
        _callback(_file, _File.unlock, c_int),
        _callback(_file, _File.is_reserved, c_void_p),
        _callback(int, lambda *_: sqlite3.SQLITE_NOTFOUND, c_int, c_void_p),  # xFileControl
        _callback(int, lambda _: _SECTOR),
        _callback(int, lambda _: _POWERSAFE_OVERWRITE),
        _callback(_file, _File.map_index, c_int, c_int, c_int, c_void_p),
        _callback(_file, _File.lock_index, c_int, c_int, c_int),
        _callback(int, lambda _: 0),  # xShmBarrier
        _callback(_file, _File.unmap_index, c_int),
    ),
)
_forever.append(_FILE_METHODS)

_default = _Struct.from_address(_library.sqlite3_vfs_find(None)).methods
_default[8] = _callback(int, _seed, c_int, c_void_p)  # SQLite asks only its default VFS for a seed
_VFS_METHODS = (
    _callback(int, _open, c_char_p, c_void_p, c_int, c_void_p),
    _callback(_running, Vfs.delete, c_char_p, c_int),
    _callback(_running, Vfs.access, c_char_p, c_int, c_void_p),
    _callback(_running, Vfs.full_path, c_char_p, c_int, c_void_p),
    *_default[4:9],  # loading of extensions, and the seed
    _callback(_running, Vfs.sleep, c_int),
    None,  # the clock of version 1
    _callback(int, lambda *_: 0, c_int, c_void_p),  # xGetLastError
    _callback(_running, Vfs.now, c_void_p),
)
