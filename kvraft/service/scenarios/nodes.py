"""Starts, stops and changes the node processes of a run, and keeps their latest reports.

A node is identified by its place: a numbered slot with an address and a directory. A new member takes over the place of
a former one, so a node's place can differ from its id in the cluster.
"""

from __future__ import annotations

import contextlib
import json
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO, Any

from kvraft.service.grpc_environment import grpc_environment
from kvraft.service.process.cluster import last_words
from kvraft.service.process.signals import wait_or_kill
from kvraft.service.scenarios import earlier_release
from kvraft.service.scenarios.network import Network

STOP_SECONDS = 15.0


@dataclass(frozen=True, kw_only=True)
class NodeProgram:
    """The program of the nodes, and its settings.

    Attributes:
        module: the module for `python -m`. It gets one argument, like kvraft.service.scenarios.faulty_node.
        heartbeat, election, reads, snapshot_bytes: as for `kvraft serve`.
        earlier: a folder with the packages of an earlier release, which a node runs until it is upgraded.
        metrics_ports: the port of the metrics for each place, or none at all.
    """

    module: str = "kvraft.service.scenarios.faulty_node"
    heartbeat: float = 0.05
    election: tuple[float, float] = (0.3, 0.6)
    reads: str = "index"
    snapshot_bytes: int = 64 << 20
    earlier: Path | None = None
    metrics_ports: Sequence[int] = ()


@dataclass
class Seen:
    """The latest report of a node.

    Attributes:
        state: "up", "down", "paused", or "starting" until its first report.
        heard_at: when the report came, as time.monotonic().
        surroundings: the settings of its disk, clock and processor; see kvraft.service.scenarios.faulty_node.
    """

    state: str = "down"
    role: str = ""
    term: int = 0
    commit: int = 0
    applied: int = 0
    snapshot: int = 0
    operations: int = 0
    is_voter: bool = True
    heard_at: float = 0.0
    surroundings: dict[str, Any] = field(default_factory=dict)


