"""Hands out CPUs to processes that pin their servers to one CPU.

The reservations hold across commands, so two such processes avoid sharing a CPU.
"""

from __future__ import annotations

import errno
import functools
import itertools
import os
import socket


@functools.cache
def own_cpu() -> int | None:
    """Reserves a CPU until this process ends, and returns its number. Returns None if none can be reserved."""
    cpu_and_reservation = take_cpu()
    if cpu_and_reservation is None:
        return None
    cpu, reservation = cpu_and_reservation
    reservation.detach()  # the descriptor stays open
    return cpu


def take_cpu() -> tuple[int, socket.socket] | None:
    """Reserves the CPU with the fewest reservations. Returns it with a socket that holds the reservation until closed.

    Returns None on systems other than Linux.
    """
    cpus = sorted(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else []
    # A reservation is a socket's name, which the kernel frees when its process ends. Each round tries one name for each
    # CPU, so a CPU gets a second reservation only if every CPU has a first one.
    for attempt, cpu in enumerate(itertools.cycle(cpus)):
        round_number = attempt // len(cpus)
        reservation = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        try:
            reservation.bind(f"\0raftlab-cpu-{os.getuid()}-{cpu}-{round_number}")
            return cpu, reservation
        except OSError as error:
            reservation.close()
            if error.errno != errno.EADDRINUSE:  # another name would fail too
                break
    return None
