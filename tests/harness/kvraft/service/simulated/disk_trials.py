"""Faults of disks in the calm after a storm, where no other fault can excuse a node that does not commit."""

from __future__ import annotations

from collections.abc import Callable

from labrpc.base.verdict import Rule
from tester.clusters.storm.draws import Draws
from tester.judge.convergence import CONVERGES
from tester.porcupine import KvInput
from tests.harness.kvraft.service.simulated.simulated_service import DISK_TIMEOUT, SimulatedService

HEALTHY_COMMITS = Rule(
    "healthy-commits", "A cluster that reports itself healthy commits.", "docs/service/operations.md"
)
SICK_RETIRES = Rule(
    "sick-retires",
    "A node that cannot save says so, acknowledges nothing, and lets another lead.",
    "docs/service/operations.md",
)
CATCHES_UP_FIRST = Rule(
    "catches-up-first", "A transfer to a node that lags stops no write.", "docs/service/operations.md"
)

NOTICE_SECONDS = 3 * DISK_TIMEOUT + 0.3
"""Two periods of the probe, the limit, and a heartbeat that tells the leader."""

_LOSSES = ("lose", "data"), ("lose", "data/raft"), ("lose", "data/raft/log"), ("replace_by_copy", "data/raft/log")


class DiskTrials:
    """Needs members that agree. `put(node)` returns whether a put has gone through that node's log."""

    def __init__(self, cluster: SimulatedService, random: Draws, put: Callable[[str], bool]) -> None:
        self._cluster, self._random, self._put = cluster, random, put

    def run_one(self) -> None:
        """Runs a trial, and mends the disks. All nodes must then serve again."""
        cluster = self._cluster
        trial = self._random.choice(self.hung, self.hung, self.lost, self.lost, self.slow, self.lagging_successor)
        trial()
        cluster.outcomes["trial", trial.__name__] += 1
        self._on_disks(cluster.members, "mend")
        if not cluster.wait_until(lambda: not any(map(self._problem, cluster.members)), within=30, every=0.2):
            problems = list(map(self._problem, cluster.members))
            raise CONVERGES.failed(f"30 s after their disks were mended, the members say {problems}")

    def hung(self) -> None:
        victims = self._victims()
        self._on_disks(victims, "hang")
        if self._random.one_in(2):  # else the cluster is idle
            self._cluster.spawn(self._put, self._cluster.leader)
        self._judge(victims)

    def lost(self) -> None:
        victims = self._victims()
        self._on_disks(victims, *self._random.choice(*_LOSSES))
        if not self._random.one_in(3) and self._commits(within=0.3) and not self._is_minority(victims):
            raise SICK_RETIRES.failed(f"a put was acknowledged after the nodes {victims} had lost their logs")
        self._judge(victims)
        cluster, leader, get = self._cluster, self._cluster.leader, KvInput("get", "a")
        # An idle leader may have heard of its followers' losses before it finds its own.
        if leader in victims and not cluster.wait_until(
            lambda: not cluster.operate(leader, get, "index"), within=NOTICE_SECONDS, every=0.2
        ):
            raise SICK_RETIRES.failed(f"node {leader} has lost its log, and still answers as the leader")

    def slow(self) -> None:
        """All disks are slower than the limit. No other leader would do better."""
        cluster, leaders = self._cluster, len(self._cluster.leaders)
        self._on_disks(cluster.members, "slow_down", 1.5 * DISK_TIMEOUT)
        if not self._commits(within=10) or len(cluster.leaders) > leaders:
            raise CONVERGES.failed("with all disks equally slow, the leader does not stay and commit")

    def lagging_successor(self) -> None:
        cluster = self._cluster
        followers = sorted(set(cluster.members) - {cluster.leader}, key=int)
        if len(followers) < 2:
            return
        self._on_disks(followers[:1], "hang")
        if self._random.one_in(2):  # else its log is complete
            self._commits(within=1)
        cluster.call(cluster.leader, "transfer", 0)
        for _ in range(2):
            cluster.sleep(0.1)
            if not self._commits(within=1):
                raise CATCHES_UP_FIRST.failed(f"a put failed during a transfer to {followers[0]}, whose disk hangs")

    def _judge(self, victims: list[str]) -> None:
        cluster = self._cluster
        if not cluster.wait_until(lambda: all(map(self._problem, victims)), within=NOTICE_SECONDS, every=0.1):
            raise SICK_RETIRES.failed(f"one of the nodes {victims} serves {NOTICE_SECONDS:g} s after its disk failed")
        if self._is_minority(victims):
            if not cluster.wait_until(lambda: not self._problem(cluster.leader), within=10, every=0.1):
                raise SICK_RETIRES.failed(f"only the nodes {victims} are sick, but no leader serves")
        elif cluster.wait_until(lambda: self._problem(cluster.leader), within=NOTICE_SECONDS, every=0.1):
            return
        if not self._commits(within=1):
            raise HEALTHY_COMMITS.failed(f"leader {cluster.leader} reports no problem, and commits no put")

    def _victims(self) -> list[str]:
        cluster = self._cluster
        followers = self._random.shuffled([node for node in cluster.members if node != cluster.leader])
        return self._random.choice([cluster.leader], followers[:1], followers, cluster.members) or cluster.members

    def _is_minority(self, nodes: list[str]) -> bool:
        return 2 * len(nodes) < len(self._cluster.members)

    def _on_disks(self, nodes: list[str], *fault: object) -> None:
        for node in nodes:
            self._cluster.call(node, "disk", *fault)

    def _problem(self, node: str) -> str:
        return str(self._cluster.call(node, "problem"))

    def _commits(self, within: float) -> bool:
        cluster, results = self._cluster, list[bool]()
        cluster.spawn(lambda: results.append(self._put(cluster.leader)))
        cluster.wait_until(lambda: results, within=within, every=0.05)
        return any(results)
