"""What a server knows of its stream to one peer, and how much it may send there. Pure: no lock, no clock.

    PROBE --an append with entries succeeds--> REPLICATE --a refusal, a lost stream, a new term--> PROBE
    either --the next entry is in the snapshot--> SNAPSHOT --it has arrived, or is lost--> PROBE

The states are those of etcd's tracker/progress.go. Deviation: next_index, match_index and the times that the rules of
`raft/` read stay in those rules' lists.
"""

from __future__ import annotations

import enum
from collections.abc import Iterable
from typing import Any, NamedTuple

from kvraft.service.consensus.timing import LONGEST_SILENCE
from raft.messages import AppendEntriesArgs, LogEntry

__all__ = ["WINDOW", "Flight", "Progress", "State", "size_of"]

WINDOW = 16
"""Most appends in flight to one peer."""


def size_of(entries: Iterable[LogEntry]) -> int:
    """The bytes of the commands in `entries`."""
    return sum([len(entry.command or b"") for entry in entries])


class State(enum.IntEnum):
    """The value is the window: entries are sent only while fewer appends with entries are in flight."""

    SNAPSHOT = 0
    PROBE = 1
    REPLICATE = WINDOW


class Flight(NamedTuple):
    """A request that has not been answered."""

    request: Any
    sent_at: float
    size: int = 0


class Progress:
    """One peer. Its stream is given up when it has owed an answer for `silence` seconds."""

    def __init__(self, silence: float, now: float) -> None:
        # For how long it may be silent at first, and now.
        self._silence = self._patience = silence
        # When the latest request, and the latest snapshot, was sent to it.
        self.asked_at = self.snapshot_sent_at = 0.0
        self.begin_term(now)

    def begin_term(self, now: float) -> None:
        """Forgets what a newly elected leader cannot rely on."""
        self.state = State.PROBE
        # The requests in flight, by sequence number.
        self.flights: dict[int, Flight] = {}
        # Since when it has owed an answer; if it owes none, when it last answered.
        self.answered_at = now
        # Whether it has lost what it acknowledged in this term. Then it gets nothing but heartbeats.
        self.has_lost_log = False
        # Whether its latest acknowledgement said that its disk is sick.
        self.is_sick = False

    def has_room(self) -> bool:
        """Whether entries, or a snapshot in their place, may be sent now.

        Heartbeats take no room: while reads keep coming, one is always in flight.
        """
        taken = len(self.flights)
        if taken >= self.state:
            taken = sum(bool(getattr(flight.request, "entries", None)) for flight in self.flights.values())
        return taken < self.state and not self.has_lost_log

    @property
    def bytes_in_flight(self) -> int:
        """The size of the commands in all unanswered appends."""
        return sum(flight.size for flight in self.flights.values())

    def sent(self, sequence: int, request: Any, now: float) -> None:
        if not self.flights:
            self.answered_at = now
        self.asked_at = now
        self.flights[sequence] = Flight(
            request, now, size_of(entries) if (entries := getattr(request, "entries", None)) else 0
        )

    def answered(self, sequence: int, now: float) -> Flight | None:
        """The request that has been answered; None if it was forgotten."""
        flight = self.flights.pop(sequence, None)
        if flight is not None:
            self.answered_at, request = now, flight.request
            # A heartbeat is quick on a slow link, too.
            if now - flight.sent_at < self._silence and isinstance(request, AppendEntriesArgs) and request.entries:
                self._patience = self._silence
        return flight

    def matched(self) -> None:
        """It has accepted entries."""
        if self.state is State.PROBE:
            self.state = State.REPLICATE

    def doubted(self) -> None:
        """It has refused an append, or appends were lost. A snapshot goes on: it has a stream of its own."""
        if self.state is State.REPLICATE:
            self.state = State.PROBE

    def gives_up(self, now: float) -> bool:
        """Whether it has been silent for too long. If so, it may take twice as long next time."""
        if not self.flights or now - self.answered_at <= self._patience:
            return False
        self.answered_at, self._patience = now, min(2 * self._patience, LONGEST_SILENCE)
        return True
