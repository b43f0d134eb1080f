"""Collects facts that affect a benchmark's figures: the machine, its disk speed and its load average."""

from __future__ import annotations

import contextlib
import os
import platform
import tempfile
import time
from datetime import UTC, datetime
from importlib import metadata
from pathlib import Path
from typing import Any

import psutil

from kvraft.load import Histogram

FSYNCS = 50
FSYNC_BYTES = 4096


def machine_facts() -> dict[str, Any]:
    """Returns the number of cores, the kernel, software versions, the time and the load average as JSON data."""
    return {
        "at": datetime.now(UTC).isoformat(timespec="seconds"),
        "cores": len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count(),
        "kernel": f"{platform.system()} {platform.release()}",
        "machine": platform.machine(),
        "python": f"{platform.python_implementation()} {platform.python_version()}",
        "raftlab": _version("raftlab"),
        "grpcio": _version("grpcio"),
        "load_average": load_average(),
    }


def load_average() -> float | None:
    with contextlib.suppress(OSError):
        return round(os.getloadavg()[0], 2)
    return None


def fsync_times(folder: Path) -> dict[str, float]:
    """Measures how long it takes to append and fsync 4 KB in `folder`. Returns the median and p99 in seconds.

    Raises:
        OSError: the file cannot be created or written.
    """
    times = Histogram()
    with tempfile.TemporaryFile(dir=folder, buffering=0) as file:
        for _ in range(FSYNCS):
            began = time.perf_counter()
            file.write(b"x" * FSYNC_BYTES)
            os.fsync(file.fileno())
            times.add(time.perf_counter() - began)
    return {"p50": times.percentile(50), "p99": times.percentile(99), "count": FSYNCS, "bytes": FSYNC_BYTES}


def cpu_seconds(process: int) -> float | None:
    """Returns the CPU seconds that a process has used so far, or None if it is gone or may not be inspected."""
    with contextlib.suppress(psutil.Error):
        times = psutil.Process(process).cpu_times()
        return float(times.user + times.system)
    return None


def memory_bytes(process: int) -> int | None:
    """Returns the resident memory of a process in bytes, or None if it is gone or may not be inspected."""
    with contextlib.suppress(psutil.Error):
        return int(psutil.Process(process).memory_info().rss)
    return None


def _version(package: str) -> str | None:
    with contextlib.suppress(metadata.PackageNotFoundError):
        return metadata.version(package)
    return None
