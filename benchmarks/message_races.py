"""Counts the seeds with which raftlab hits each of three races between messages. Nothing fails in these runs.

    python -m benchmarks.message_races [--seeds 1000]

lost update      Two clients each read a counter and write it back plus one. The second starts three latencies later.
overtaken write  Two clients each write once. The second starts one latency later, but its write arrives first.
stale backup     A primary replies to a write while it sends the copy. The client then reads the backup's old value.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Callable
from pathlib import Path

from benchmarks.racing_node import Node
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Plan, Run
from tester.clusters.storm import Storm

LATENCY = 0.0105
"""The mean time of a message in seconds. It is that of seedloop, where it cannot be changed."""

_SETTINGS = ProjectSettings(Path(__file__).parent, test_module=Node.__module__)


def new_cluster(run: Run, stalls: str = "") -> OwnCluster:
    return OwnCluster(run, Node, 3, latency=LATENCY, stalls=stalls, settings=_SETTINGS)


def loses_an_update(cluster: OwnCluster) -> bool:
    first_client = cluster.spawn(cluster.server(1).increment)
    cluster.sleep(3 * LATENCY)
    cluster.server(2).increment()
    first_client.join()
    return bool(cluster.server(0).read(None) != 2)


def overtakes_a_write(cluster: OwnCluster) -> bool:
    first_client = cluster.spawn(cluster.server(1).send, 1)
    cluster.sleep(LATENCY)
    cluster.server(2).send(2)
    first_client.join()
    return bool(cluster.server(0).read(None) != 2)


def reads_a_stale_backup(cluster: OwnCluster) -> bool:
    return bool(cluster.server(2).write_and_read_the_backup(1) != 1)


def run_of_a_hunt(seed: int) -> Run:
    return Run(seed, plan=Plan(spreads_delays=True))


def run_of_a_storm(seed: int) -> Run:
    """Returns a run with the delays of a storm. The storm never rages, so it injects no faults."""
    run = Run(seed)
    Storm(run)
    return run


RACES = {"lost update": loses_an_update, "overtaken write": overtakes_a_write, "stale backup": reads_a_stale_backup}
RUNS: dict[str, Callable[[int], Run]] = {"plain test": Run, "hunt": run_of_a_hunt, "storm": run_of_a_storm}


def count_hits(race: Callable[[OwnCluster], bool], new_run: Callable[[int], Run], seeds: int) -> int:
    """Returns with how many of the seeds from 1 to `seeds` the race occurs."""
    hits = 0
    for seed in range(1, seeds + 1):
        with new_cluster(new_run(seed)) as cluster:
            if race(cluster):
                hits += 1
    return hits


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=1000)
    seeds = parser.parse_args().seeds
    for run_name, new_run in RUNS.items():
        for race_name, race in RACES.items():
            began = time.process_time()
            hits = count_hits(race, new_run, seeds)
            cpu_ms = 1000 * (time.process_time() - began) / seeds
            print(f"{run_name}, {race_name}: {hits} of {seeds} seeds, {cpu_ms:.1f} ms of CPU time for each", flush=True)


if __name__ == "__main__":
    main()
