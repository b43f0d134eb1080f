"""A cluster of the service's nodes on simulated hosts, with the history of its clients.

Host n runs node n. The hosts after the founders' start when their nodes are added. The test is the client: it calls a
node's host without a network, so it reaches a leader that is cut off, and knows the instant of each answer.
"""

from __future__ import annotations

import dataclasses
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from labrpc.base.project import Project
from labrpc.storage.file_system.disks import Disks
from tester.clusters.cluster import Cluster
from tester.clusters.run import Run
from tester.judge.convergence import CONVERGES
from tester.judge.history_clock import HistoryClock
from tester.judge.linearizability import NotLinearizable, refutation_of
from tester.porcupine import KvInput, KvOutput, Model, Operation, kv_model
from tester.trace.journal_reader import read
from tests.harness.conftest import ROOT
from tests.harness.kvraft.service.simulated.service_judge import ServiceJudge

_UNDER_TEST = (
    "kvraft/rpc.py",
    "kvraft/store.py",
    "kvraft/service/consensus",
    "kvraft/service/node",
    "kvraft/service/net/readiness.py",
    "labrpc/storage/durable_log.py",
    "labrpc/storage/files.py",
    "labrpc/storage/wal.py",
    "raft",
)
_ONLY_COMPUTE = (
    "kvraft.service.kvraft_pb2",
    "labrpc.wire.codec",
    "labrpc.errors",
    "labrpc.base.lab_version",
    "labrpc.wire.socket_messages",
    "msgspec",
    "sortedcontainers",
)
_PROGRAMS = {f"{__package__}.programs.{file.stem}": file for file in (Path(__file__).parent / "programs").glob("*.py")}

SPARE_HOSTS = 4
TIMING = 0.15, (0.3, 0.6)
"""The heartbeat and the election timeout. The latter is the lab's, for which a storm's faults are timed."""

DISK_TIMEOUT = 1.0

_PATIENCE_NS = 30_000_000_000


CHANGE_SECONDS = 60
"""Some leader must have made or refused a change of the members within this time, which includes the storm."""


class ErasableDisks(Disks):
    def erase(self, host: str) -> None:
        """Gives `host`, which must be down, an empty disk."""
        self._disks.pop(host, None)


