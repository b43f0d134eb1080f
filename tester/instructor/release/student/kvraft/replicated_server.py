"""Parts 4A and 4B: one server of the fault-tolerant key/value service."""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

from collections.abc import Sequence

from kvraft.rpc import Err, GetArgs, GetReply, PutArgs, PutReply
from kvraft.rsm import RSM
from labrpc import ClientEnd, Persister, decode, encode, rpc

__all__ = ["ReplicatedKVServer"]


class ReplicatedKVServer:
    """One replica of the key/value store from part 3A. Only the leader serves the clerks' requests.

    Args:
        peers, me, persister, max_raft_state: see `RSM` in rsm.py.
    """

    service_name = "KV"

    def __init__(self, peers: Sequence[ClientEnd], me: int, persister: Persister, max_raft_state: int) -> None:
        raise NotImplementedError(
            "4A: create an RSM whose state machine is the store (it needs do_op now, and snapshot and restore in 4B)"
        )

    @rpc
    def get(self, args: GetArgs) -> GetReply:
        """Works like `KVServer.get`, but replies with Err.WRONG_LEADER if this server cannot commit the request."""
        raise NotImplementedError(
            "4A: submit the get request to the RSM; reply with Err.WRONG_LEADER if this server is not the leader"
        )

    @rpc
    def put(self, args: PutArgs) -> PutReply:
        """Works like `KVServer.put`, but replies with Err.WRONG_LEADER if this server cannot commit the request.

        A request that received Err.WRONG_LEADER may still take effect later.
        """
        raise NotImplementedError(
            "4A: submit the put request to the RSM; reply with Err.WRONG_LEADER if this server is not the leader"
        )

    def kill(self) -> None:
        """Stops the server. Any handlers that are still waiting return."""
        raise NotImplementedError("4A: kill the RSM, so that the waiting handlers return")
