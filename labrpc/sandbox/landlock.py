"""Uses Linux's Landlock to deny a process all file access, TCP connections, and signals to other processes.

Landlock needs Linux 5.13, but no privileges. Denying TCP and signals needs later kernels.
"""

from __future__ import annotations

import ctypes
import os
import struct

from labrpc.sandbox.libc import call

_CREATE_RULES, _RESTRICT_SELF = 444, 446
_ASK_VERSION = 1
_FILE_RIGHTS = (0, 13, 14, 15, 15, 16)
"""The number of file access rights in each Landlock version, indexed by version. Later versions use the last entry."""
_ALL_TCP, _ALL_SCOPES = 0b11, 0b11
_TCP_SINCE, _SCOPES_SINCE = 4, 6


def refuse_everything() -> None:
    """Permanently forbids this process to open files. Files that are already open stay usable.

    Raises:
        OSError: the kernel has no Landlock, or this process has not yet set PR_SET_NO_NEW_PRIVS.
    """
    version = _system_call(_CREATE_RULES, None, 0, _ASK_VERSION)
    files = (1 << _FILE_RIGHTS[min(version, len(_FILE_RIGHTS) - 1)]) - 1
    handled = struct.pack("=Q", files)
    if version >= _TCP_SINCE:
        handled += struct.pack("=Q", _ALL_TCP)
    if version >= _SCOPES_SINCE:
        handled += struct.pack("=Q", _ALL_SCOPES)
    rules = _system_call(_CREATE_RULES, handled, len(handled), 0)  # without any rule, nothing is allowed
    _system_call(_RESTRICT_SELF, rules, 0)
    os.close(rules)


def _system_call(number: int, *arguments: int | bytes | None) -> int:
    passed = [ctypes.c_long(argument) if isinstance(argument, int) else argument for argument in arguments]
    return call("syscall", ctypes.c_long(number), *passed)
