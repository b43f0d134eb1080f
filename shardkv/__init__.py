"""A key/value store whose keys are split into shards, which move between Raft groups while clients go on.

    ShardClerk --which group has my shard?--> store of configurations <--next, current-- Controller
        |                                                                                   |
        +--KV.get, KV.put--> ShardServer --RSM--> Shards    <--KV.freeze, KV.install, KV.delete

    rpc.py          the messages between controllers and groups
    shards.py       what one group has of each shard: pure
    server.py       one server of a group
    group_clerk.py  finds the leader of one group
    directory.py    reads and writes configurations
    clerk.py        the client
    controller.py   changes the configuration

Read them in this order.

The sharded store may import `kvraft`, `raft` and `labrpc`, but not `txnkv` or the tester.
"""

from shardkv.clerk import ShardClerk
from shardkv.controller import Controller
from shardkv.group_clerk import GroupClerk
from shardkv.rpc import DeleteArgs, FreezeArgs, FreezeReply, InstallArgs, ShardReply
from shardkv.server import ShardServer

__all__ = [
    "Controller",
    "DeleteArgs",
    "FreezeArgs",
    "FreezeReply",
    "GroupClerk",
    "InstallArgs",
    "ShardClerk",
    "ShardReply",
    "ShardServer",
]
