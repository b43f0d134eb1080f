"""Lets a fault last for longer than any timeout that a solution is likely to have.

A short fault cannot expose code that gives up, or releases a lock, after 5 or 20 seconds. Idle servers still cost CPU
time, so a test uses a long fault only once, in a cluster of its own with as few running servers as possible.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from tester.clusters.cluster import Cluster

__tracebackhide__ = True

LONG_FAULT = 30.0
"""Seconds for which a long fault lasts."""

FOR_LONG_WAITS = {"latency": 0.005, "max_raft_state": 50_000}
"""Options for a cluster whose Raft groups keep refusing a clerk during a long fault.

Each refusal is a log entry. On a fast network and without snapshots, a clerk with short pauses would make the servers
save more bytes than a run may.
"""


@contextlib.contextmanager
def long_fault(cluster: Cluster, action: str) -> Iterator[None]:
    """Waits for `LONG_FAULT` seconds after the `with` block, in which the test causes a fault and starts calls.

    The test repairs the fault afterwards. The time limits of the calls start only when the wait is over. A thread may
    wait for a lock for any time in the rest of this cluster's run, because the lock's holder may be waiting for a reply
    that the test prevents. A shrunk run may omit the wait.

    Args:
        action: what the test does, such as "keeps group 2 down". Reports add the duration to these words.
    """
    coordinator, action = cluster.coordinator, f"{action} for {LONG_FAULT:g} s"
    coordinator.limits_lock_waits = False
    yield
    if cluster.events.happens("round/long fault", f"the test {action}"):
        cluster.begins_round(action)
        coordinator.calls_wait_until_ns = coordinator.now + round(LONG_FAULT * 1e9)
        cluster.sleep(LONG_FAULT)
