"""`mmap` on a host.

A mapping is a `bytearray` that holds a copy of a part of the file, so `struct` and `memoryview` work on it. Its methods
write to the file at once. A write through a `memoryview` cannot be intercepted, so the host compares the mapping with
the file before its next effect. To other hosts, every write therefore appears to reach the kernel at once.
"""

from __future__ import annotations

import errno
import itertools
import operator
import weakref
from typing import Any

from labrpc.machine.stdlib.files import current_folder, is_running, on_host
from labrpc.storage.file_system.descriptors import failure
from labrpc.storage.file_system.server_disk import SECTOR
from labrpc.storage.file_system.tree import Inode

ACCESS_DEFAULT, ACCESS_READ, ACCESS_WRITE, ACCESS_COPY = range(4)
PROT_READ, PROT_WRITE = 1, 2
MAP_SHARED, MAP_PRIVATE, MAP_ANON, MAP_ANONYMOUS = 1, 2, 32, 32
MADV_NORMAL, MADV_RANDOM, MADV_SEQUENTIAL, MADV_WILLNEED = range(4)
PAGESIZE = ALLOCATIONGRANULARITY = 4096

_close, _dup, _fsync, _ftruncate = map(on_host, ("close", "dup", "fsync", "ftruncate"))
_numbers = itertools.count()


