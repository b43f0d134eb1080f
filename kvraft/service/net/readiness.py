"""Decides whether a node is ready to serve. The health service, watches and `kvraft status` all use the result.

    the leader says: committed up to N --> the store has applied N --> the next N is taken, and so on

A node is stale if one such step takes too long: the node is cut off, cannot keep up, or holds a partly restored backup.
A sick node, whose writes do not become durable, is not ready either; kvraft/service/node/health.py detects that.
"""

from __future__ import annotations

import asyncio
import time
from typing import Any

from kvraft.service.consensus.events import Listener
from kvraft.service.node import Node
from kvraft.service.node.service_store import RESTORING
from raft.messages import AppendEntriesArgs

STALE_SECONDS = 2.0
"""How long a node may lag before it is stale.

The limit is raised to two election timeouts if that is longer, so that an election does not make nodes stale.
"""


class Readiness(Listener):
    """Compares the store of `node` with what its leader has committed. Call `problem` at least once a heartbeat.

    Attributes:
        is_stale: whether the node has not been up to date for too long, as of the last call of `problem`.
    """

    def __init__(self, node: Node) -> None:
        self._node = node
        self.is_stale = False
        # The highest commit index that a leader has sent, and the number of appends received from leaders.
        self._leader_commit = self._messages = 0
        # The index that the store is to reach next (None while there is no leader), and when it reached the last one.
        self._target: int | None = None
        self._reached_at = time.monotonic()
        # Whether the store has reached a target since the node was last without a leader.
        self._has_caught_up = False

    def request_received(self, peer: int, request: Any, size: int) -> None:
        if type(request) is AppendEntriesArgs and request.term >= self._node.raft.current_term:
            self._leader_commit = max(self._leader_commit, request.leader_commit)
            self._messages += 1

    def problem(self) -> str:
        """Returns why the node is not ready to serve, or "" if it is. Also updates `is_stale`."""
        node = self._node
        if not node.is_started:
            self._reached_at = time.monotonic()
            return "it is reading its log"
        self._follow_leader()
        if node.is_stopping:
            return "it is stopping"
        if node.health.sickness:
            return node.health.sickness.text
        if problem := node.founding.problem:
            return f"it {problem}"
        if node.raft.leader_id is None:
            return "it knows no leader"
        if node.store.is_restoring:
            return RESTORING
        return "it is catching up with the log" if self.is_stale or not self._has_caught_up else ""

    async def catch_up(self) -> bool:
        """Waits until the store has all entries that the leader had committed at the time of the call.

        A leader gets that index from a read-index round, and a follower from its leader's next message. Returns False
        if the node is stale or stopping.
        """
        node, messages = self._node, self._messages
        indexes: list[int | None] = [None]  # the index to reach, if it is known; empty while Raft is asked
        while not (self.is_stale or node.is_stopping):
            if indexes == [None] and node.is_leading:
                indexes.clear()
                node.raft.read(indexes.append)
            elif indexes == [None] and self._messages > messages:
                indexes[0] = self._leader_commit
            if indexes and indexes[0] is not None and self._has_applied(indexes[0]):
                return True
            await asyncio.sleep(0.01)
        return False

    def _follow_leader(self) -> None:
        raft, now = self._node.raft, time.monotonic()
        committed = max(self._leader_commit, raft.commit_index)
        is_late = now - self._reached_at > max(STALE_SECONDS, 2 * raft.timing.election[1])
        if raft.leader_id is None:
            self._target, self._has_caught_up = None, False
        elif self._target is None:
            self._target = committed
        if self._target is not None and self._has_applied(self._target):
            self.is_stale &= is_late  # a stale node has to reach one target in time
            self._target, self._reached_at, self._has_caught_up = committed, now, True
        else:
            self.is_stale |= is_late

    def _has_applied(self, index: int) -> bool:
        """Whether the store has applied entry `index`, and also an entry of the current term.

        Until an entry of its own term is committed, a leader's commit index may be out of date (§8).
        """
        raft, store = self._node.raft, self._node.store
        return (
            max(index, raft.log.last_included_index) <= store.index <= raft.log.last_index
            and raft.log.term_at(store.index) == raft.current_term
            and not store.is_restoring
        )
