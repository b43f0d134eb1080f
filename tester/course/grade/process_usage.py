"""CPU time and memory of this process and its descendants, read from Linux's /proc; unknown elsewhere."""

from __future__ import annotations

import contextlib
import errno
import os
import socket
import sys
from pathlib import Path

if sys.platform != "win32":
    import resource

__all__ = ["below", "cpu_seconds", "memory_of_self", "take_cpu"]

_PROC = Path("/proc")
_TICKS = os.sysconf("SC_CLK_TCK") if hasattr(os, "sysconf") else 100


def below(pid: int) -> list[int]:
    """The descendants of process `pid`."""
    found = _children(pid)
    for each in found:  # the list grows while it is read
        found += _children(each)
    return found


def _children(pid: int) -> list[int]:
    children: list[int] = []
    with contextlib.suppress(OSError):
        for task in (_PROC / str(pid) / "task").iterdir():
            with contextlib.suppress(OSError):
                children += map(int, (task / "children").read_text().split())
    return children


def cpu_seconds(pid: int) -> float:
    """CPU time used by `pid` and its ended children; 0 if the process no longer exists."""
    try:
        fields = (_PROC / str(pid) / "stat").read_text().rpartition(")")[2].split()
    except OSError:
        return 0.0
    return sum(map(int, fields[11:15])) / _TICKS


def memory_of_self() -> int:
    """This process's current memory in bytes; without /proc, its peak; on Windows 0."""
    if sys.platform == "win32":
        return 0
    try:
        return int((_PROC / "self" / "statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")
    except OSError:
        most = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        return most if sys.platform == "darwin" else most * 1024


def take_cpu() -> tuple[int, socket.socket] | None:
    """Reserves the CPU that the fewest workers on this machine have reserved.

    Returns:
        the CPU's index among those that this process may use, and a socket that keeps the reservation until it is
        closed; None if a process cannot choose its CPU on this system.
    """
    if not hasattr(os, "sched_getaffinity"):
        return None
    cpus = sorted(os.sched_getaffinity(0))
    number = 0
    while True:
        others, place = divmod(number, len(cpus))
        held = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        try:
            held.bind(f"\0raftlab-cpu-{os.getuid()}-{cpus[place]}-{others}")
        except OSError as error:
            held.close()
            if error.errno != errno.EADDRINUSE:
                return None
            number += 1
        else:
            return place, held
