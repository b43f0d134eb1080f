"""Part 5A: one server of a Raft group, which stores some of the shards."""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

from collections.abc import Sequence

from kvraft import RSM, Err, GetArgs, GetReply, PutArgs, PutReply
from labrpc import SHARDS, ClientEnd, Persister, decode, encode, rpc, shard_of
from shardkv.rpc import DeleteArgs, FreezeArgs, FreezeReply, InstallArgs, ShardReply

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
        raise NotImplementedError(
            "5A: create an RSM whose state machine stores each shard's keys, configuration number and status"
        )

    @rpc
    def get(self, args: GetArgs) -> GetReply:
        """Reads a key as in part 4A, or replies with Err.WRONG_GROUP if the group does not serve the key's shard."""
        raise NotImplementedError("5A: submit the get request to the RSM, and reply with its result")

    @rpc
    def put(self, args: PutArgs) -> PutReply:
        """Writes a key as in part 4A, or replies with Err.WRONG_GROUP if the group does not serve the key's shard."""
        raise NotImplementedError("5A: submit the put request to the RSM, and reply with its result")

    @rpc
    def freeze(self, args: FreezeArgs) -> FreezeReply:
        """Stops serving a shard and replies with its state, or with Err.WRONG_GROUP if it is already deleted."""
        raise NotImplementedError("5A: submit the freeze request to the RSM, and reply with its result")

    @rpc
    def install(self, args: InstallArgs) -> ShardReply:
        """Starts serving a shard with the given state. A repeated request with the same number changes nothing."""
        # 5A: Your state machine must store a copy of args.state, because Raft keeps args in its log.
        raise NotImplementedError("5A: submit the install request to the RSM, and reply with its result")

    @rpc
    def delete(self, args: DeleteArgs) -> ShardReply:
        """Deletes the keys of a frozen shard."""
        raise NotImplementedError("5A: submit the delete request to the RSM, and reply with its result")

    def kill(self) -> None:
        """Stops the server. Any handlers that are still waiting return."""
        raise NotImplementedError("5A: kill the RSM, so that the waiting handlers return")
