"""`kvraft cluster`: a cluster of processes on this machine, and a display of its state."""

from __future__ import annotations

import contextlib
import math
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from rich.console import Group
from rich.live import Live
from rich.text import Text

from kvraft.service.client import Client
from kvraft.service.node.settings import check_reads
from kvraft.service.process.display import console, status_lines, status_table
from kvraft.service.process.new_store import found_own_store
from kvraft.service.process.options import Access
from kvraft.service.process.signals import stopped_by_signals, wait_or_kill
from kvraft.service.process.survey import Survey
from kvraft.service.process.temporary_folder import data_folder
from labrpc.errors import UsageError

REFRESH_SECONDS = 0.5
PLAIN_SECONDS = 2.0
"""The interval between status lines when the output is not a terminal."""

START_SECONDS = 60.0
"""A newly started local cluster must be able to serve within this time."""

STOP_SECONDS = 15.0


@dataclass
class Cluster:
    """The addresses of a cluster's nodes. For a cluster that this process started, also its processes and folder."""

    addresses: list[str]
    processes: Sequence[subprocess.Popen[bytes]] = ()
    folder: Path | None = None

    def problem(self, expected_codes: Container[int] = ()) -> str:
        """Returns a message about the first node that has exited unexpectedly, or "" if none has.

        Exit codes in `expected_codes` are ignored.
        """
        for number, process in enumerate(self.processes):
            if (code := process.poll()) is not None and code not in expected_codes:
                assert self.folder is not None
                why = f"signal {-code} has killed it" if code < 0 else last_words(number, self.folder)
                return f"node {number} has ended: {why}"
        return ""


def run_cluster(
    nodes: int,
    data: Path | None,
    access: Access,
    *,
    reads: str = "index",
    seconds: float | None = None,
    metrics_port: int = 0,
) -> int:
    """Runs a cluster until Ctrl-C or SIGTERM, or for `seconds`. Returns the exit code.

    The code is 1 if a node has failed or all nodes have ended, else 0. If the cluster has not yet come up when
    `seconds` are over, it gets up to `START_SECONDS` more. If it still cannot serve then, the code is 1.

    Args:
        access: the credentials of the nodes, and of the client that asks for their state.
        metrics_port: the port of node 0's metrics, or 0 for no metrics. Node i uses `metrics_port + i`.

    Raises:
        UsageError: `data` holds a cluster of another size, or cannot be created; a port is invalid or taken; a
            credential cannot be read.
    """
    check_reads(reads)
    credentials = access.for_client()
    metrics_ports = range(metrics_port, metrics_port + nodes) if metrics_port else range(0)
    reserved_for_metrics(metrics_ports).close()  # only a check, since these nodes are never restarted
    if data is not None:
        data.mkdir(parents=True, exist_ok=True)
        existing = [path for path in data.glob("node-*") if path.is_dir()]
        if existing and len(existing) != nodes:
            raise UsageError(f"{data} holds a cluster of {len(existing)} nodes, not of {nodes}")
        for number in range(nodes):  # create them now, since the cluster may be stopped before all nodes have started
            (data / f"node-{number}").mkdir(mode=0o700, exist_ok=True)
    stop = threading.Event()
    with stopped_by_signals(stop), data_folder(data, "kvraft-") as (folder, holds), node_ports(nodes) as ports:
        peers = [f"127.0.0.1:{port}" for port in ports]
        with (
            node_processes(folder, peers, ["--reads", reads, *access.for_node()], metrics_ports, holds) as processes,
            Client(peers, **credentials) as client,
        ):
            cluster = Cluster(peers, processes, folder)
            problem = _show(client, cluster, seconds, metrics_ports, stop)
        problem = problem or cluster.problem((0, -signal.SIGTERM))  # a node that is just starting has no handler yet
    if problem:
        print(problem, flush=True)
    return 1 if problem else 0


def last_words(number: int, folder: Path) -> str:
    lines = (folder / f"node-{number}.log").read_text(errors="replace").strip().splitlines()
    return lines[-1] if lines else "its log is empty"


def reserved_for_metrics(ports: Sequence[int]) -> contextlib.ExitStack:
    """Reserves local `ports` as `node_ports` does, until the result is closed.

    Raises:
        UsageError: a port is invalid or taken.
    """
    with contextlib.ExitStack() as stack:
        for port in ports:
            try:
                _reserve(port, stack)
            except (OSError, OverflowError) as error:
                reason = getattr(error, "strerror", None) or "it is not in 1..65535"
                raise UsageError(
                    f"cannot show metrics on port {port}: {reason}; choose another --metrics-port"
                ) from None
        _release_unless_on_linux(stack)
        return stack.pop_all()


