"""One storm on the simulated service: gets, puts, changes of members, handovers and restarts, under drawn faults.

In the calm every learner must become a voter, all members must reach the same state, and a put must succeed.
Half of all storms then end with one of `DiskTrials`. A quarter have long values, slow readers and a small budget.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from pathlib import Path

from tester.clusters.run import Run
from tester.clusters.storm import FAULTS, Storm
from tester.clusters.storm.draws import Draws
from tester.judge.convergence import CONVERGES
from tester.porcupine import KvInput
from tests.harness.kvraft.service.simulated.disk_trials import DiskTrials
from tests.harness.kvraft.service.simulated.simulated_service import SimulatedService

SECONDS, MOST_RESTARTS, MOST_MESSAGES = 4, 4, 300
"""No step of a storm begins after one of these is reached. They bound the CPU time of a seed."""

_SMALL_LIMITS = {
    "kvraft.service.consensus.peer_traffic.MOST_APPEND_BYTES": 100,
    "kvraft.service.consensus.log_store._ENTRIES_A_RECORD": 3,
    "kvraft.service.consensus.log_store._PIECE": 30,
    "kvraft.service.node.node.MOST_BATCH_BYTES": 20,
    "kvraft.service.node.node.OPERATIONS_A_SLICE": 2,
    "kvraft.service.node.table.KEYS_A_SLICE": 1,
}
"""Each is in force in half of all storms."""

_SMALL_BUDGET = {"key_bytes": 10, "value_bytes": 400, "waiting_bytes": 16 * 410}


def service_storm(run: Run, changed: Mapping[str, Path] | None = None) -> SimulatedService:
    """Runs the storm of the run's seed. `changed`: see `SimulatedService`."""
    storm = Storm(run)
    draw = storm.random
    budget = _SMALL_BUDGET if draw.one_in(4) else {}
    cluster = SimulatedService(
        run,
        draw.choice(1, 2, 2, 3, 3, 3, 3, 3, 3, 4, 5),
        settings={
            "batches": draw.choice(1, 4, 30),
            "snapshot_bytes": draw.choice(60, 60, 200, 600, 1 << 20),
            "limits": budget,
        },
        limits={name: value for name, value in _SMALL_LIMITS.items() if draw.one_in(2)},
        log_limit=draw.choice(0, 0, 2000, 1 << 20),
        changed=changed or {},
        power_loss=not draw.one_in(5),
    )
    # A lease assumes that no clock jumps, and a stream delivers nothing twice.
    has_leases = draw.one_in(2)
    faults = [name for name in FAULTS if name != "echo" and not (name == "hurry" and has_leases)]
    work = Work(cluster, ("index", "log", "lease", "lease") if has_leases else ("index", "index", "log"))
    jobs = {work.clients: range(2), work.change_members: range(2), work.hand_over: range(1), work.restart: range(1)}
    jobs[work.hang_disk] = range(1)
    cluster.spawn(work.steady_client, draw.choice(0.1, 0.2, 0.4))
    operator = cluster.spawn(work.operator, draw)
    crowd = cluster.spawn(work.crowd, draw, budget["value_bytes"]) if budget else None
    storm.rage(cluster, jobs, faults=faults, until=work.is_enough)
    storm.settle(operator.join)
    if crowd is not None:
        crowd.join()
    work.demand_progress()
    if draw.one_in(2):
        DiskTrials(cluster, draw, work.put_new_key).run_one()
    work.read_all()
    cluster.assert_linearizable()
    return cluster


