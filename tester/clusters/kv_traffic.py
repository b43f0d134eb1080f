"""Traffic for the tests of parts 4A and 4B: clients put and get while servers crash and the network is partitioned.

three times:  clients work  ||  partitions  ||  crashes   -->  network healed, clients done  -->  all servers restart
each time:    the whole history is linearizable
"""

from __future__ import annotations

from collections.abc import Callable

from tester.clusters.clerks import Clerk
from tester.clusters.cluster import Cluster
from tester.clusters.service_cluster import ReplicatedKVCluster, RSMCluster
from tester.judge.graded_rules import FAST_PUTS

ITERATIONS = 3
WORK_TIME = 1.0
"""Seconds of traffic in an iteration. It goes on for longer if a fault lasts longer."""

PAUSE_PER_CLIENT = 0.08
"""Seconds. With n clients, each pauses for up to n times this long between two operations.

The total load is then about the same for any number of clients.
"""

MOST_RAFT_STATES = 8
"""The limit on the size of Raft state in a healed and idle cluster, as a multiple of `max_raft_state`."""


PUTS = 300
SLOWEST_PUT = 0.1 / 3
"""Seconds that a put may take on average.

That is three puts per heartbeat interval of 100 ms, so a service is too slow if each put waits for a heartbeat.
"""


class TrafficClient:
    """A client that puts and gets at random."""

    def __init__(self, cluster: Cluster, clerk: Clerk, keys: list[str], longest_pause: float) -> None:
        self._cluster = cluster
        self._clerk = clerk
        self._keys = keys
        self._longest_pause = longest_pause
        self._versions = dict.fromkeys(keys, 0)
        """The version that this client believes each key to have."""
        self._count = 0

    def work(self, goes_on: Callable[[], bool]) -> None:
        """Puts and gets at random, with pauses in between, while `goes_on()` is true."""
        random = self._cluster.random
        while goes_on():
            key = self._keys[random.below(1 + random.below(len(self._keys)))]  # the first keys are drawn most often
            if random.chance(500):
                self._put(key)
            else:
                _, self._versions[key], _ = self._clerk.get(key)
            self._cluster.sleep(random.between(0, self._longest_pause))

    def _put(self, key: str) -> None:
        self._count += 1
        err = self._clerk.put(key, f"{self._clerk.name}-{self._count}", self._versions[key])
        if err == "OK":
            self._versions[key] += 1
        else:
            _, self._versions[key], _ = self._clerk.get(key)


def run_traffic(
    cluster: ReplicatedKVCluster,
    clients: int,
    *,
    partitions: bool = False,
    crashes: bool = False,
    random_keys: bool = False,
    most_raft_state: int | None = None,
) -> None:
    """Lets `clients` clients use the service in three iterations, and checks its answers.

    Args:
        partitions: while the clients work, a random partition splits the servers in two for 1.0–1.2 s.
        crashes: single servers crash and restart while the clients work, and all servers after each iteration.
        random_keys: whether the clients use 100 keys; else all use the same one.
        most_raft_state: bytes of Raft state that each server may have at the end of each iteration.

    Raises:
        AssertionError: the history is not linearizable, or a server has too much Raft state.
    """
    keys = [f"k{number}" for number in range(100)] if random_keys else ["k"]
    observer = cluster.clerk()
    workers = [TrafficClient(cluster, cluster.clerk(), keys, PAUSE_PER_CLIENT * clients) for _ in range(clients)]
    for _ in range(ITERATIONS):
        _work(cluster, workers, partitions=partitions, crashes=crashes)
        cluster.network.heal()
        if crashes:
            _restart_all(cluster)
        if not random_keys:
            observer.get("k")  # shows whether the latest puts have survived
        cluster.assert_linearizable()
        if most_raft_state is not None:
            cluster.sleep(1)  # entries that the faults kept from being committed can be compacted only now
            demand_short_logs(cluster, most_raft_state)


