"""Decides how many runs to execute in parallel: one for each CPU, but no more than fit into memory.

Only the CPUs and memory that this process may use count. In a container that is often less than the machine has.
"""

from __future__ import annotations

import math
import os
from collections.abc import Iterator
from pathlib import Path

RUN_BYTES = 512 << 20
"""The memory that one worker needs, with its child processes. In part 4A, a Raft that polls takes about 440 MB."""

_GROUPS = Path("/sys/fs/cgroup")
_OWN = Path("/proc/self/cgroup")


def worker_count(groups: Path = _GROUPS, own: Path = _OWN, *, assumed_bytes: float = math.inf) -> int:
    """Returns the number of runs to execute in parallel, at least 1.

    Args:
        groups: the mount point of the cgroup file system, version 1 or 2.
        own: the file that lists the cgroups of this process.
        assumed_bytes: the limit on memory to assume if no cgroup shows one.
    """
    machine, limits = _memory_of_the_machine(), []
    for group in _groups_above("memory", groups, own):
        limits += _numbers(group / "memory.max") + _numbers(group / "memory.limit_in_bytes")
    memory = min((limit for limit in limits if limit < machine), default=min(machine, assumed_bytes))
    return int(max(1, min(cpu_count(groups, own), memory // RUN_BYTES)))


def cpu_count(groups: Path = _GROUPS, own: Path = _OWN) -> int:
    """Returns the number of CPUs that this process may use, at least 1. A fractional quota is rounded up."""
    cpus: float = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    for group in _groups_above("cpu", groups, own):
        share = _numbers(group / "cpu.max")
        share = share or _numbers(group / "cpu.cfs_quota_us") + _numbers(group / "cpu.cfs_period_us")
        if len(share) == 2 and min(share) > 0:  # in cgroup v1, -1 means no limit
            cpus = min(cpus, share[0] / share[1])
    return max(1, math.ceil(cpus))


def _groups_above(controller: str, groups: Path, own: Path) -> Iterator[Path]:
    """Yields the folders of this process's cgroups and of all their ancestors, since each may set a limit."""
    try:
        lines = own.read_text().splitlines()
    except OSError:  # this is not Linux
        return
    for line in lines:
        _, controllers, path = line.split(":", 2)
        if not controllers or controller in controllers.split(","):
            top = groups / controller if controllers else groups
            inner = top / path.strip("/")
            yield from (folder for folder in (inner, *inner.parents) if folder.is_relative_to(top))


def _numbers(file: Path) -> list[float]:
    """Returns the numbers in `file`, reading "max" as infinity. Returns [] if the file cannot be read."""
    try:
        return [float(word.replace("max", "inf")) for word in file.read_text().split()]
    except OSError:
        return []


def _memory_of_the_machine() -> float:
    try:
        return os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    except AttributeError, OSError, ValueError:
        return math.inf
