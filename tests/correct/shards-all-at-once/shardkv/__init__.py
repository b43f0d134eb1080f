"""A key/value store whose keys are split into shards, which move between Raft groups while clients go on.

rpc.py          what clerks, controllers and groups say to each other
shards.py       part 5A: the state that a group replicates
catalog.py      parts 5A to 5C: the keys in the store of configurations
server.py       part 5A: one server of a group
group_clerk.py  part 5A: finds the leader of one group
clerk.py        part 5A: the client
controller.py   parts 5A to 5C: changes the configuration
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
