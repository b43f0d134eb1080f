"""The simulator that servers run in: messages, a network that misbehaves on purpose, disks, and time.

    server code                      the simulator
    peers[i].call(...)  --bytes-->   Network decides: deliver, delay, drop   --bytes-->  @rpc handler of server i
    persister.save(...) --bytes-->   a disk that a crash may cut short
    time.sleep(...)     -------->    virtual time: it costs nothing

The simulator imports no other package of this project. Each of its layers may import only the layers below it, and two
folders in one row do not import each other:

    fork_server_main.py     the process from which the hosts' child processes are forked
    analysis/               records a run, detects data races, and stops a host in the debugger
    virtual/, real/         the clock and the hosts in virtual time, with the scheduler; the same in real time
    hosts/                  what both kinds of host share: the API for servers, and the loading of their code
    compiler/               inserts preemption points into the code under test
    machine/                what the code under test takes for Python and Linux
    sandbox/, simulation/   confines a child process; the coordinator and the network
    storage/                disks and files
    sharding.py             the shards and configurations of part 5
    wire/                   the encoding of messages, and the journal
    base/                   verdicts, host names and seeded random streams
    errors.py               the exceptions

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
