"""Decides which node a client asks, how long it waits for an answer, and how long it pauses while no node leads.

A client abandons an attempt if the node gives neither an answer nor a sign of life within a time limit. Clients in
other languages can follow the same rules for that limit:

1. The limit is three times the node's estimated response time, but at least 0.5 s and at most 4 s.
2. To estimate the response time, measure how long the node takes to accept a stream or a watch, to reply to `Status`,
   and to answer a request. Do not measure a request if a sign of life arrived while you were waiting for its answer. If
   a measured time is longer than the estimate, it becomes the new estimate. If it is shorter, average the two.
3. Double a node's limit each time that it expires, up to 4 s. A node that has never responded gets the longest limit of
   any node.
4. Return to the normal limit when that node or the leader answers. For 2 s after a node has stopped responding, an
   answer from a follower also resets the silent node's limit, because longer waits for a dead leader would delay the
   failover.

Watches and administrative calls use the same limits, and contribute to the same estimates.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import random
import time
from collections.abc import Iterator, Sequence
from typing import Any

ATTEMPT_SECONDS = 0.5
"""The shortest time for which a node may be silent. Then the client tries another node, as this one may be cut off."""

PROBE_SECONDS = 0.2
"""After a node has been silent for this long, the client asks it whether it is still the leader."""

RESPONSE_TIMES = 3
"""A node may be silent for this multiple of its recent response time, if that is longer than `ATTEMPT_SECONDS`."""

MOST_PATIENCE_SECONDS = 4.0
"""The timeout of a node that does not answer doubles up to this limit: its machine may be busy, or its link slow."""

ELECTION_SECONDS = 2.0
"""How long followers may go on naming a dead leader. With the default timing, this is enough for several elections."""

PAUSE_SECONDS = (0.01, 0.2)
"""The shortest and the longest pause before an operation is sent again when no node leads."""


class Route:
    """Finds the leader among `nodes`.

    Attributes:
        target: the node that probably leads.
    """

    def __init__(self, nodes: Sequence[str]) -> None:
        self.nodes = list(nodes)
        self._learnt_at = 0
        self.target = nodes[0]
        # Each node's recent response time.
        self._response_seconds: dict[str, float] = {}
        # For each node that has not answered in time: its doubled timeout, and when its timeout first expired.
        self._grown: dict[str, float] = {}
        self._silent_since: dict[str, float] = {}
        self._turn = itertools.cycle(nodes)
        self._refusals = 0

    @property
    def is_patient(self) -> bool:
        """Whether the timeout of some node has expired since that node or the leader last answered."""
        return bool(self._silent_since)

    def patience_with(self, node: str, *, expired: float = 0.0) -> float:
        """Returns how many seconds `node` may take to open a stream, or to show a sign of life.

        Args:
            expired: a timeout that was too short for the caller's own connection to `node`. A new connection needs
                several round trips, so it may time out while the operations on an open one are answered in time.
        """
        # A node that has never responded may be as far away as any other.
        alike = [node] if node in self._response_seconds else [node, *self.nodes]
        usual = RESPONSE_TIMES * max(self._response_seconds.get(each, 0.0) for each in alike)
        grown = max(self._grown.get(each, 0.0) for each in alike)
        return max(ATTEMPT_SECONDS, min(max(usual, grown, 2 * expired), MOST_PATIENCE_SECONDS))

    def observe(self, node: str, seconds: float) -> None:
        """Records that `node` took `seconds` to respond.

        A slower response raises the estimate at once, and a faster response lowers it by half of the difference.
        """
        seconds = min(seconds, MOST_PATIENCE_SECONDS)
        self._response_seconds[node] = max(seconds, (self._response_seconds.get(node, 0.0) + seconds) / 2)

    @contextlib.contextmanager
    def observing(self, node: str) -> Iterator[None]:
        """Records the duration of the block as a response time of `node`, unless the block raises an exception."""
        began = time.monotonic()
        yield
        self.observe(node, time.monotonic() - began)

    def learn(self, members: Any) -> None:
        """Replaces the list of nodes with the members in a `Members` message, unless a newer message was seen.

        An address that never belonged to a member, such as an alias given by the user, stays in the list.
        """
        if members.index > self._learnt_at:
            self._learnt_at = members.index
            others = [node for node in self.nodes if node not in members.addresses]
            self.nodes[:] = dict.fromkeys([*others, *(member.address for member in members.members if member.address)])
            self._turn = itertools.cycle(tuple(self.nodes))

    def turn_away(self, node: str) -> None:
        """Moves on to the next node, if `node` is the current target."""
        while self.target == node:
            self.target = next(self._turn)
            if len(self.nodes) == 1:
                break

    def answered(self) -> None:
        """Resets the grown timeouts and the backoff, because the leader has answered."""
        self._refusals = 0
        self._grown.clear()
        self._silent_since.clear()

    def be_impatient(self, node: str) -> None:
        """Resets the grown timeout of `node`, which has answered, and that of any node that has just fallen silent."""
        self._grown.pop(node, None)
        self._silent_since.pop(node, None)
        for other, since in self._silent_since.items():
            # It used to respond in time, so it is probably dead, and longer waits for it would delay the failover.
            if other in self._response_seconds and time.monotonic() - since < ELECTION_SECONDS:
                self._grown.pop(other, None)

    def be_more_patient(self, node: str) -> None:
        """Doubles the timeout of `node`, which has not answered."""
        self._grown[node] = 2 * self.patience_with(node)
        self._silent_since.setdefault(node, time.monotonic())

    async def pause(self, longest: float = PAUSE_SECONDS[1]) -> None:
        """Counts a refusal. Once all nodes have refused, sleeps with exponential backoff while they elect a leader."""
        self._refusals += 1
        rounds = self._refusals // max(len(self.nodes), 1)
        if rounds:
            most = min(PAUSE_SECONDS[0] * 2 ** min(rounds, 8), longest)
            await asyncio.sleep(most * random.uniform(0.5, 1.0))
