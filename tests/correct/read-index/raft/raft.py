"""Adds reads without the log (thesis 6.4) to a plain Raft.

Why it is correct: a majority has answered, in this leader's term, requests that were sent after the read began. So no
later leader had been elected when it began. The leader has committed an entry of its own term, so its commit index
covers all that earlier leaders have committed.
"""

from __future__ import annotations

import queue
from collections.abc import Sequence
from typing import Any

from labrpc import ClientEnd, Persister
from raft import plain

__all__ = ["Raft"]

ROUND_TIMEOUT = 0.1
"""Seconds for which a read waits for a majority."""


class Raft(plain.Raft):
    """One server; the arguments are those of the lab's interface."""

    def __init__(self, peers: Sequence[ClientEnd], me: int, persister: Persister, apply_ch: queue.Queue[Any]) -> None:
        # How many reads have begun.
        self.reads = 0
        # peer -> how many reads had begun when a request was sent that it has answered as a follower of this server.
        self.confirmed = dict.fromkeys(range(len(peers)), 0)
        super().__init__(peers, me, persister, apply_ch)

    def read_index(self) -> int | None:
        """Returns the index that a get must see, or None if this server cannot prove that it leads."""
        with self.mu:
            if self.role != plain.LEADER or self._term_at(self.commit_index) != self.current_term:
                return None
            self.reads += 1
            read, term, index = self.reads, self.current_term, self.commit_index
            for peer in self.others:
                self._send_locked(peer)
            is_confirmed = self.news.wait_for(lambda: self._is_confirmed_locked(read), ROUND_TIMEOUT)
            return index if is_confirmed and self.current_term == term else None

    def _is_confirmed_locked(self, read: int) -> bool:
        return sum(self.confirmed[peer] >= read for peer in self.others) >= len(self.peers) // 2

    def _call_locked(self, peer: int, handler: str, request: Any, take: Any) -> None:
        reads = self.reads

        def confirm(*answer: Any) -> None:
            self.confirmed[peer] = max(self.confirmed[peer], reads)
            self.news.notify_all()
            take(*answer)

        super()._call_locked(peer, handler, request, take if handler == "request_vote" else confirm)
