"""Reads without the log on an event loop (thesis §6.4): one round of messages confirms the leader to many reads.

    read, read, read --> one message to a majority --> its answers --> all three get the index that was committed

The lease is Raft's, with one addition: it does not hold after the machine has slept.
"""

from __future__ import annotations

import asyncio
import sys
import time
from collections.abc import Callable
from typing import NamedTuple

from kvraft.service.consensus.elections import ElectingRaft
from kvraft.service.consensus.transport import Transport
from raft.raft import Role
from raft.rules import majority

__all__ = ["ReadingRaft"]

SHORTEST_SLEEP = 0.005
"""The machine's two clocks may differ by so many seconds between two looks at them, though it has not slept."""

ROUND_PATIENCE = 0.01
"""After so many seconds a round also asks the servers whose answers it did not need."""

Callback = Callable[[int | None], object]


class Round(NamedTuple):
    """Reads that wait for a majority to answer a message sent after `asked_at`, in the leader's `term`."""

    asked_at: float
    term: int
    commit_index: int
    callbacks: list[Callback]


class ReadingRaft(ElectingRaft):
    """An `ElectingRaft` that confirms reads."""

    transport: Transport

    def _prepare(self) -> None:
        super()._prepare()
        # Reads that wait for the next round, and the round under way.
        self.waiting_reads: list[Callback] = []
        self.round: Round | None = None
        self._round_timer: asyncio.TimerHandle | None = None
        # When the latest request to each server was sent.
        self.dispatched_at = [0.0] * len(self.peers)
        # For how long the machine had slept at the latest look at the lease, and when it was last found to have slept.
        self._slept, self._awake_since = _seconds_asleep(), 0.0

    def read(self, callback: Callback) -> None:
        """Calls back with an index, as `read_index` returns it, or with None."""
        self.waiting_reads.append(callback)
        if self.round is None:
            with self.mu:
                self._begin_round_locked()

    async def confirmed_index(self) -> int | None:
        """As `read`, but returns the index."""
        done: asyncio.Future[int | None] = self.loop.create_future()
        self.read(done.set_result)
        return await asyncio.shield(done)

    def lease_read(self) -> int | None:
        """See `ProductionRaft.lease_read`. Messages sent before the machine slept give no lease after it.

        The clock of the lease stood still meanwhile, while those of the other servers went on.
        """
        asleep = _seconds_asleep()
        if asleep > self._slept + SHORTEST_SLEEP:
            self._slept, self._awake_since = asleep, time.monotonic()
        with self.mu:
            is_of_late = self._quorum_heard_at_locked() >= self._awake_since
        return super().lease_read() if is_of_late else None

    def kill(self) -> None:
        super().kill()
        self._fail_reads()

    def _tell_role(self) -> None:
        if self.role is not Role.LEADER:
            self._fail_reads()
        super()._tell_role()

    # -------------------------------------------------------------- rounds

    def _begin_round_locked(self) -> None:
        if self.role is not Role.LEADER or self.killed or self.transfer_target is not None:
            self.loop.call_soon(self._fail_reads)
        elif self._may_read_locked():
            reads, self.waiting_reads = self.waiting_reads, []
            self.round = Round(time.monotonic(), self.current_term, self.commit_index, reads)
            # Only as many servers as are needed are asked: those that answered last. If one of them does not answer
            # soon, all are.
            voters = self.membership.voters
            connected = [peer for peer in voters if peer != self.me and self.transport.is_connected(peer)]
            connected.sort(key=lambda peer: self.heard_at[peer], reverse=True)
            for peer in connected[: majority(len(voters)) - (self.me in voters)]:
                self._send_now_locked(peer)
            self._round_timer = self.loop.call_later(ROUND_PATIENCE, self._widen_round)
            if self._decides_alone_locked():
                self._check_round_locked()

    def _widen_round(self) -> None:
        """Asks all servers that have not been asked since the round began: it takes long."""
        self._round_timer = None
        with self.mu:
            if self.round is None or self.killed or self.role is not Role.LEADER:
                return
            for peer in self.others:
                if self.dispatched_at[peer] < self.round.asked_at and self.transport.is_connected(peer):
                    self._send_now_locked(peer)

    def _check_round_locked(self) -> None:
        """Answers the reads of the round, if a majority has confirmed this leader, and begins the next round.

        Subclasses call it when a server has answered.
        """
        if self.round is None:
            return
        asked_at, term, index, reads = self.round
        if self.role is Role.LEADER and self.current_term == term and self._quorum_heard_at_locked() >= asked_at:
            self._end_round()
            for callback in reads:
                self.loop.call_soon(callback, index)
            if self.waiting_reads:
                self._begin_round_locked()

    def _end_round(self) -> None:
        self.round = None
        if self._round_timer is not None:
            self._round_timer.cancel()
            self._round_timer = None

    def _fail_reads(self) -> None:
        reads, self.waiting_reads = self.waiting_reads, []
        if self.round is not None:
            reads += self.round.callbacks
            self._end_round()
        for callback in reads:
            callback(None)


def _seconds_asleep() -> float:
    """For how long the machine has been suspended since it booted. Only Linux tells; elsewhere 0."""
    if sys.platform != "linux":
        return 0.0
    # Not time.monotonic(): a test may make that run slow, though the machine does not sleep.
    return time.clock_gettime(time.CLOCK_BOOTTIME) - time.clock_gettime(time.CLOCK_MONOTONIC)
