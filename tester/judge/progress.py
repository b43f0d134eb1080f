"""The rules of progress in a Raft. `RaftCluster` checks them while a test waits."""

from __future__ import annotations

from labrpc.base.verdict import Rule

__all__ = ["APPLIED_IN_TIME", "LEADER_IN_TIME", "SAME_TERM"]

LEADER_IN_TIME = Rule(
    "leader-in-time", "A connected majority elects a leader within 5 s.", "§5.2", kind="progress", part="2A"
)
"""Facts: `overdue` is whether the verdict's hosts are the servers that should have started an election."""
SAME_TERM = Rule("same-term", "Connected servers come to agree on the term.", "§5.1", kind="progress", part="2A")
APPLIED_IN_TIME = Rule(
    "applied-in-time", "Connected servers apply a started command in time.", "§5.3", kind="progress", part="2B"
)
"""Facts: `overdue`, as for `LEADER_IN_TIME`.

If a follower keeps refusing an append, the facts also name the `leader`, the `follower` and the index `refused_after`.
"""
