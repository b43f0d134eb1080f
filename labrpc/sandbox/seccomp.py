"""A seccomp filter that lets a child read, compute and use its socket. All other system calls fail with EPERM.

The filter is an allowlist, so the system calls of future kernels are refused too. A child cannot make a process, a
thread, a socket or a namespace. It cannot execute a file, and it cannot signal or trace another process, read its
memory or change its limits.
"""

from __future__ import annotations

import ctypes
import functools
import platform
import struct
import sys

from labrpc.sandbox.libc import call

# Name, number on x86_64, number on aarch64 (-1: there is no such call).
_ALWAYS = """
    read 0 63, write 1 64, close 3 57, stat 4 -1, fstat 5 80, lstat 6 -1, poll 7 -1, lseek 8 62, mmap 9 222,
    mprotect 10 226, munmap 11 215, brk 12 214, rt_sigaction 13 134, rt_sigprocmask 14 135, rt_sigreturn 15 139,
    pread64 17 67, pwrite64 18 68, readv 19 65, writev 20 66, access 21 -1, select 23 -1,
    sched_yield 24 124, mremap 25 216, madvise 28 233, dup 32 23, dup2 33 -1, nanosleep 35 101, getpid 39 172,
    sendto 44 206, recvfrom 45 207, exit 60 93, uname 63 160, getcwd 79 17, readlink 89 -1,
    gettimeofday 96 169, getrlimit 97 163, getrusage 98 165, sysinfo 99 179, times 100 153, getuid 102 174,
    getgid 104 176, geteuid 107 175, getegid 108 177, getppid 110 173, sigaltstack 131 132, gettid 186 178,
    time 201 -1, futex 202 98, sched_getaffinity 204 123, getdents64 217 61, set_tid_address 218 96,
    restart_syscall 219 128, clock_gettime 228 113, clock_getres 229 114, clock_nanosleep 230 115, exit_group 231 94,
    newfstatat 262 79, readlinkat 267 78, faccessat 269 48, pselect6 270 72, ppoll 271 73, set_robust_list 273 99,
    dup3 292 24, getrandom 318 278, membarrier 324 283, statx 332 291, rseq 334 293,
    faccessat2 439 439
"""
_WITH_FILES = """
    open 2 -1, openat 257 56, ftruncate 77 46, rename 82 -1, mkdir 83 -1, rmdir 84 -1, unlink 87 -1, mkdirat 258 34,
    unlinkat 263 35, renameat 264 38, renameat2 316 276
"""

_CHECKED = (
    ("prlimit64 302 261", 0, (0,)),
    ("fcntl 72 25", 1, (0, 1, 2, 3, 4, 1030)),  # F_DUPFD, F_GETFD, F_SETFD, F_GETFL, F_SETFL, F_DUPFD_CLOEXEC
    ("ioctl 16 29", 1, (0x5401, 0x5413, 0x5421, 0x5450, 0x5451)),  # TCGETS, TIOCGWINSZ, FIONBIO, FIONCLEX, FIOCLEX
)
"""System calls that are allowed only for some values of one argument, as (call, argument's index, allowed values).

With other values, `prlimit64` could change another process's limits, and `fcntl` and `ioctl` could signal a process.
"""

_MACHINES = {"x86_64": (0, 0xC000003E), "aarch64": (1, 0xC00000B7)}
"""Maps each architecture to (which of a call's two numbers in the tables above applies, its AUDIT_ARCH constant)."""

_LOAD, _EQUAL, _AT_LEAST, _RETURN = 0x20, 0x15, 0x35, 0x06
_NUMBER_AT, _MACHINE_AT, _ARGUMENTS_AT = 0, 4, 16
_ALLOW, _KILL, _EPERM = 0x7FFF0000, 0x80000000, 0x00050001
_X32 = 0x40000000

_PR_SET_SECCOMP, _MODE_FILTER = 22, 2


class _Program(ctypes.Structure):
    _fields_ = (("length", ctypes.c_ushort), ("filter", ctypes.c_char_p))


def unavailable() -> str:
    """Returns why this machine cannot use the filter, or "" if it can."""
    if sys.platform != "linux":
        return f"there is no seccomp on {sys.platform}"
    if platform.machine() not in _MACHINES:
        return f"the list of system calls is not written for {platform.machine()}"
    return ""


def prepare(*, has_files: bool) -> None:
    """Builds and caches the filter before a fork, so that the children need not each build it."""
    if not unavailable():
        _filters(has_files)


def refuse_the_rest(*, has_files: bool) -> None:
    """Permanently restricts this process to the system calls listed above.

    Args:
        has_files: whether the process may still open and change files. Pass True only if it cannot see the files of
            other processes.

    Raises:
        OSError: the kernel refuses.
    """
    filters = _filters(has_files)
    program = _Program(len(filters) // 8, filters)
    call("prctl", _PR_SET_SECCOMP, _MODE_FILTER, ctypes.byref(program), 0, 0)


@functools.cache
def _filters(has_files: bool) -> bytes:
    column, machine = _MACHINES[platform.machine()]
    lines = [
        (_LOAD, 0, 0, _MACHINE_AT),
        (_EQUAL, 1, 0, machine),
        (_RETURN, 0, 0, _KILL),
        (_LOAD, 0, 0, _NUMBER_AT),
        (_AT_LEAST, 0, 1, _X32),
        (_RETURN, 0, 0, _EPERM),
    ]
    for number in _numbers(_ALWAYS, column) + (_numbers(_WITH_FILES, column) if has_files else []):
        lines += [(_EQUAL, 0, 1, number), (_RETURN, 0, 0, _ALLOW)]
    for call_, place, values in _CHECKED:
        [number] = _numbers(call_, column)
        lines += [(_EQUAL, 0, 2 * len(values) + 2, number), (_LOAD, 0, 0, _ARGUMENTS_AT + 8 * place)]
        for value in values:
            lines += [(_EQUAL, 0, 1, value), (_RETURN, 0, 0, _ALLOW)]
        lines.append((_RETURN, 0, 0, _EPERM))
    lines.append((_RETURN, 0, 0, _EPERM))
    return b"".join(struct.pack("=HBBI", *line) for line in lines)


def _numbers(table: str, column: int) -> list[int]:
    rows = [entry.split() for entry in table.split(",")]
    return [number for row in rows if (number := int(row[1 + column])) >= 0]
