"""The storms of the lab's parts. Each defines its cluster, its work, its faults, and the checks that follow."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from labrpc.base.host_names import is_clerk
from tester.clusters.clerks import Clerk
from tester.clusters.cluster import Cluster
from tester.clusters.kv_traffic import MOST_RAFT_STATES, demand_short_logs
from tester.clusters.mapreduce_cluster import MapReduceCluster
from tester.clusters.raft_cluster import RaftCluster, RaftServer
from tester.clusters.run import Run
from tester.clusters.service_cluster import KVCluster, ReplicatedKVCluster, RSMCluster, RSMServer, WithClerks
from tester.clusters.storm.adversary import CLIENTS_BEAR, Storm
from tester.clusters.storm.calm import demand_rest
from tester.clusters.storm.draws import Draws
from tester.clusters.storm.early_puts import early_puts
from tester.clusters.storm.faults import DEFAULT_FAULTS
from tester.clusters.storm.late import LateJob
from tester.clusters.storm.mix import Job
from tester.clusters.storm.streaks import Operation
from tester.clusters.storm.themes import BACKLOG, COMEBACK, STREAKS, THEMES
from tester.judge.graded_rules import RIGHT_COUNT

__tracebackhide__ = True

TIME_LIMIT = 400.0

_SIZES = (3, 3, 3, 3, 3, 5, 5, 4)

_MOST_RAFT_STATE = MOST_RAFT_STATES * 1000
_MOST_IDLE_RSM_STATE = 2000
"""The bytes of Raft state that handout 3B allows an idle replica, for every `max_raft_state` up to 1,000."""

_LONG_KEY = 250
"""The length of a long key. With such a key, even the shortest streak logs more than `_MOST_RAFT_STATE` bytes."""


def raft_storm(
    build: Callable[..., RaftCluster], run: Run, *, commands: bool = True, crashes: bool = True, snapshots: bool = False
) -> None:
    """Runs the storm of parts 2A to 2D. The flags select the features that the Raft must support by then."""
    storm = Storm(run, name="snapshot" if snapshots else "" if crashes else "log" if commands else "election")
    size = storm.random.choice(*_SIZES)
    intervals = {server: storm.random.choice(2, 3, 5, 10) for server in range(size) if snapshots}
    cluster = build(servers=size, config={"snapshot_intervals": intervals}, time_limit=TIME_LIMIT)

    def get_state(random: Draws, server: RaftServer) -> None:
        for _ in range(random.spread(1, 8)):
            server.get_state()
            cluster.sleep(random.seconds(0.0001, 0.03))

    def start_commands(random: Draws, server: RaftServer) -> None:
        pause = random.choice(0, 0, random.seconds(0.001, 0.1))
        for _ in range(random.spread(1, 12)):
            if not (server.start_surely(random.below(100_000) * 10 + server.index) or (0, 0, False))[2]:
                return
            cluster.sleep(pause)

    def keep_the_service_busy(random: Draws, server: RaftServer) -> None:
        if random.one_in(2):
            server.ask("be_busy", random.seconds(0.01, 0.6))

    numbers = itertools.count(1_000_000)

    def start_a_new_command() -> None:
        servers[cluster.next_leader(range(size))].start_surely(next(numbers))

    def start_the_same_command() -> None:
        servers[cluster.next_leader(range(size))].start_surely(2)
        cluster.sleep(0.01)

    def start_at_a_follower() -> None:
        servers[cluster.next_leader(range(size)) - 1].start_surely(next(numbers))

    def agree() -> None:
        cluster.one(next(numbers), size)
        if snapshots:
            cluster.demand_compacted()

    servers = [cluster.server(index) for index in range(size)]
    work: dict[Job, Sequence[Any]] = {start_commands: servers} if commands else {get_state: servers}
    if commands and storm.random.one_in(3):
        work[keep_the_service_busy] = servers
    themes = list(THEMES) if commands else [COMEBACK]
    storm.rage(cluster, work, faults=DEFAULT_FAULTS - (set() if crashes else {"crash", "slow disk"}), themes=themes)
    storm.settle(lambda: cluster.one(0, size) if commands else cluster.next_leader(range(size)))
    if snapshots:
        cluster.demand_compacted()
    storm.without_a_minority(lambda: cluster.one(1, size // 2 + 1) if commands else cluster.one_leader())
    if storm.with_streaks(start_a_new_command, start_the_same_command, start_at_a_follower, total=72, check=agree):
        agree()
    demand_rest(cluster)


def rsm_storm(build: Callable[..., RSMCluster], run: Run) -> None:
    """Runs the storm of part 3B: sends increments to any server, and checks each result against the earlier ones."""
    storm = Storm(run)
    size = storm.random.choice(*_SIZES)
    limit = storm.random.choice(-1, 200, 1000)
    cluster = build(servers=size, max_raft_state=limit, time_limit=TIME_LIMIT)
    results: list[int] = []

    def increment(random: Draws, server: RSMServer) -> None:
        for _ in range(random.spread(1, 3)):
            highest = max(results, default=0)
            cluster.unsure += 1
            err, value = server.submit_surely("inc") or ("", 0)
            if err != "OK":
                return
            cluster.unsure -= 1
            results.append(value)
            if not highest < value <= len(results) + cluster.unsure:
                with cluster.examining():
                    raise RIGHT_COUNT.failed(
                        f"an increment at server {server.name} returned {value}, expected more than {highest} (the "
                        f"counter's earlier value) and at most {len(results) + cluster.unsure} (the number of "
                        "increments)",
                        server.name,
                    )

    def submit_concurrently(random: Draws, server: RSMServer) -> None:
        if (server.get_state() or (0, False))[1]:
            tasks, pause = [], random.choice(0, 0.04)
            for _ in range(random.choice(1, 4, 10)):
                tasks.append(cluster.spawn(increment, random, server))
                cluster.sleep(pause)
            for task in tasks:
                task.join()

    def submit_an_increment() -> None:
        results.append(cluster.submit("inc")[1])
        cluster.assert_count(results[-1], len(results))

    def submit_a_null() -> None:
        cluster.assert_count(cluster.submit("null")[1], len(results))

    def submit_at_a_follower() -> None:
        cluster.server((cluster.next_leader(range(size)) + 1) % size).submit_surely("null")

    def check_logs() -> None:
        submit_a_null()
        if limit > 0:
            demand_short_logs(cluster, _MOST_IDLE_RSM_STATE)

    servers = [cluster.server(index) for index in range(size)]
    clients = servers * 2  # two for each server, so that its submits overlap
    themes = [*THEMES, COMEBACK]  # named twice, so it comes twice as often: a new leadership reuses indexes of the log
    storm.rage(cluster, {increment: clients}, themes=themes, theme_work={submit_concurrently: servers})
    storm.settle(lambda: cluster.submit("null"))
    cluster.wait_for_counter(len(results), size)
    storm.without_a_minority(lambda: cluster.submit("null"))
    if storm.with_streaks(submit_an_increment, submit_a_null, submit_at_a_follower, total=72, check=check_logs):
        submit_a_null()
        cluster.wait_for_counter(len(results), size)


def faults_of_store(cluster: Cluster, clerk: Clerk, key: str) -> Collection[str]:
    """Returns the faults that the store must tolerate.

    If a store answers gets without its log, it may be using leases. Leases need accurate clocks, so such a store is
    spared the fault `hurry`.
    """
    entries = []
    for _ in range(3):
        clerk.get(key)
        entries.append(sum(len(judge.applied.moments) for judge in cluster.rafts))
    return DEFAULT_FAULTS - (set() if entries[0] < entries[1] < entries[2] else {"hurry"})


class KeyWork:
    """The storm jobs of a key/value store, in which a few clerks get and put a few keys."""

    def __init__(self, cluster: Any, keys: Sequence[str], clerks: int) -> None:
        self._cluster, self._keys = cluster, keys
        self._versions: dict[tuple[str, str], int] = {}
        """The version that a clerk believes a key to have, by (clerk, key)."""
        self._puts = 0
        busy = [cluster.clerk() for _ in range(clerks)]
        self.work: dict[Job, Sequence[Any]] = {self.get_and_put: busy, self.ask_in_vain: [cluster.clerk()]}

    def get_and_put(self, random: Draws, clerk: Clerk) -> None:
        pause = random.choice(0, 0, random.seconds(0.001, 0.1))
        for _ in range(random.spread(1, 6)):
            key = random.choice(*self._keys)
            if random.one_in(3) or (clerk.name, key) not in self._versions:
                self._versions[clerk.name, key] = clerk.get(key)[1]
            if not random.one_in(4):
                self._puts += 1
                version = self._versions.pop((clerk.name, key))
                if clerk.put(key, "" if random.one_in(8) else f"{clerk.name}-{self._puts}", version) == "OK":
                    self._versions[clerk.name, key] = version + 1
            self._cluster.sleep(pause)

    def ask_in_vain(self, random: Draws, clerk: Clerk) -> None:
        """Sends requests that change nothing: gets of a missing key, and puts at a version that no key reaches."""
        for _ in range(random.spread(1, 8)):
            if random.one_in(2):
                clerk.get("missing")
            else:
                clerk.put(random.choice(*self._keys), "refused", 1_000_000)

    def streaks(self, key: str, missing: str) -> list[Operation]:
        """Returns five operations for `Storm.with_streaks`, one for each way in which a get or a put can end.

        They create the key `key`, and rely on `missing` not to exist. No other work may use these two keys.
        """
        clerk, version = self.work[self.ask_in_vain][0], 0

        def put_successfully() -> None:
            nonlocal version
            if not version:
                self._keys = [*self._keys, key, missing]
            clerk.put(key, f"streak-{version}", version)
            version += 1

        def existing() -> str:
            if not version:
                put_successfully()
            return key

        def get_a_key() -> None:
            clerk.get(existing())

        def put_at_a_wrong_version() -> None:
            clerk.put(existing(), "refused", 1_000_000)

        def get_a_missing_key() -> None:
            clerk.get(missing)

        def put_a_missing_key() -> None:
            clerk.put(missing, "refused", 1)

        return [put_successfully, get_a_key, put_at_a_wrong_version, get_a_missing_key, put_a_missing_key]

    def faults_of_servers(self) -> Collection[str]:
        return faults_of_store(self._cluster, self.work[self.ask_in_vain][0], self._keys[0])

    def check_late_requests(self, storm: Storm, *jobs: LateJob) -> None:
        """Runs `early_puts` and then `jobs` with single late requests, and checks the history."""
        storm.with_late_requests(*early_puts(self.work[self.ask_in_vain][0], self._cluster.clerk, self._keys[0]))
        storm.with_late_requests(*jobs)  # only now, since a late put does nothing if its shard has moved
        self._cluster.assert_linearizable()

    def check(self) -> None:
        """Reads all keys with a new clerk, and checks the whole history."""
        cluster: WithClerks = self._cluster
        clerk = cluster.clerk()
        for key in self._keys:
            clerk.get(key)
        cluster.assert_linearizable()


def kv_storm(build: Callable[..., KVCluster], run: Run) -> None:
    """Runs the storm of part 3A: one server that never crashes, with clerks that share keys and a lock."""
    storm = Storm(run)
    cluster = build(time_limit=TIME_LIMIT)
    keys = KeyWork(cluster, "abc"[: storm.random.choice(1, 1, 3)], storm.random.choice(1, 2, 4))

    def hold_the_lock(random: Draws, clerk: Clerk) -> None:
        for _ in range(random.spread(1, 3)):
            clerk.lock("lock").acquire()
            cluster.sleep(random.seconds(0.0001, 0.5))
            clerk.lock("lock").release()

    def take_a_free_lock() -> None:
        lockers[0].lock("lock").acquire()
        lockers[0].lock("lock").release()

    lockers = [cluster.clerk() for _ in range(storm.random.choice(2, 3))]
    storm.rage(cluster, {**keys.work, hold_the_lock: lockers}, faults=CLIENTS_BEAR, themes=[STREAKS])
    storm.settle()
    storm.with_streaks(*keys.streaks("streak", "absent"), take_a_free_lock, total=72)
    hold_the_lock(storm.random, lockers[0])
    keys.check()
    keys.check_late_requests(storm)


def service_storm(build: Callable[..., ReplicatedKVCluster], run: Run, *, snapshots: bool = False) -> None:
    """Runs the storm of part 4A, or with `snapshots` that of part 4B."""
    storm = Storm(run, name="service snapshot" if snapshots else "")
    limit = storm.random.choice(300, 1000) if snapshots else -1
    cluster = build(servers=storm.random.choice(*_SIZES), max_raft_state=limit, time_limit=TIME_LIMIT)
    keys = KeyWork(cluster, "abc"[: storm.random.choice(1, 1, 3)], storm.random.choice(2, 2, 3, 4))

    def check_logs() -> None:
        if snapshots:
            demand_short_logs(cluster, _MOST_RAFT_STATE)

    themes = [*THEMES, STREAKS if snapshots else BACKLOG]
    storm.rage(cluster, keys.work, faults=keys.faults_of_servers(), themes=themes)
    clerk = cluster.clerk()
    storm.settle(lambda: clerk.get("a"))
    storm.without_a_minority(lambda: clerk.get("a"))
    names = (name.ljust(_LONG_KEY if snapshots else 0, "-") for name in ("streak", "absent"))
    storm.with_streaks(*keys.streaks(*names), total=90, check=check_logs)
    keys.check()
    demand_rest(cluster)
    check_logs()
    keys.check_late_requests(storm)


def job_storm(build: Callable[..., MapReduceCluster], run: Run, inputs: Mapping[str, str]) -> None:
    """Runs the storm of part 1A: workers join, crash, and stall for less or more than the task timeout."""
    storm = Storm(run)
    files = dict(list(inputs.items())[: storm.random.spread(1, len(inputs))])
    cluster = build(files, job=storm.random.choice("count", "index"), reduces=storm.random.choice(1, 2, 3))
    workers: list[str] = []

    def add_a_worker(random: Draws, _: object) -> None:
        if sum(map(cluster.is_at_work, workers)) < 4:
            map_takes, reduce_takes = (random.choice(0, random.seconds(0.01, 9), 11) for _ in range(2))
            workers.append(cluster.worker(map_takes=map_takes, reduce_takes=reduce_takes))

    def bears(host: str) -> Collection[str]:
        return ("crash", "pause", "stall") if is_clerk(host) else ("stall",)

    add_a_worker(storm.random, None)
    storm.rage(cluster, {add_a_worker: [None]}, faults=bears, pace=16, until=cluster.is_done, late_at=["coordinator"])
    cluster.worker()
    cluster.finish()
