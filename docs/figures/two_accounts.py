"""The accounts with which the figures of part 6 begin."""

from labrpc import shard_of
from tester.clusters.txn_cluster import TxnClerk, TxnCluster

__all__ = ["open_accounts"]


def open_accounts(cluster: TxnCluster) -> tuple[TxnClerk, TxnClerk]:
    """Stores 100 under the key a in group 1, and under b in group 2. Returns two clerks that know both leaders."""
    cluster.start_group(2)
    cluster.change_to(cluster.moved([shard_of("b")], 2))
    writer, reader = cluster.clerk(), cluster.clerk()
    for key in ("a", "b"):
        writer.put(key, "100", 0)
        reader.get(key)
    return writer, reader
