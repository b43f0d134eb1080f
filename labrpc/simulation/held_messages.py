"""Holds requests and replies back until a test or a user delivers them. It works on both clocks."""

from __future__ import annotations

import enum
import itertools
from collections.abc import Callable
from typing import Any, NamedTuple

from labrpc.simulation.coordinator import Coordinator
from labrpc.simulation.run_state import Rpc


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
    def payload(self) -> bytes:
        return bytes(self.args[-1]) if self.is_reply else self.rpc.payload

    @property
    def ends(self) -> tuple[str, str]:
        caller, callee = self.rpc.source.name, self.rpc.target
        return (callee, caller) if self.is_reply else (caller, callee)


class Treatment(enum.Enum):
    """What happens to a message that has just been sent."""

    PASS = enum.auto()
    DROP = enum.auto()
    HOLD = enum.auto()
    COPY = enum.auto()
    """The message passes, and a duplicate is held."""


class HeldMessages:
    """The messages that are `held`, oldest first. A message that is delivered over a closed link is still lost."""

    def __init__(self, coordinator: Coordinator) -> None:
        self._coordinator = coordinator
        self._next_sequence: Callable[[], int] = itertools.count(1).__next__
        self.held: list[Flight] = []

    def screen(self, decide: Callable[[Flight], Treatment]) -> None:
        """Asks `decide` about each message that the network would deliver from now on."""
        rpcs, clock = self._coordinator.rpcs, self._coordinator.clock

        def dispatch(due: int, action: Callable[..., None], *args: Any) -> None:
            flight = Flight(rpcs.message_of(action, args), self._next_sequence(), args[0], action, args)
            treatment = decide(flight)
            if treatment is Treatment.DROP:
                rpcs.drop(flight.rpc, flight.message, "blocked by the test")
            elif treatment is Treatment.HOLD:
                self.held.append(flight)
            else:
                clock.at(due, action, *args)
            if treatment is Treatment.COPY:
                self.double(flight)

        rpcs.dispatch = dispatch

    def deliver(self, flight: Flight) -> None:
        self.forget(flight)
        self._coordinator.clock.at(self._coordinator.clock.now, flight.action, *flight.args)

    def double(self, flight: Flight) -> Flight:
        """Duplicates the message. Holds the new copy back, and returns it."""
        if not flight.is_reply:
            flight.rpc.copies += 1
        self.held.append(flight._replace(sequence=self._next_sequence()))
        return self.held[-1]

    def forget(self, flight: Flight) -> None:
        """Stops holding this copy of the message, without delivering it or letting its call fail."""
        self.held = [other for other in self.held if other.sequence != flight.sequence]
