"""The moves with which a scripted situation or `tester play` decides who is elected, whatever the timeouts are.

The other servers' clocks run slowly and their requests are dropped, while the chosen server's timer fires early. None
of this can make a correct Raft unsafe, because safety does not depend on timing (§5.6).
"""

from __future__ import annotations

from collections.abc import Callable

from labrpc.simulation.held_messages import Flight
from tester.clusters.cluster import Cluster
from tester.trace.raft_exchanges import METHODS

SLOWDOWN = 10

_MOST_TIMERS = 400
_STEP_NS = 20_000


def set_slow(cluster: Cluster, server: int | str, is_slow: bool) -> None:
    """Makes the server's clock run at a tenth of the speed, or at full speed. Does nothing on the real clock."""
    if not cluster.coordinator.clock.is_real:
        cluster.network.set_clock(server, drift=1 / SLOWDOWN - 1 if is_slow else 0)


def fire_timers(cluster: Cluster, server: str, is_done: Callable[[], object], wait_ns: Callable[[int], None]) -> None:
    """Moves the server's clock from one of its timers to the next until `is_done()`. `wait_ns` lets time pass."""
    for _ in range(_MOST_TIMERS):
        if is_done() or not cluster.coordinator.skip_to_timer(server):
            return
        wait_ns(_STEP_NS)


def is_of_a_rival(flight: Flight, chosen: str) -> bool:
    """Whether the message belongs to one of the paper's RPCs that another server than `chosen` has called."""
    return flight.rpc.method in METHODS and flight.rpc.source.name != chosen
