"""Runs a scenario: starts a cluster of processes and its clients, injects the planned faults, and judges the result.

plan ──> faults ──> network (proxy), nodes ──roles──┐
                        │                           ├──> Outcome
load ──operations──> nodes ──answers──> recording ──┘
                                           └──> history ──> verdict
"""

from __future__ import annotations

import contextlib
import math
import random
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from kvraft.load import Load, Recorded, Second
from kvraft.load import run as run_load
from kvraft.service.client import Client, Refused, Unavailable
from kvraft.service.process.cluster import last_words, node_ports
from kvraft.service.process.signals import stopped_by_signals
from kvraft.service.process.survey import named
from kvraft.service.scenarios.direct_reads import Probes
from kvraft.service.scenarios.earlier_release import check_release
from kvraft.service.scenarios.faults import FAULTS, describe
from kvraft.service.scenarios.network import Counts, Network
from kvraft.service.scenarios.nodes import NodeProgram, Nodes
from kvraft.service.scenarios.recording import Recording
from kvraft.service.scenarios.recovery_promise import CLIENT_SECONDS, promise_of_recovery
from kvraft.service.scenarios.verdict import Checked, check
from labrpc.errors import HarnessError, UsageError
from tester.load.backlog import Backlog
from tester.load.outcome import NO_LOST_WRITE, Outcome, Promise
from tester.load.plans import Scenario, Step, make_plan
from tester.load.recoveries import Happened, calm_seconds, judge_recoveries

START_SECONDS = 60.0
"""The nodes must elect a leader within this time."""

SETTLE_SECONDS = 60.0
"""After the last fault, all nodes must have all committed entries within this time."""

FINAL_READS_AT_ONCE = 200

CLIENT_METRICS_OFFSET = 99
"""How far the clients' metrics port lies above that of node 0. deploy/monitoring scrapes 9100 and 9199."""


@dataclass(frozen=True, kw_only=True)
class Options:
    """The settings of a run.

    Attributes:
        seconds: how long the load lasts.
        rate: operations a second; None: as many as the clients can do.
        recover_within: how long the cluster may take to answer again, as a multiple of the longest election timeout.
        module: the Python module that the nodes run.
        read_share: the share of gets among the operations. With 0, each client writes keys of its own.
        upgrade_from: a folder with an earlier release, which the nodes run until they are upgraded.
        metrics_port: the port of node 0's metrics, from which the other ports follow; 0: no metrics.

    Raises:
        UsageError: a value is out of its bounds.
    """

    nodes: int = 5
    seconds: float = 60.0
    clients: int = 20
    seed: int = 1
    reads: str = "index"
    rate: float | None = None
    keys: int = 0
    value_bytes: int = 40
    election: tuple[float, float] = (0.3, 0.6)
    recover_within: float = 10.0
    module: str = "kvraft.service.scenarios.faulty_node"
    read_share: float = 0.5
    upgrade_from: str | None = None
    metrics_port: int = 0

    def __post_init__(self) -> None:
        if not 3 <= self.nodes <= 9:
            raise UsageError(f"nodes must be in 3..9, not {self.nodes}: a smaller cluster survives no fault")
        if self.upgrade_from is not None:
            check_release(Path(self.upgrade_from))
        if not self.recover_within > 0:
            raise UsageError(f"recover_within must be more than 0, not {self.recover_within:g}")

    @property
    def node_metrics_ports(self) -> range:
        return range(self.metrics_port, self.metrics_port + self.nodes) if self.metrics_port else range(0)

    @property
    def client_metrics_port(self) -> int:
        return self.metrics_port + CLIENT_METRICS_OFFSET

    @property
    def metrics_ports(self) -> list[int]:
        """All ports on which the run serves metrics."""
        return [*self.node_metrics_ports, self.client_metrics_port] if self.metrics_port else []

    def load(self) -> Load:
        """Returns the clients' load for these options. Raises UsageError if they are invalid."""
        return Load(
            clients=self.clients,
            connections=min(self.clients, 8),
            read_share=self.read_share,
            value_bytes=self.value_bytes,
            keys=self.keys or max(100, 4 * self.clients),
            contended=self.read_share > 0,
            reads=self.reads,
            seconds=self.seconds,
            warm_up=0.0,
            rate=self.rate,
            timeout=10.0,
            seed=self.seed,
            prefix="key",
        )


