"""The parts of `EventRaft` that serve elections: their timing, and the record of who leads. None knows Raft's rules."""

from __future__ import annotations

import asyncio
import random
import time
from collections.abc import Callable

from kvraft.service.consensus.events import Listeners

__all__ = ["ElectionTimer", "Leadership", "VoteDelay"]


class ElectionTimer:
    """Calls `on_timeout` when the deadline has passed. That call must set a new one.

    If the loop was held up for more than `grace` seconds, it waits that long again: the leader's messages are unread.
    """

    def __init__(self, on_timeout: Callable[[], None], grace: float) -> None:
        self._loop, self._on_timeout, self._grace = asyncio.get_running_loop(), on_timeout, grace
        self._deadline = 0.0
        self._handle: asyncio.TimerHandle | None = None
        self._was_late = self._is_stopped = False

    def set(self, deadline: float) -> None:
        """Moves the deadline. A later one, as after each heartbeat, costs the loop nothing."""
        self._deadline = deadline
        if self._handle is None or deadline < self._handle.when():
            if self._handle is not None:
                self._handle.cancel()
            self._handle = self._loop.call_at(deadline, self._tick)

    def stop(self) -> None:
        """Ends it for good."""
        self._is_stopped = True

    def _tick(self) -> None:
        if self._is_stopped:
            return
        self._handle, late = None, time.monotonic() - self._deadline
        if late > self._grace and not self._was_late:
            self._deadline += late + self._grace
            self._was_late = True
        elif late >= 0:  # else the deadline has moved since the call was scheduled
            self._was_late = False
            self._on_timeout()
        self.set(self._deadline)


class VoteDelay:
    """How much longer a candidate waits for votes because disks are slow: each voter saves its vote first.

    It goes by this server's last two saves of a term or vote. The quicker one counts, so a single stall does not.
    """

    def __init__(self, least: float, most: float) -> None:
        self._least, self._most = least, most
        self._latest = self._usual = 0.0

    def saved(self, seconds: float) -> None:
        self._usual, self._latest = min(self._latest, seconds, self._most), seconds

    def draw(self) -> float:
        """Random, so that candidates begin more than one save apart, and do not split the votes again (§5.2)."""
        return self._usual * random.uniform(2, 6) if self._usual > self._least else 0.0


class Leadership:
    """Who leads, as far as this server knows. It tells listeners how long an election and a failover took."""

    def __init__(self, listeners: Listeners) -> None:
        self._loop, self._listeners = asyncio.get_running_loop(), listeners
        # The leader of the current term.
        self.leader_id: int | None = None
        # Since when this server has been asking for votes or pre-votes, and when it last ceased to lead.
        self._asking_since: float | None = None
        self._led_until = 0.0

    def lost(self, *, by_me: bool) -> None:
        """The leader has stepped down, or its term is over."""
        self.leader_id = None
        if by_me:
            self._led_until = time.monotonic()

    def sought(self) -> None:
        """This server has given up on the leader, and may ask for votes."""
        self.leader_id = None
        self._asking_since = self._asking_since or time.monotonic()

    def found(self, leader: int) -> None:
        self.leader_id, self._asking_since = leader, None

    def won(self, me: int, term: int, leader_heard_at: float) -> None:
        now = time.monotonic()
        asked, leaderless = now - (self._asking_since or now), now - max(leader_heard_at, self._led_until)
        self._loop.call_soon(self._listeners.tell, "election_won", term, asked, leaderless)
        self.found(me)
