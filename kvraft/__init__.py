"""A fault-tolerant key/value store that is built on Raft.

    Clerk --KV.get, KV.put--> ReplicatedKVServer --submit--> RSM --start--> Raft --apply_ch--> RSM --do_op--> Store

    rpc.py                the messages between clerks and servers
    store.py              keys with versions: pure
    server.py             part 3A: a single server, without replication
    clerk.py, lock.py     part 3A: the clerk, and a distributed lock that uses it
    rsm.py                part 3B: RSM, which uses Raft to replicate any state machine
    replicated_server.py  parts 4A and 4B: a server that replicates the store with an RSM

Read them in this order. They may import `raft` and `labrpc`, but not the tester or these two folders, which are not
part of the lab:

    service/    the store as a gRPC service on real nodes, with the command `kvraft`
    load/       a load generator for the service
"""

from kvraft.clerk import Clerk
from kvraft.lock import Lock
from kvraft.replicated_server import ReplicatedKVServer
from kvraft.rpc import Err, GetArgs, GetReply, PutArgs, PutReply
from kvraft.rsm import RSM, StateMachine
from kvraft.server import KVServer
from kvraft.store import Store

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
    "Store",
]
