"""Hands out CPUs to processes that pin their servers to one CPU.

The reservations hold across commands, so two such processes avoid sharing a CPU.
"""

from __future__ import annotations

import errno
import functools
import itertools
import os
import socket

__all__ = ["own_cpu", "take_cpu"]


@functools.cache
def own_cpu() -> int | None:
    """Reserves a CPU until this process ends, and returns its number. Returns None if none can be reserved."""
    taken = take_cpu()
    if taken is None:
        return None
    taken[1].detach()  # the descriptor stays open
    return taken[0]


def take_cpu() -> tuple[int, socket.socket] | None:
    """Reserves the CPU with the fewest reservations. Returns it with a socket that holds the reservation until closed.

    Returns None on systems other than Linux.
    """
    cpus = sorted(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else []
    for number, cpu in enumerate(itertools.cycle(cpus)):
        held = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        try:
            held.bind(f"\0raftlab-cpu-{os.getuid()}-{cpu}-{number // len(cpus)}")
            return cpu, held
        except OSError as error:
            held.close()
            if error.errno != errno.EADDRINUSE:
                break
    return None
