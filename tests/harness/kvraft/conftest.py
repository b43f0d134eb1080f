"""Clusters for the service's tests: nodes in this process, on one event loop with the clients, or as processes."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import faulthandler
import functools
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import psutil
import pytest
from typer.testing import CliRunner

from kvraft.service import Client, Listener, Node, Server, Settings
from kvraft.service.cli import make_app
from kvraft.service.client.background_loop import background_loop
from kvraft.service.client.route import MOST_PATIENCE_SECONDS
from kvraft.service.consensus.event_raft import EventRaft
from kvraft.service.consensus.timing import Timing
from kvraft.service.net.links import Links
from kvraft.service.process.cluster import node_ports
from kvraft.service.process.joining import join
from kvraft.service.process.new_store import statuses_of
from labrpc.base.child_processes import start_python
from labrpc.storage.files import Files, RealFiles
from tests.harness.conftest import ROOT
from tests.harness.waiting import eventually

PATIENT = Timing(heartbeat=0.05, election=(0.4, 0.8))
"""Timeouts for a machine that may be busy."""


def _tell_what_hangs() -> None:
    """Prints to stderr where each thread is, and what each task of the event loop waits for."""
    faulthandler.dump_traceback(file=sys.__stderr__)
    for task in asyncio.all_tasks(background_loop().loop):
        task.print_stack(file=sys.stderr)


def on_loop(work: Any) -> Any:
    """Runs a coroutine on the loop that nodes and clients share, and returns its result."""
    future = background_loop().later(work)
    try:
        return future.result(120)
    except concurrent.futures.TimeoutError:
        _tell_what_hangs()
        raise


def processes_of(folder: Path) -> list[int]:
    """The ids of all processes with `folder`, or a path in it, on their command lines."""
    processes = psutil.process_iter(["cmdline"])
    return [process.pid for process in processes if str(folder) in " ".join(process.info["cmdline"] or ())]


class Stalls:
    """Notices when the event loop stands still for so long that nodes on it may miss their leader's heartbeats."""

    def __init__(self) -> None:
        self._ticked_at, self._recovered_at = time.monotonic(), 0.0

    def is_recent(self) -> bool:
        """Returns whether the nodes have had too little time since the last stall to hear from each other."""
        now = time.monotonic()
        if now - self._ticked_at > PATIENT.election[0] / 2:
            self._recovered_at = now + PATIENT.election[0]
        self._ticked_at = now
        return now < self._recovered_at

    async def watch(self) -> None:
        while True:
            self.is_recent()
            await asyncio.sleep(PATIENT.heartbeat)


