"""Scenarios in which Raft's requests and replies arrive late, and are overtaken by newer ones.

Many leaders send only at their heartbeats, so a delay reorders their messages only if it outlasts a heartbeat interval.
Each delay here is therefore a multiple of the interval that the solution itself uses. No time limit runs while a
message is still being held back, because a leader may wait for that message before it sends the next one.

`overtake_messages` and `answer_an_earlier_leadership` exist only because the graded tests of old releases import them,
and must keep running. New tests use `tester.clusters.situations` instead.
"""

from __future__ import annotations

from labrpc.wire.journal import Sent
from tester.clusters.raft_cluster import ELECTION_TIMEOUT, RaftCluster

__all__ = ["answer_an_earlier_leadership", "heartbeat_interval", "overtake_messages"]

_SHORTEST_INTERVAL, _LONGEST_INTERVAL = 1 / 30, 0.5

_PATIENCE = 20 * ELECTION_TIMEOUT
"""The time limit for a command if only one server can be elected, which loses the elections that others start first."""


def heartbeat_interval(cluster: RaftCluster) -> float:
    """Lets the cluster idle for a second, and returns the leader's heartbeat interval in seconds, at most 0.5."""
    leader = cluster.one_leader()
    link, began = (str(leader), str((leader + 1) % cluster.n)), len(cluster.journal)
    cluster.sleep(1)
    events = (event for number, event in enumerate(cluster.journal) if number >= began)
    count = sum(type(it) is Sent and (it.source, it.target) == link and not it.reply_to for it in events)
    return min(max(1 / max(count, 1), _SHORTEST_INTERVAL), _LONGEST_INTERVAL)


def overtake_messages(cluster: RaftCluster, *, crashes: bool = False) -> None:
    """Delays messages between the leader of three servers and one follower, while the other follower is disconnected.

    The follower must then lead and bring the other follower up to date, which shows whether its log was damaged.

    Args:
        crashes: whether the follower crashes and restarts before it leads.
    """
    cluster.one(cluster.command(), 3)
    interval = heartbeat_interval(cluster)
    for late in ("entries", "heartbeat", "replies"):
        leader = cluster.one_leader()
        follower, other = (leader + 1) % 3, (leader + 2) % 3
        source, target = (follower, leader) if late == "replies" else (leader, follower)
        delay = cluster.random.between(4, 7) * interval
        cluster.disconnect(other)

        cluster.network.lag(source, delay, to=target)
        if late != "heartbeat":
            cluster.server(leader).start(cluster.command())
        cluster.sleep(1.1 * interval)
        cluster.network.lag(source, 0, to=target)
        arrived = cluster.now + delay
        for _ in range(2):
            cluster.sleep(interval)
            cluster.server(leader).start(cluster.command())
        cluster.sleep(arrived - cluster.now + 1.1 * interval)
        cluster.one(cluster.command(), 2)

        cluster.disconnect(leader)
        if crashes:
            cluster.crash(follower)
            cluster.start(follower)
        cluster.connect(other)
        cluster.one(cluster.command(), 2, patience=_PATIENCE)
        cluster.connect(leader)
        cluster.one(cluster.command(), 3)


def answer_an_earlier_leadership(cluster: RaftCluster) -> None:
    """Delays the messages of a leader of five servers until it has lost its entries and has been elected again.

    One follower acknowledges the entries, and its replies are late. For the other three, the requests are late.
    """
    cluster.one(cluster.command(), 5)
    interval = heartbeat_interval(cluster)
    leader = cluster.one_leader()
    follower, *others = [server for server in range(5) if server != leader]
    links = [(follower, leader), *((leader, other) for other in others)]
    delay = 4 * ELECTION_TIMEOUT + 30 * interval  # as a rule, long enough for three elections and a repair

    for source, target in links:
        cluster.network.lag(source, delay, to=target)
    for _ in range(10):
        cluster.server(leader).start(cluster.command())
    cluster.sleep(1.1 * interval + 0.05)
    cluster.disconnect(leader, follower)
    for source, target in links:
        cluster.network.lag(source, 0, to=target)
    arrived = cluster.now + delay

    def commit(servers: int) -> None:
        cluster.one(cluster.command(), servers, patience=_PATIENCE + max(0.0, arrived - cluster.now))

    commit(3)
    cluster.connect(leader, follower)
    commit(5)
    cluster.elect(leader, lambda: commit(3))
    cluster.sleep(max(0.0, arrived - cluster.now) + interval)

    # The leader keeps one other server. With the follower's old acknowledgement, they would seem to be a majority.
    kept = max(other for other in others if cluster.is_reachable(other))
    cluster.network.partition([leader, kept], [server for server in range(5) if server not in (leader, kept)])
    cluster.server(leader).start(cluster.command())
    cluster.sleep(3 * interval)  # the judge fails the run if that command is applied
    cluster.network.heal()
    commit(5)