class mmap(bytearray):
    __module__ = "mmap"
    __eq__, __ne__, __repr__, __str__ = object.__eq__, object.__ne__, object.__repr__, object.__str__
    __hash__ = object.__hash__  # type: ignore[assignment]
    closed = True

    def __init__(
        self,
        fileno: int,
        length: int,
        flags: int = MAP_SHARED,
        prot: int = PROT_READ | PROT_WRITE,
        access: int = ACCESS_DEFAULT,
        offset: int = 0,
        *,
        trackfd: bool = True,
    ) -> None:
        if length < 0 or offset < 0:
            raise OverflowError("memory mapped length and offset must be positive")
        self._is_writable = access != ACCESS_READ and bool(prot & PROT_WRITE)
        self._is_private = access == ACCESS_COPY or bool(flags & MAP_PRIVATE)
        self._folder = folder = current_folder("mmap")
        self._offset = offset
        self._place = 0
        self._fd = -1
        self._number = next(_numbers)
        if offset % PAGESIZE or (fileno == -1 and not length):
            raise failure(errno.EINVAL)
        if fileno == -1:
            super().__init__(length)
        else:
            file = folder.file(fileno, errno.ENODEV)
            self._inode, size = file.inode, len(file.inode.data)
            if not length and offset >= size:
                raise ValueError("mmap offset is greater than file size" if size else "cannot mmap an empty file")
            if offset + length > size:
                raise ValueError("mmap length is greater than file size")
            if not file.is_readable or (self._is_writable and not self._is_private and not file.is_writable):
                raise failure(errno.EACCES)
            super().__init__(file.inode.data[offset : offset + length if length else size])
            self._fd = _dup(fileno)
            if not self._is_private:
                folder.mappings[self._number] = weakref.ref(self)
                folder.host.has_mappings |= self._is_writable
        self.closed = False

    def __enter__(self) -> mmap:
        self._check()
        return self

    def close(self, *_: object) -> None:
        if self.closed:
            return
        if is_running(self._folder):
            self._folder.store_mappings()
        self.clear()  # raises BufferError while there is a view of it
        self.closed = True
        self._folder.mappings.pop(self._number, None)
        if self._fd >= 0 and is_running(self._folder):
            _close(self._fd)

    __exit__ = close

    def __del__(self) -> None:
        if not self.closed and is_running(self._folder):
            with self._folder.mu:
                self._store()  # `mappings` has lost its reference already
            self.close()

    def __getitem__(self, index: Any) -> Any:
        self._check()
        found = super().__getitem__(index)
        return bytes(found) if isinstance(index, slice) else found

    def __setitem__(self, index: Any, value: Any) -> None:
        self._check(writes=True)
        places = range(len(self))[index]
        if isinstance(places, int):
            places = range(places, places + 1)
        elif memoryview(value).nbytes != len(places):
            raise IndexError("mmap slice assignment is wrong size")
        with self._folder.mu:
            self._store()  # earlier stores come first
            super().__setitem__(index, value)
            if places:
                self._write_through(min(places[0], places[-1]), max(places[0], places[-1]) + 1)

    def size(self) -> int:
        self._check()
        return len(self._inode.data) if self._fd >= 0 else len(self)

    def resize(self, newsize: int, /) -> None:  # type: ignore[override,unused-ignore]
        self._check()
        if not self._is_writable or (self._is_private and self._fd >= 0):
            raise TypeError("mmap can't resize a readonly or copy-on-write memory map.")
        if newsize <= 0:
            raise ValueError("new size out of range")
        self.append(0)  # raises BufferError while there is a view of it
        self.pop()
        if self._fd >= 0:
            _ftruncate(self._fd, self._offset + newsize)
        with self._folder.mu:
            old = len(self)
            super().__setitem__(slice(newsize, None), bytes(max(0, newsize - old)))
            if self._fd >= 0:
                self._load(self._inode, self._offset + old, newsize - old)

    def flush(self, offset: int = 0, size: int | None = None, /) -> None:
        """Syncs the whole file, regardless of `offset` and `size`."""
        self._check()
        if offset < 0 or not 0 <= (size or 0) <= len(self) - offset:
            raise ValueError("flush values out of range")
        if self._fd >= 0 and self._is_writable and not self._is_private:
            _fsync(self._fd)

    def madvise(self, option: int, start: int = 0, length: int = 0, /) -> None:
        self._check()

    def tell(self) -> int:
        self._check()
        return self._place

    def seekable(self) -> bool:
        return True

    def seek(self, pos: int, whence: int = 0, /) -> int:
        place = operator.index(pos) + (0, self.tell(), len(self))[whence]
        if not 0 <= place <= len(self):
            raise ValueError("seek out of range")
        self._place = place
        return place

    def read(self, n: int | None = None, /) -> bytes:
        data: bytes = self[self._place : None if n is None or n < 0 else self._place + n]
        self._place += len(data)
        return data

    def read_byte(self) -> int:
        if self.tell() >= len(self):
            raise ValueError("read byte out of range")
        return self.read(1)[0]

    def readline(self) -> bytes:
        return self.read(self.find(b"\n") + 1 - self._place if self.find(b"\n") >= 0 else None)

    def write(self, data: Any, /) -> int:
        size = memoryview(data).nbytes
        if self.tell() + size > len(self):
            raise ValueError("data out of range")
        self[self._place : self._place + size] = memoryview(data).tobytes()
        self._place += size
        return size

    def write_byte(self, byte: int, /) -> None:
        self.write(bytes([byte]))

    def move(self, dest: int, src: int, count: int, /) -> None:
        if min(dest, src, count) < 0 or max(dest, src) + count > len(self):
            raise ValueError("source, destination, or count out of range")
        self[dest : dest + count] = self[src : src + count]

    def find(self, sub: Any, start: Any = None, end: Any = None, /) -> int:
        return super().find(sub, self.tell() if start is None else start, end)

    def rfind(self, sub: Any, start: Any = None, end: Any = None, /) -> int:
        return super().rfind(sub, self.tell() if start is None else start, end)

    def _check(self, *, writes: bool = False) -> None:
        if self.closed:
            raise ValueError("mmap closed or invalid")
        if writes and not self._is_writable:
            raise TypeError("mmap can't modify a readonly memory map.")

    def _write_through(self, begin: int, end: int) -> None:
        """Copies bytes `begin` to `end` of the mapping to the file, but not beyond the end of the file."""
        if self._fd >= 0 and not self._is_private and is_running(self._folder):
            end = min(end, len(self._inode.data) - self._offset)
            if begin < end:
                self._folder.store(self._inode, self._offset + begin, self[begin:end])

    def _store(self) -> None:
        """Copies all changes to the file in one write.

        The order of the changes is unknown, so a crash must not come between two of them.
        """
        if self._fd < 0 or self._is_private or not self._is_writable:
            return
        data, offset = self._inode.data, self._offset
        if not data.startswith(self, offset):
            sectors = range(0, min(len(self), len(data) - offset), SECTOR)
            if changed := [at for at in sectors if not data.startswith(self[at : at + SECTOR], offset + at)]:
                self._write_through(changed[0], changed[-1] + SECTOR)

    def _load(self, inode: Inode, offset: int, size: int) -> None:
        begin, end = max(0, offset - self._offset), min(len(self), offset + size - self._offset)
        if inode is self._inode and begin < end:
            data = inode.data[self._offset + begin : self._offset + end]
            super().__setitem__(slice(begin, end), data.ljust(end - begin, b"\0"))


def namespace() -> dict[str, Any]:
    constants = {name: value for name, value in globals().items() if name.isupper() and name != "SECTOR"}
    return {**constants, "mmap": mmap, "error": OSError}