class SimulatedService(Cluster):
    """Starts `founders` nodes. If there is only one, founds its store, and repeats that request after each start.

    Args:
        settings: fields of each node's `Settings`.
        limits: full name -> value of constants in the node's modules, so that small loads reach them.
        log_limit: see `LogStore`.
        changed: file under test -> the file that hosts execute in its place.
        power_loss: whether a crash may lose what is not synced.
    """

    def __init__(
        self,
        run: Run,
        founders: int,
        *,
        settings: Mapping[str, Any],
        limits: Mapping[str, int],
        log_limit: int,
        changed: Mapping[str, Path],
        power_loss: bool,
    ) -> None:
        places = {file: ROOT / file for file in _UNDER_TEST} | dict(changed)
        sources = tuple((file.removesuffix(".py").replace("/", "."), str(place)) for file, place in places.items())
        project = Project(sources, _ONLY_COMPUTE)
        run.options = dataclasses.replace(run.options, project=project, programs=_PROGRAMS, breaches_fail=True)
        super().__init__(run, founders + SPARE_HOSTS, program=f"{__package__}.programs.node_program", time_limit=300)
        self.coordinator.disks = self._disks = ErasableDisks(power_loss=power_loss)
        self.judge = ServiceJudge(self.coordinator, founders, self.n)
        self.history: list[Operation] = []
        self._history_clock = HistoryClock(self.coordinator)
        self.outcomes: Counter[tuple[str, str]] = Counter()
        """(put, or the way of a get; its err) -> how many operations ended so."""
        self.members: list[str] = []
        """The nodes that have started, and are not known to be removed."""
        self.removed: list[str] = []
        self.restarts = 0
        self._settings = {**settings, "founders": founders}
        self._config = {"timing": TIMING, "disk_timeout": DISK_TIMEOUT, "limits": dict(limits), "log_limit": log_limit}
        self._peers: dict[str, list[str]] = {}
        self._avoided_until: dict[str, float] = defaultdict(float)
        self._added = 0
        self._founders = founders
        self._store = ""
        """The id with which the only founder was first asked to found its store."""
        self._has_forgotten: dict[str, bool] = {}
        """For each node that was erased, whether some node had entered a term by then."""
        for number in range(founders):
            self._join(number, [f"founder-{each}:7000" for each in range(founders)])

    def _join(self, number: int, peers: list[str]) -> None:
        self._peers[str(number)] = peers
        self.members.append(str(number))
        self.start(number)

    def _boot(self, name: str) -> None:
        was_erased = name in self._has_forgotten
        if was_erased and int(name) >= self._founders:  # `kvraft serve --join` would refuse the empty directory
            return
        if name in self.coordinator.hosts:
            self.restarts += 1
        settings = {**self._settings, "id": int(name), "peers": self._peers[name]}
        past = {"was_erased": was_erased, "has_forgotten": self._has_forgotten.get(name, False)}
        self.coordinator.boot(name, self.program, self.names, {**self._config, **past, "settings": settings})
        if name == "0" and self._founders == 1:
            self.spawn(self._init)

    def _init(self) -> None:
        """Asks node 0 to found its store, as if the operator had left the first such command in the node's unit."""
        while self.coordinator.is_up("0"):
            if (new_store := self.call("0", "new_store")) is not None:
                self._store = self._store or new_store
                self.call("0", "init", self._store)
                return
            self.sleep(0.01)

    def group(self, group: int | str) -> list[str]:
        """A storm draws its victims from these."""
        return list(self.members)

    def call(self, node: str, control: str, *args: Any) -> Any:
        """Calls a method of the node's program; None if the node is down, or crashes meanwhile."""
        return self.coordinator.control(node, control, *args, limit_ns=_PATIENCE_NS)

    @property
    def leader(self) -> str:
        """The leader of the highest term so far."""
        return self.leaders[-1]

    @property
    def leaders(self) -> list[str]:
        """All leaders so far, by their terms; before the first, any member."""
        return [node for _, node in sorted(self.judge.quorums.leaders.items())] or self.members[:1]

    # -------------------------------------------------------------- clients

    def operate(self, node: str, asked: KvInput, reads: str | None = None) -> KvOutput | None:
        """Asks `node` once, unless it has just refused something. Returns None if it has given no result.

        A put that it refuses before the log is left out of the history, so it must never take effect.
        """
        if not self.coordinator.is_up(node) or self.now < self._avoided_until[node]:
            return None
        called, is_put = self._history_clock.call_time(node), asked.op == "put"
        answer = self.call(node, "operate", asked.key, asked.value if is_put else None, asked.version, reads)
        output = KvOutput(*answer or ["MAYBE"])
        self.outcomes[reads or "put", output.err] += 1
        operation = Operation(len(self.history), asked, called)
        if output.err in ("OK", "NO_KEY", "VERSION"):
            self.history.append(
                dataclasses.replace(operation, output=output, return_time=self._history_clock.return_time())
            )
            return output
        if output.err == "MAYBE" and is_put:
            self.history.append(operation)
        self._avoided_until[node] = self.now + 0.1
        return None

    def read(self, node: str, kind: str, pause: float) -> None:
        """Runs a slow reader on `node` for up to 2 s. What its "gets" or its "backup" has found joins the history."""
        called = self._history_clock.call_time(node)
        for key, value, version in self.call(node, "read", kind, pause, 2) or ():
            get, output = Operation(len(self.history), KvInput("get", key), called), KvOutput("OK", value, version)
            self.history.append(dataclasses.replace(get, output=output, return_time=self._history_clock.return_time()))
            self.outcomes[kind, "OK"] += 1

    def operations(self) -> tuple[Model, Sequence[Operation]]:
        return kv_model(), sorted(self.history, key=lambda each: each.call_time)

    def assert_linearizable(self) -> None:
        if found := refutation_of(*self.operations()):
            raise found.verdict(read(self.journal)).error(NotLinearizable)

    # -------------------------------------------------------------- operators

    def change(self, remove: str | None, adds: bool) -> None:
        """Removes a node, adds one, or both. Asks until a leader has done or refused that, and starts the new node."""
        adds = adds and self._added < SPARE_HOSTS
        if adds:
            self._added += 1
        address = f"added-{self._added}:7000" if adds else ""
        deadline = self.now + CHANGE_SECONDS
        while True:
            if self.now > deadline:
                raise CONVERGES.failed(f"no leader changes the members within {CHANGE_SECONDS} s")
            err, addresses = self.call(self.leader, "change", remove and int(remove), address) or ("", [])
            if err in ("OK", "INVALID"):
                break
            self.sleep(0.1)
        if err == "OK" and remove in self.members:
            self.members.remove(remove)
            self.removed.append(remove)
        if err == "OK" and address:
            self._join(addresses.index(address), addresses)

    def erase(self, *nodes: str) -> None:
        """Crashes the nodes, deletes their directories, and starts them with their old commands."""
        for node in nodes:
            if self.coordinator.is_paused(node):
                self.network.resume(node)
            if self.coordinator.is_up(node):
                self.coordinator.crash(node)
            self._disks.erase(node)
            self._has_forgotten[node] = bool(self.judge.quorums.leaders) or self.judge.recovery.has_seen_a_term
        for node in nodes:
            self._boot(node)

    def restart(self, node: str, *, stops_first: bool) -> None:
        """Crashes a node and starts it again at once, unless it is down. With `stops_first` it stops in good order."""
        if stops_first:
            self.call(node, "stop")
        while self.coordinator.is_paused(node):
            self.sleep(0.1)
        if self.coordinator.is_up(node):
            self.crash(node)
            self.start(node)
