"""Part 5A: one server of a group."""

from __future__ import annotations

from collections.abc import Sequence

from kvraft import RSM, Err, GetReply, PutReply
from labrpc import ClientEnd, Persister, rpc
from shardkv.rpc import ClerkGet, ClerkPut, DeleteArgs, FreezeArgs, FreezeReply, InstallArgs, ShardReply
from shardkv.shards import Shards

__all__ = ["ShardServer"]


class ShardServer:
    """A replica of one group's shards. Each handler answers Err.WRONG_LEADER if it could not commit its request.

    Args:
        peers, me, persister, max_raft_state: as for `RSM`.
        group: the id of its group. Group 1 starts with all shards, every other group with none.
    """

    service_name = "KV"

    def __init__(
        self, peers: Sequence[ClientEnd], me: int, persister: Persister, max_raft_state: int, group: int
    ) -> None:
        self._rsm = RSM(peers, me, persister, max_raft_state, Shards(group))

    @rpc
    def get(self, args: ClerkGet) -> GetReply:
        """As in part 4A. Err.WRONG_GROUP: the group does not serve the key's shard."""
        err, reply = self._rsm.submit(args)
        return reply if err == Err.OK else GetReply("", 0, err)

    @rpc
    def put(self, args: ClerkPut) -> PutReply:
        """Does a put once, and repeats its answer after that. Err.WRONG_GROUP: this request did nothing."""
        err, reply = self._rsm.submit(args)
        return reply if err == Err.OK else PutReply(err)

    @rpc
    def freeze(self, args: FreezeArgs) -> FreezeReply:
        """Stops serving a shard, and returns its state. Err.WRONG_GROUP: it is deleted already."""
        err, reply = self._rsm.submit(args)
        return reply if err == Err.OK else FreezeReply(None, err)

    @rpc
    def install(self, args: InstallArgs) -> ShardReply:
        """Serves a shard from the given state on, unless it was installed under this number before."""
        err, reply = self._rsm.submit(args)
        return reply if err == Err.OK else ShardReply(err)

    @rpc
    def delete(self, args: DeleteArgs) -> ShardReply:
        """Forgets the keys of a frozen shard."""
        err, reply = self._rsm.submit(args)
        return reply if err == Err.OK else ShardReply(err)

    def kill(self) -> None:
        """Ends the server; its handlers return."""
        self._rsm.kill()
