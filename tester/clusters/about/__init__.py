"""Declares what a test is about: the advisory rules that it grades, and its required behaviours (`Subject`).

    @part("2D", points=10)
    @about(SNAPSHOT_SENT)
    def test_snapshot_install(raft_cluster): ...

    the test has passed --> has the behaviour occurred? --no--> bring it about --> the test passes or fails by that

This check keeps a solution from passing by omitting a feature. Otherwise, a Raft that never sends snapshots could pass
the test above, while a Raft that sends them with a bug would fail.

This folder may import the rest of `tester.clusters`, and the layers below that package.
"""

from tester.clusters.about.of_raft import (
    HEARTBEATS,
    OLD_HEARTBEATS,
    RESTART,
    SNAPSHOT_RESTORED,
    SNAPSHOT_SENT,
    SNAPSHOT_TAKEN,
    STEADY_LEADER,
)
from tester.clusters.about.of_services import (
    ABANDONED_COMMIT,
    DEPOSED_WITH_PUTS,
    GET_IN_A_COMMIT,
    INTERRUPTED_COMMIT,
    LOCK_IN_THE_STORE,
    RECOVERY,
    REPEATED_MOVE,
    SHARD_DELETED,
    SHARD_MOVED,
    WORKER_CRASH,
)
from tester.clusters.about.subject import SUBJECT_OCCURS, Subject, Topics, about

__all__ = [
    "ABANDONED_COMMIT",
    "DEPOSED_WITH_PUTS",
    "GET_IN_A_COMMIT",
    "HEARTBEATS",
    "INTERRUPTED_COMMIT",
    "LOCK_IN_THE_STORE",
    "OLD_HEARTBEATS",
    "RECOVERY",
    "REPEATED_MOVE",
    "RESTART",
    "SHARD_DELETED",
    "SHARD_MOVED",
    "SNAPSHOT_RESTORED",
    "SNAPSHOT_SENT",
    "SNAPSHOT_TAKEN",
    "STEADY_LEADER",
    "SUBJECT_OCCURS",
    "WORKER_CRASH",
    "Subject",
    "Topics",
    "about",
]
