"""Measures how a node's peak memory grows with N and with 10 N readers, watchers or writers of 1 MB values.

    python -m benchmarks.service_memory
    python -m benchmarks.service_memory --only gets-unary,watchers-stalled --readers 10

Unknown options go to `kvraft serve`. Each measurement has a fresh node, which is killed at 3 GB. The figures are those
of the Linux kernel: the peak resident size, and its growth over the size before the large clients came. Meanwhile a
small client in another process asks 50 times a second. Its wait is the longest time in which it got no answer.

Each stream has its own connection. Stalled clients never read. The large clients do not repeat a refused request.
"""

from __future__ import annotations

import argparse
import asyncio
import itertools
import threading
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import grpc.aio

from benchmarks.service_load import Cluster
from kvraft.load import Load, Recorded, run
from kvraft.service import AsyncClient
from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.net.channels import channel_options

VALUE = "v" * 1_000_000
KEYS = [f"large/{number}" for number in range(16)]
DEPTH = 4
"""Operations that each of many streams sends at once."""
CHANGES = 100
"""Most puts that watchers are sent."""
MOST_MB = 3000
SHORT_LOG = ("--snapshot-bytes", str(16 << 20))
"""The log is in memory too. A short one reaches its full size with few writers as with many."""


class LargeClients:
    """The clients of one measurement. `outcomes` counts their answers and errors."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.outcomes = Counter[str]()
        self.channels: list[Any] = []
        self._keys = itertools.cycle(KEYS)
        # Unary calls that each had to connect first would not arrive together.
        self._shared = itertools.cycle(self.connect() for _ in range(4))

    def connect(self, *, stalls: bool = False) -> Any:
        # With the probe, gRPC widens its window, and so takes the data that a stalled client does not read.
        options = [*channel_options(), ("grpc.http2.bdp_probe", int(not stalls))]
        self.channels.append(grpc.aio.insecure_channel(self.address, options))
        return rpc.KVStub(self.channels[-1])

    async def count_errors(self, work: Awaitable[None]) -> None:
        try:
            await work
        except grpc.aio.AioRpcError as error:
            self.outcomes[error.code().name] += 1

    async def gets(self, count: int, reads: int = pb.DEFAULT, *, stalls: bool = False) -> None:
        gets = pb.Gets(ids=range(count), keys=itertools.islice(self._keys, count), reads=reads)
        call = self.connect(stalls=stalls).Pipeline(iter([pb.OperationBatch(gets=[gets])]))
        await (self._stall(call) if stalls else self._read_results(call))

    async def puts(self, count: int) -> None:
        batches = (pb.OperationBatch(operations=[pb.Operation(id=n, put=self._put())]) for n in range(count))
        await self._read_results(self.connect().Pipeline(batches))

    async def get(self) -> None:
        self._count(await next(self._shared).Get(pb.GetRequest(key=next(self._keys))))

    async def put(self) -> None:
        self._count(await next(self._shared).Put(self._put()))

    async def stalled_get(self) -> None:
        self.connect(stalls=True)
        # gRPC itself would read the answer of a unary call.
        get = self.channels[-1].unary_stream("/kvraft.KV/Get", pb.GetRequest.SerializeToString)
        await self._stall(get(pb.GetRequest(key=next(self._keys))))

    async def stalled_backup(self) -> None:
        await self._stall(self.connect(stalls=True).Backup(pb.BackupRequest()))

    async def watches(self, count: int, *, stalls: bool = False) -> None:
        """Opens `count` watches of a new key, and then changes it again and again."""
        request = pb.WatchRequest(key="watched", takes_more=True)
        calls = [self.connect(stalls=stalls).Watch(request) for _ in range(count)]
        await asyncio.gather(*[self.count_errors(call.read()) for call in calls])
        read = self._stall if stalls else self._read_events
        await asyncio.gather(self._change(), *[self.count_errors(read(call)) for call in calls if not call.done()])

    async def _change(self) -> None:
        stub, version = self.connect(), 0
        while version < CHANGES:
            answer = await stub.Put(pb.PutRequest(key="watched", value=VALUE, version=version))
            self._count(answer)
            if answer.err == pb.OK:
                version += 1

    def _put(self) -> Any:
        """A put that goes through the log, but does not make the store grow: most are answered VERSION."""
        return pb.PutRequest(key=next(self._keys), value=VALUE, version=1)

    def _count(self, answer: Any) -> None:
        self.outcomes[pb.Err.Name(answer.err)] += 1

    async def _stall(self, call: Any) -> None:
        code = await call.code()
        self.outcomes[f"ended with {code.name}"] += 1

    async def _read_results(self, call: Any) -> None:
        async for batch in call:
            self.outcomes["OK"] += sum(len(got.ids) for got in batch.got)
            for result in batch.results:
                self._count(result)

    async def _read_events(self, call: Any) -> None:
        while (event := await call.read()) is not grpc.aio.EOF:
            self.outcomes["events"] += 1 + len(event.more)


CASES: dict[str, Callable[[LargeClients, int], list[Awaitable[None]]]] = {
    "gets-one-stream": lambda clients, count: [clients.gets(count)],
    "gets-streams": lambda clients, count: [clients.gets(DEPTH) for _ in range(count)],
    "gets-stalled": lambda clients, count: [clients.gets(DEPTH, stalls=True) for _ in range(count)],
    "gets-unary": lambda clients, count: [clients.get() for _ in range(count)],
    "unary-stalled": lambda clients, count: [clients.stalled_get() for _ in range(count)],
    "gets-log": lambda clients, count: [clients.gets(count, pb.LOG)],
    "watchers": lambda clients, count: [clients.watches(count)],
    "watchers-stalled": lambda clients, count: [clients.watches(count, stalls=True)],
    "backups-stalled": lambda clients, count: [clients.stalled_backup() for _ in range(count)],
    "puts-unary": lambda clients, count: [clients.put() for _ in range(count)],
    "puts-one-stream": lambda clients, count: [clients.puts(count)],
    "puts-streams": lambda clients, count: [clients.puts(DEPTH) for _ in range(count)],
}


def megabytes(process: int, field: str) -> float:
    """A size from the kernel's status of a child process; 0 if it has ended."""
    found = Path(f"/proc/{process}/status").read_text().partition(f"{field}:")[2].split()
    return int(found[0]) * 1024 / 1e6 if found else 0.0