@contextlib.contextmanager
def node_ports(count: int) -> Iterator[list[int]]:
    """Yields `count` free local ports. On Linux they stay reserved during the block, even while a node is down."""
    with contextlib.ExitStack() as stack:
        ports = [_reserve(0, stack) for _ in range(count)]
        _release_unless_on_linux(stack)
        yield ports


def _reserve(port: int, stack: contextlib.ExitStack) -> int:
    """Binds a socket to `port`, or to any free port for 0, until `stack` is closed. Returns the port."""
    probe = stack.enter_context(socket.socket())
    probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    probe.bind(("127.0.0.1", port))
    return int(probe.getsockname()[1])


def _release_unless_on_linux(ports: contextlib.ExitStack) -> None:
    if sys.platform != "linux":
        ports.close()  # on other systems, a node cannot listen on a port that is still bound here


@contextlib.contextmanager
def node_processes(
    folder: Path,
    peers: list[str],
    options: Sequence[str] = (),
    metrics_ports: range = range(0),
    holds: Sequence[int] = (),
) -> Iterator[list[subprocess.Popen[bytes]]]:
    """Runs a node for each address during the block, with its data and output in `folder`, and then stops them all.

    If this process is killed, the nodes stop by themselves.

    Args:
        options: more arguments for `kvraft serve`.
        metrics_ports: one for each node, or none at all.
        holds: file descriptors for the nodes to inherit; see `data_folder`.
    """
    processes: list[subprocess.Popen[bytes]] = []
    try:
        for number in range(len(peers)):
            command = [sys.executable, "-m", "kvraft", "serve", "--id", str(number), "--peers", ",".join(peers)]
            command += ["--data", str(folder / f"node-{number}"), "--cluster", "local", "--attached", *options]
            command += ["--metrics-port", str(metrics_ports[number])] if metrics_ports else []
            with open(folder / f"node-{number}.log", "ab") as output:
                # A process group of its own: Ctrl-C reaches only this process, which stops the nodes in order.
                processes.append(
                    subprocess.Popen(
                        command,
                        stdin=subprocess.PIPE,
                        stdout=output,
                        stderr=output,
                        start_new_session=True,
                        pass_fds=holds,
                    )
                )
        yield processes
    finally:
        for process in processes:
            process.terminate()
        wait_or_kill(processes, STOP_SECONDS)
        for process in processes:
            assert process.stdin is not None
            process.stdin.close()


def _show(client: Client, cluster: Cluster, seconds: float | None, metrics_ports: range, stop: threading.Event) -> str:
    """Displays the nodes' state until it is time to stop. Returns an error message, or "" if all went well."""
    out = console()
    counts: dict[str, tuple[float, int]] = {}
    end = None if seconds is None else time.monotonic() + seconds
    out.print(f"export KVRAFT_NODES={','.join(cluster.addresses)}", soft_wrap=True)
    out.print(f"data and logs in {cluster.folder}; Ctrl-C ends the cluster", soft_wrap=True)
    if metrics_ports:
        first, last = metrics_ports[0], metrics_ports[-1]
        others = f", node {len(metrics_ports) - 1}'s on port {last}" if last > first else ""
        out.print(f"metrics: http://127.0.0.1:{first}/metrics is node 0's{others}", soft_wrap=True)
    live = Live(console=out, auto_refresh=False) if out.is_terminal else None
    has_served = False
    with live or contextlib.nullcontext():
        while not stop.is_set():
            have_all_ended = all(process.poll() is not None for process in cluster.processes)
            if problem := cluster.problem((0,)):  # a removed node ends with 0
                return problem
            survey = Survey(client, cluster.addresses, REFRESH_SECONDS)
            if have_all_ended and not survey.answers:
                return "all nodes have ended"
            if not has_served:
                found_own_store(client, survey.answers)
            has_served = has_served or not survey.problem
            rates = _rates(survey.answers, counts)
            if live is not None:
                live.update(Group(status_table(survey, rates), Text(f"{sum(rates.values()):.0f} op/s")), refresh=True)
            else:
                out.print(status_lines(survey, rates), soft_wrap=True)
            left = math.inf if end is None else end - time.monotonic()
            if left <= (0 if has_served else -START_SECONDS):
                return "" if has_served else f"the cluster does not serve: {survey.problem}"
            stop.wait(REFRESH_SECONDS if live is not None or left <= 0 else min(left, PLAIN_SECONDS))
    return ""


def _rates(found: dict[str, Any], counts: dict[str, tuple[float, int]]) -> dict[str, float]:
    """Returns each node's operations per second since the last call, and stores the new totals in `counts`."""
    rates = {}
    now = time.monotonic()
    for peer, status in found.items():
        done = status.writes + status.reads
        if peer in counts:
            before, earlier = counts[peer]
            rates[peer] = max(done - earlier, 0) / (now - before)
        counts[peer] = (now, done)
    return rates
