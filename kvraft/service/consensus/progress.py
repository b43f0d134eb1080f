"""Flow control for one peer: the requests in flight, and how many more may be sent. Pure: no lock, no clock.

    PROBE --an append with entries succeeds--> REPLICATE --a refusal, a lost stream, a new term--> PROBE
    either --the next entry is in the snapshot--> SNAPSHOT --it has arrived, or is lost--> PROBE

The states are those of etcd's tracker/progress.go. Deviation: next_index, match_index and some timestamps are not kept
here. They stay in the per-peer lists of `raft/`, because the code there reads them.
"""

from __future__ import annotations

import enum
from collections.abc import Iterable
from typing import Any, NamedTuple

from kvraft.service.consensus.timing import LONGEST_SILENCE
from raft.messages import AppendEntriesArgs, LogEntry

WINDOW = 16
"""The most appends in flight to one peer."""


def size_of(entries: Iterable[LogEntry]) -> int:
    return sum([len(entry.command or b"") for entry in entries])


class State(enum.IntEnum):
    """A peer's replication state. Its value is the window: how many appends with entries may be in flight."""

    SNAPSHOT = 0
    PROBE = 1
    REPLICATE = WINDOW


class Flight(NamedTuple):
    """A request that has not been answered."""

    request: Any
    sent_at: float
    size: int = 0


class Progress:
    """The replication state of one peer. Its stream times out when a reply is outstanding for `silence` seconds."""

    def __init__(self, silence: float, now: float) -> None:
        # The initial timeout for a reply, and the current one, which doubles after each timeout.
        self._silence = self._timeout = silence
        # When the latest request, and the latest snapshot, was sent to the peer.
        self.asked_at = self.snapshot_sent_at = 0.0
        self.begin_term(now)

    def begin_term(self, now: float, last_index: int = 0) -> None:
        """Forgets what is known about the peer, because this server was just elected with a log up to `last_index`."""
        self.state = State.PROBE
        # The entries up to here are older than this term, so the peer may have got them from an earlier leader.
        self.inherited_index = last_index
        # The requests in flight, by sequence number.
        self.flights: dict[int, Flight] = {}
        # Since when the peer has owed a reply. If it owes none, when it last replied.
        self.answered_at = now
        # Whether the peer has lost entries that it acknowledged in this term. Then it gets only heartbeats.
        self.has_lost_log = False
        # Whether the peer's latest acknowledgement reported a sick disk.
        self.is_sick = False

    def has_room(self) -> bool:
        """Whether entries, or a snapshot in their place, may be sent now.

        Heartbeats do not count against the window, because one is always in flight while reads keep coming.
        """
        taken = len(self.flights)
        if taken >= self.state:
            taken = sum(bool(getattr(flight.request, "entries", None)) for flight in self.flights.values())
        return taken < self.state and not self.has_lost_log

    @property
    def bytes_in_flight(self) -> int:
        return sum(flight.size for flight in self.flights.values())

    def sent(self, sequence: int, request: Any, now: float) -> None:
        if not self.flights:
            self.answered_at = now
        self.asked_at = now
        self.flights[sequence] = Flight(
            request, now, size_of(entries) if (entries := getattr(request, "entries", None)) else 0
        )

    def answered(self, sequence: int, now: float) -> Flight | None:
        """Records the reply to request `sequence`. Returns its flight, or None if it is no longer tracked."""
        flight = self.flights.pop(sequence, None)
        if flight is not None:
            self.answered_at, request = now, flight.request
            # Only a fast append with entries resets the timeout: a heartbeat is fast even on a slow link.
            if now - flight.sent_at < self._silence and isinstance(request, AppendEntriesArgs) and request.entries:
                self._timeout = self._silence
        return flight

    def matched(self) -> None:
        """Records that the peer has accepted entries, which ends probing."""
        if self.state is State.PROBE:
            self.state = State.REPLICATE

    def doubted(self) -> None:
        """Goes back to probing, after a refusal or lost appends.

        The state SNAPSHOT is kept, since a snapshot travels on a stream of its own.
        """
        if self.state is State.REPLICATE:
            self.state = State.PROBE

    def gives_up(self, now: float) -> bool:
        """Returns whether the peer has owed a reply for too long. If so, doubles the timeout and restarts it."""
        if not self.flights or now - self.answered_at <= self._timeout:
            return False
        self.answered_at, self._timeout = now, min(2 * self._timeout, LONGEST_SILENCE)
        return True
