"""Parts 4A and 4B: one server of the fault-tolerant key/value service."""

from __future__ import annotations

from collections.abc import Sequence

from kvraft.rpc import Err, GetArgs, GetReply, PutArgs, PutReply
from kvraft.rsm import RSM
from kvraft.store import Store
from labrpc import ClientEnd, Persister, rpc

__all__ = ["ReplicatedKVServer"]


class ReplicatedKVServer:
    """A replica of the `Store`. The replica that leads answers clerks.

    Gets go through the log like puts, so that a get sees every put that ended before it began.

    Args:
        peers, me, persister, max_raft_state: as for `RSM`.
    """

    service_name = "KV"

    def __init__(self, peers: Sequence[ClientEnd], me: int, persister: Persister, max_raft_state: int) -> None:
        self.rsm = RSM(peers, me, persister, max_raft_state, Store())

    @rpc
    def get(self, args: GetArgs) -> GetReply:
        """See `KVServer.get`. Err.WRONG_LEADER: this server could not commit the get."""
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else GetReply("", 0, err)

    @rpc
    def put(self, args: PutArgs) -> PutReply:
        """See `KVServer.put`. Err.WRONG_LEADER: this server could not commit the put, which may still take effect."""
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else PutReply(err)

    def kill(self) -> None:
        """Stops the server. Any handlers that are still waiting return."""
        self.rsm.kill()
