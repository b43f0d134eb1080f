"""Clusters of programs/storm_servers.py, and what a storm has done to them."""

from __future__ import annotations

from pathlib import Path

from labrpc.base.decision_ledger import Decision
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Run
from tests.harness.conftest import FixedDisturbance

PROGRAMS = Path(__file__).parent / "programs"
PROBE, CLIENT = "storm_servers:Probe", "storm_servers:Client"


class QuietDisturbance(FixedDisturbance):
    """No stalls and no slow links, even in a storm."""

    def storm(self) -> None:
        self.is_stormy = True


def own_cluster(run: Run, cls: str, servers: int, **options) -> OwnCluster:
    return OwnCluster(run, cls, servers, settings=ProjectSettings(PROGRAMS), time_limit=2000, **options)


def probes(run: Run, servers: int = 3, **options) -> OwnCluster:
    """Probes whose messages take about 0.1 ms: a round trip is rounded to 0 ms."""
    return own_cluster(run, PROBE, servers, latency=0.0001, **options)


def steps_of(run: Run) -> list[Decision]:
    """The faults and the work of a recorded run's storm."""
    return [each for each in run.decisions if each.stream.startswith("event/storm/")]


def kind_of(step: Decision) -> str:
    """The name of its fault, or "work"."""
    return step.stream.rpartition("/")[2]