def peak_until(stop: threading.Event, cluster: Cluster) -> float:
    """Returns the node's peak MB once `stop` is set. Kills the node if it exceeds `MOST_MB`."""
    peak, is_over = 0.0, False
    while not is_over:
        is_over = stop.wait(0.01)
        peak = max(peak, megabytes(cluster.processes[0].pid, "VmHWM"))
        if peak > MOST_MB:
            cluster.kill(0)
            break
    return peak


async def measure(cluster: Cluster, case: str, count: int, seconds: float) -> tuple[float, float] | None:
    """Prints one measurement. Returns the growth and the peak in MB, or None if the node did not survive."""
    async with AsyncClient(cluster.peers, timeout=60) as client:
        for key in KEYS:
            await client.put(key, VALUE, 0)
    node, clients, stop = cluster.processes[0], LargeClients(cluster.peers[0]), threading.Event()
    records: list[Recorded] = []
    load = Load(clients=1, read_share=0.5, rate=50, warm_up=0, seconds=seconds + 60)
    small = asyncio.create_task(asyncio.to_thread(run, load, cluster.peers, record=records.append, stop=stop))
    try:
        while not records and not small.done():
            await asyncio.sleep(0.05)
        before, began = megabytes(node.pid, "VmRSS"), time.monotonic()
        guard = asyncio.create_task(asyncio.to_thread(peak_until, stop, cluster))
        tasks = [asyncio.create_task(clients.count_errors(work)) for work in CASES[case](clients, count)]
        done, unfinished = await asyncio.wait(tasks, timeout=seconds)
        ended = time.monotonic()
    finally:
        stop.set()
    peak = await guard
    for task in unfinished:
        task.cancel()
    await asyncio.gather(small, *done, *[channel.close() for channel in clients.channels])
    answers = [each.returned_at for each in records if each.returned_at and began < each.returned_at < ended]
    wait = max(late - early for early, late in itertools.pairwise([began, *answers, ended]))
    clients.outcomes["unfinished"] = len(unfinished)
    outcomes = ", ".join(f"{number} {name}" for name, number in clients.outcomes.items() if number)
    print(
        f"{case:17} {count:4}  growth {peak - before:5.0f} MB  peak {peak:5.0f} MB   small client: {len(answers):3} "
        f"answers in {ended - began:.1f} s, wait {wait * 1e3:4.0f} ms   large: {outcomes}",
        flush=True,
    )
    return (max(peak - before, 1.0), peak) if node.poll() is None else None


async def compare(case: str, arguments: argparse.Namespace, options: list[str]) -> None:
    figures = []
    for count in (arguments.readers, 10 * arguments.readers):
        with Cluster(1, *SHORT_LOG, *options) as cluster:
            found = await measure(cluster, case, count, arguments.seconds)
            cluster.kill(0)
        if found is None:
            print(f"{case:17} no ratio: the node ended with exit code {cluster.processes[0].returncode}", flush=True)
            return
        figures.append(found)
    growth, peak = (many / few for few, many in zip(*figures, strict=True))
    print(f"{case:17} ratio growth {growth:5.2f}     peak {peak:5.2f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--readers", type=int, default=40, metavar="N")
    parser.add_argument("--seconds", type=float, default=5.0, help="the longest time for each measurement")
    parser.add_argument("--only", default=",".join(CASES), help=", ".join(CASES))
    arguments, options = parser.parse_known_args()
    cases = arguments.only.split(",")
    if unknown := set(cases) - CASES.keys():
        parser.error(f"there is no {', '.join(sorted(unknown))}; there are {', '.join(CASES)}")
    with asyncio.Runner() as runner:
        for case in cases:
            runner.run(compare(case, arguments, options))


if __name__ == "__main__":
    main()
