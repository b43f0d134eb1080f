"""Gives the processes that pin their servers to a CPU different ones, whichever commands have started them."""

from __future__ import annotations

import errno
import functools
import itertools
import os
import socket

__all__ = ["own_cpu", "take_cpu"]


@functools.cache
def own_cpu() -> int | None:
    """The CPU that this process keeps until it ends; None if it cannot choose one."""
    taken = take_cpu()
    if taken is None:
        return None
    taken[1].detach()  # the descriptor stays open
    return taken[0]


def take_cpu() -> tuple[int, socket.socket] | None:
    """Reserves the CPU with the fewest reservations, until the returned socket is closed. Only Linux can do that."""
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
