"""What does ten times the work cost? `python -m benchmarks.scaling` prints the factors for CPU time and memory.

Each figure is from a process of its own. Memory is the growth of its peak over that of a very short run. Ten small
runs share one CPU with the large one, so that a machine whose speed varies slows both sides alike.
"""

from __future__ import annotations

import contextlib
import os
import resource
import time
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from statistics import fmean

from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.clusters.service_cluster import ReplicatedKVCluster


def log(run: Run, entries: int) -> None:
    """entries in the log, committed one by one"""
    cluster = RaftCluster(run, 3, time_limit=4000.0)
    for command in range(entries):
        cluster.one(command, 2)


def length(run: Run, seconds: int) -> None:
    """seconds of puts, with snapshots"""
    cluster = ReplicatedKVCluster(run, 3, max_raft_state=1000, time_limit=4000.0)
    clerk = cluster.clerk()
    while cluster.now < seconds:
        clerk.put("key", "value", clerk.get("key")[1])
        cluster.sleep(0.05)
    cluster.assert_linearizable()


def clerks(run: Run, count: int) -> None:
    """clerks, each with ten gets and puts on one of ten keys"""
    cluster = ReplicatedKVCluster(run, 3, max_raft_state=1000, time_limit=4000.0)

    def work(key: str) -> None:
        clerk = cluster.clerk()
        for _ in range(10):
            clerk.put(key, "value", clerk.get(key)[1])

    for task in [cluster.spawn(work, str(number % 10)) for number in range(count)]:
        task.join()
    cluster.assert_linearizable()


def cost(work: Callable[[Run, int], None], size: int) -> tuple[float, int]:
    """CPU seconds, and the growth of the peak memory."""
    marks = []
    for amount in (1, size):
        with contextlib.closing(Run(1, Options())) as run:
            work(run, amount)
        marks.append((time.process_time(), resource.getrusage(resource.RUSAGE_SELF).ru_maxrss))
    return marks[1][0] - marks[0][0], marks[1][1] - marks[0][1]


def main() -> None:
    if hasattr(os, "sched_setaffinity"):
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    with ProcessPoolExecutor(2, max_tasks_per_child=1) as pool:
        for work, size in ((log, 100), (log, 1000), (length, 30), (clerks, 20)):
            large, *smalls = pool.map(cost, [work] * 11, [10 * size] + [size] * 10)
            small = [fmean(column) for column in zip(*smalls, strict=True)]
            factors = f"{large[0] / small[0]:.1f} × CPU time, {large[1] / max(small[1], 1):.1f} × memory"
            print(f"from {size} to {10 * size} {work.__doc__}: {factors}", flush=True)


if __name__ == "__main__":
    main()
