"""A fault-tolerant key/value store that is built on Raft.

Applications use the store through a clerk, which is its client library. From part 4A on, a request takes this path:

    Clerk --KV.get, KV.put--> ReplicatedKVServer --submit--> RSM --start--> Raft --apply_ch--> RSM --do_op--> your store

    rpc.py                the messages between clerks and servers
    server.py             part 3A: a single server, without replication
    clerk.py, lock.py     part 3A: the clerk, and a distributed lock that uses it
    rsm.py                part 3B: RSM, which uses Raft to replicate any state machine
    replicated_server.py  parts 4A and 4B: a server that replicates the store with an RSM

You may add your own modules to this folder.
"""

from kvraft.clerk import Clerk
from kvraft.lock import Lock
from kvraft.replicated_server import ReplicatedKVServer
from kvraft.rpc import Err, GetArgs, GetReply, PutArgs, PutReply
from kvraft.rsm import RSM, StateMachine
from kvraft.server import KVServer

__all__ = [
    "RSM",
    "Clerk",
    "Err",
    "GetArgs",
    "GetReply",
    "KVServer",
    "Lock",
    "PutArgs",
    "PutReply",
    "ReplicatedKVServer",
    "StateMachine",
]
