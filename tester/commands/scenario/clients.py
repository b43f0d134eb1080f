"""The operations of a scenario's load: `get` and `put` calls for a store, and commands for a bare Raft."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import partial

from tester.clusters.clerks import PATIENCE
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.service_cluster import ReplicatedKVCluster
from tester.trace.operation_times import OperationTimes

_KEYS = [f"k{number}" for number in range(40)]


class StoreClients:
    """Clerks that read and write random keys. Each `put` names the newest version that any clerk has seen."""

    def __init__(self, cluster: ReplicatedKVCluster, count: int) -> None:
        self._cluster = cluster
        self._clerks = [cluster.clerk() for _ in range(count)]
        self._version_by_key: Counter[str] = Counter()
        self._has_read_stale = False

    def operate(self, client: int) -> str:
        """Does one operation, and returns its outcome."""
        clerk, random = self._clerks[client], self._cluster.random
        key = _KEYS[random.below(len(_KEYS))]
        # The second clerk only reads. A put would drive it away from a deposed leader that still answers gets.
        if client == 1 or random.chance(500):
            return self._get(client, key)
        version = self._version_by_key[key]
        outcome = clerk.put(key, f"{clerk.name} {clerk.requests}", version)
        if outcome == "OK":
            self._version_by_key[key] = max(self._version_by_key[key], version + 1)
        return outcome

    def _get(self, client: int, key: str) -> str:
        least_version = self._version_by_key[key]
        _, version, outcome = self._clerks[client].get(key)
        self._has_read_stale = version < least_version
        self._version_by_key[key] = max(self._version_by_key[key], version)
        return outcome

    def pause_all_but(self, client: int) -> None:
        self._cluster.clerks.suspend(clerk for clerk in self._clerks if clerk is not self._clerks[client])

    def resume(self) -> None:
        self._cluster.clerks.resume_suspended()

    def check(self) -> None:
        """Checks the history right after a suspicious result, because a report explains only a run's last seconds."""
        if self._has_read_stale:
            self._has_read_stale = False
            self._cluster.assert_linearizable()

    def last_reads(self) -> list[Callable[[], str]]:
        """Returns operations of client 0 that read every key once more, which shows a lost write."""
        return [partial(self._get, 0, key) for key in sorted(self._version_by_key)]

    def finish(self) -> None:
        self._cluster.assert_linearizable()


class RaftClients:
    """Clients that call `start` on the newest leader. An operation ends when any server applies its command.

    Args:
        calm_at: a time after the last fault. From then on, a command must be applied as quickly as in a graded test.
    """

    def __init__(self, cluster: RaftCluster, times: OperationTimes, calm_at: float) -> None:
        self._cluster, self._times, self._calm_at = cluster, times, calm_at
        self._leader_by_term = cluster.rafts[0].trace.leaders
        self._only_client: int | None = None
        """The client that goes on while all others are paused."""

    def operate(self, client: int) -> str:
        cluster = self._cluster
        command = cluster.command()
        while not self._try(client, command):
            cluster.sleep(0.02)
        return "OK"

    def _try(self, client: int, command: int) -> bool:
        """Returns whether `command` has been applied. Once no fault is to come, a failure to apply it ends the run."""
        if self._only_client == client:
            # The load may have left long logs to repair, so this client is as patient as a clerk.
            self._cluster.one(command, 1, patience=PATIENCE, allows_slow_repair=True)
        elif self._only_client is not None:
            return False
        elif self._cluster.now < self._calm_at:
            return self._is_applied(command)
        else:
            self._cluster.one(command, 1)
        return True

    def _is_applied(self, command: int) -> bool:
        """Starts `command`, and waits until its index is applied or a newer leader appears."""
        cluster, term = self._cluster, max(self._leader_by_term, default=0)
        if not term:
            return False
        leader, started = self._leader_by_term[term].source, cluster.coordinator.now
        result = cluster.server(leader).start_surely(command)
        if result is None or not result[2]:
            return False
        index, applied = result[0], cluster.applied
        cluster.wait_until(lambda: index in applied.moments or max(self._leader_by_term) > term, within=2, every=0.001)
        if index not in applied.moments or applied.command(index) != command:
            return False
        self._times.finished_command(leader, index, started=started, now=cluster.coordinator.now)
        return True

    def pause_all_but(self, client: int) -> None:
        self._only_client = client

    def resume(self) -> None:
        self._only_client = None

    def check(self) -> None:
        """Does nothing, because the judge checks each command when it is applied."""

    def last_reads(self) -> list[Callable[[], str]]:
        return []

    def finish(self) -> None:
        """Checks that all servers apply one more command."""
        self._cluster.one(self._cluster.command(), self._cluster.n, allows_slow_repair=True)