class LocalCluster:
    """A cluster whose nodes run in this process. A stall of the process does not depose a leader that is running."""

    def __init__(
        self, folder: Path, nodes: int = 3, *, places: Mapping[int, Path] | None = None, **options: Any
    ) -> None:
        self.folder = folder
        self.places = dict(places or {})
        self._ports = contextlib.ExitStack()
        self.peers = [f"127.0.0.1:{port}" for port in self._ports.enter_context(node_ports(nodes))]
        self.options = {"timing": PATIENT, **options}
        self.running: dict[int, tuple[Node, Server]] = {}
        self._stalls = Stalls()
        for number in range(nodes):
            self.start(number)
        self._watching = background_loop().later(self._stalls.watch())
        if nodes == 1 and self.node(0).founding.new_store:
            self.found_store()
        eventually(self._has_settled)

    def _has_settled(self) -> bool:
        """Whether all nodes may vote, and have opened their streams again after that."""
        nodes = [node for node, _ in self.running.values()]

        async def look() -> bool:
            return all(
                node.founding.may_vote and all(map(node.transport.is_connected, node.raft.others)) for node in nodes
            )

        return on_loop(look())

    def found_store(self) -> None:
        """Has node 0, the only one, found its store."""
        founding = self.node(0).founding
        on_loop(founding.found(founding.new_store))

    def settings(self, number: int, **options: Any) -> Settings:
        data = self.places.get(number, self.folder / str(number))
        return Settings(**{"id": number, "peers": self.peers, "data": data, **self.options, **options})

    def start(
        self,
        number: int,
        *,
        listeners: Sequence[Listener] = (),
        files: Callable[[Path], Files] = RealFiles,
        **options: Any,
    ) -> None:
        async def start() -> None:
            settings = self.settings(number, **options)
            node = Node(settings, Links(settings), listeners, files=files)
            server = Server(node)
            await server.start()
            self.running[number] = node, server
            try:
                await node.start()
            except BaseException:
                del self.running[number]
                await server.stop(0)
                raise
            node.raft.election_timer._on_timeout = functools.partial(self._on_election_timeout, node.raft)

        on_loop(start())

    def _on_election_timeout(self, raft: EventRaft) -> None:
        if raft.leader_id in self.running and self._stalls.is_recent():
            with raft.mu:
                raft._reset_election_timer_locked()
        else:
            raft._on_election_timeout()

    def spare_address(self) -> str:
        return f"127.0.0.1:{self._ports.enter_context(node_ports(1))[0]}"

    def join(self, number: int, **options: Any) -> None:
        """Starts a node that was added, as `kvraft serve --join` does."""
        running = [node.settings.address for node, _ in self.running.values()]
        peers, founders = on_loop(join(number, running, self.folder / str(number), self.settings(0).cluster))
        self.start(number, peers=peers, founders=founders, **options)

    def stop(self, number: int, *, graceful: bool = True) -> None:
        node, server = self.running.pop(number)

        async def stop() -> None:
            if not graceful:
                node.raft.kill()
                node.intake.is_closed = True
                await server.stop(0)
            await node.stop()
            await server.stop(0.5)

        on_loop(stop())

    def node(self, number: int) -> Node:
        return self.running[number][0]

    def leader(self) -> int:
        """Waits for a leader that has committed an entry of its term and is not handing over."""

        def leads(raft: EventRaft) -> bool:
            with raft.mu:
                return raft.may_read_locked()

        return int(eventually(lambda: [number for number in self.running if leads(self.node(number).raft)])[-1])

    def followers(self) -> list[int]:
        """Waits until all running nodes have heard from the leader, who needed only a majority to be elected."""
        eventually(lambda: {node.raft.leader_id for node, _ in self.running.values()} == {self.leader()})
        leader = self.leader()
        return [number for number in self.running if number != leader]

    def make_leader(self, number: int) -> None:
        """Transfers leadership to node `number`. Asks again if a slow disk or a stall makes the transfer time out."""

        async def ask(raft: EventRaft) -> bool:
            if raft.me != number and raft.catch_up is None:
                raft.transfer_leadership(number)
            return raft.me == number

        eventually(lambda: on_loop(ask(self.node(self.leader()).raft)))

    def wait_for_short_log(self) -> None:
        """Waits until snapshots have brought the leader's log within its limit."""
        leader = self.node(self.leader())
        eventually(lambda: leader.raft.log.size <= leader.settings.snapshot_bytes)

    def client(self, **options: Any) -> Client:
        return Client(self.peers, **options)

    def close(self) -> None:
        self._watching.cancel()
        for number in tuple(self.running):
            self.stop(number, graceful=False)
        self._ports.close()


@pytest.fixture
def unused_address(unused_port: Callable[[], int]) -> Callable[[], str]:
    """A function that reserves an address on which nobody listens."""
    return lambda: f"127.0.0.1:{unused_port()}"


@pytest.fixture
def patient_clients(monkeypatch: pytest.MonkeyPatch) -> None:
    """Makes the clients of this process wait longer than usual before they send an operation again.

    A busy machine's disk may take a second for a write, and the second attempt at a put that was done ends with MAYBE.
    """
    monkeypatch.setattr("kvraft.service.client.route.ATTEMPT_SECONDS", MOST_PATIENCE_SECONDS)


