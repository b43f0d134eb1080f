"""Serves reads without a log entry (thesis §6.4). One round of messages confirms the leadership for many reads.

    read, read, read --> one message to a majority --> its answers --> all three get the index that was committed

The lease is that of `ProductionRaft`, except that it becomes invalid when the machine is suspended.
"""

from __future__ import annotations

import asyncio
import sys
import time
from collections.abc import Callable
from typing import NamedTuple

from kvraft.service.consensus.production import ProductionRaft
from kvraft.service.consensus.transport import Sender
from raft.raft import Role
from raft.rules import majority

__all__ = ["Callback", "ReadRounds"]

SHORTEST_SLEEP = 0.005
"""A suspension of the machine is ignored if it is shorter than this many seconds.

It is measured as the difference between two clocks, and these can differ this much without any suspension.
"""

ROUND_PATIENCE = 0.01
"""A round first asks only enough servers for a majority. After this many seconds, it asks the remaining ones too."""

Callback = Callable[[int | None], object]


class Round(NamedTuple):
    """A group of waiting reads.

    They are confirmed once a majority has answered messages that this leader sent after `asked_at`, in `term`.
    """

    asked_at: float
    term: int
    commit_index: int
    callbacks: list[Callback]
    timer: asyncio.TimerHandle


class ReadRounds:
    """Confirms the leadership of `raft` for waiting reads, one round of messages at a time.

    It inspects the fields of `raft`, but changes them only through the callbacks that it is given.
    """

    def __init__(
        self,
        raft: ProductionRaft,
        sender: Sender,
        may_read: Callable[[], bool],
        quorum_heard_at: Callable[[], float],
        send_now: Callable[[int], None],
        asked_before: Callable[[float], list[int]],
    ) -> None:
        self._loop, self._sender, self._asked_before = asyncio.get_running_loop(), sender, asked_before
        self._raft, self._may_read, self._quorum_heard_at, self._send_now = raft, may_read, quorum_heard_at, send_now
        # Reads that wait for the next round, and the round under way.
        self.waiting: list[Callback] = []
        self.round: Round | None = None
        # The machine's total suspended time at the last lease check, and when a suspension was last detected.
        self._slept, self._awake_since = _seconds_asleep(), 0.0

    def may_trust_lease_locked(self) -> bool:
        """Whether a majority has answered since this machine was last suspended.

        A suspension stops this node's clock but not those of its peers, so an older lease may have expired unnoticed.
        """
        asleep = _seconds_asleep()
        if asleep > self._slept + SHORTEST_SLEEP:
            self._slept, self._awake_since = asleep, time.monotonic()
        return self._quorum_heard_at() >= self._awake_since

    def begin_locked(self) -> None:
        """Begins a round for the waiting reads, unless a round is already under way."""
        raft = self._raft
        if self.round is not None or not self.waiting:
            return
        if raft.role is not Role.LEADER or raft.killed or raft.transfer_target is not None:
            self._loop.call_soon(self.fail)
        elif self._may_read():
            timer = self._loop.call_later(ROUND_PATIENCE, self._ask_others)
            self.round = Round(time.monotonic(), raft.current_term, raft.commit_index, self.waiting, timer)
            self.waiting = []
            # Only as many servers as are needed are asked at first: those that answered last.
            voters = raft.membership.voters
            connected = [peer for peer in voters if peer != raft.me and self._sender.is_connected(peer)]
            connected.sort(key=raft.heard_at.__getitem__, reverse=True)
            needed = majority(len(voters))
            if raft.me in voters:
                needed -= 1
            for peer in connected[:needed]:
                self._send_now(peer)
            if voters == (raft.me,):
                self.check_locked()

    def check_locked(self) -> None:
        """Answers the reads of the round, if a majority has confirmed this leader, and begins the next round."""
        if self.round is None:
            return
        raft, (asked_at, term, index, reads, timer) = self._raft, self.round
        if raft.role is Role.LEADER and raft.current_term == term and self._quorum_heard_at() >= asked_at:
            self.round = None
            timer.cancel()
            for callback in reads:
                self._loop.call_soon(callback, index)
            self.begin_locked()

    def fail(self) -> None:
        """Answers all reads with None."""
        reads, self.waiting = self.waiting, []
        if self.round is not None:
            reads += self.round.callbacks
            self.round.timer.cancel()
            self.round = None
        for callback in reads:
            callback(None)

    def _ask_others(self) -> None:
        """Extends a slow round to all connected servers that have not been asked since it began."""
        raft = self._raft
        with raft.mu:
            if self.round and raft.role is Role.LEADER:
                for peer in filter(self._sender.is_connected, self._asked_before(self.round.asked_at)):
                    self._send_now(peer)


def _seconds_asleep() -> float:
    """Returns how long the machine has been suspended since it booted. Returns 0 on systems other than Linux."""
    if sys.platform != "linux":
        return 0.0
    # Not time.monotonic(): a test may make that run slow, though the machine does not sleep.
    return time.clock_gettime(time.CLOCK_BOOTTIME) - time.clock_gettime(time.CLOCK_MONOTONIC)