class Work:
    """The jobs of one storm. `reads` are the ways in which gets may be answered."""

    def __init__(self, cluster: SimulatedService, reads: tuple[str, ...]) -> None:
        self._cluster, self._reads = cluster, reads
        self._versions: Counter[str] = Counter()
        """key -> the highest version that a client has seen."""
        self._puts = self._length = 0

    def is_enough(self) -> bool:
        cluster = self._cluster
        return (
            cluster.now > SECONDS or cluster.restarts >= MOST_RESTARTS or cluster.coordinator.messages > MOST_MESSAGES
        )

    def clients(self, random: Draws, actor: int) -> None:
        """Begins operations without waiting for their answers. Some go to a former leader, which may not know that."""
        cluster, gap = self._cluster, random.seconds(0.0005, 0.1)
        for _ in range(random.choice(2, 4, 8)):
            former = cluster.leaders[-2:][0]
            node, key = former if random.one_in(4) else cluster.leader, random.choice(*"abc")
            if random.one_in(3):
                cluster.spawn(self._get, node, key, random.choice(*self._reads))
            else:
                cluster.spawn(self._put, node, key, random.choice(*self._reads))
            cluster.sleep(gap * random.below(3))

    def steady_client(self, gap: float) -> None:
        """Lets the log grow while some nodes are away, whichever jobs the storm has drawn."""
        while not self.is_enough():
            self._cluster.sleep(gap)
            self._cluster.spawn(self._put, self._cluster.leader, "a", "index")

    def operator(self, random: Draws) -> None:
        """Changes the members and restarts a node in every storm, each right after some operations."""
        for job in random.shuffled([self.change_members, self.restart]):
            self._cluster.sleep(random.seconds(0.4, 1.5))
            self._cluster.spawn(self.clients, random, 0)
            self._cluster.sleep(random.seconds(0.001, 0.05))
            job(random, 0)

    def crowd(self, random: Draws, length: int) -> None:
        """Puts values of `length`, while more and more readers come that are slow or read nothing."""
        cluster, readers = self._cluster, []
        cluster.sleep(random.seconds(0.7, 2))
        self._length = length
        for number in range(12):
            kind, pause = random.choice("watch", "watch", "backup", "gets"), random.choice(0, 0.02, 0.1, 10)
            readers.append(cluster.spawn(cluster.read, cluster.leader, kind, pause))
            if not self._put(cluster.leader, "cab"[number % 3], "index"):
                cluster.sleep(0.1)
        self._length = 0
        for reader in readers:
            reader.join()

    def change_members(self, random: Draws, actor: int) -> None:
        cluster = self._cluster
        victim = cluster.leader if random.one_in(3) else random.shuffled(cluster.members)[0]
        cluster.change(*random.choice((victim, True), (None, True), (victim, False)))

    def hand_over(self, random: Draws, actor: int) -> None:
        self._cluster.call(self._cluster.leader, "transfer", random.below(60))

    def hang_disk(self, random: Draws, actor: int) -> None:
        cluster = self._cluster
        node = cluster.leader if random.one_in(2) else random.shuffled(cluster.members)[0]
        cluster.call(node, "disk", "hang")
        cluster.sleep(random.seconds(0.5, 2.5))
        cluster.call(node, "disk", "mend")

    def restart(self, random: Draws, actor: int) -> None:
        cluster = self._cluster
        node = cluster.leader if random.one_in(2) else random.shuffled(cluster.members)[0]
        cluster.restart(node, stops_first=random.one_in(2))

    def _get(self, node: str, key: str, reads: str) -> None:
        if found := self._cluster.operate(node, KvInput("get", key), reads):
            self._versions[key] = max(self._versions[key], found.version)

    def _put(self, node: str, key: str, reads: str) -> bool:
        """Puts a value that no other put has. If its version was old, it gets the key."""
        self._puts += 1
        version = self._versions[key]
        done = self._cluster.operate(node, KvInput("put", key, f"value {self._puts}".ljust(self._length), version))
        if done and done.err == "OK":
            self._versions[key] = max(self._versions[key], version + 1)
        elif done:
            self._get(node, key, reads)
        return bool(done and done.err == "OK")

    def put_new_key(self, node: str) -> bool:
        return self._put(node, f"key {self._puts}", "index")

    def visit(self, node: str) -> None:
        """Reads the keys at `node` a few times, over long enough for the node to have elected itself."""
        for _ in range(3):
            self._cluster.sleep(0.4)
            for key in sorted(self._versions):
                self._get(node, key, "index")

    def demand_a_put(self) -> None:
        cluster = self._cluster
        if not cluster.wait_until(lambda: self._put(cluster.leader, "a", "index"), within=30, every=0.2):
            raise CONVERGES.failed("no put succeeds within 30 s without any fault")

    def demand_progress(self) -> None:
        cluster = self._cluster
        self.demand_a_put()
        if not cluster.wait_until(self._all_agree, within=30, every=0.2):
            states = {node: cluster.call(node, "state") for node in cluster.members}
            raise CONVERGES.failed(f"after 30 s without any fault, the members have these states: {states}")

    def read_all(self) -> None:
        for key in sorted({*"abc", *self._versions}):
            self._get(self._cluster.leader, key, "log")

    def _all_agree(self) -> bool:
        cluster = self._cluster
        first, *others = (cluster.call(node, "state") for node in cluster.members)
        is_whole = first is not None and sorted(map(str, first[1])) == sorted(cluster.members)
        return is_whole and all(other == first for other in others)
