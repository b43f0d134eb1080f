"""One server of the key/value service, which answers gets from its own state after a round of heartbeats."""

from __future__ import annotations

from collections.abc import Sequence

from kvraft.rpc import Err, GetArgs, GetReply, PutArgs, PutReply
from kvraft.rsm import RSM
from kvraft.store import Store
from labrpc import ClientEnd, Persister, rpc

__all__ = ["ReplicatedKVServer"]


class ReplicatedKVServer:
    """A replica of the `Store`. The replica that leads answers clerks.

    Such a get needs no lock: a put replaces a key's value and version in one step, and no key is removed.

    Args:
        peers, me, persister, max_raft_state: as for `RSM`.
    """

    service_name = "KV"

    def __init__(self, peers: Sequence[ClientEnd], me: int, persister: Persister, max_raft_state: int) -> None:
        self.store = Store()
        self.rsm = RSM(peers, me, persister, max_raft_state, self.store)

    @rpc
    def get(self, args: GetArgs) -> GetReply:
        """See `KVServer.get`. Err.WRONG_LEADER: this server could not commit the get."""
        state = self.rsm.raft.get_state()
        index = self.rsm.raft.read_index()
        # In a later term, last_applied may be that of a snapshot which the store is still restoring.
        if index is not None and self.rsm.last_applied >= index and self.rsm.raft.get_state() == state:
            return self.store.get(args)
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else GetReply("", 0, err)

    @rpc
    def put(self, args: PutArgs) -> PutReply:
        """See `KVServer.put`. Err.WRONG_LEADER: this server could not commit the put, which may still take effect."""
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else PutReply(err)

    def kill(self) -> None:
        """Ends the server; its handlers return."""
        self.rsm.kill()
