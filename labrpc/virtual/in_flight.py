"""Lets a user hold, deliver, drop or duplicate the messages that are in flight in a run on the virtual clock."""

from __future__ import annotations

from labrpc.simulation.coordinator import Coordinator
from labrpc.simulation.held_messages import Flight, HeldMessages
from labrpc.virtual.clock import VirtualClock


class InFlight(HeldMessages):
    """Also reaches the messages that are already on their way, by taking them out of the clock's event queue."""

    def __init__(self, coordinator: Coordinator) -> None:
        assert isinstance(coordinator.clock, VirtualClock)
        super().__init__(coordinator)
        self._clock, self._next_sequence = coordinator.clock, coordinator.clock.next_sequence

    def all(self) -> list[Flight]:
        """Returns all messages in flight, including the held ones, oldest first."""
        flights = [*self.held]
        for _, sequence, action, args in self._clock.queue:
            if message := self._coordinator.rpcs.message_of(action, args):
                flights.append(Flight(message, sequence, args[0], action, args))
        return sorted(flights, key=lambda flight: flight[:2])

    def hold(self, flight: Flight) -> None:
        """Holds the message back until `deliver` is called for it."""
        self.forget(flight)
        self.held.append(flight)

    def drop(self, flight: Flight) -> None:
        self.forget(flight)
        if not flight.is_reply:
            flight.rpc.copies -= 1
        if all(other.message != flight.message for other in self.all()) and (flight.is_reply or not flight.rpc.arrived):
            self._coordinator.rpcs.drop(flight.rpc, flight.message, "lost")

    def forget(self, flight: Flight) -> None:
        super().forget(flight)
        self._clock.cancel(flight.sequence)
