"""Puts a child process in new Linux namespaces.

There the child sees no other process, has no network, and can write only to a small /tmp. It is process 1 of its pid
namespace, so the kernel ends all of its descendants when it exits.
"""

from __future__ import annotations

import ctypes
import os

from labrpc.sandbox.libc import call, clone, write_setting

TEMPORARY_BYTES = 16 << 20
"""The size of a child's temporary folder."""

_SIGCHLD = 17
_USER = 0x10000000
_MOUNT = 0x00020000
_PID = 0x20000000
_NETWORK = 0x40000000
_IPC = 0x08000000
_NAMES = 0x04000000
_CGROUP = 0x02000000
_ALL = _USER | _MOUNT | _PID | _NETWORK | _IPC | _NAMES | _CGROUP

_READ_ONLY, _NO_SETUID, _NO_DEVICES, _NO_EXEC, _RECURSIVE, _PRIVATE = 1, 2, 4, 8, 1 << 14, 1 << 18


def fork() -> int:
    """Like `os.fork`, but puts the child in new namespaces of all kinds.

    Raises:
        OSError: the kernel refuses.
    """
    return clone(_ALL | _SIGCHLD)


def unavailable() -> str:
    """Returns why this machine cannot put a child in new namespaces, or "" if it can. Forks to find out."""
    user, group = os.getuid(), os.getgid()
    try:
        pid = fork()
    except (OSError, AttributeError) as error:
        return f"the kernel refuses new namespaces: {error}"
    if pid == 0:
        try:
            map_ids(user, group)
            cover_mounts()
        except BaseException:
            os._exit(1)
        os._exit(0)
    return "" if os.waitpid(pid, 0)[1] == 0 else "setting the user ids or the mounts in new namespaces fails"


def map_ids(user: int, group: int) -> None:
    """Maps `user` and `group`, the parent's ids, into the child's user namespace. Call it in the child after `fork`."""
    write_setting("/proc/self/setgroups", "deny")
    write_setting("/proc/self/gid_map", f"{group} {group} 1")
    write_setting("/proc/self/uid_map", f"{user} {user} 1")


def cover_mounts() -> None:
    """Mounts a small /tmp in memory, and hides /proc behind an empty folder. Call it in the child after `map_ids`."""
    call("mount", None, b"/", None, ctypes.c_ulong(_RECURSIVE | _PRIVATE), None)
    _mount_memory("/tmp", _NO_SETUID | _NO_DEVICES | _NO_EXEC, f"size={TEMPORARY_BYTES},nr_inodes=1000,mode=700")
    _mount_memory("/proc", _NO_SETUID | _NO_DEVICES | _NO_EXEC | _READ_ONLY, "size=4096,nr_inodes=1,mode=500")
    if os.path.isdir("/dev/shm"):
        _mount_memory("/dev/shm", _NO_SETUID | _NO_DEVICES | _NO_EXEC | _READ_ONLY, "size=4096,nr_inodes=1,mode=500")


def _mount_memory(place: str, flags: int, options: str) -> None:
    call("mount", b"tmpfs", place.encode(), b"tmpfs", ctypes.c_ulong(flags), options.encode())
