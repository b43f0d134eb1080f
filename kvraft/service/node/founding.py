"""Keeps an initial member with a new data directory out of elections until it has met all the other initial members.

An empty directory looks like a first start, but its volume may only have failed to mount. A majority of such nodes
would elect a leader, and serve an empty store. Only a member that still has its data can tell the difference, because
it remembers the directories of the others and refuses new ones (seen.py). So an empty node waits until each of the
others has accepted its connection, or has been removed from the cluster.

Meanwhile, the node follows a leader if there is one, since that is how it learns of a removal.

A cluster's only initial member has nobody to wait for, although the cluster may have grown. It therefore listens for a
moment before it starts, because the nodes that were added keep calling it.
"""

from __future__ import annotations

import logging
from collections.abc import Callable

from kvraft.service.consensus.events import Listener
from kvraft.service.consensus.log_store import LogStore, SnapshotFile
from kvraft.service.consensus.messages import PreVoteArgs, PreVoteReply, TimeoutNowArgs, TimeoutNowReply
from kvraft.service.consensus.transport import Sender
from kvraft.service.node.seen import SEEN, Seen
from labrpc import decode, encode
from raft.messages import InstallSnapshotArgs, RequestVoteArgs, RequestVoteReply

log = logging.getLogger("kvraft")

LISTEN_SECONDS = 1.0
"""How long the only initial member listens if its directory is new. Peers repeat their calls at least every 0.3 s."""


class Founding(Listener):
    """Stands between a node's Raft and its `transport`. While the node waits, no request for a vote passes either way.

    Args:
        is_removed: returns whether the log has a node's removal. Waiting for its commit could last for ever, because
            the removed node may have left, and the next leader may need this node's vote.
    """

    def __init__(self, seen: Seen, log_store: LogStore, transport: Sender, is_removed: Callable[[int], bool]) -> None:
        self._seen, self._log_store, self._transport, self._is_removed = seen, log_store, transport, is_removed
        if self.awaited:
            log.info("this node %s. If the cluster has run before, check that --data is mounted", self.problem)

    @property
    def awaited(self) -> list[int]:
        """The initial members that this node must still meet before it votes."""
        return self._seen.record.awaited or []

    @property
    def problem(self) -> str:
        """Says whom the node waits for, in words that follow "it". Use it only while the node waits."""
        nodes = ", ".join(f"node {peer}" for peer in self.awaited)
        return f"has a new data directory, and votes only after it has met all initial nodes; it waits for {nodes}"

    def refusal(self, payload: bytes, term: int) -> bytes | None:
        """Returns the reply that refuses a peer's request, if the request would make this node vote too early."""
        request = decode(payload) if self.awaited else None
        if isinstance(request, PreVoteArgs):
            return encode(PreVoteReply(term, False))
        if isinstance(request, RequestVoteArgs):
            return encode(RequestVoteReply(term, False))
        if isinstance(request, TimeoutNowArgs):  # it would vote for itself
            return encode(TimeoutNowReply(term))
        return None

    def peer_connected(self, peer: int, is_connected: bool) -> None:
        # A call from `peer` would prove nothing, because `peer` checks this node's directory only after the answer.
        if is_connected:
            self._stop_awaiting(peer)

    def members_changed(self) -> None:
        for peer in filter(self._is_removed, self.awaited):
            self._stop_awaiting(peer)

    def _stop_awaiting(self, peer: int) -> None:
        if peer in self.awaited:
            self._seen.record.awaited = [other for other in self.awaited if other != peer]
            self._log_store.write_first(SEEN, self._seen.save)
            log.info("this node %s", self.problem if self.awaited else "has met all initial nodes, and may now vote")

    # -------------------------------------------------------------- the `Sender` of the node's Raft

    def is_connected(self, peer: int) -> bool:
        """Hides all peers while the node waits. Its Raft then wins no pre-vote, and so never becomes a candidate."""
        return not self._seen.record.awaited and self._transport.is_connected(peer)

    def send(self, peer: int, sequence: int, payload: bytes) -> None:
        self._transport.send(peer, sequence, payload)

    def send_snapshot(self, peer: int, request: InstallSnapshotArgs, snapshot: SnapshotFile) -> None:
        self._transport.send_snapshot(peer, request, snapshot)

    def reset(self, peer: int) -> None:
        self._transport.reset(peer)
