"""Servers as processes: whether they still run, and damage to their disks."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

import psutil

from tests.harness.waiting import eventually


def is_running(pid: int) -> bool:
    """Whether the process is there and no zombie."""
    try:
        return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def wait_until_gone(pids: Iterable[int]) -> None:
    """Killed children are gone only once the kernel has reaped them."""
    eventually(lambda: not any(map(is_running, pids)))


def damage(folder: Path) -> None:
    """Flips a bit of what is durable on the disk in `folder`."""
    log = folder / "log"
    data = bytearray(log.read_bytes())
    data[60] ^= 1
    log.write_bytes(data)
