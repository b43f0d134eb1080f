"""The simulator that servers run in: messages, a network that misbehaves on purpose, disks, and time.

    server code                      the simulator
    peers[i].call(...)  --bytes-->   Network decides: deliver, delay, drop   --bytes-->  @rpc handler of server i
    persister.save(...) --bytes-->   a disk that a crash may cut short
    time.sleep(...)     -------->    virtual time: it costs nothing

Server code imports only these names from here:
"""

from labrpc.errors import HarnessError, InvariantViolation, NoEffect, UsageError
from labrpc.hosts.client_end import AsyncClientEnd, ClientEnd
from labrpc.hosts.server_api import Annotation, annotate, rpc
from labrpc.machine.coroutines import host_loop
from labrpc.sharding import SHARDS, Configuration, shard_of
from labrpc.storage.disk_persister import DiskPersister
from labrpc.storage.persister import MemoryPersister, Persister, SaveFuture
from labrpc.storage.value_disk import Disk
from labrpc.storage.wal import DiskCorruption
from labrpc.wire.codec import CodecError, decode, encode, message

__all__ = [
    "SHARDS",
    "Annotation",
    "AsyncClientEnd",
    "ClientEnd",
    "CodecError",
    "Configuration",
    "Disk",
    "DiskCorruption",
    "DiskPersister",
    "HarnessError",
    "InvariantViolation",
    "MemoryPersister",
    "NoEffect",
    "Persister",
    "SaveFuture",
    "UsageError",
    "annotate",
    "decode",
    "encode",
    "host_loop",
    "message",
    "rpc",
    "shard_of",
]
