"""A host's file system, with the system calls that take paths. It has no symbolic links, owners or permissions."""

from __future__ import annotations

import contextlib
import errno
import operator
import os
import posixpath
import stat
from collections.abc import Iterator
from types import GenericAlias
from typing import Any

from labrpc.storage.file_system.constants import (
    O_ACCMODE,
    O_CLOEXEC,
    O_CREAT,
    O_DIRECTORY,
    O_EXCL,
    O_NOCTTY,
    O_TRUNC,
    O_WRONLY,
    X_OK,
)
from labrpc.storage.file_system.descriptors import failure
from labrpc.storage.file_system.installed import Installed
from labrpc.storage.file_system.open_files import MOST_FILES, FileDescription, FileHost, OpenFiles
from labrpc.storage.file_system.tree import DIRECTORY, Inode

SYSTEM_CALLS = (
    "access", "chdir", "chmod", "close", "dup", "fchmod", "fdatasync", "fstat", "fsync", "ftruncate", "get_blocking",
    "get_inheritable", "getcwd", "getcwdb", "isatty", "link", "listdir", "lseek", "lstat", "mkdir", "open",
    "posix_fallocate", "pread", "pwrite", "pwritev", "read", "readlink", "remove", "rename", "replace", "rmdir",
    "scandir", "set_blocking", "set_inheritable", "stat", "statvfs", "symlink", "sync", "truncate", "umask", "unlink",
    "utime", "write", "writev", "closerange", "dup2", "readv", "chown", "device_encoding", "fchdir", "fchown",
    "readinto",
    "fstatvfs", "get_terminal_size",
)  # fmt: skip
"""The methods of `Folder` that replace the `os` functions of the same names."""

_BLOCK = 4096
_LONGEST_NAME = 255
_NULL = ("/dev/null", os.devnull)
_STREAMS = ("/dev/stdin", "/dev/stdout", "/dev/stderr")


