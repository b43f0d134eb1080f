"""The two protocols with threads and RPCs, under the default schedule."""

from __future__ import annotations

from pathlib import Path

from benchmarks.simulators.threaded_node import Node
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Run

LATENCY = 0.0105
"""Seconds one way, on average: that of seedloop, which cannot be set."""

_SETTINGS = ProjectSettings(Path(__file__).parent, test_module=Node.__module__)


def round_trips(seed: int, trips: int) -> int:
    with OwnCluster(Run(seed), Node, 2, latency=LATENCY, patience=1e4, time_limit=1e4, settings=_SETTINGS) as cluster:
        return int(cluster.server(1).count_to(trips))


def two_increments(seed: int) -> int:
    with OwnCluster(Run(seed), Node, 3, latency=LATENCY, settings=_SETTINGS) as cluster:
        first = cluster.spawn(cluster.server(1).increment)
        cluster.sleep(3 * LATENCY)
        cluster.server(2).increment()
        first.join()
        return int(cluster.server(0).read(None))
