"""Lists all families of safe changes."""

from __future__ import annotations

from tests.safe_changes.of_kvraft import CLERK, LOCK, REPLICAS, RSM
from tests.safe_changes.of_mapreduce import MAPREDUCE
from tests.safe_changes.of_raft import RAFT
from tests.safe_changes.of_shardkv import SHARDS
from tests.safe_changes.of_txnkv import TRANSACTIONS

__all__ = ["FAMILIES"]

FAMILIES = [MAPREDUCE, RAFT, CLERK, LOCK, RSM, REPLICAS, SHARDS, TRANSACTIONS]