class Nodes:
    """The processes of all nodes. Any thread may call it.

    Args:
        folder: the folder for their directories and log files.
        listen: the address on which each listens.
        network: the links between the nodes, and from clients to them.
        on_event: called with (node, report) for each report that a node prints, and when a node has gone down. The
            nodes' lock is held during the call, so that the calls have the same order as the changes of `seen`.
        fronts: whether clients reach the nodes through the proxy.
    """

    def __init__(
        self,
        folder: Path,
        listen: Sequence[str],
        network: Network,
        program: NodeProgram,
        *,
        on_event: Callable[[int, dict[str, Any]], Any] | None = None,
        fronts: bool = False,
    ) -> None:
        self.folder, self.network, self.program = folder, network, program
        self.addresses = list(network.fronts if fronts else listen)
        """The addresses at which clients reach the nodes. Nodes also use them to redirect clients to the leader."""
        self._listen = list(listen)
        self._on_event = on_event
        self._mu = threading.RLock()
        # On Linux a node dies with the thread that started it. The threads of faults end soon, so this one starts all.
        self._starter = ThreadPoolExecutor(1, "starter")
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self._readers: list[threading.Thread] = []
        self.seen = [Seen() for _ in listen]
        self.ids: list[int | None] = list(range(len(listen)))
        """The cluster id of the node in each place, or None if the place is empty."""
        self.changing = threading.Lock()
        """Held while a fault changes the members."""
        self.outdated = set(range(len(listen)) if program.earlier else ())
        """The nodes that are started with the earlier release."""
        self._is_over = False
        # Ids of the processes that may end with any code (killed, or disk full), and of those asked to end cleanly.
        self._may_end: set[int] = set()
        self._must_end: set[int] = set()
        self.deaths: list[tuple[int, int, str]] = []
        """Nodes that have ended unexpectedly, or with an unexpected exit code: (node, exit code, last line of log)."""

    def __len__(self) -> int:
        return len(self._listen)

    def start(self, number: int) -> None:
        """Starts the node in place `number`, unless it is running or retired, or the run is over."""
        with self._mu:
            if self.is_running(number) or self._is_over or self.ids[number] is None:
                return
            seen = self.seen[number]
            program = self.program
            config = {
                "id": self.ids[number],
                "peers": self.addresses,
                "listen": self._listen[number],
                "data": str(self.folder.absolute() / f"node-{number}"),
                "cluster": "scenario",
                "dial": self.network.dial[number],
                "heartbeat": program.heartbeat,
                "election": program.election,
                "reads": program.reads,
                "snapshot_bytes": program.snapshot_bytes,
                "metrics_port": program.metrics_ports[number] if program.metrics_ports else 0,
                "surroundings": seen.surroundings,
            }
            earlier = program.earlier if number in self.outdated else None
            environment = grpc_environment()
            if earlier is None:
                # By address, since the numbers change.
                config["dial"] = {self.addresses[peer]: via for peer, via in self.network.dial[number].items()}
                if self.ids[number] != number:
                    config["join"] = config.pop("peers")
                command = [sys.executable, "-m", program.module, json.dumps(config)]
            else:
                command = earlier_release.serve_command(config)
                environment["PYTHONPATH"] = str(earlier.absolute())  # with PYTHONSAFEPATH, `cwd` is not searched
            with open(self.folder / f"node-{number}.log", "ab") as output:
                process = self._starter.submit(
                    subprocess.Popen,
                    command,
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE if earlier is None else output,
                    stderr=output,
                    start_new_session=True,
                    cwd=earlier,  # where Python looks first
                    env=environment,
                ).result()
            self._processes[number] = process
            if seen.surroundings.get("disk_full"):
                self._may_end.add(process.pid)
            self.seen[number] = Seen(
                state="starting",
                is_voter=self.ids[number] == number,
                surroundings=seen.surroundings,
            )
            if process.stdout is None:
                reports = earlier_release.reports_of(process, self._listen[number])
            else:
                reports = _reports_in(process.stdout)
            reader = threading.Thread(target=self._read, args=(number, process, reports), daemon=True)
            reader.start()
            self._readers.append(reader)

    def is_running(self, number: int) -> bool:
        """Whether the node's process exists. It may be paused."""
        process = self._processes.get(number)
        return process is not None and process.poll() is None

    def are_starting(self) -> bool:
        """Whether a node has been started and has not reported yet, or the members are being changed."""
        return self.changing.locked() or any(seen.state == "starting" for seen in self.seen)

    def retire(self, number: int) -> int | None:
        """Empties place `number`, and returns the cluster id of the node that was there.

        The node is then expected to exit, and is not restarted.
        """
        with self._mu:
            if number in self._processes:
                self._must_end.add(self._processes[number].pid)
            member, self.ids[number] = self.ids[number], None
            return member

    def destroy(self, number: int) -> None:
        """Kills a retired node, and deletes its directory."""
        self.kill(number)
        shutil.rmtree(self.folder / f"node-{number}", ignore_errors=True)

    def kill(self, number: int) -> None:
        """Sends SIGKILL, and waits until the process has ended."""
        with self._mu:
            if self.is_running(number):
                self._may_end.add(self._processes[number].pid)
                self._processes[number].kill()
                self._processes[number].wait()
            self._mark_down(number, self._processes.get(number))

    def stop(self, number: int) -> None:
        """Stops a node gracefully with SIGTERM, and waits until its process has ended."""
        process = self._processes.get(number)
        if process is not None and process.poll() is None:
            self._must_end.add(process.pid)
            process.send_signal(signal.SIGTERM)
            wait_or_kill([process], STOP_SECONDS)
        self._mark_down(number, process)

    def pause(self, number: int) -> None:
        self._signal(number, signal.SIGSTOP, "paused")

    def resume(self, number: int) -> None:
        self._signal(number, signal.SIGCONT, "up")

    def change(self, number: int, **surroundings: Any) -> None:
        """Changes a node's disk, clock or processor; see `faulty_node.Surroundings`.

        All settings but `clock_jump` survive a restart of the node.
        """
        with self._mu:
            lasting = {name: value for name, value in surroundings.items() if name != "clock_jump"}
            self.seen[number].surroundings = {**self.seen[number].surroundings, **lasting}
            process = self._processes.get(number)
            if process is not None and process.poll() is None and process.stdin is not None:
                if surroundings.get("disk_full"):
                    self._may_end.add(process.pid)
                with contextlib.suppress(OSError):  # it has just ended; the next process gets them at its start
                    process.stdin.write((json.dumps(surroundings) + "\n").encode())
                    process.stdin.flush()

    def leader(self) -> int | None:
        """Returns the running node that claims to lead in the highest term, or None."""
        led = [(seen.term, n) for n, seen in enumerate(self.seen) if seen.role == "leader" and self.is_running(n)]
        return max(led)[1] if led else None

    def wait_for_leader(self, seconds: float) -> int | None:
        """Waits up to `seconds` for a leader. Returns it, or None if there is none."""
        deadline = time.monotonic() + seconds
        while (leader := self.leader()) is None and time.monotonic() < deadline:
            time.sleep(0.02)
        return leader

    def have_caught_up(self) -> bool:
        """Whether all nodes run, vote, and have applied everything that the leader has committed."""
        leader = self.leader()
        if leader is None:
            return False
        newest = self.seen[leader].commit
        now = time.monotonic()
        return newest > 0 and all(
            self.is_running(n) and seen.is_voter and seen.applied >= newest and now - seen.heard_at < 1.0
            for n, seen in enumerate(self.seen)
        )

    def close(self) -> None:
        """Ends all nodes. It may be called twice."""
        with self._mu:
            self._is_over = True
            running = [process for process in self._processes.values() if process.poll() is None]
            for process in running:
                self._must_end.add(process.pid)
                process.send_signal(signal.SIGCONT)
                process.send_signal(signal.SIGTERM)
        wait_or_kill(running, STOP_SECONDS)
        self._starter.shutdown()
        for reader in self._readers:
            reader.join(5)
        for process in self._processes.values():
            if process.stdin is not None:
                with contextlib.suppress(OSError):
                    process.stdin.close()

    # -------------------------------------------------------------- helpers

    def _signal(self, number: int, which: signal.Signals, state: str) -> None:
        with self._mu:
            if self.is_running(number):
                self._processes[number].send_signal(which)
                self.seen[number].state = state

    def _mark_down(self, number: int, process: subprocess.Popen[bytes] | None) -> None:
        """Records that `process` has ended, unless that is known already or another process has taken its place."""
        with self._mu:
            if self._is_known_to_run(number, process):
                seen = self.seen[number]
                self.seen[number] = Seen(surroundings=seen.surroundings)
                self._tell(number, {"role": "down", "term": 0})

    def _is_known_to_run(self, number: int, process: subprocess.Popen[bytes] | None) -> bool:
        return self._processes.get(number) is process and self.seen[number].state != "down"

    def _tell(self, number: int, report: dict[str, Any]) -> None:
        if self._on_event is not None:
            self._on_event(number, report)

    def _take_report(self, number: int, process: subprocess.Popen[bytes], report: dict[str, Any]) -> None:
        with self._mu:
            if not self._is_known_to_run(number, process):
                # The report was still in the pipe when its node ended. Its events happened, but its state is outdated.
                self._tell(number, {name: value for name, value in report.items() if name not in vars(Seen())})
                return
            seen = self.seen[number]
            seen.heard_at = time.monotonic()
            if seen.state == "starting":
                seen.state = "up"
            for name in report.keys() & vars(seen).keys():
                setattr(seen, name, report[name])
            self._tell(number, report)

    def _read(self, number: int, process: subprocess.Popen[bytes], reports: Iterable[dict[str, Any]]) -> None:
        for report in reports:
            self._take_report(number, process, report)
        code = process.wait()
        with self._mu:
            # A process that has only just begun does not handle SIGTERM yet, and dies of it.
            is_in_order = process.pid in self._must_end and code in (0, -signal.SIGTERM)
            if not is_in_order and process.pid not in self._may_end:
                self.deaths.append((number, code, last_words(number, self.folder)))
        self._mark_down(number, process)


def _reports_in(lines: IO[bytes]) -> Iterator[dict[str, Any]]:
    with lines:
        for line in lines:
            try:
                yield json.loads(line)
            except ValueError:
                continue  # the node died while it was writing the line