class Folder(OpenFiles):
    """The file system of one incarnation. It adds the system calls that take paths to `OpenFiles`.

    If files do not survive crashes, creating a file also creates any missing directories above it.
    """

    def __init__(self, host: FileHost, stored: bytes) -> None:
        super().__init__(host, stored)
        self._cwd = self.tree.root
        self._umask = 0o022

    def open(self, path: Any, flags: int, mode: int = 0o777, *, dir_fd: int | None = None) -> int:
        if len(self.descriptions) >= MOST_FILES <= len(self._open_files()):
            raise failure(errno.EMFILE, path, f"a server may have {MOST_FILES} open files")
        text = os.fsdecode(path)
        if text in _STREAMS:
            return self.dup(_STREAMS.index(text))
        if flags & O_CREAT and text not in _NULL:
            directory, name, inode = self._resolve(path, dir_fd, creates=True)
            if text.endswith("/") and name not in (".", ".."):
                raise failure(errno.EISDIR, path)
            inode = inode or self._installed(path, dir_fd)
            if inode is not None and flags & O_EXCL:
                raise failure(errno.EEXIST, path)
            inode = inode or self._create(directory, name, stat.S_IFREG | mode & 0o7777 & ~self._umask)
        else:
            inode = self._find(path, dir_fd)
        if inode.is_directory and flags & (O_ACCMODE | O_CREAT | O_TRUNC):
            raise failure(errno.EISDIR, path)
        if flags & O_DIRECTORY and not inode.is_directory:
            raise failure(errno.ENOTDIR, path)
        if isinstance(inode, Installed) and flags & (O_ACCMODE | O_TRUNC):  # the host gets a copy of its own
            data = b"" if flags & O_TRUNC else bytes(inode.data)
            inode = self._create(*self._resolve(path, dir_fd, creates=True)[:2], inode.mode)
            if data:
                self.store(inode, 0, data)
                self.sync_inode(inode)
        file = FileDescription(self, inode, flags & ~(O_CLOEXEC | O_CREAT | O_EXCL | O_NOCTTY | O_TRUNC))
        if flags & O_TRUNC:
            self.resize(file.inode, 0)
        return self.add(file)

    def truncate(self, path: Any, length: int) -> None:
        if length < 0:
            raise failure(errno.EINVAL, None if isinstance(path, int) else path)
        fd = self.dup(path) if isinstance(path, int) else self.open(path, O_WRONLY)
        try:
            self.ftruncate(fd, length)
        finally:
            self.close(fd)

    # -------------------------------------------------------------- looking

    def stat(self, path: Any, *, dir_fd: int | None = None, follow_symlinks: bool = True) -> os.stat_result:
        return _status(self._find(path, dir_fd))

    lstat = fstat = stat

    def access(self, path: Any, mode: int, *, dir_fd: int | None = None, **_: bool) -> bool:
        try:
            inode = self._find(path, dir_fd)
        except OSError:
            return False
        return not mode & X_OK or bool(inode.mode & 0o111)

    def statvfs(self, path: Any) -> Any:
        self._find(path)
        total, free = self.tree.capacity, self.tree.capacity - self._used
        return os.statvfs_result((_BLOCK, 1, total, free, free, 0, 0, 0, 0, _LONGEST_NAME, 1))

    fstatvfs = statvfs

    def listdir(self, path: Any = None) -> list[Any]:
        path = "." if path is None else path
        directory = self._directory(path)
        beneath = self._installed(directory.path)
        real = (name for name in (beneath.names() if beneath else ()) if self._installed(f"{directory.path}/{name}"))
        names = sorted({*directory.entries, *real})
        return names if isinstance(path, int) or isinstance(os.fspath(path), str) else [*map(os.fsencode, names)]

    def scandir(self, path: Any = None) -> _Entries:
        path = "." if path is None else path
        directory, above = self._directory(path), "" if isinstance(path, int) else os.fspath(path)
        entries = []
        for name in self.listdir(path):
            text = os.fsdecode(name)
            if inode := directory.entries.get(text) or self._installed(f"{directory.path}/{text}"):
                entries.append(DirEntry(name, posixpath.join(above, name), inode))
        return _Entries(entries)

    def readlink(self, path: Any, *, dir_fd: int | None = None) -> None:
        self._find(path, dir_fd)
        raise failure(errno.EINVAL, path)

    def getcwd(self) -> str:
        if not self._cwd.links:
            raise failure(errno.ENOENT)
        return self._cwd.path

    def getcwdb(self) -> bytes:
        return os.fsencode(self.getcwd())

    # -------------------------------------------------------------- changing

    def chdir(self, path: Any) -> None:
        if self.survives and not isinstance(path, int) and (text := os.fsdecode(path)) and self._is_implied(text):
            self._resolve(f"{text}/.", None, creates=True)
        self._cwd = self._directory(path)

    fchdir = chdir

    def chown(self, path: Any, uid: int, gid: int, *, dir_fd: int | None = None, **_: bool) -> None:
        self._find(path, dir_fd)

    fchown = chown

    def umask(self, mask: int, /) -> int:
        old, self._umask = self._umask, mask & 0o777
        return old

    def chmod(self, path: Any, mode: int, *, dir_fd: int | None = None, follow_symlinks: bool = True) -> None:
        inode = self._find(path, dir_fd)
        self._change("stamp", inode, number=stat.S_IFMT(inode.mode) | mode & 0o7777, time_ns=inode.mtime_ns)

    fchmod = chmod

    def utime(self, path: Any, times: Any = None, *, ns: Any = None, dir_fd: int | None = None, **_: bool) -> None:
        if times is not None and ns is not None:
            raise ValueError("utime: you may specify either 'times' or 'ns' but not both")
        if any(pair is not None and (type(pair) is not tuple or len(pair) != 2) for pair in (times, ns)):
            raise TypeError("utime: 'times' and 'ns' must be tuples of two numbers")
        inode = self._find(path, dir_fd)
        time_ns = operator.index(ns[1]) if ns else round(times[1] * 1e9) if times else self._now()
        self._change("stamp", inode, number=inode.mode, time_ns=time_ns)

    def mkdir(self, path: Any, mode: int = 0o777, *, dir_fd: int | None = None) -> None:
        directory, name, inode = self._resolve(path, dir_fd, creates=True)
        if inode is not None:
            raise failure(errno.EEXIST, path)
        self._create(directory, name, stat.S_IFDIR | mode & 0o7777 & ~self._umask)

    def rmdir(self, path: Any, *, dir_fd: int | None = None) -> None:
        inode = self._directory(path, dir_fd)
        self._check_own(inode)
        if posixpath.basename(os.fsdecode(path).rstrip("/")) == ".":
            raise failure(errno.EINVAL, path)
        if inode.entries or inode is self.tree.root:
            raise failure(errno.ENOTEMPTY if inode.entries else errno.EBUSY, path)
        self._remove(inode.parent, inode.name)

    def unlink(self, path: Any, *, dir_fd: int | None = None) -> None:
        self._check_own(inode := self._find(path, dir_fd))
        if inode.is_directory:
            raise failure(errno.EISDIR, path)
        self._remove(*self._resolve(path, dir_fd)[:2])

    remove = unlink

    def rename(self, src: Any, dst: Any, *, src_dir_fd: int | None = None, dst_dir_fd: int | None = None) -> None:
        with _naming_both(src, dst):
            self._rename(src, dst, src_dir_fd, dst_dir_fd)

    replace = rename

    def _rename(self, src: Any, dst: Any, src_dir_fd: int | None, dst_dir_fd: int | None) -> None:
        if self._installed(src, src_dir_fd):
            self._check_own(self._find(src, src_dir_fd))
        source, old_name, _ = self._resolve(src, src_dir_fd)
        target, name, replaced = self._resolve(dst, dst_dir_fd, creates=True)
        if {old_name, name} & {".", ".."}:
            raise failure(errno.EBUSY, src)
        inode = self._find(src, src_dir_fd)
        if replaced is not None and replaced.is_directory and f"{source.path}/".startswith(f"{replaced.path}/"):
            raise failure(errno.ENOTEMPTY, dst)
        if not inode.is_directory and os.fsdecode(dst).endswith("/"):
            raise failure(errno.ENOTDIR, dst)
        if replaced is inode:
            return
        if inode.is_directory and f"{target.path}/".startswith(f"{inode.path}/"):
            raise failure(errno.EINVAL, src)
        if replaced is not None and replaced.is_directory != inode.is_directory:
            raise failure(errno.EISDIR if replaced.is_directory else errno.ENOTDIR, dst)
        if replaced is not None and replaced.entries:
            raise failure(errno.ENOTEMPTY, dst)
        old, new = posixpath.join(source.path, old_name), posixpath.join(target.path, name)
        entries = [(target.number, name, True), (source.number, old_name, False)]
        self._change("rename", inode, old, target=new, entries=entries)
        if replaced is not None:
            self._release(replaced)
        if not self.survives:
            self.host.copy_change(new, -1, b"")
            self._move_copy(inode, old)

    def link(self, src: Any, dst: Any, *, src_dir_fd: Any = None, dst_dir_fd: Any = None, **_: bool) -> None:
        with _naming_both(src, dst):
            inode = self._find(src, src_dir_fd)
            target, name, taken = self._resolve(dst, dst_dir_fd, creates=True)
            if taken is not None or os.fsdecode(dst).endswith("/"):
                raise failure(errno.ENOENT if taken is None else errno.EEXIST)
            if inode.is_directory or inode is self._null:
                raise failure(errno.EPERM)
        self._change("link", inode, target=posixpath.join(target.path, name), entries=[(target.number, name, True)])

    def symlink(self, src: Any, dst: Any, *args: object, **options: object) -> None:
        raise failure(errno.EPERM, dst, "a server has no symbolic links")

    def _create(self, directory: Inode, name: str, mode: int) -> Inode:
        path = posixpath.join(directory.path, name)
        self._change("create", directory, path, number=mode, entries=[(directory.number, name, True)])
        return directory.entries[name]

    def _remove(self, directory: Inode, name: str) -> None:
        inode, path = directory.entries[name], posixpath.join(directory.path, name)
        self._change("remove", inode, path, entries=[(directory.number, name, False)])
        self._release(inode)
        if not self.survives:
            self.host.copy_change(path, -1, b"")

    def _move_copy(self, inode: Inode, old: str) -> None:
        self.host.copy_change(old, -1, b"")
        self._propagate(inode, 0, len(inode.data))
        for name, child in inode.entries.items():
            self._move_copy(child, f"{old}/{name}")

    # -------------------------------------------------------------- paths

    def _resolve(self, path: Any, dir_fd: int | None, *, creates: bool = False) -> tuple[Inode, str, Inode | None]:
        """Resolves `path`. Returns its parent directory, its last component, and its inode if it exists.

        Args:
            creates: whether the caller wants to create something there.
        """
        text = os.fsdecode(path).replace(os.sep, "/")
        if "\0" in text:
            raise ValueError("embedded null byte")
        *above, last = [name for name in text.split("/") if name] or ["."]
        start = self.tree.root if text.startswith("/") else self._start(path, dir_fd)
        if isinstance(start, Installed):
            above = [*filter(None, start.path.split("/")), *above]
            start = self.tree.root
        if not text:
            raise self._missing(path)
        if creates and self.survives:
            _check_name(last, path)
        directory = self._descend(start, above, path, creates=creates)
        if creates and not directory.links and last not in (".", ".."):  # nothing can be made in a removed directory
            raise self._missing(path)
        return directory, last, _child(directory, last)

    def _descend(self, start: Inode, names: list[str], path: Any, *, creates: bool) -> Inode:
        """Returns the directory that `names` lead to from `start`. Errors name the caller's `path`."""
        directory = start
        for name in names:
            child = _child(directory, name)
            if child is None and creates and directory.links and self._is_implied(posixpath.join(start.path, *names)):
                child = self._create(directory, name, DIRECTORY)
            if child is None:
                raise self._missing(path)
            if not child.is_directory:
                raise failure(errno.ENOTDIR, path)
            directory = child
        return directory

    def _start(self, path: Any, dir_fd: int | None) -> Inode:
        try:
            return self._cwd if dir_fd is None else self._directory(dir_fd)
        except OSError as error:
            error.filename = os.fspath(path)
            raise

    def _is_implied(self, directory: str) -> bool:
        """Whether the missing `directory` is created automatically when code creates a file in it.

        Code may assume that its own source folder and the folders of installed packages exist. If files do not survive
        crashes, every directory is created automatically.
        """
        if not self.survives or self.host.has_source_in(directory):
            return True
        return (found := self._installed(directory)) is not None and found.is_directory

    def _installed(self, path: Any, dir_fd: int | None = None) -> Installed | None:
        if not self.survives or not (text := os.fsdecode(path).replace(os.sep, "/")):
            return None
        start = self.tree.root if text.startswith("/") else self._start(path, dir_fd)
        return Installed.find(posixpath.normpath(posixpath.join(start.path, text)), self.host.may_read)

    def _find(self, path: Any, dir_fd: int | None = None) -> Inode:
        if isinstance(path, int):
            found = self.description(path)
            return found.inode if isinstance(found, FileDescription) else Inode(0, found.mode)
        try:
            inode = self._resolve(path, dir_fd)[2]
        except FileNotFoundError:
            inode = None
        inode = inode or (self._null if os.fsdecode(path) in _NULL else self._installed(path, dir_fd))
        if inode is None:
            raise self._missing(path)
        if not inode.is_directory and os.fsdecode(path).endswith("/"):
            raise failure(errno.ENOTDIR, path)
        return inode

    def _directory(self, path: Any, dir_fd: int | None = None) -> Inode:
        inode = self._find(path, dir_fd)
        if not inode.is_directory:
            raise failure(errno.ENOTDIR, None if isinstance(path, int) else path)
        return inode

    def _missing(self, path: Any) -> OSError:
        return failure(errno.ENOENT, path, self.hint_for(os.fsdecode(path)))

    def hint_for(self, path: str) -> str:
        """Says why `path` is missing, if the user may expect it to exist. Otherwise returns ""."""
        if not self.survives:
            return "a server has only the files that it has written since its start"
        if self.host.has_source_in(posixpath.dirname(path)) or self._is_only_in_project(path):
            return "a server sees only code and the data of packages; pass other files with files="
        return ""

    def _is_only_in_project(self, path: str) -> bool:
        """Whether the user's project has `path`, or a folder above it, whereas the host does not."""
        absolute_path = posixpath.normpath(posixpath.join(self._cwd.path, path.replace(os.sep, "/")))
        inode: Inode | None = self.tree.root
        prefix = ""
        for name in filter(None, absolute_path.split("/")):
            prefix += f"/{name}"
            inode = inode and inode.entries.get(name)
            if inode is None and self.host.is_in_project(prefix) and not self._installed(prefix):
                return True
        return False


