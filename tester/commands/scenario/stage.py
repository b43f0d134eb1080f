"""Plays a scenario on a simulated cluster. All figures come from the journal and from the clients' results."""

from __future__ import annotations

import math
import random
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable
from functools import partial

from labrpc.wire.journal import Booted, Saving, Sent, Stopped
from tester.clusters.raft_cluster import ELECTION_TIMEOUT, RaftCluster
from tester.clusters.run import Run
from tester.clusters.service_cluster import ReplicatedKVCluster
from tester.clusters.storm import calm
from tester.commands.scenario.clients import RaftClients, StoreClients
from tester.commands.scenario.faults import Fault
from tester.commands.scenario.settings import MOST_OPERATIONS, Settings
from tester.commands.scenario.silence import Call, SilenceWatch
from tester.commands.scenario.stopwatch import Stopwatch
from tester.judge.scope import Scope
from tester.load.load_statistics import LoadStatistics
from tester.load.plans import Step
from tester.load.recoveries import Happened
from tester.load.screen import ServerState
from tester.trace.raft_exchanges import INSTALL
from tester.trace.raft_trace import TraceListener

__tracebackhide__ = True

_TICKS_A_SECOND = 20
_DRAIN_SECONDS = 2
"""After the end of the load, the clients have this long to begin the operations that still wait."""

_MAX_RAFT_STATE = 10_000
_SNAPSHOT_INTERVAL = 100
_ROLES = {"L": "leader", "C": "candidate", "F": "follower", "-": "down"}


class WatchedRun(Run):
    """A run that somebody watches. Its repetitions for a report are plain runs, so they are not shown."""

    on_tick: Callable[[Stage], None]


