"""The store as a service: one node of a real cluster, on the real clock, and its client.

    Client --gRPC--> Server --> Node: batches --> EventRaft --> LogStore (fsync)
                                      answers <-- Store <-- committed entries

    consensus/    Raft on an event loop, and its log on the disk
    node/         Node: batches operations, applies what is committed, answers gets, takes snapshots
    net/          gRPC: links to the peers, and the server for peers and clients
    client/       Client for threads, AsyncClient for an event loop
    metrics/      the Prometheus metrics of a node
    process/      kvraft serve, cluster, get, put, watch, status: processes, signals, exit codes

    kvraft.proto          the messages of clients and nodes; kvraft_pb2*.py are generated from it
    client_metrics.py     the Prometheus metrics of a client
    metrics_endpoint.py   the metrics over HTTP

The docstring of each package lists its files. The service runs the same Raft code that students read: `EventRaft`
extends `Raft`. A `Node` does not need gRPC, and runs on any `Transport`.
"""

import importlib
from typing import TYPE_CHECKING, Any

from kvraft.service.consensus.events import Listener
from kvraft.service.grpc_environment import import_grpc_quietly
from kvraft.service.node import Node, Operation, Transport
from kvraft.service.node.settings import Limits, Settings, Tls

if TYPE_CHECKING:
    from kvraft.service.client import AsyncClient, Client, Member, Refused, Unavailable, Watched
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
]
