"""Raft's elections on an event loop: the timer is a callback, and listeners hear who leads.

Raft (rules) <-- ProductionRaft (§6, §9 of the thesis) <-- ElectingRaft <-- ReadingRaft <-- EventRaft
"""

from __future__ import annotations

import asyncio
import random
import time
from typing import Any, Protocol

from kvraft.service.consensus.events import Listeners
from kvraft.service.consensus.log_store import LogStore
from kvraft.service.consensus.timing import Timing
from raft.production import Options, ProductionRaft
from raft.raft import Role

__all__ = ["ElectingRaft", "Service"]


class Service(Protocol):
    """What Raft tells the node that it is part of. None of these methods may call Raft back at once."""

    def role_changed(self) -> None:
        """The role, the term or the known leader has changed."""

    def commit_moved(self) -> None:
        """There is something to apply: `EventRaft.next_to_apply` returns it."""

    def members_changed(self) -> None:
        """Another membership is in force. It may not be committed."""

    def needs_format_2(self) -> None:
        """What is saved next cannot be read by a program that knows only format 1 of the data directory."""

    def fail(self, error: BaseException) -> None:
        """A rule of Raft is broken: the node must not go on."""


class ElectingRaft(ProductionRaft):
    """A `ProductionRaft` without threads, which knows who leads."""

    def __init__(
        self,
        servers: int,
        me: int,
        store: LogStore,
        service: Service,
        options: Options,
        timing: Timing,
        listeners: Listeners,
    ) -> None:
        self.loop = asyncio.get_running_loop()
        self.service, self.timing, self.listeners = service, timing, listeners
        self.election_timeout = timing.election
        ends: list[Any] = [None] * max(servers, me + 1)
        super().__init__(ends, me, store, None, options, founders=servers)  # type: ignore[arg-type]
        self._tick()

    def _prepare(self) -> None:
        super()._prepare()
        # The other members, learners included.
        self.others: list[int] = []
        # Who leads current_term, as far as this server knows.
        self.leader_id: int | None = None
        # Since when it has been asking for votes or pre-votes; None while it knows a leader. When it last ceased to
        # lead. Listeners are told how long an election and a failover took.
        self.asking_since: float | None = None
        self.led_until = 0.0
        self._tick_timer: asyncio.TimerHandle | None = None
        # Whether the last call of the election timer came so late that it was ignored.
        self._was_late = False

    def _spawn(self, name: str, target: Any, *args: Any) -> None:
        """No-op: callbacks of the event loop do the work of the lab's threads."""

    def kill(self) -> None:
        super().kill()
        if self._tick_timer is not None:
            self._tick_timer.cancel()

    # -------------------------------------------------------------- roles

    def _become_follower_locked(self, term: int) -> None:
        led, entered = self.role is Role.LEADER, term > self.current_term
        super()._become_follower_locked(term)
        if led:
            self.led_until = time.monotonic()
        if led or entered:
            self.leader_id = None
            self._role_changed_locked()

    def _become_candidate_locked(self) -> None:
        self.leader_id = None
        # Scheduled before the base class acts, which in a cluster of one wins the election at once.
        self.loop.call_soon(lambda: self.listeners.tell("election_started", self.current_term))
        if self.asking_since is None:
            self.asking_since = time.monotonic()
        super()._become_candidate_locked()
        self._role_changed_locked()

    def _become_leader_locked(self) -> None:
        self.leader_id = self.me
        now = time.monotonic()
        asking_since, self.asking_since = self.asking_since or now, None
        leaderless = now - max(self.leader_heard_at, self.led_until)
        # Scheduled before the new role is told: whoever counts failovers asks whether there was a leader before.
        self.loop.call_soon(self.listeners.tell, "election_won", self.current_term, now - asking_since, leaderless)
        super()._become_leader_locked()
        self._role_changed_locked()

    def _led_by(self, leader: int) -> None:
        """`leader` has sent a message as leader of the current term."""
        self.asking_since = None
        if self.leader_id != leader:
            self.leader_id = leader
            self.service.role_changed()

    def _role_changed_locked(self) -> None:
        self.loop.call_soon(self._tell_role)

    def _tell_role(self) -> None:
        self.service.role_changed()

    # -------------------------------------------------------------- the election timer

    def _election_timeout_locked(self) -> None:
        if self.role is not Role.LEADER and self.asking_since is None:
            self.asking_since = time.monotonic()
        super()._election_timeout_locked()
        if self.role is not Role.LEADER:
            self.leader_id = None  # whoever it was has been silent for too long
        self._role_changed_locked()

    def _reset_election_timer_locked(self) -> None:
        self.election_deadline = time.monotonic() + random.uniform(*self.election_timeout)
        timer = self._tick_timer
        if timer is not None and self.election_deadline < timer.when():
            timer.cancel()
            self._tick_timer = self.loop.call_at(self.election_deadline, self._tick)

    def _tick(self) -> None:
        """Does what the lab's thread does when the election timeout has passed, and sets the timer again."""
        with self.mu:
            if self.killed:
                return
            self._tick_timer = None
            late = time.monotonic() - self.election_deadline
            if late > self.timing.heartbeat and not self._was_late:
                # This process was held up. What the leader has sent meanwhile is still to be read.
                self.election_deadline += late + self.timing.heartbeat
                self._was_late = True
            elif late >= 0:  # else the deadline has moved since the timer was set
                self._was_late = False
                self._election_timeout_locked()
            self._tick_timer = self.loop.call_at(self.election_deadline, self._tick)