@dataclass
class Progress:
    """How far a run has got, for the display.

    Attributes:
        phase: what the run is doing, in a few words.
        began_at: when the load began, as time.monotonic(); 0.0: it has not begun.
        happened: all faults that have begun.
        checked: (slices of the history that have been checked, all slices).
        backlog: for each second of the load so far, the operations that were due at its end and had not begun.
    """

    phase: str = "starting"
    began_at: float = 0.0
    happened: list[Happened] = field(default_factory=list)
    checked: tuple[int, int] = (0, 0)
    backlog: list[int] = field(default_factory=list)

    @property
    def elapsed(self) -> float:
        return time.monotonic() - self.began_at if self.began_at else 0.0


class Run:
    """One run of a scenario, with its files in `folder`. Start it with `run()`.

    `stop.set()` ends the run early. The verdict then covers the part that ran.

    Args:
        is_temporary: whether `folder` is to be removed if this process is killed.

    Attributes:
        plan: the faults, in order.
        progress, nodes, network, recording: the state of the run. The last three are set by `run`.

    Raises:
        UsageError: the options do not fit together.
    """

    nodes: Nodes
    network: Network
    recording: Recording

    def __init__(self, scenario: Scenario, options: Options, folder: Path, *, is_temporary: bool = False) -> None:
        self.scenario, self.options, self.folder = scenario, options, folder
        self._is_temporary = is_temporary
        self.load = options.load()  # first, since it rejects infinite seconds, which would make the plan endless
        self.plan = make_plan(
            scenario,
            seed=options.seed,
            seconds=options.seconds,
            nodes=options.nodes,
            reads=options.reads,
            timeout=options.election[1],
        )
        self._upgrades = any(step.fault == "upgrade" for step in self.plan)
        if options.upgrade_from is not None and not self._upgrades:
            raise UsageError(f"{scenario.name} upgrades no node; --upgrade-from is for rolling-upgrade")
        self.stop = threading.Event()
        self._turn = threading.Lock()
        self.progress = Progress()
        self._over = threading.Event()
        self._roles: list[tuple[float, int, str, int]] = []
        self._under_way: list[Step] = []
        self._installed = 0
        self._notes: list[str] = []
        self._mu = threading.Lock()
        self._has_begun = threading.Event()

    @property
    def roles(self) -> list[tuple[float, int, str, int]]:
        """The changes of role so far; see `Outcome.roles`."""
        return [(round(at - self.progress.began_at, 3), node, role, term) for at, node, role, term in self._roles]

    def run(self, tick: Callable[[], Any] = lambda: None) -> Outcome:
        """Runs the scenario and returns its outcome. `tick` is called a few times a second, on this thread.

        Raises:
            HarnessError: the cluster did not start, or the proxy or the load failed.
            KeyboardInterrupt: the run was ended before the load had begun.
        """
        options = self.options
        with contextlib.ExitStack() as stack:
            stack.enter_context(stopped_by_signals(self.stop))
            self.recording = Recording(self.folder / "history.jsonl")
            stack.callback(self.recording.close)
            listen = [f"127.0.0.1:{port}" for port in stack.enter_context(node_ports(options.nodes))]
            self.network = Network(listen, seed=options.seed, folder=self.folder if self._is_temporary else None)
            stack.callback(self.network.close)
            program = NodeProgram(
                module=options.module,
                election=options.election,
                heartbeat=min(0.05, options.election[0] / 4),
                reads=options.reads,
                snapshot_bytes=self.scenario.snapshot_bytes,
                earlier=None if options.upgrade_from is None else Path(options.upgrade_from),
                metrics_ports=options.node_metrics_ports,
            )
            self.nodes = Nodes(
                self.folder,
                listen,
                self.network,
                program,
                on_event=self._on_report,
                fronts=self.scenario.needs_fronts,
            )
            stack.callback(self.nodes.close)
            for number in range(options.nodes):
                self.nodes.start(number)
            self._await_leader(tick)
            self._drive(tick)
            settled = self._settle(tick)
            self.progress.phase = "reading all keys once more"
            nothing_lost = self._read_all(tick)
            until = self._until
            counts = self.network.counts()
            self.progress.phase = "ending the nodes"
            tick()
            self.nodes.close()
            self.recording.close()
            # Inside the `with` block, so that signals still end the run in order, and the proxy still removes the
            # folder if this process is killed.
            self.progress.phase = "checking the history"
            checking = _begin(check, self.recording.path, on_slice=self._on_slice)
            _wait_for(checking, tick)
        return self._judge(checking.result(), settled, nothing_lost, until, counts)

    # -------------------------------------------------------------- the run

    def _await_leader(self, tick: Callable[[], Any]) -> None:
        """Raises HarnessError if the new cluster elects no leader. It needs all of its nodes for that."""
        nodes = self.nodes
        has_news = self._await(lambda: nodes.leader() is not None or bool(nodes.deaths), START_SECONDS, tick)
        if self.stop.is_set():
            return
        if nodes.deaths:
            number, code, last_line = nodes.deaths[0]
            raise HarnessError(f"node {number} ended at its start, with exit code {code}: {last_line}")
        if not has_news:
            raise HarnessError(f"no leader in {START_SECONDS:g} s; node 0: {last_words(0, self.folder)}")

    def _drive(self, tick: Callable[[], Any]) -> None:
        """Runs the load, and the faults at the same time, until the load ends."""
        self.progress.phase = "creating the keys"
        load_stop = threading.Event()
        probes = Probes(self.nodes.addresses, self.recording, reads=self.options.reads, seed=self.options.seed)
        load = _begin(
            run_load,
            self.load,
            self.nodes.addresses,
            on_second=self._on_second,
            record=self.recording.add,
            stop=load_stop,
            **self._how_to_connect(),
        )
        faults = threading.Thread(target=self._faults, name="faults")
        try:
            self._await(lambda: self._has_begun.is_set() or load.done(), math.inf, tick)
            if self._has_begun.is_set():
                self.progress.phase = "running"
                faults.start()
                probes.start()
            self._await(load.done, self.options.seconds + START_SECONDS, tick)
        finally:
            self._until = min(self.progress.elapsed, self.options.seconds)
            load_stop.set()
            self._over.set()
            probes.close()
            _wait_for(load, tick)
            if faults.ident is not None:
                faults.join()
        if self.stop.is_set() and not self.progress.began_at:
            raise KeyboardInterrupt  # the load has not begun, so there is nothing to judge
        if (error := load.exception()) is not None:
            raise HarnessError(f"the load failed: {error}") from error

    def _how_to_connect(self) -> dict[str, Any]:
        """Returns the arguments of `kvraft.load.run` that make the clients serve metrics, if the run has any."""
        if not self.options.metrics_port:
            return {}
        return {
            "connect": "kvraft.service.scenarios.measured_clients:connect",
            "options": {"metrics_port": self.options.client_metrics_port},
        }

    def _on_second(self, second: Second) -> None:
        self.progress.backlog.append(second.late)
        if not self._has_begun.is_set():
            self.progress.began_at = second.began_at
            self.recording.begin(second.began_at)
            self._has_begun.set()

    def _faults(self) -> None:
        threads = []
        for step in self.plan:
            if self._over.wait(max(self.progress.began_at + step.at - time.monotonic(), 0)):
                break
            thread = threading.Thread(target=self._run_step, args=(step,), name=step.fault)
            thread.start()
            threads.append(thread)
        for thread in threads:
            thread.join()

    def _run_step(self, step: Step) -> None:
        """Runs one fault from beginning to end.

        A survivable fault first waits until no node is starting, and until `_must_wait` is false.
        """
        # While another node is still starting, this fault might leave no majority. Delayed faults also wait for each
        # other, unless the plan has them overlap.
        if step.survivable:
            with self._turn:
                while self.nodes.are_starting() or self._must_wait(step):
                    if self._over.wait(0.02):
                        return
                self._under_way.append(step)
        try:
            self._inject(step)
        finally:
            if step.survivable:
                self._under_way.remove(step)

    def _must_wait(self, step: Step) -> bool:
        """Whether a fault is still under way that the plan does not intend to overlap with `step`."""
        return any(
            other.at + other.seconds <= step.at or step.at + step.seconds <= other.at for other in self._under_way[:]
        )

    def _inject(self, step: Step) -> None:
        choice = random.Random(step.draw)
        fault = FAULTS[step.fault]
        running = [number for number in range(len(self.nodes)) if self.nodes.is_running(number)]
        targets = step.targets(choice, len(self.nodes), running, lambda: self.nodes.wait_for_leader(1.0))
        happened = Happened(step, targets, self.progress.elapsed, text=describe(step, targets))
        with self._mu:
            self.progress.happened.append(happened)
        harm = fault.run(self, targets, step, choice)
        try:
            with contextlib.closing(harm):  # type: ignore[type-var]
                for seconds in harm:
                    happened.harmed = happened.harmed or self.progress.elapsed
                    if self._over.wait(seconds):
                        break
        except (HarnessError, OSError) as error:
            self._note(f"{step.fault} failed: {error}")
        finally:
            happened.ended = self.progress.elapsed
            happened.harmed = happened.harmed or happened.ended

    def _settle(self, tick: Callable[[], Any]) -> Promise:
        """Ends all faults, and checks that every node then applies all committed entries."""
        self.progress.phase = "waiting until all nodes have caught up"
        began = time.monotonic()
        self.network.heal()
        for number in range(len(self.nodes)):
            self.nodes.resume(number)
            self.nodes.change(number, disk_delay=0.0, disk_full=False, clock_rate=1.0, busy=0.0)
            self.nodes.start(number)
        have_caught_up = self._await(self.nodes.have_caught_up, SETTLE_SECONDS, tick, heeds_stop=False)
        behind = ", ".join(f"node {number} at {seen.applied}" for number, seen in enumerate(self.nodes.seen))
        return Promise(
            "all nodes caught up",
            have_caught_up,
            f"{time.monotonic() - began:.1f} s after the end"
            if have_caught_up
            else f"not within {SETTLE_SECONDS:g} s: {behind}",
        )

    def _read_all(self, tick: Callable[[], Any]) -> Promise:
        """Checks that no acknowledged write is lost, by reading every written key. The gets join the history."""
        lost: list[str] = []
        unread: list[str] = []
        keys = sorted(self.recording.acknowledged)
        with Client(self.nodes.addresses, timeout=15.0) as client:
            for start in range(0, len(keys), FINAL_READS_AT_ONCE):
                tick()
                asked = []
                for key in keys[start : start + FINAL_READS_AT_ONCE]:
                    asked.append((key, time.monotonic(), client.get_later(key, reads="log")))
                for key, called, future in asked:
                    wanted = self.recording.acknowledged[key]
                    try:
                        value, version, err = future.result(20)
                    except (Unavailable, Refused, TimeoutError) as error:
                        unread.append(f"{key} cannot be read: {error}")
                        continue
                    result = (value, version, err.value)
                    operation = Recorded(0, "get", key, (), result, called, time.monotonic())
                    self.recording.add(operation, f"final {key}", is_counted=False)
                    if version < wanted.version:
                        lost.append(f"{key}: version {wanted.version} was acknowledged, version {version} is there")
                    elif version == wanted.version and value != wanted.value:
                        lost.append(f"{key}: version {version} is {value!r}, and {wanted.value!r} was acknowledged")
        found = f"the latest of {len(keys):,} keys are there"
        return Promise(
            NO_LOST_WRITE,
            False if lost else None if unread else True,
            "; ".join((lost or unread)[:3]) or found,
        )

    # -------------------------------------------------------------- the verdict

    def _judge(
        self, checked: Checked, settled: Promise, nothing_lost: Promise, until: float, counts: Counts
    ) -> Outcome:
        options, recording = self.options, self.recording
        happened = sorted(self.progress.happened, key=lambda fault: fault.began)
        limit = options.recover_within * options.election[1] + CLIENT_SECONDS
        judge_recoveries(happened, recording, until, limit)
        periods = calm_seconds(happened, until, options.election[1])
        fault_free = [second for period in periods for second in recording.between(*period)]
        late = [(at - self.progress.began_at, seconds) for at, seconds in counts.late]
        was_stopped = until < options.seconds
        self._add_notes_on_nodes()
        self._add_notes_on_network(counts)
        backlog = None
        if options.rate is not None:
            backlog = Backlog.of(
                options.rate, self.progress.backlog, recording.seconds, fault_free, was_stopped=was_stopped
            )
        return Outcome.of(
            recording,
            fault_free,
            settings={
                "scenario": self.scenario.name,
                **{name: value for name, value in vars(options).items() if name != "module"},
            },
            shows=self.scenario.shows,
            promises=self._promises(checked, settled, nothing_lost, happened, limit, late, was_stopped),
            happened=happened,
            seconds=until,
            operations=recording.operations,
            backlog=backlog,
            roles=self.roles,
            notes=self._notes,
            history=recording.path,
            folder=self.folder,
            page=checked.page,
            was_stopped=was_stopped,
        )

    def _add_notes_on_nodes(self) -> None:
        if self.scenario.must_install and not self._installed:
            self._notes.append("no node needed a snapshot, which is what this scenario is about; give it more seconds")
        if self._upgrades and self.options.upgrade_from is None:
            self._notes.append("without --upgrade-from the nodes ran this release from the beginning")
        if self.options.upgrade_from is not None and self.nodes.outdated:
            self._notes.append(
                f"the run ended before the upgrade of {named(self.nodes.outdated)}; give it more seconds"
            )
        if self._installed:
            self._notes.append(f"nodes brought up to date by a snapshot: {self._installed}")

    def _add_notes_on_network(self, counts: Counts) -> None:
        if stalls := [seconds for _, seconds in counts.late]:
            total, most = sum(stalls), max(stalls)
            self._notes.append(
                f"this machine held the proxy up {len(stalls)} times, for {total:.1f} s in all and {most:.1f} s at most"
            )
        sent = sum(link["bytes"] for name, link in counts.links.items() if "clients" not in name)
        connections = sum(link["connections"] for link in counts.links.values())
        self._notes.append(f"between nodes {sent / 1e6:.1f} MB, over {connections} connections in all")

    def _promises(
        self,
        checked: Checked,
        settled: Promise,
        nothing_lost: Promise,
        happened: list[Happened],
        limit: float,
        held_up: list[tuple[float, float]],
        was_stopped: bool,
    ) -> list[Promise]:
        deaths = self.nodes.deaths
        detail = f"{checked.operations:,} operations on {checked.keys:,} keys, decided in {checked.seconds:.1f} s"
        if checked.explanation:
            detail = f"{checked.explanation} ({detail})"
        return [
            Promise("linearizable", {"ok": True, "illegal": False}.get(checked.result), detail),
            nothing_lost,
            promise_of_recovery(
                happened,
                held_up,
                limit=limit,
                timeouts=self.options.recover_within,
                answered=sum(second.done for second in self.recording.seconds),
                was_stopped=was_stopped,
            ),
            settled,
            Promise(
                "no node gave up",
                not deaths,
                "; ".join(f"node {n} ended with exit code {code}: {last_line}" for n, code, last_line in deaths[:3])
                if deaths
                else "each node ended only when it was told to",
            ),
        ]

    # -------------------------------------------------------------- helpers

    def _on_report(self, node: int, report: dict[str, Any]) -> None:
        with self._mu:
            if "role" in report:
                change = (node, report["role"], report["term"])
                last = next((role for role in reversed(self._roles) if role[1] == node), None)
                if last is None or last[1:] != change:
                    self._roles.append((time.monotonic(), *change))
            if "installed" in report:
                self._installed += 1

    def _note(self, text: str) -> None:
        with self._mu:
            self._notes.append(text)

    def _on_slice(self, done: int, of: int) -> None:
        self.progress.checked = done, of

    def _await(
        self, condition: Callable[[], bool], seconds: float, tick: Callable[[], Any], *, heeds_stop: bool = True
    ) -> bool:
        """Waits up to `seconds` for `condition` to become true, and returns whether it did."""
        deadline = time.monotonic() + seconds
        while not (is_true := condition()) and time.monotonic() < deadline and not (heeds_stop and self.stop.is_set()):
            tick()
            time.sleep(0.05)
        return is_true


def _begin[T](work: Callable[..., T], *arguments: Any, **options: Any) -> Future[T]:
    pool = ThreadPoolExecutor(1, work.__name__)
    future = pool.submit(work, *arguments, **options)
    pool.shutdown(wait=False)  # a second Ctrl-C must not wait for it
    return future


def _wait_for(future: Future[Any], tick: Callable[[], Any]) -> None:
    while not future.done():
        wait([future], 0.1)
        tick()
