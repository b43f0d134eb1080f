"""The interface through which a node's Raft sends requests to its peers."""

from __future__ import annotations

from typing import Protocol

from kvraft.service.consensus.log_store import SnapshotFile
from raft.messages import InstallSnapshotArgs


class Sender(Protocol):
    """The part of a `Transport` that Raft uses: it carries requests to the peers, and brings back their replies.

    All methods are called on the node's event loop, and the transport calls the node there. The node's listeners
    are notified of every message by `PeerTraffic`, so a transport need not do that.
    """

    def is_connected(self, peer: int) -> bool:
        """Whether a request that is sent to `peer` now may arrive."""

    def send(self, peer: int, sequence: int, payload: bytes) -> None:
        """Sends a request. The transport later calls `node.on_reply` with the reply, or `on_disconnected`."""

    def send_snapshot(self, peer: int, request: InstallSnapshotArgs, snapshot: SnapshotFile) -> None:
        """Sends a snapshot in parallel with other requests. `node.on_snapshot_sent` gets the reply, or None."""

    def reset(self, peer: int) -> None:
        """Closes the connection to `peer`, so that `on_disconnected` is called, and opens a new one."""
