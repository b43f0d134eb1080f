"""The kinds of clusters that a graded test can request as an argument. pytest's fixtures are generated from them.

To add a kind, list its subclass of `Cluster` here, and its fixture in `raftlab.used_fixtures`.
"""

from __future__ import annotations

from typing import NamedTuple

from tester.clusters.cluster import Cluster
from tester.clusters.mapreduce_cluster import MapReduceCluster
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.service_cluster import KVCluster, ReplicatedKVCluster, RSMCluster
from tester.clusters.shard_cluster import ShardCluster
from tester.clusters.solution_cluster import SolutionCluster
from tester.clusters.txn_cluster import TxnCluster


class ClusterKind(NamedTuple):
    """One kind of cluster. A test gets a factory that calls `cls` with the run as the first argument.

    Attributes:
        builds, example: a description of the cluster and the arguments of a typical call, for `pytest --fixtures`.
        elective: a package that a complete solution may lack. If it is missing, pytest skips the test.
    """

    cls: type[Cluster]
    builds: str
    example: str
    elective: str = ""


CLUSTERS = {
    "mapreduce_cluster": ClusterKind(
        MapReduceCluster, "the coordinator and the storage of a job", 'files, job="count", reduces=3', "mapreduce"
    ),
    "raft_cluster": ClusterKind(RaftCluster, "a Raft cluster", "servers=3, reliable=True"),
    "kv_cluster": ClusterKind(KVCluster, "one key/value server and room for clients", "reliable=True"),
    "rsm_cluster": ClusterKind(RSMCluster, "a replicated counter", "servers=3, max_raft_state=-1"),
    "replicated_kv_cluster": ClusterKind(
        ReplicatedKVCluster, "the replicated key/value service", "servers=5, max_raft_state=-1"
    ),
    "shard_cluster": ClusterKind(
        ShardCluster, "the sharded store, with group 1 at work", "groups=3, max_raft_state=-1", "shardkv"
    ),
    "txn_cluster": ClusterKind(TxnCluster, "the sharded store with transactions", "groups=2", "txnkv"),
    "solution_cluster": ClusterKind(SolutionCluster, "servers of any class of the solution", '"package:Server", 3'),
}
"""The kinds by fixture name. `raftlab.used_fixtures` repeats the names, because it must not import the lab."""
