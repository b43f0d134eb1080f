"""Lets a user hold, deliver, drop or duplicate the messages that are in flight in a run on the virtual clock."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

from labrpc.simulation.coordinator import Coordinator
from labrpc.simulation.run_state import Rpc
from labrpc.virtual.clock import VirtualClock

__all__ = ["Flight", "InFlight"]


class Flight(NamedTuple):
    """One copy of a message in flight: the request of `rpc`, or its reply.

    `message` is the message's number, and `sequence` identifies the copy. Calling `action(*args)` delivers it.
    """

    message: int
    sequence: int
    rpc: Rpc
    action: Callable[..., None]
    args: tuple[Any, ...]

    @property
    def is_reply(self) -> bool:
        return self.message != self.rpc.message

    @property
    def ends(self) -> tuple[str, str]:
        caller, callee = self.rpc.source.name, self.rpc.target
        return (callee, caller) if self.is_reply else (caller, callee)


class InFlight:
    """Takes messages out of the clock's event queue, and puts them back.

    A message that is delivered over a closed link is still lost.
    """

    def __init__(self, coordinator: Coordinator) -> None:
        assert isinstance(coordinator.clock, VirtualClock)
        self._coordinator, self._clock = coordinator, coordinator.clock
        self.held: list[Flight] = []

    def all(self) -> list[Flight]:
        """Returns all messages in flight, including the held ones, oldest first."""
        flights = [*self.held]
        for _, sequence, action, args in self._clock.queue:
            if message := self._coordinator.rpcs.message_of(action, args):
                flights.append(Flight(message, sequence, args[0], action, args))
        return sorted(flights, key=lambda flight: flight[:2])

    def hold(self, flight: Flight) -> None:
        """Holds the message back until `deliver` is called for it."""
        self._take(flight)
        self.held.append(flight)

    def deliver(self, flight: Flight) -> None:
        self._take(flight)
        self._clock.at(self._clock.now, flight.action, *flight.args)

    def drop(self, flight: Flight) -> None:
        self._take(flight)
        flight.rpc.copies -= not flight.is_reply
        if all(other.message != flight.message for other in self.all()) and (flight.is_reply or not flight.rpc.arrived):
            self._coordinator.rpcs.drop(flight.rpc, flight.message, "lost")

    def double(self, flight: Flight) -> None:
        """Duplicates the message, and holds the new copy back."""
        flight.rpc.copies += not flight.is_reply
        self.held.append(flight._replace(sequence=self._clock.next_sequence()))

    def _take(self, flight: Flight) -> None:
        self.held = [other for other in self.held if other.sequence != flight.sequence]
        self._clock.cancel(flight.sequence)