def _work(cluster: ReplicatedKVCluster, workers: list[TrafficClient], *, partitions: bool, crashes: bool) -> None:
    end = cluster.now + WORK_TIME
    faults = []
    if partitions:
        faults.append(cluster.spawn(lambda: _partition_once(cluster)))
    if crashes:
        faults.append(cluster.spawn(lambda: _crash_some(cluster)))

    def goes_on() -> bool:
        return cluster.now < end or not all(fault.done for fault in faults)

    tasks = [cluster.spawn(worker.work, goes_on) for worker in workers]
    for task in (*faults, *tasks):
        task.join()


def _partition_once(cluster: ReplicatedKVCluster) -> None:
    """Partitions the servers at random for about a second. Then heals the network, and lets the sides catch up."""
    random = cluster.random
    cluster.sleep(random.between(0.05, 0.2))
    sides: tuple[list[int], list[int]] = [], []
    for server in range(cluster.n):
        sides[random.below(2)].append(server)
    cluster.network.partition(*sides)
    cluster.sleep(random.between(1.0, 1.2))
    cluster.network.heal()
    cluster.sleep(random.between(0.1, 0.4))


def _crash_some(cluster: ReplicatedKVCluster) -> None:
    """Crashes and restarts single servers, sometimes in the middle of an RPC or a save."""
    random = cluster.random
    for _ in range(3):
        cluster.sleep(random.between(0.05, 0.2))
        victim = random.below(cluster.n)
        cluster.crash(victim, before_effect=random.below(8))
        deadline = cluster.now + 0.2
        while cluster.server(victim).is_up and cluster.now < deadline:
            cluster.sleep(0.01)
        if cluster.server(victim).is_up:
            cluster.crash(victim)
        cluster.sleep(random.between(0.05, 0.3))
        cluster.start(victim)


def _restart_all(cluster: ReplicatedKVCluster) -> None:
    for server in range(cluster.n):
        cluster.crash(server)
    cluster.sleep(cluster.random.between(0.1, 0.5))
    for server in range(cluster.n):
        cluster.start(server)


def put_alone(clerk: Clerk, key: str, value: str, version: int) -> None:
    """Puts `value` at the key's current `version`, and asserts success. No other client may write to the key."""
    clerk.demand(
        clerk.put(key, value, version) in ("OK", "MAYBE"),
        "expected OK or MAYBE because no other client can have changed the key",
    )


def demand_short_logs(cluster: ReplicatedKVCluster | RSMCluster, most: int) -> None:
    """Asserts that no running server has more than `most` bytes of Raft state."""
    for server in range(cluster.n):
        size = cluster.shrunk_state(server, most)
        with cluster.examining(cluster.latest_saves(server)):
            assert size <= most, (
                f"server {server} has {size} bytes of Raft state, but the limit is {most}; "
                f"{cluster.last_compaction(server)}"
            )


def demand_speed(cluster: ReplicatedKVCluster) -> None:
    """Checks that `PUTS` puts in a row on a healthy cluster do not wait for heartbeats.

    Raises:
        AssertionError: the puts are too slow, or one did not end in OK.
    """
    clerk = cluster.clerk()
    # On the real clock of a busy machine, an answer may arrive only after the clerk has sent its request again.
    good = ("OK", "MAYBE") if cluster.run.options.is_real else ("OK",)
    clerk.demand(
        clerk.put("x", "0", 0) in good, "expected OK because nothing failed", nothing_failed=True
    )  # by now there is a leader
    began = cluster.now
    for version in range(1, PUTS):
        clerk.demand(
            clerk.put("x", str(version), version) in good,
            "expected OK because nothing failed and no other client writes",
            nothing_failed=True,
        )
    seconds = (cluster.now - began) / (PUTS - 1)
    if seconds > SLOWEST_PUT:
        server = cluster.clerks.story().slow_server(clerk.name, round(began * 1e9), cluster.coordinator.now)
        with cluster.examining(key="x"):
            raise FAST_PUTS.failed(
                f"a put took {seconds * 1000:.1f} ms on average, but the limit is {SLOWEST_PUT * 1000:.1f} ms",
                *filter(None, [server, clerk.name]),
            )
    clerk.demand(
        clerk.get("x") == (str(PUTS - 1), PUTS, "OK"),
        f"expected the value '{PUTS - 1}' (version {PUTS}) from the clerk's last put()",
    )
    cluster.assert_linearizable()
