"""Measures the service: writes, gets, the gap after the leader is killed, and the restart of a node.

    python -m benchmarks.service_load                        writes, gets in each mode, failover: 5 nodes, 50 clients
    python -m benchmarks.service_load --connections 1        50 clients over one connection
    python -m benchmarks.service_load --only reads           gets in each mode, in turns, and the ratios
    python -m benchmarks.service_load --only reads --apart --connections 2 --number 200
                                                             the same, with cores of their own for the clients
    python -m benchmarks.service_load --only failover        the time without an answer after the leader is killed
    python -m benchmarks.service_load --only restart         the start of a node that has a log of 100 MB

`kvraft bench` measures a single kind of load, with more options. Both use the load generator `kvraft.load`, with closed
loops in a process of their own. The load average is printed beside each figure.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import itertools
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from benchmarks.ports import free_ports
from kvraft.load import Histogram, Load, Recorded, Second, run
from kvraft.service import AsyncClient, Client, Unavailable
from kvraft.service.bench.machine import cpu_seconds, memory_bytes
from kvraft.service.process.cluster import START_SECONDS
from kvraft.service.process.new_store import statuses_of
from kvraft.service.process.signals import wait_or_kill

MODES = ("log", "index", "lease")


class Cluster:
    """Nodes as processes, on free ports, with data in a temporary directory.

    Attributes:
        module: the module that stands for the command `kvraft`.
    """

    def __init__(self, nodes: int, *options: str, module: str = "kvraft") -> None:
        self.module, self.founders = module, nodes
        self.folder = Path(tempfile.mkdtemp(prefix="kvraft-bench-"))
        self.peers = [f"127.0.0.1:{port}" for port in free_ports(nodes)]
        self.options = options
        self.processes: list[Any] = [None] * nodes
        for node in range(nodes):
            self.start(node)
        if nodes == 1:
            self._found_store()

    def _found_store(self) -> None:
        with Client(self.peers) as client:
            store = statuses_of(client, self.peers, START_SECONDS)[self.peers[0]].new_store
            client.init(self.peers[0], store)

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, error: object, *_details: object) -> None:
        for log in sorted(self.folder.glob("*.log")) if error else ():
            print(f"the log of node {log.stem} ends:", *log.read_text().splitlines()[-15:], sep="\n  ", file=sys.stderr)
        self.close()

    def start(self, node: int) -> None:
        command = [sys.executable, "-m", self.module, "serve", "--id", str(node)]
        command += ["--peers" if node < self.founders else "--join", ",".join(self.peers[: self.founders])]
        command += ["--data", str(self.folder / str(node)), *self.options]
        with open(self.folder / f"{node}.log", "ab") as output:
            self.processes[node] = subprocess.Popen(command, stderr=output, stdout=output)

    def join(self, address: str) -> None:
        """Starts the member that has been added at `address`."""
        self.peers.append(address)
        self.processes.append(None)
        self.start(len(self.peers) - 1)

    def kill(self, node: int) -> None:
        self.processes[node].kill()
        self.processes[node].wait()

    def close(self) -> None:
        for process in self.processes:
            process.send_signal(signal.SIGTERM)
        wait_or_kill(self.processes, 15)
        shutil.rmtree(self.folder, ignore_errors=True)

    def cpu_seconds(self) -> list[float]:
        return [cpu_seconds(process.pid) or 0.0 for process in self.processes]

    def memory_mb(self) -> float:
        return max(memory_bytes(process.pid) or 0 for process in self.processes) / 1e6


def measure(cluster: Cluster, load: Load, kind: str, totals: dict[str, list[float]]) -> None:
    """Measures one kind of load once, prints a line, and adds the answers and seconds to `totals`."""
    before = cluster.cpu_seconds()
    result = run(load, cluster.peers)
    nodes = [late - early for late, early in zip(cluster.cpu_seconds(), before, strict=True)]
    times, elapsed = result.times, result.elapsed
    share = load.seconds / (load.seconds + load.warm_up)  # the nodes' CPU time includes the warm-up
    cost = (result.client_cpu + sum(nodes) * share) / max(result.answered, 1)
    totals.setdefault(kind, [0.0, 0.0])
    totals[kind][0] += result.answered
    totals[kind][1] += elapsed
    cores = " ".join(f"{each / (load.seconds + load.warm_up):.2f}" for each in sorted(nodes, reverse=True))
    print(
        f"{kind:5}  {result.throughput:7,.0f} op/s  {_figures(times)}   "
        f"cores: clients {result.client_cpu / elapsed:.2f}, nodes {cores}; {cost * 1e6:.0f} us an operation   "
        f"MB {cluster.memory_mb():.0f}   load {os.getloadavg()[0]:.1f}"
        + (f"   {result.errors} errors" if result.errors else ""),
        flush=True,
    )


def _figures(times: Histogram) -> str:
    p50, p99 = times.percentile(50) * 1e3, times.percentile(99) * 1e3
    return f"p50 {p50:6.1f} ms  p99 {p99:6.1f} ms  max {times.largest * 1e3:6.0f} ms"


def throughput(cluster: Cluster, arguments: argparse.Namespace) -> None:
    """Measures the kinds of load in turns, `--rounds` times, and prints how they compare."""
    load = Load(
        clients=arguments.number,
        connections=arguments.connections,
        processes=arguments.processes,
        seconds=arguments.seconds,
        warm_up=1.0,
    )
    kinds = [
        kind
        for kind in ("put", *MODES)
        if arguments.only in (None, kind) or (arguments.only == "reads" and kind != "put")
    ]
    totals: dict[str, list[float]] = {}
    for _ in range(arguments.rounds):
        for kind in kinds:
            reads: dict[str, Any] = {} if kind == "put" else {"read_share": 1.0, "reads": kind}
            measure(cluster, replace(load, **reads), kind, totals)
    if "log" in totals:
        rates = {kind: answered / seconds for kind, (answered, seconds) in totals.items()}
        for kind in totals:
            if kind in ("index", "lease"):
                print(f"gets by {kind}: {rates[kind] / rates['log']:.2f} times the rate of gets through the log")


def failover(cluster: Cluster, rounds: int) -> None:
    """Kills the leader again and again while a client writes, and measures the longest time between two answers."""
    gaps = []
    for number in range(rounds):
        records: list[Recorded] = []
        load = Load(clients=1, seconds=2.0, warm_up=0.0, prefix=f"failover-{number}")
        leader = asyncio.run(leader_of(cluster.peers))

        def kill(second: Second, leader: int = leader) -> None:
            if second.second == 0:
                cluster.kill(leader)

        run(load, cluster.peers, record=records.append, on_second=kill)
        answers = [each.returned_at for each in records if each.returned_at is not None]
        gaps.append(max(late - early for early, late in itertools.pairwise(answers)))
        cluster.start(leader)
        time.sleep(1.5)
    print(
        f"failover  median {statistics.median(gaps) * 1e3:.0f} ms  worst {max(gaps) * 1e3:.0f} ms of {rounds}   "
        f"load {os.getloadavg()[0]:.1f}",
        flush=True,
    )


async def leader_of(peers: list[str]) -> int:
    async with AsyncClient(peers) as client:
        while True:
            for node in peers:
                try:
                    status = await client.status(node)
                except Unavailable:
                    continue
                if status.role == "leader":
                    return int(status.id)
            await asyncio.sleep(0.05)


async def status_when(node: str, condition: Callable[[Any], bool] = lambda _: True, *, seconds: float = 300) -> Any:
    """Waits until the status of `node` meets `condition`, and returns it. Raises: TimeoutError: after `seconds`."""
    async with asyncio.timeout(seconds), AsyncClient([node]) as client:
        while True:
            with contextlib.suppress(Unavailable):
                if condition(status := await client.status(node)):
                    return status
            await asyncio.sleep(0.1)


async def restart(cluster: Cluster, megabytes: int) -> None:
    """Fills the log, restarts a follower, and measures how long that takes to apply everything again."""
    value = "x" * 1000
    async with AsyncClient(cluster.peers, timeout=60) as client:

        async def fill(number: int) -> None:
            for version in range(megabytes):
                await client.put(f"fill-{number}", value, version)

        for start in range(0, 1000, 250):
            await asyncio.gather(*[fill(number) for number in range(start, start + 250)])
        victim = (await leader_of(cluster.peers) + 1) % len(cluster.peers)
        node = cluster.peers[victim]
        goal = (await client.status(node)).applied_index
        cluster.kill(victim)
        size = (cluster.folder / str(victim) / "raft" / "log").stat().st_size
        began = time.monotonic()
        cluster.start(victim)
        answered = 0.0
        while True:
            try:
                status = await client.status(node)
                answered = answered or time.monotonic() - began
                if status.applied_index >= goal:
                    break
            except Unavailable:
                pass
            await asyncio.sleep(0.02)
    print(
        f"restart   with a log of {size / 1e6:.0f} MB: answers after {answered:.1f} s, has applied all after "
        f"{time.monotonic() - began:.1f} s   load {os.getloadavg()[0]:.1f}",
        flush=True,
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, default=5)
    parser.add_argument("--number", type=int, default=50, help="number of clients")
    parser.add_argument("--connections", type=int, help="connections that the clients share; default: one each")
    parser.add_argument("--processes", type=int, default=1, help="processes for the clients")
    parser.add_argument("--apart", action="store_true", help="half of the cores for the nodes, half for the clients")
    parser.add_argument("--seconds", type=float, default=5.0)
    parser.add_argument("--only", choices=("put", *MODES, "reads", "failover", "restart"))
    parser.add_argument(
        "--node-option", action="append", default=[], help="option for kvraft serve, such as --batches=1"
    )
    parser.add_argument("--rounds", type=int, default=2, help="how often to measure each kind")
    parser.add_argument("--kills", type=int, default=9, help="how many leaders to kill")
    parser.add_argument("--megabytes", type=int, default=100)
    arguments = parser.parse_args()
    options = ("--snapshot-bytes", str(1 << 30)) if arguments.only == "restart" else ()
    cores = sorted(os.sched_getaffinity(0))
    if arguments.apart and len(cores) < 2:
        parser.error("--apart needs two cores")
    half = len(cores) // 2 if arguments.apart else 0
    os.sched_setaffinity(0, cores[:half] or cores)  # processes started from here on inherit it
    cluster = Cluster(arguments.nodes, *options, *arguments.node_option)
    os.sched_setaffinity(0, cores[half:])
    try:
        if arguments.only not in ("failover", "restart"):
            for node in cluster.peers:  # or the first figure would include the CPU time of their start
                asyncio.run(status_when(node))
            throughput(cluster, arguments)
        if arguments.only in (None, "failover"):
            failover(cluster, arguments.kills)
        if arguments.only == "restart":
            asyncio.run(restart(cluster, arguments.megabytes))
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
