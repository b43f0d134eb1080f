"""Serves reads without a log entry (thesis §6.4). One round of messages confirms the leadership for many reads.

    read, read, read --> one message to a majority --> its answers --> all three get the index that was committed

A leader that holds a lease needs no round at all (§6.4.1).
"""

from __future__ import annotations

import asyncio
import sys
import threading
import time
from collections.abc import Callable
from typing import NamedTuple, Protocol

from kvraft.service.consensus.membership import Membership
from kvraft.service.consensus.progress import Progress
from kvraft.service.consensus.transport import Sender
from raft.raft import Role
from raft.rules import majority

MAX_CLOCK_DRIFT = 0.05
"""By how much the speeds of two servers' clocks may differ, as a fraction. A lease ends that much earlier."""

SHORTEST_SLEEP = 0.005
"""A suspension of the machine is ignored if it is shorter than this many seconds.

It is measured as the difference between two clocks, and these can differ this much without any suspension.
"""

ROUND_PATIENCE = 0.01
"""A round first asks only enough servers for a majority. After this many seconds, it asks the remaining ones too."""

Callback = Callable[[int | None], object]


class Leader(Protocol):
    """The part of `EventRaft` that `ReadRounds` inspects."""

    me: int
    mu: threading.Lock
    killed: bool
    role: Role
    current_term: int
    commit_index: int
    election_timeout: tuple[float, float]
    membership: Membership
    others: list[int]
    heard_at: list[float]
    progress_of: list[Progress]
    transfer_target: int | None

    def may_read_locked(self) -> bool: ...

    def quorum_heard_at_locked(self) -> float: ...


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

    `send_now` makes the next request to a peer due.
    """

    def __init__(self, raft: Leader, sender: Sender, send_now: Callable[[int], None]) -> None:
        self._loop = asyncio.get_running_loop()
        self._raft, self._sender, self._send_now = raft, sender, send_now
        # Reads that wait for the next round, and the round under way.
        self.waiting: list[Callback] = []
        self.round: Round | None = None
        # The machine's total suspended time at the last lease check, and when a suspension was last detected.
        self._slept, self._awake_since = _seconds_asleep(), 0.0

    def has_lease_locked(self) -> bool:
        """Whether no other server can have been elected yet.

        A majority has answered requests that were sent at time t or later. Each of these servers refuses votes for the
        shortest election timeout after it got the request. So no other server can be elected before t plus that
        timeout, measured by the fastest clock.

        A suspension of the machine stops this node's clock but not those of its peers, so it ends the lease.
        """
        asleep = _seconds_asleep()
        if asleep > self._slept + SHORTEST_SLEEP:
            self._slept, self._awake_since = asleep, time.monotonic()
        began = self._raft.quorum_heard_at_locked()
        lease = self._raft.election_timeout[0] * (1 - MAX_CLOCK_DRIFT)
        return began >= self._awake_since and time.monotonic() < began + lease

    def begin_locked(self) -> None:
        """Begins a round for the waiting reads, unless a round is already under way."""
        raft = self._raft
        if self.round is not None or not self.waiting:
            return
        if raft.role is not Role.LEADER or raft.killed or raft.transfer_target is not None:
            self._loop.call_soon(self.fail)
        elif raft.may_read_locked():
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
        if raft.role is Role.LEADER and raft.current_term == term and raft.quorum_heard_at_locked() >= asked_at:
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
                for peer in filter(self._sender.is_connected, raft.others):
                    if raft.progress_of[peer].asked_at < self.round.asked_at:
                        self._send_now(peer)


def _seconds_asleep() -> float:
    """Returns how long the machine has been suspended since it booted. Returns 0 on systems other than Linux."""
    if sys.platform != "linux":
        return 0.0
    # Not time.monotonic(): a test may make that run slow, though the machine does not sleep.
    return time.clock_gettime(time.CLOCK_BOOTTIME) - time.clock_gettime(time.CLOCK_MONOTONIC)
