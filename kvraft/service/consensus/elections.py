"""Helpers of `EventRaft` for elections: their timing, and the record of who leads. They hold none of Raft's rules."""

from __future__ import annotations

import asyncio
import random
import time
from collections.abc import Callable

from kvraft.service.consensus.events import Listeners


class ElectionTimer:
    """Calls `on_timeout` when the deadline has passed. The callback must set a new deadline.

    If the timer fires more than `grace` seconds late, the event loop was blocked, and messages from the leader may
    still be unread. The timer then waits for another `grace` seconds first.
    """

    def __init__(self, on_timeout: Callable[[], None], grace: float) -> None:
        self._loop, self._on_timeout, self._grace = asyncio.get_running_loop(), on_timeout, grace
        self._deadline = 0.0
        self._handle: asyncio.TimerHandle | None = None
        self._was_late = self._is_stopped = False

    def set(self, deadline: float) -> None:
        """Moves the deadline. Postponing it, as each heartbeat does, schedules nothing new on the event loop."""
        self._deadline, self._was_late = deadline, False
        if self._handle is None or deadline < self._handle.when():
            if self._handle is not None:
                self._handle.cancel()
            self._handle = self._loop.call_at(deadline, self._tick)

    def stop(self) -> None:
        self._is_stopped = True

    def _tick(self) -> None:
        if self._is_stopped:
            return
        self._handle, late = None, time.monotonic() - self._deadline
        if late > self._grace and not self._was_late:
            self.set(self._deadline + late + self._grace)
            self._was_late = True
            return
        if late >= 0:  # else the deadline has moved since the call was scheduled
            self._on_timeout()
        self.set(self._deadline)


class VoteDelay:
    """Gives a candidate extra time to collect votes when disks are slow, since a voter saves its vote before replying.

    The disk's speed is estimated from the faster of this server's last two saves of a term or vote, so a single stall
    has no effect.
    """

    def __init__(self, least: float, most: float) -> None:
        self._least, self._most = least, most
        self._latest = self._usual = 0.0

    def saved(self, seconds: float) -> None:
        self._usual, self._latest = min(self._latest, seconds, self._most), seconds

    def draw(self) -> float:
        """Returns a random extra delay of 2 to 6 times the duration of a save, or 0.0 if saves are fast.

        Candidates then tend to retry more than one save apart, and do not split the vote again (§5.2).
        """
        return self._usual * random.uniform(2, 6) if self._usual > self._least else 0.0


class Leadership:
    """Tracks who leads, as far as this server knows. Reports to the listeners how long elections and failovers took."""

    def __init__(self, listeners: Listeners) -> None:
        self._loop, self._listeners = asyncio.get_running_loop(), listeners
        # The leader of the current term.
        self.leader_id: int | None = None
        # Since when this server has been asking for votes or pre-votes, and when it last ceased to lead.
        self._asking_since: float | None = None
        self._led_until = 0.0

    def lost(self, *, by_me: bool) -> None:
        """Records that the leader has stepped down, or that its term is over. `by_me` means that this server led."""
        self.leader_id = None
        if by_me:
            self._led_until = time.monotonic()

    def sought(self) -> None:
        """Records that this server has given up on the leader, and may ask for votes."""
        self.leader_id = None
        self._asking_since = self._asking_since or time.monotonic()

    def found(self, leader: int) -> None:
        self.leader_id, self._asking_since = leader, None

    def won(self, me: int, term: int, leader_heard_at: float) -> None:
        now = time.monotonic()
        asked, leaderless = now - (self._asking_since or now), now - max(leader_heard_at, self._led_until)
        self._loop.call_soon(self._listeners.tell, "election_won", term, asked, leaderless)
        self.found(me)