@contextlib.contextmanager
def _naming_both(source: Any, target: Any) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        error.filename, error.filename2 = os.fspath(source), os.fspath(target)
        raise


def _child(directory: Inode, name: str) -> Inode | None:
    return directory if name == "." else directory.parent if name == ".." else directory.entries.get(name)


def _check_name(name: str, path: Any) -> None:
    try:
        size = len(name.encode())
    except UnicodeEncodeError:
        raise failure(errno.EILSEQ, path) from None
    if size > _LONGEST_NAME:
        raise failure(errno.ENAMETOOLONG, path)


def _status(inode: Inode) -> os.stat_result:
    size, ns = len(inode.data), inode.mtime_ns
    more: dict[str, Any] = {"st_rdev": 0, "st_blksize": _BLOCK, "st_blocks": -(-size // 512)}
    for name in ("st_atime", "st_mtime", "st_ctime"):
        more |= {name: ns / 1e9, f"{name}_ns": ns}
    known = {name: value for name, value in more.items() if hasattr(os.stat_result, name)}
    return os.stat_result((inode.mode, inode.number, 1, inode.links, 0, 0, size, *[ns // 10**9] * 3), known)


class DirEntry:
    """A stand-in for `os.DirEntry`."""

    __class_getitem__: Any = classmethod(GenericAlias)

    def __init__(self, name: Any, path: Any, inode: Inode) -> None:
        self.name, self.path, self._inode = name, path, inode
        self._status: os.stat_result | None = None

    def __fspath__(self) -> Any:
        return self.path

    def __repr__(self) -> str:
        return f"<DirEntry {self.name!r}>"

    def inode(self) -> int:
        return self._inode.number

    def is_dir(self, *, follow_symlinks: bool = True) -> bool:
        return self._inode.is_directory

    def is_file(self, *, follow_symlinks: bool = True) -> bool:
        return not self._inode.is_directory

    def is_symlink(self) -> bool:
        return False

    is_junction = is_symlink

    def stat(self, *, follow_symlinks: bool = True) -> os.stat_result:
        if self._status is None and not self._inode.links:
            raise failure(errno.ENOENT, self.path)
        self._status = self._status or _status(self._inode)
        return self._status


class _Entries(Iterator[DirEntry]):
    def __init__(self, entries: list[DirEntry]) -> None:
        self._entries = iter(entries)

    def __next__(self) -> DirEntry:
        return next(self._entries)

    def __enter__(self) -> _Entries:
        return self

    def close(self, *_: object) -> None:
        self._entries = iter(())

    __exit__ = close
