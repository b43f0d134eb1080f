"""Functions of the C library that Python does not offer. Errors become exceptions."""

from __future__ import annotations

import ctypes
import functools
import os
from typing import Any

_CLONE = {"x86_64": 56, "aarch64": 220}


@functools.cache
def _libc() -> ctypes.PyDLL:
    """Loads the C library on first use, since Windows has none.

    Calls through `PyDLL` keep the GIL, so no other thread runs during `clone`.
    """
    library = ctypes.PyDLL(None, use_errno=True)
    library.syscall.restype = ctypes.c_long
    return library


def call(name: str, *arguments: Any) -> int:
    """Calls function `name` of the C library. Returns its result.

    Raises:
        OSError: the function failed.
    """
    result: int = getattr(_libc(), name)(*arguments)
    if result == -1:
        number = ctypes.get_errno()
        raise OSError(number, f"{name}: {os.strerror(number)}")
    return result


def write_setting(path: str, value: str) -> None:
    """Writes `value` to a file in /proc. Avoids `open()`, which would make a new child copy many pages of memory."""
    descriptor = os.open(path, os.O_WRONLY)
    try:
        os.write(descriptor, value.encode())
    finally:
        os.close(descriptor)


def clone(flags: int) -> int:
    """Like `os.fork`, but puts the child in the new namespaces that `flags` name. The caller must be single-threaded.

    Raises:
        OSError: the kernel refuses, or the number of the system call is not known for this kind of machine.
    """
    number = _CLONE.get(os.uname().machine)
    if number is None:
        raise OSError(f"clone is not known on {os.uname().machine}")
    python = ctypes.pythonapi
    python.PyOS_BeforeFork()
    pid = _libc().syscall(ctypes.c_long(number), ctypes.c_ulong(flags), None, None, None, None)
    error = ctypes.get_errno()
    if pid == 0:
        python.PyOS_AfterFork_Child()
        return 0
    python.PyOS_AfterFork_Parent()
    if pid < 0:
        raise OSError(error, f"clone: {os.strerror(error)}")
    return int(pid)
