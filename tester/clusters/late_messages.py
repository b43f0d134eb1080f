"""Scenarios in which Raft's requests and replies arrive late, and are overtaken by newer ones.

Many leaders send only at their heartbeats, so a delay reorders their messages only if it outlasts a heartbeat interval.
Each delay here is therefore a multiple of the interval that the solution itself uses. No time limit runs while a
message is still being held back, because a leader may wait for that message before it sends the next one.
"""

from __future__ import annotations

from labrpc.wire.journal import Sent
from tester.clusters.raft_cluster import RaftCluster

_SHORTEST_INTERVAL, _LONGEST_INTERVAL = 1 / 30, 0.5


def heartbeat_interval(cluster: RaftCluster) -> float:
    """Lets the cluster idle for a second, and returns the leader's heartbeat interval in seconds, at most 0.5."""
    leader = cluster.one_leader()
    link, began = (str(leader), str((leader + 1) % cluster.n)), len(cluster.journal)
    cluster.sleep(1)
    events = (event for number, event in enumerate(cluster.journal) if number >= began)
    count = sum(type(it) is Sent and (it.source, it.target) == link and not it.reply_to for it in events)
    return min(max(1 / max(count, 1), _SHORTEST_INTERVAL), _LONGEST_INTERVAL)
