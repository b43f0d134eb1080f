"""The rules of progress in a Raft. `RaftCluster` checks them while a test waits."""

from __future__ import annotations

from labrpc.base.verdict import Rule

LEADER_IN_TIME = Rule(
    "leader-in-time",
    "If a majority of the servers can communicate, they elect a leader within 5 seconds.",
    "§5.2",
    kind="progress",
    part="2A",
)
"""Facts: `overdue` is whether the verdict's hosts are the servers that should have started an election."""
SAME_TERM = Rule(
    "same-term", "Servers that can communicate eventually agree on the term.", "§5.1", kind="progress", part="2A"
)
APPLIED_IN_TIME = Rule(
    "applied-in-time",
    "After a command has been passed to `start`, the connected servers apply it within the test's time limit.",
    "§5.3",
    kind="progress",
    part="2B",
)
"""Facts: `overdue`, as for `LEADER_IN_TIME`.

If a follower keeps refusing an append, the facts also name the `leader`, the `follower` and the index `refused_after`.
"""
