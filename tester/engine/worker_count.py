"""How many runs to make at the same time: one for each CPU, and no more than fit into the memory.

Only what this process may use counts. In a container that is often less than the machine has.
"""

from __future__ import annotations

import math
import os
from collections.abc import Iterator
from pathlib import Path

__all__ = ["RUN_BYTES", "cpu_count", "worker_count"]

RUN_BYTES = 384 << 20
"""Memory that a worker needs with all processes below it, and some to spare."""

_GROUPS = Path("/sys/fs/cgroup")
_OWN = Path("/proc/self/cgroup")


def worker_count(groups: Path = _GROUPS, own: Path = _OWN) -> int:
    """The number of runs that this process should make at the same time, at least 1.

    Args:
        groups: where the kernel shows the limits of control groups, in either version of that interface.
        own: the file that names the groups of this process.
    """
    limits = [_memory_of_the_machine()]
    for group in _groups_above("memory", groups, own):
        limits += _numbers(group / "memory.max") + _numbers(group / "memory.limit_in_bytes")
    return int(max(1, min(cpu_count(groups, own), min(limits) // RUN_BYTES)))


def cpu_count(groups: Path = _GROUPS, own: Path = _OWN) -> int:
    """The number of CPUs that this process may use, at least 1. Half a CPU counts as one."""
    cpus: float = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    for group in _groups_above("cpu", groups, own):
        share = _numbers(group / "cpu.max")
        share = share or _numbers(group / "cpu.cfs_quota_us") + _numbers(group / "cpu.cfs_period_us")
        if len(share) == 2 and min(share) > 0:  # the older interface shows no limit as -1
            cpus = min(cpus, share[0] / share[1])
    return max(1, math.ceil(cpus))


def _groups_above(controller: str, groups: Path, own: Path) -> Iterator[Path]:
    """The folders of this process's control groups and of all groups around them: each may set a limit."""
    try:
        lines = own.read_text().splitlines()
    except OSError:  # this is not Linux
        return
    for line in lines:
        _, controllers, path = line.split(":", 2)
        if not controllers or controller in controllers.split(","):
            top = groups / controller if controllers else groups
            inner = top / path.strip("/")
            yield from (each for each in (inner, *inner.parents) if each.is_relative_to(top))


def _numbers(file: Path) -> list[float]:
    """The numbers in `file`, where "max" is infinite; none if there is no such file."""
    try:
        return [float(word.replace("max", "inf")) for word in file.read_text().split()]
    except OSError:
        return []


def _memory_of_the_machine() -> float:
    try:
        return os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    except (AttributeError, OSError, ValueError):
        return math.inf
