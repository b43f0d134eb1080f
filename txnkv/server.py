"""Parts 6A and 6B: one server of a Raft group, with support for transactions."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from kvraft import RSM, Err, GetArgs, PutArgs
from labrpc import ClientEnd, Persister, rpc
from shardkv import ShardServer
from txnkv.ledger import TxnShards
from txnkv.rpc import DecideArgs, FinishArgs, PrepareArgs, TxnReply

__all__ = ["TxnServer"]


class TxnServer(ShardServer):
    """A `ShardServer` that also stores the locks and decisions of transactions. It takes the same arguments."""

    def __init__(
        self, peers: Sequence[ClientEnd], me: int, persister: Persister, max_raft_state: int, group: int
    ) -> None:
        self.rsm = RSM(peers, me, persister, max_raft_state, TxnShards(group))

    @rpc
    def get(self, args: GetArgs) -> Any:
        """As in part 5, unless the key is locked for writing."""
        return self._submit(args)

    @rpc
    def put(self, args: PutArgs) -> Any:
        """As in part 5, unless the key is locked."""
        return self._submit(args)

    @rpc
    def prepare(self, args: PrepareArgs) -> Any:
        """Checks a key's version and locks the key, or says who has locked it."""
        return self._submit(args)

    @rpc
    def decide(self, args: DecideArgs) -> Any:
        """Records the first proposal for a transaction, and answers every proposal with that one."""
        return self._submit(args)

    @rpc
    def finish(self, args: FinishArgs) -> Any:
        """Writes or discards the value of a lock, and removes the lock, if it is this transaction's."""
        return self._submit(args)

    def _submit(self, args: object) -> Any:
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else TxnReply(err)
