"""The store as a service: one node of a real cluster, on the real clock, and its client.

    Client --gRPC--> Server --> Node: batches --> EventRaft --> LogStore (fsync)
                                      answers <-- Store <-- committed entries

The service runs the same Raft code that students read, because `EventRaft` extends `Raft`. A `Node` does not need gRPC,
and runs on any `Transport`. Each layer may import only the layers below it:

    cli.py                 the command `kvraft`
    bench/, scenarios/     measure a cluster, and test one under faults; neither imports the other
    process/               the other commands, with their processes, signals and exit codes
    metrics_endpoint.py    serves metrics over HTTP
    metrics/               the Prometheus metrics of a node
    net/, client/          gRPC between the nodes and for clients; the client library, with client_metrics.py
    node/                  batches operations, applies what is committed, answers gets, takes snapshots
    consensus/             Raft on an event loop, and its log on the disk
    kvraft_pb2*.py         generated from kvraft.proto; grpc_environment.py is in this layer too

The service may also import the rest of `kvraft`, `raft` and `labrpc`. Only `scenarios/` imports from the tester.
"""

import importlib
from typing import TYPE_CHECKING, Any

from kvraft.service.consensus.events import Listener
from kvraft.service.grpc_environment import import_grpc_quietly
from kvraft.service.node import Node, Operation, Transport
from kvraft.service.node.settings import Limits, Settings, Tls

if TYPE_CHECKING:
    from kvraft.service.client import AsyncClient, Client, Member, Refused, Unavailable, Watched, WrongStore
    from kvraft.service.net.server import Server
else:

    def __getattr__(name: str) -> Any:
        """Imports the names that need gRPC when they are first used."""
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        import_grpc_quietly()
        return getattr(importlib.import_module(".net.server" if name == "Server" else ".client", __name__), name)


__all__ = [
    "AsyncClient",
    "Client",
    "Limits",
    "Listener",
    "Member",
    "Node",
    "Operation",
    "Refused",
    "Server",
    "Settings",
    "Tls",
    "Transport",
    "Unavailable",
    "Watched",
    "WrongStore",
]
