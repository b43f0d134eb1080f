"""Each subject can be brought about in a correct solution, and fails one that lacks the feature."""

from __future__ import annotations

import contextlib
from functools import partial

import pytest

from labrpc.errors import UsageError
from tester.clusters import about as subjects
from tester.clusters.mapreduce_cluster import MapReduceCluster
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Plan, Run
from tester.clusters.service_cluster import KVCluster, ReplicatedKVCluster, RSMCluster
from tester.clusters.shard_cluster import ShardCluster
from tester.clusters.txn_cluster import TxnCluster
from tests.fairness.comparison import submission

RAFT = partial(RaftCluster, servers=3, config={"snapshot_intervals": dict.fromkeys(range(3), 10)})
STORE = partial(ReplicatedKVCluster, servers=3, max_raft_state=1000)
ALWAYS_BROUGHT_ABOUT = {"DEPOSED_WITH_PUTS", "GET_IN_A_COMMIT"}
CASES = [
    ("WORKER_CRASH", partial(MapReduceCluster, inputs={}), "task-timeouts"),
    ("HEARTBEATS", RAFT, "repeated-heartbeats"),
    ("OLD_HEARTBEATS", RAFT, "elections"),
    ("STEADY_LEADER", RAFT, "timer-resets"),
    ("DEPOSED_WITH_PUTS", STORE, "giving-up"),
    ("SHARD_DELETED", ShardCluster, "deletes"),
    ("GET_IN_A_COMMIT", TxnCluster, "waiting-for-locks"),
    ("RESTART", RAFT, "saves"),
    ("SNAPSHOT_TAKEN", RAFT, "compaction"),
    ("SNAPSHOT_TAKEN", partial(RSMCluster, servers=3, max_raft_state=1000), "taking-snapshots"),
    ("SNAPSHOT_SENT", RAFT, "sending-snapshots"),
    ("SNAPSHOT_SENT", STORE, "sending-snapshots"),
    ("SNAPSHOT_RESTORED", STORE, "store-snapshots"),
    ("LOCK_IN_THE_STORE", KVCluster, "locks"),
    ("SHARD_MOVED", ShardCluster, "moves"),
    ("RECOVERY", ShardCluster, "recovery"),
    ("ABANDONED_COMMIT", TxnCluster, "breaking-locks"),
]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "build", "feature"), CASES)
def test_a_subject_is_brought_about_even_in_a_shrunk_run_and_needs_its_feature(name, build, feature):
    subject = getattr(subjects, name)
    with contextlib.closing(Run(1, Options(), plan=Plan(calm=True))) as run:
        cluster = build(run)
        assert not subject.has_occurred(cluster)
        subject.demand(cluster)
        assert subject.has_occurred(run.clusters[-1]) == (name not in ALWAYS_BROUGHT_ABOUT)
    with contextlib.closing(Run(1, submission("", feature).options)) as run:
        cluster = build(run)
        with pytest.raises(AssertionError):
            subject.demand(cluster)


@pytest.mark.slow
@pytest.mark.parametrize("server", range(3))
def test_any_server_can_be_made_the_leader(raft_cluster, server):
    cluster = raft_cluster(servers=5)
    cluster.one(1, 5)
    cluster.elect(server, lambda: cluster.one(2, 3))
    assert cluster.one_leader() == server


def test_the_name_of_a_rule_is_no_topic():
    with pytest.raises(UsageError, match="timer-reset"):
        subjects.about("timer-reset")