class Stage:
    """The cluster of one run, and what has happened to it. Times are those of the run, in seconds.

    Attributes:
        roles: see `Outcome.roles`. A role is the one that the server's messages show.
        load_began: when the first operation could be due, or None if the cluster is not ready yet.
        load_ends: when the last operation can be due.
        ended_at: when the run ended, whether it passed, failed or was stopped.
        costs: from the start of the load to its latest answer, the "rpcs" between servers, their "bytes", and the
            "saves".
        backlog: the number of operations that waited for a free client, at the end of each second.
        call_by_client: the operations that have no answer yet.
    """

    def __init__(self, run: Run, settings: Settings) -> None:
        self.settings, self._run = settings, run
        self._plan = settings.plan(run.seed)
        self.cluster = _cluster_of(run, settings)
        self.statistics = LoadStatistics()
        self.faults: list[Happened] = []
        self.roles: list[tuple[float, int, str, int]] = []
        self.load_began: float | None = None
        self.load_ends: float = settings.seconds
        self.ended_at = 0.0
        self.call_by_client: dict[int, Call] = {}
        self.watch = SilenceWatch(self.cluster, settings, self.call_by_client)
        self.times = Stopwatch(self.cluster.journal).times
        self.costs: Counter[str] = Counter()
        self._costs_so_far: Counter[str] = Counter()
        self.has_sent_a_snapshot = False
        self.backlog: list[int] = []
        self._traces = self.cluster.rafts[0].trace.servers
        self._role_by_server: dict[str, tuple[str, int]] = {}
        self._due_times: list[float] = []
        self._begun = 0
        for server in self.cluster.names:
            self._note_role(server)
        self.cluster.journal.subscribe(self._on_event, [Sent, Saving, Booted, Stopped])

    @property
    def servers(self) -> list[ServerState]:
        traces = (self._traces[name] for name in self.cluster.names)
        return [ServerState(_ROLES[trace.role], trace.term, trace.applied_index) for trace in traces]

    @property
    def waiting(self) -> int:
        """The number of operations that are due, but that no client has begun."""
        return max(bisect_right(self._due_times, self.cluster.now) - self._begun, 0)

    @property
    def never_begun(self) -> list[float]:
        """The times at which those operations were due that still waited for a client when the run ended."""
        return [due for due in self._due_times[self._begun :] if due < self.ended_at]

    def play(self) -> None:
        """Runs the load and the faults, and then checks that the cluster is whole again.

        Raises:
            AssertionError: the code under test has broken a rule.
        """
        try:
            self._play()
        finally:
            self._count_the_rest()

    def _play(self) -> None:
        cluster, settings = self.cluster, self.settings
        cluster.spawn(self._tick)
        cluster.one_leader()
        calm_at = settings.seconds + _DRAIN_SECONDS
        clients: RaftClients | StoreClients = RaftClients(cluster, self.times, calm_at)
        if isinstance(cluster, ReplicatedKVCluster):
            clients = StoreClients(cluster, settings.clients)
        self._begin_load()
        cluster.spawn(self.watch.watch, clients)
        tasks = [cluster.spawn(self._work, clients, client) for client in range(settings.clients)]
        self._inject_faults()
        for task in tasks:
            task.join()
        cluster.sleep(max(self.load_ends - cluster.now, 0))
        for read in clients.last_reads():
            self._call(clients, 0, Call(cluster.now, cluster.now), read)
            clients.check()
        clients.finish()
        cluster.rafts[0].begin_script(TraceListener())
        calm.converge(cluster)

    def _count_the_rest(self) -> None:
        """Counts the operations that are in flight, or that still wait for a client, when the run ends."""
        self.ended_at = self.cluster.now
        for call in self.call_by_client.values():
            self.statistics.count("UNAVAILABLE", call.due, call.called, None)
        self.backlog += [self.waiting] * max(math.ceil(self.ended_at) - len(self.backlog), 1)

    def _tick(self) -> None:
        """Shows the run to its viewer. It ticks without a viewer too, so that the run is the same."""
        for tick in range(_TICKS_A_SECOND * self.settings.seconds + 1):
            self.cluster.sleep(max(tick / _TICKS_A_SECOND - self.cluster.now, 0))
            if tick and tick % _TICKS_A_SECOND == 0:
                self.backlog.append(self.waiting)
            if isinstance(self._run, WatchedRun):
                self._run.on_tick(self)

    def _begin_load(self) -> None:
        """Draws the times at which operations are due. They are independent of each other, as in real life."""
        self.load_began = due = self.cluster.now
        self._costs_so_far.clear()
        # As in a storm, the time limit of a call starts only when the faults are over.
        self.cluster.coordinator.calls_wait_until_ns = round(self.settings.seconds * 1e9)
        arrivals = random.Random(self._run.seed)
        while self.settings.rate and (due := due + arrivals.expovariate(self.settings.rate)) < self.settings.seconds:
            self._due_times.append(due)

    def _next_due(self) -> float | None:
        """Takes the next operation from the queue of all clients. Returns when it is due, or None at the end."""
        now = self.cluster.now
        if not self.settings.rate:
            if self._begun == MOST_OPERATIONS:  # `Settings` refuses a fixed rate that would get here
                self.load_ends = min(self.load_ends, now)
            if now >= self.load_ends:
                return None
            self._begun += 1
            return now
        if self._begun == len(self._due_times) or now >= self.load_ends + _DRAIN_SECONDS:
            return None
        self._begun += 1
        return self._due_times[self._begun - 1]

    def _work(self, clients: RaftClients | StoreClients, client: int) -> None:
        while (due := self._next_due()) is not None:
            self.cluster.sleep(max(due - self.cluster.now, 0))
            call = Call(min(due, self.cluster.now), self.cluster.now)
            outcome = self._call(clients, client, call, partial(clients.operate, client))
            self.statistics.count(outcome, call.due, call.called, self.cluster.now)
            self.costs = self._costs_so_far.copy()
            clients.check()

    def _call(self, clients: RaftClients | StoreClients, client: int, call: Call, operation: Callable[[], str]) -> str:
        self.call_by_client[client] = call
        outcome = operation()
        del self.call_by_client[client]  # not reached if the run ends first
        self.watch.answered(clients)
        return outcome

    def _inject_faults(self) -> None:
        cluster = self.cluster
        for number, step in enumerate(self._plan):
            cluster.sleep(max(step.at - cluster.now, 0))
            if step.at > self.load_ends:
                return
            if not self.watch.is_silent:
                with self.watch.fault():
                    self._inject(number, step)

    def _inject(self, number: int, step: Step) -> None:
        cluster = self.cluster
        targets = step.targets(random.Random(step.draw), cluster.n, range(cluster.n), self._newest_leader)
        fault = Fault(cluster, self.settings, step, targets)
        text = fault.text([server.role for server in self.servers])
        if cluster.coordinator.streams.event("event/storm/fault", number, text):  # a shrunk run may omit it
            self.faults.append(happened := Happened(step, targets, cluster.now, cluster.now, text=text))
            fault.inject()
            happened.ended = cluster.now

    def _newest_leader(self) -> int | None:
        """Waits briefly for a leader, and returns the one with the highest term."""
        self.cluster.wait_until(
            lambda: any(trace.role == "L" for trace in self._traces.values()), within=ELECTION_TIMEOUT
        )
        term_by_leader = {int(name): trace.led.term for name, trace in self._traces.items() if trace.role == "L"}
        return max(term_by_leader, key=term_by_leader.__getitem__, default=None)

    def _on_event(self, event: Sent | Saving | Booted | Stopped) -> None:
        server = event.source if isinstance(event, Sent) else event.host
        if server not in self.cluster.names:
            return
        self._note_role(server)
        if isinstance(event, Saving):
            self._costs_so_far["saves"] += 1
        elif isinstance(event, Sent) and event.target in self.cluster.names:
            self._costs_so_far["bytes"] += len(event.payload)
            if not event.reply_to:
                self._costs_so_far["rpcs"] += 1
            if event.method == INSTALL:
                self.has_sent_a_snapshot = True

    def _note_role(self, server: str) -> None:
        trace = self._traces[server]
        state = _ROLES[trace.role], trace.term or 0
        if self._role_by_server.get(server) != state:
            self._role_by_server[server] = state
            self.roles.append((self.cluster.now, int(server), *state))


def _cluster_of(run: Run, settings: Settings) -> RaftCluster:
    """Builds a cluster whose delays do not depend on the seed, so that two runs can be compared."""
    run.scope = Scope(settings.part)
    latency, limit = settings.network_ms / 1e3, settings.seconds + 180
    cluster: RaftCluster
    if settings.has_store:
        size = _MAX_RAFT_STATE if settings.has_snapshots else -1
        cluster = ReplicatedKVCluster(
            run, settings.nodes, max_raft_state=size, latency=latency, stalls="never", time_limit=limit
        )
    else:
        intervals = dict.fromkeys(range(settings.nodes), _SNAPSHOT_INTERVAL) if settings.has_snapshots else {}
        config = {"snapshot_intervals": intervals}
        cluster = RaftCluster(run, settings.nodes, config=config, latency=latency, stalls="never", time_limit=limit)
    if settings.disk_ms and not run.options.is_real:
        for server in cluster.names:
            cluster.coordinator.disturb(server, "slow disk", settings.disk_ms / 1e3)
    # Under load, many threads queue for a lock that is held during each save. So even correct code may wait for
    # seconds, and its timers fire at unexpected times. A deadlock is still reported.
    cluster.coordinator.limits_lock_waits = cluster.rafts[0].timers.judges = False
    # A shrunk run omits whole faults, and not the single cuts of which they consist.
    cluster.events.are_certain = cluster.network.events.are_certain = True
    return cluster
