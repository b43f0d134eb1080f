"""Part 5A: one server of a Raft group, which stores some of the shards."""

from __future__ import annotations

from collections.abc import Sequence

from kvraft import RSM, Err, GetArgs, GetReply, PutArgs, PutReply
from labrpc import ClientEnd, Persister, rpc
from shardkv.rpc import DeleteArgs, FreezeArgs, FreezeReply, InstallArgs, ShardReply
from shardkv.shards import Shards

__all__ = ["ShardServer"]


class ShardServer:
    """One replica of a group's shards. Every handler replies with Err.WRONG_LEADER if it cannot commit its request.

    Args:
        peers, me, persister, max_raft_state: see `RSM` in kvraft/rsm.py.
        group: the id of this server's group. Group 1 starts with all the shards, and the other groups start with none.
    """

    service_name = "KV"

    def __init__(
        self, peers: Sequence[ClientEnd], me: int, persister: Persister, max_raft_state: int, group: int
    ) -> None:
        self.rsm = RSM(peers, me, persister, max_raft_state, Shards(group))

    @rpc
    def get(self, args: GetArgs) -> GetReply:
        """Reads a key as in part 4A, or replies with Err.WRONG_GROUP if the group does not serve the key's shard."""
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else GetReply("", 0, err)

    @rpc
    def put(self, args: PutArgs) -> PutReply:
        """Writes a key as in part 4A, or replies with Err.WRONG_GROUP if the group does not serve the key's shard."""
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else PutReply(err)

    @rpc
    def freeze(self, args: FreezeArgs) -> FreezeReply:
        """Stops serving a shard and replies with its state, or with Err.WRONG_GROUP if it is already deleted."""
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else FreezeReply(None, err)

    @rpc
    def install(self, args: InstallArgs) -> ShardReply:
        """Serves a shard from the given state on, unless it was installed under this number before."""
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else ShardReply(err)

    @rpc
    def delete(self, args: DeleteArgs) -> ShardReply:
        """Deletes the keys of a frozen shard."""
        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else ShardReply(err)

    def kill(self) -> None:
        """Stops the server. Any handlers that are still waiting return."""
        self.rsm.kill()
