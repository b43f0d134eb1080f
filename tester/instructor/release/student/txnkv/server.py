"""Parts 6A and 6B: one server of a Raft group, with support for transactions."""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

from collections.abc import Sequence

from kvraft import RSM, Clerk, Err, GetArgs, PutArgs
from labrpc import ClientEnd, Persister, rpc
from shardkv import ShardServer

__all__ = ["TxnServer"]


class TxnServer(ShardServer):
    """A `ShardServer` that also stores the locks and decisions of transactions. It takes the same arguments."""

    def __init__(
        self, peers: Sequence[ClientEnd], me: int, persister: Persister, max_raft_state: int, group: int
    ) -> None:
        # 6A: If you create an RSM here, do not call super().__init__, which would create a second RSM and a second
        # Raft.
        raise NotImplementedError(
            "6A: create an RSM whose state machine also supports transactions, and add RPC handlers for them"
        )