@pytest.fixture
def quick_disks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Makes the nodes of this process skip their fsyncs. For tests that count what a load does in a fixed time.

    On a busy machine a single fsync may take longer than such a load, which then has no answer to count.
    """
    monkeypatch.setattr(os, "fsync", lambda handle: None)


@pytest.fixture
def steady_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    """Gives the worker of a load a clock that ignores stalls of the machine; see load/steady_worker.py."""
    worker = "tests.harness.kvraft.load.steady_worker"
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setattr("kvraft.load.runner.start_python", lambda _, **options: start_python(worker, **options))


@pytest.fixture
def local(tmp_path: Path, patient_clients: None) -> Iterator[Callable[..., LocalCluster]]:
    """A function that makes a `LocalCluster`."""
    clusters = []

    def make(nodes: int = 3, **options: Any) -> LocalCluster:
        clusters.append(LocalCluster(tmp_path / f"cluster-{len(clusters)}", nodes, **options))
        return clusters[-1]

    yield make
    for cluster in clusters:
        cluster.close()


class Processes:
    """A cluster whose nodes are processes of `kvraft serve`."""

    def __init__(self, folder: Path, nodes: int, *options: str) -> None:
        self.folder = folder
        folder.mkdir(parents=True, exist_ok=True)
        self._ports = contextlib.ExitStack()
        self.peers = [f"127.0.0.1:{port}" for port in self._ports.enter_context(node_ports(nodes))]
        self.options = options
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        for number in range(nodes):
            self.start(number)
        if nodes == 1:
            found_store(self.peers[0])
        # Until then, the cluster would not survive the loss of a node.
        eventually(lambda: all("may now vote" in self.log(number) for number in range(nodes)))

    def start(self, number: int, *options: str, data: Path | None = None) -> None:
        command = [sys.executable, "-m", "kvraft", "serve", "--id", str(number), "--peers", ",".join(self.peers)]
        command += ["--data", str(data or self.folder / str(number)), "--election", "0.4-0.8", *self.options, *options]
        with open(self.folder / f"{number}.log", "ab") as output:
            self.processes[number] = subprocess.Popen(command, stdout=output, stderr=output, env=environment())

    def log(self, number: int) -> str:
        return (self.folder / f"{number}.log").read_text()

    def leader(self, client: Client) -> int:
        def look() -> list[int]:
            found = []
            for number, process in self.processes.items():
                if process.poll() is None:
                    try:
                        if client.status(self.peers[number]).role == "leader":
                            found.append(number + 1)
                    except TimeoutError:
                        pass
            return found

        return int(eventually(look)[-1]) - 1

    def close(self) -> None:
        for process in self.processes.values():
            if process.poll() is None:
                process.send_signal(signal.SIGKILL)
        for process in self.processes.values():
            process.wait()
        self._ports.close()


@pytest.fixture
def processes(tmp_path: Path, patient_clients: None) -> Iterator[Callable[..., Processes]]:
    """A function that makes a cluster of `Processes`."""
    clusters = []

    def make(nodes: int = 3, *options: str) -> Processes:
        clusters.append(Processes(tmp_path / f"processes-{len(clusters)}", nodes, *options))
        return clusters[-1]

    yield make
    for cluster in clusters:
        cluster.close()


def found_store(address: str, **options: Any) -> None:
    """Waits until the only node of a new cluster answers, and has it found its store. `options` are for `Client`."""
    with Client([address], **options) as client:
        client.init(address, statuses_of(client, [address], 60)[address].new_store, timeout=60)


def environment() -> dict[str, str]:
    return {**os.environ, "PYTHONPATH": str(ROOT), "NO_COLOR": "1"}


def kvraft(*arguments: str) -> subprocess.CompletedProcess[str]:
    """Runs the `kvraft` command in this process."""
    variables = {"COLUMNS": "120", "NO_COLOR": "1", "KVRAFT_NODES": None}
    done = CliRunner().invoke(make_app(*arguments[:1]), arguments, env=variables, catch_exceptions=False)
    return subprocess.CompletedProcess(arguments, done.exit_code, done.stdout, done.stderr)


def kvraft_process(*arguments: str, timeout: float = 120) -> subprocess.CompletedProcess[str]:
    """Runs the `kvraft` command in a process of its own: for a node, or to see what gRPC itself writes to stderr."""
    command = [sys.executable, "-m", "kvraft", *arguments]
    return subprocess.run(
        command, capture_output=True, text=True, timeout=timeout, env=environment(), cwd=ROOT, check=False
    )
