"""Five servers of `EventRaft` whose messages the test carries, one exchange at a time, and whose clock it moves."""

from __future__ import annotations

import asyncio
import time
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from kvraft.service.consensus.event_raft import EventRaft
from kvraft.service.consensus.log_store import Change, Contents, Save
from raft.raft import Role
from tests.harness.kvraft.service.consensus.test_event_raft import NEVER, World, settle

SHORTEST_TIMEOUT, LONGEST_TIMEOUT = NEVER.election


class InstantDisk(Contents):
    """A store whose saves are durable as soon as the caller has returned to the event loop."""

    def save(self, change: Change, snapshot: Any, rest: Any = None) -> Save:
        self._replay(change)
        self.snapshot = snapshot or self.snapshot
        save = Save(0)
        asyncio.get_running_loop().call_soon(self._complete, save)
        return save

    @staticmethod
    def _complete(save: Save) -> None:
        save.is_done = True
        for callback in save.callbacks:
            callback()


class Wires(World):
    """The transport and the node of one server. It is connected to a peer only during an exchange."""

    connected: int | None = None

    def is_connected(self, peer: int) -> bool:
        return peer == self.connected

    def members_changed(self) -> None:
        pass


class SteppedCluster(list[EventRaft]):
    """The first `founders` servers are the voters. The others wait to be added."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, founders: int) -> None:
        self.now = time.monotonic()
        clock = SimpleNamespace(**{**vars(time), "monotonic": self._read_clock})
        for module in ("event_raft", "peer_traffic", "read_rounds"):
            monkeypatch.setattr(f"kvraft.service.consensus.{module}.time", clock)
        self._founders = founders
        super().__init__(self._boot(me, InstantDisk()) for me in range(5))

    def _read_clock(self) -> float:
        self.now += 0.001
        return self.now

    def _boot(self, me: int, disk: InstantDisk) -> EventRaft:
        wires, entries = Wires(), list(disk.entries)
        raft = EventRaft(self._founders, me, disk, wires, wires, NEVER)
        disk.entries = entries  # a real store has them in its file
        return raft

    def restart(self, me: int) -> None:
        self[me].kill()
        self[me] = self._boot(me, self[me].store)

    async def send(self, sender: int, *peers: int, times: int = 1) -> None:
        """Lets `sender` send each of `peers` what is due, and brings back the replies."""
        for peer in peers * times:
            if peer in self[sender].others:
                await self._exchange(self[sender], peer)

    async def _exchange(self, raft: EventRaft, peer: int) -> None:
        wires, traffic = raft.transport, raft.traffic
        await settle()
        wires.connected = peer
        traffic.on_connected(peer)
        await settle()
        wires.connected = None
        snapshots, wires.snapshots = wires.snapshots, []
        for _, request in snapshots:
            traffic.on_snapshot_sent(peer, request, await self._ask(peer, replace(request, data=raft.snapshot_data)))
        for _, sequence, request in wires.take():
            reply = await self._ask(peer, request)
            wires.connected = peer
            traffic.on_reply(peer, sequence, reply)
            wires.connected = None
        traffic.on_disconnected(peer)
        await settle()

    async def _ask(self, peer: int, request: Any) -> bytes:
        replies: list[bytes] = []
        self[peer].receive(request, replies.append)
        await settle()
        return replies[0]

    async def time_out(self, server: int, *voters: int, after: float = 2 * LONGEST_TIMEOUT) -> bool:
        """Lets the election timer of `server` expire, and it reach only `voters`. Returns whether it then leads."""
        raft = self[server]
        await settle()
        self.now += after
        raft._on_election_timeout()
        for voter in voters * 2:  # pre-votes, and then votes
            if raft.role is not Role.LEADER:
                await self.send(server, voter)
        await settle()
        return raft.role is Role.LEADER

    def remove(self, leader: int, server: int) -> int | None:
        return self[leader].change_members(lambda old: old.removing(server))


async def led_by_0(monkeypatch: pytest.MonkeyPatch, founders: int = 3) -> SteppedCluster:
    """Returns a cluster in which all founders know that the first entry of server 0 is committed."""
    servers = SteppedCluster(monkeypatch, founders)
    assert await servers.time_out(0, *range(1, founders))
    await servers.send(0, *range(1, founders), times=2)
    return servers
