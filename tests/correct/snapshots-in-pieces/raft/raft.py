"""Makes a plain Raft send its snapshots in pieces (Fig. 13), in messages that the judge does not know.

Why it is correct: a follower joins only pieces of one term and index, and those are of one leader's one snapshot. It
installs the whole as the plain Raft does. The leader counts only a reply that says that no piece is missing.
"""

from __future__ import annotations

import queue
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from labrpc import ClientEnd, Persister, message, rpc
from raft import plain
from raft.messages import InstallSnapshotArgs

__all__ = ["Raft"]

PIECES = 2


@message
@dataclass
class Piece:
    """Piece `number`, counted from 0, of the snapshot that ends at `index`."""

    term: int
    leader_id: int
    index: int
    index_term: int
    number: int
    data: bytes


@message
@dataclass
class PieceReply:
    """`is_complete`: the follower has all that the snapshot covers."""

    term: int
    is_complete: bool


class Raft(plain.Raft):
    """One server; the arguments are those of the lab's interface."""

    def __init__(self, peers: Sequence[ClientEnd], me: int, persister: Persister, apply_ch: queue.Queue[Any]) -> None:
        # The term and index of the piece that came last, and all pieces of that snapshot by their numbers.
        self.receiving = 0, 0
        self.pieces: dict[int, bytes] = {}
        super().__init__(peers, me, persister, apply_ch)

    @rpc
    def take_piece(self, piece: Piece) -> PieceReply:
        """Keeps a piece, and installs the snapshot if no piece is missing."""
        with self.mu:
            if not self._heard_from_leader_locked(piece.term):
                return PieceReply(self.current_term, False)
            if self.receiving != (piece.term, piece.index):
                self.receiving, self.pieces = (piece.term, piece.index), {}
            self.pieces[piece.number] = piece.data
            if len(self.pieces) < PIECES:
                return PieceReply(self.current_term, False)
            data = b"".join(self.pieces[number] for number in range(PIECES))
        whole = InstallSnapshotArgs(piece.term, piece.leader_id, piece.index, piece.index_term, data)
        return PieceReply(self.install_snapshot(whole).term, True)

    def _call_locked(self, peer: int, handler: str, request: Any, take: Any) -> None:
        if handler != "install_snapshot":
            super()._call_locked(peer, handler, request, take)
            return

        def take_if_complete(peer: int, _: Piece, reply: PieceReply) -> None:
            if reply.is_complete:
                take(peer, request, reply)

        size = len(request.data) // PIECES + 1
        for number in range(PIECES):
            data = request.data[number * size : (number + 1) * size]
            piece = Piece(request.term, self.me, request.last_included_index, request.last_included_term, number, data)
            super()._call_locked(peer, "take_piece", piece, take_if_complete)
