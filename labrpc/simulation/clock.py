"""The interface of a run's clock: how time passes, how an item reaches a host, and how the host's effects come back.

    Coordinator --at, deliver--> Clock --items--> hosts
    Coordinator <----happen----- Clock <-effects- hosts

There are two clocks: `labrpc.virtual.clock.VirtualClock` steps its hosts, and the hosts of
`labrpc.real.clock.RealClock` run by themselves.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple, NoReturn, Protocol

from labrpc.simulation.run_state import Node
from labrpc.storage.persister import MemoryPersister
from labrpc.wire import frames

__all__ = ["Clock", "Stall"]


class Stall(NamedTuple):
    """Something had to wait for `length_ns`, up to `at_ns` since the run began."""

    at_ns: int
    length_ns: int


class Clock(Protocol):
    """The time of one run, its events, and the hosts that live in it.

    Attributes:
        is_real: whether time passes by itself.
        now: the run's own time, in ns since it began.
        events: how many events there have been.
        stall: how late the harness itself has been at worst. That is the fault of the machine or of the test's body.
        lost: how much time the machine has taken, at worst, from a process that wanted to run. On virtual time both are
            of length 0; neither is ever the fault of the code under test.
        happen: called with (host, effect) when an effect happens. The coordinator sets it.
    """

    is_real: bool
    now: int
    events: int
    stall: Stall
    happen: Callable[[Node[Any], frames.Effect], None]

    @property
    def lost(self) -> Stall: ...

    def at(self, due: int, action: Callable[..., None], *args: Any) -> None:
        """Calls `action(*args)` at instant `due`, after the actions that are already scheduled for that instant."""

    def run(self, limit_ns: int) -> NoReturn:
        """Processes the events in order.

        Raises:
            RunLimitExceeded: the run took more than `limit_ns` of its own time.
            BaseException: the one that `interrupt` was given.
        """

    def interrupt(self, error: BaseException) -> None:
        """Makes `run` raise `error` as soon as it is safe to leave the code under test. For signal handlers."""

    def start(self, settings: frames.HostSettings, disk: MemoryPersister) -> Node[Any]:
        """Makes one incarnation of a host. It does nothing before it is sent `frames.Boot`."""

    def deliver(self, node: Node[Any], item: frames.InboxItem) -> None:
        """Gives `item` to a host as soon as the host can take it: not while it is busy or paused."""

    def dump(self, node: Node[Any], call: str = "") -> None:
        """Makes a host report its threads now, even if it is busy or paused. `call` is the overdue one, if any."""

    def pause(self, node: Node[Any], paused: bool) -> None:
        """Stops a host, or lets it go on and gives it what has arrived meanwhile."""

    def surviving_disk(self, node: Node[Any]) -> MemoryPersister | None:
        """What a crash at this instant leaves on the host's own disk; None if only the coordinator keeps its disk."""

    def threads_of(self, node: Node[Any]) -> str:
        """The threads of a host after the run has ended, one block each. What the host does meanwhile is not recorded.

        Raises:
            UsageError: the clock is real, so the host has not stood still.
        """

    def close(self) -> list[str]:
        """Drops all events and frees what the hosts held. All of them have ended.

        Returns a warning for each host that still runs.
        """
