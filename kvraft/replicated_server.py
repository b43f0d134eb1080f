"""Parts 4A and 4B: one server of the fault-tolerant key/value service."""

from __future__ import annotations

from collections.abc import Sequence

from kvraft.rpc import Err, GetArgs, GetReply, PutArgs, PutReply
from kvraft.rsm import RSM
from kvraft.store import Store
from labrpc import ClientEnd, Persister, rpc

__all__ = ["ReplicatedKVServer"]


class ReplicatedKVServer:
    """One replica of the key/value store from part 3A. Only the leader serves the clerks' requests.

    Gets go through the log like puts, so that a get sees every put that ended before it began.

    Args:
        peers, me, persister, max_raft_state: see `RSM` in rsm.py.
    """

    service_name = "KV"

    def __init__(self, peers: Sequence[ClientEnd], me: int, persister: Persister, max_raft_state: int) -> None:
        self.rsm = RSM(peers, me, persister, max_raft_state, Store())

    @rpc
    def get(self, args: GetArgs) -> GetReply:
        """Works like `KVServer.get`, but replies with Err.WRONG_LEADER if this server cannot commit the request."""
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else GetReply("", 0, err)

    @rpc
    def put(self, args: PutArgs) -> PutReply:
        """Works like `KVServer.put`, but replies with Err.WRONG_LEADER if this server cannot commit the request.

        A request that received Err.WRONG_LEADER may still take effect later.
        """
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else PutReply(err)

    def kill(self) -> None:
        """Stops the server. Any handlers that are still waiting return."""
        self.rsm.kill()
