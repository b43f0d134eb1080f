"""The rules of progress in a Raft. `RaftCluster` checks them while a test waits."""

from __future__ import annotations

from labrpc.base.verdict import Rule

__all__ = ["APPLIED_IN_TIME", "LEADER_IN_TIME", "SAME_TERM"]

LEADER_IN_TIME = Rule(
    "leader-in-time", "A connected majority elects a leader within 5 s.", "§5.2", kind="progress", part="2A"
)
"""Facts: `overdue`, whether its hosts are those that should have started an election."""
SAME_TERM = Rule("same-term", "Connected servers come to agree on the term.", "§5.1", kind="progress", part="2A")
APPLIED_IN_TIME = Rule(
    "applied-in-time", "Connected servers apply a started command in time.", "§5.3", kind="progress", part="2B"
)
"""Facts: `overdue` as above; `leader`, `follower` and `refused_after`, an index, if one append is refused for ever."""
