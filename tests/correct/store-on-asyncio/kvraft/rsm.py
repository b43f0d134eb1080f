"""Part 3B on asyncio. Only the event loop touches the state machine and the waiting submits, so there is no lock.

    agree(req) --> Raft.start --> ... --> apply_ch --> the reader's task --> do_op(req) --> the future that agree awaits

Raft's methods return at once, so the loop may call them. Only the wait for apply_ch needs another thread.
"""

from __future__ import annotations

import asyncio
import queue
import random
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from kvraft.rpc import Err
from labrpc import ClientEnd, Persister, host_loop, message
from raft import ApplyMsg, Raft

__all__ = ["RSM", "StateMachine"]

TERM_CHECK_INTERVAL = 0.05
"""Seconds between the checks of a waiting submit whether its term still lasts."""

QUIET_TIME = 1.0
"""Seconds that apply_ch must be empty after kill() before the reader ends: Raft may be in the middle of a put."""


class StateMachine(Protocol):
    """A service that can be replicated: its results depend only on its state and on the request."""

    def do_op(self, req: Any) -> Any:
        """Does one operation and returns its result."""

    def snapshot(self) -> bytes:
        """Returns the whole state."""

    def restore(self, data: bytes) -> None:
        """Replaces the state by that of a `snapshot`."""


@message
@dataclass(frozen=True)
class Op:
    """A request in the log. By `id`, a submit tells its own entry from all others."""

    id: int
    req: Any


class RSM:
    """One replica; the arguments are those of the lab's interface."""

    def __init__(
        self,
        peers: Sequence[ClientEnd],
        me: int,
        persister: Persister,
        max_raft_state: int,
        state_machine: StateMachine,
    ) -> None:
        self.max_raft_state = max_raft_state
        self.state_machine = state_machine
        self.killed = False  # only ever set, so any thread may do that
        self.results: dict[int, asyncio.Future[Any]] = {}  # of the waiting submits, by id
        if snapshot := persister.read_snapshot():
            state_machine.restore(snapshot)
        self.apply_ch: queue.Queue[ApplyMsg] = queue.Queue(1)
        self.raft = Raft(peers, me, persister, self.apply_ch)
        self.loop = host_loop()
        self.reader = asyncio.run_coroutine_threadsafe(self._read(), self.loop)

    def submit(self, req: Any) -> tuple[Err, Any]:
        """Is `agree` for a caller on another thread."""
        return asyncio.run_coroutine_threadsafe(self.agree(req), self.loop).result()

    async def agree(self, req: Any) -> tuple[Err, Any]:
        """Has all replicas do `req`, and returns (OK, its result) once this replica has done it.

        Returns (WRONG_LEADER, None) if this replica does not lead, was deposed meanwhile, or was killed. If it led at
        first, `req` may still be done later.
        """
        op = Op(random.getrandbits(62), req)
        started = self.raft.start(op)
        if not started.is_leader:
            return Err.WRONG_LEADER, None
        result = self.results[op.id] = self.loop.create_future()  # in time: the reader cannot run before an await
        while not result.done() and not self.killed and self.raft.get_state()[0] == started.term:
            await asyncio.wait([result], timeout=TERM_CHECK_INTERVAL)
        self.results.pop(op.id, None)
        return (Err.OK, result.result()) if result.done() else (Err.WRONG_LEADER, None)

    def kill(self) -> None:
        """Ends the replica: waiting submits return, and its tasks and threads end."""
        self.killed = True
        self.raft.kill()

    async def _read(self) -> None:
        """Does the committed operations in order. After kill() it only empties apply_ch, so that Raft can end."""
        while True:
            try:
                applied = await asyncio.to_thread(self.apply_ch.get, timeout=QUIET_TIME)
            except queue.Empty:
                if self.killed:
                    return
                continue
            if self.killed:
                continue
            if applied.snapshot_valid:
                self.state_machine.restore(applied.snapshot)
            elif applied.command_valid:
                self._apply(applied.command_index, applied.command)

    def _apply(self, index: int, op: Op) -> None:
        result = self.state_machine.do_op(op.req)
        if op.id in self.results:
            self.results.pop(op.id).set_result(result)
        if 0 <= self.max_raft_state <= self.raft.persist_bytes():
            self.raft.snapshot(index, self.state_machine.snapshot())
