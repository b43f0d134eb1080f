"""`fcntl` on a host, with the constants of Linux."""

from __future__ import annotations

import errno
from typing import Any

from labrpc.machine.stdlib.files import current_folder, on_host
from labrpc.storage.file_system.constants import O_APPEND, O_NONBLOCK
from labrpc.storage.file_system.descriptors import failure, fileno, natural

LOCK_SH, LOCK_EX, LOCK_NB, LOCK_UN = 1, 2, 4, 8
F_GETFD, F_SETFD, F_GETFL, F_SETFL, F_SETLK, F_SETLKW = 1, 2, 3, 4, 6, 7
F_DUPFD, F_DUPFD_CLOEXEC = 0, 1030
F_RDLCK, F_WRLCK, F_UNLCK = 0, 1, 2
FD_CLOEXEC = 1
F_FULLFSYNC = 51
"""A constant of macOS, for code that checks `sys.platform`."""

_KINDS = {LOCK_SH: "shared", LOCK_EX: "exclusive", LOCK_UN: ""}
_SETTABLE = O_APPEND | O_NONBLOCK
_add, _file, _flock, _fsync = map(on_host, ("add", "description", "flock", "fsync"))


def flock(fd: Any, operation: int, /) -> None:
    if operation & ~LOCK_NB not in _KINDS:
        raise failure(errno.EINVAL)
    _flock(fd, _KINDS[operation & ~LOCK_NB], waits=not operation & LOCK_NB)


def lockf(fd: Any, cmd: int, len: int = 0, start: int = 0, whence: int = 0, /) -> None:
    """Grants the lock at once. Such a lock only excludes other processes, and a host has just one."""
    file = _file(fd)
    if cmd & ~LOCK_NB not in _KINDS:
        raise ValueError("unrecognized lockf argument")
    if (cmd & LOCK_EX and not file.is_writable) or (cmd & LOCK_SH and not file.is_readable):
        raise failure(errno.EBADF)


def fcntl(fd: Any, cmd: int, arg: Any = 0, /) -> Any:
    file, folder = _file(fd := fileno(fd)), current_folder("fcntl")
    if cmd in (F_DUPFD, F_DUPFD_CLOEXEC):
        folder.set_inheritable(new := _add(file, natural(arg)), cmd == F_DUPFD)
        return new
    if cmd == F_GETFD:
        return 0 if folder.get_inheritable(fd) else FD_CLOEXEC
    if cmd == F_SETFD:
        folder.set_inheritable(fd, not arg & FD_CLOEXEC)
    elif cmd == F_SETFL:
        file.flags = file.flags & ~_SETTABLE | arg & _SETTABLE
    elif cmd == F_FULLFSYNC:
        _fsync(fd)
    elif cmd not in (F_GETFL, F_SETLK, F_SETLKW):
        raise failure(errno.EINVAL)
    return {F_GETFL: file.flags, F_SETLK: arg, F_SETLKW: arg}.get(cmd, 0)


def namespace() -> dict[str, Any]:
    constants = {name: value for name, value in globals().items() if name.startswith(("LOCK_", "F_", "FD_"))}
    return {**constants, "fcntl": fcntl, "flock": flock, "lockf": lockf}
