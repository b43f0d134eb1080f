"""Measures the longest step of the nodes' event loops while a large store goes through everything that reads all of it.

    python -m benchmarks.service_pauses
    python -m benchmarks.service_pauses --keys 20000 --snapshot-bytes 4000000

Unknown options go to `kvraft serve`. Three nodes are filled by a restore, with the keys in random order. All later
phases run under a load of gets, and of puts of old and new keys. Further puts of 50 kB bring about the snapshots.
`timed_node.py` measures the steps, including those in which a node starts.

Exits with 1 if a step takes more CPU time than a quarter of the shortest default election timeout, or the term changes.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import random
import time
from collections.abc import Awaitable, Callable
from typing import Any

from benchmarks.ports import free_ports
from benchmarks.service_load import Cluster, leader_of, status_when
from benchmarks.timed_node import Step, read_steps
from kvraft.service import AsyncClient
from kvraft.service.client.backup_file import writing_backup
from kvraft.service.consensus.timing import Timing

ELECTION = Timing().election[0]
VALUE = "v" * 100
CLIENTS = 10
PATIENCE = 300.0
SETTLE_SECONDS = 1.0
"""A phase lasts so much longer than its work, since nodes free memory afterwards."""


def key_of(number: int) -> str:
    return f"app/{number}/setting"


class Phases:
    """The work of each phase, and the load beside it."""

    def __init__(self, cluster: Cluster, client: AsyncClient, keys: int) -> None:
        self.cluster, self.client, self.keys = cluster, client, keys
        self.answered = self.stopped = 0

    async def leader(self) -> Any:
        """The status of the leader."""
        return await status_when(self.cluster.peers[await leader_of(self.cluster.peers)])

    async def load(self, seed: int, rate: float) -> None:
        draw = random.Random(seed)
        while True:
            due, key = time.monotonic() + draw.uniform(0.5, 1.5) * 3 / rate, key_of(draw.randrange(self.keys))
            _, version, _ = await self.client.get(key)
            await self.client.put(key, VALUE, version)
            await self.client.put(f"{key}/{draw.getrandbits(48)}", VALUE, 0)
            self.answered += 3
            await asyncio.sleep(due - time.monotonic())

    async def fill(self) -> None:
        await self.client.restore(self.cluster.folder / "fill.backup")
        await self._catch_up()

    async def steady(self) -> None:
        await asyncio.sleep(2)

    async def snapshot(self) -> None:
        """Writes until each running node has a snapshot of a later index than the log has now."""
        index = (await self.leader()).last_index
        for node, process in zip(self.cluster.peers, self.cluster.processes, strict=True):
            while process.returncode is None and (await status_when(node)).snapshot_index <= index:
                _, version, _ = await self.client.get("padding")
                for number in range(20):
                    await self.client.put("padding", "p" * 50_000, version + number)
                    await asyncio.sleep(0.005)

    async def backup(self) -> None:
        count = await self.client.backup(self.cluster.folder / "taken.backup")
        assert count >= self.keys, count

    async def watch(self) -> None:
        seen: set[str] = set()
        async with (
            AsyncClient([self.cluster.peers[(await self.leader()).id]]) as client,
            contextlib.aclosing(client.watch_batches("", prefix=True)) as batches,
        ):
            while len(seen) < self.keys:
                seen.update(each.key for each in await anext(batches) if each.key.endswith("/setting"))

    async def new_member(self) -> None:
        address = f"127.0.0.1:{free_ports(1)[0]}"
        await self.client.change_members(add=address)
        self.cluster.join(address)
        await status_when(address, lambda status: sum(each.is_voter for each in status.members.members) == 4)
        await self._catch_up()

    async def follower_away(self) -> None:
        self.stopped = ((await self.leader()).id + 1) % self.cluster.founders
        self.cluster.kill(self.stopped)
        await self.snapshot()

    async def follower_back(self) -> None:
        """The follower loads its own store. It then needs a snapshot, since no log has the entries that it lacks."""
        self.cluster.start(self.stopped)
        await self._catch_up()

    async def _catch_up(self) -> None:
        index = (await self.leader()).commit_index
        for node in self.cluster.peers:
            await status_when(node, lambda status: status.applied_index >= index and status.keys >= self.keys)


class Table:
    """Runs phases and prints a line for each. Each begins where the one before has ended, so no step is left out."""

    def __init__(self, phases: Phases, leader: Any) -> None:
        self._phases, self._leader, self._ended = phases, leader, time.monotonic()
        self.is_within_bounds = True
        print(f"longest steps in ms, and as shares of {ELECTION * 1e3:.0f} ms; gc: garbage collection in that step")

    async def measure(self, work: Callable[[], Awaitable[None]]) -> None:
        phases, before, began = self._phases, self._leader, self._ended
        phases.answered = 0
        async with asyncio.timeout(PATIENCE):
            await work()
            await asyncio.sleep(SETTLE_SECONDS)
            self._leader = after = await phases.leader()
        self._ended = ended = time.monotonic()
        files = sorted(phases.cluster.folder.glob("*.steps"))
        assert len(files) == len(phases.cluster.peers), "a node's loop is not timed"
        nodes = [
            [step for step in read_steps(file) if began < step.ended_at <= ended] or [Step(began, 0, 0, 0)]
            for file in files
        ]
        longest = [max(steps, key=lambda step: step.cpu) for steps in nodes]
        cpu = max(longest, key=lambda step: step.cpu)
        wall = max((step for steps in nodes for step in steps), key=lambda step: step.wall)
        stayed = (before.id, before.term) == (after.id, after.term)
        self.is_within_bounds &= stayed and cpu.cpu <= ELECTION / 4
        print(
            f"{work.__name__:13} {ended - began:5.1f} s {phases.answered / (ended - began):4.0f} op/s   "
            f"CPU {cpu.cpu * 1e3:5.1f} = {cpu.cpu / ELECTION:4.2f} (gc {cpu.collecting * 1e3:3.0f}, "
            f"at {cpu.ended_at - began:4.1f} s)   "
            f"wall {wall.wall * 1e3:4.0f} = {wall.wall / ELECTION:4.2f} (gc {wall.collecting * 1e3:3.0f})   "
            f"CPU by node {'/'.join(f'{step.cpu * 1e3:.0f}' for step in longest):15} leader {before.id} "
            + ("stayed" if stayed else f"of term {before.term} CHANGED to {after.id} of term {after.term}"),
            flush=True,
        )


async def measure(cluster: Cluster, keys: int, rate: float) -> bool:
    with writing_backup(cluster.folder / "fill.backup") as add:
        add((key_of(number), VALUE, 1) for number in random.Random(1).sample(range(keys), keys))
    for node in cluster.peers:
        await status_when(node, lambda status: not status.problem, seconds=30)
    async with AsyncClient(cluster.peers, timeout=PATIENCE) as client, asyncio.TaskGroup() as group:
        phases = Phases(cluster, client, keys)
        table = Table(phases, await phases.leader())
        await table.measure(phases.fill)
        load = [group.create_task(phases.load(seed, rate / CLIENTS)) for seed in range(CLIENTS)]
        for work in (
            *(phases.steady, phases.snapshot, phases.backup, phases.watch),
            *(phases.new_member, phases.follower_away, phases.follower_back),
        ):
            await table.measure(work)
        for task in load:
            task.cancel()
    return table.is_within_bounds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--rate", type=float, default=300, help="operations a second of the load")
    arguments, options = parser.parse_known_args()
    with Cluster(3, *options, module="benchmarks.timed_node") as cluster:
        is_within_bounds = asyncio.run(measure(cluster, arguments.keys, arguments.rate))
    raise SystemExit(0 if is_within_bounds else 1)


if __name__ == "__main__":
    main()
