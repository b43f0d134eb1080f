"""Decides which node a client asks, how long it waits for an answer, and how long it pauses while no node leads."""

from __future__ import annotations

import asyncio
import itertools
import random
from collections.abc import Sequence
from typing import Any

__all__ = ["ATTEMPT_SECONDS", "MOST_PATIENCE_SECONDS", "PAUSE_SECONDS", "PROBE_SECONDS", "Route"]

ATTEMPT_SECONDS = 0.5
"""The shortest time for which a node may be silent. Then the client tries another node, as this one may be cut off."""

PROBE_SECONDS = 0.2
"""After a node has been silent for this long, the client asks it whether it is still the leader."""

RESPONSE_TIMES = 3
"""A node may be silent for this multiple of its recent response time, if that is longer than `ATTEMPT_SECONDS`."""

MOST_PATIENCE_SECONDS = 4.0
"""The longest time for which a node may be silent, however slow its link or its machine is."""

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
        # For each node, in seconds: the timeout that has grown because it did not answer, and its response time.
        self._grown: dict[str, float] = {}
        self._response_seconds: dict[str, float] = {}
        self._turn = itertools.cycle(nodes)
        self._refusals = 0

    def is_patient(self, node: str) -> bool:
        """Whether the timeout of `node` has grown because it did not answer an operation."""
        return node in self._grown

    def seconds_to_connect(self, node: str) -> float:
        """Returns how long `node` may take for its first response on a connection. See also `Scout`."""
        usual = min(RESPONSE_TIMES * self._response_seconds.get(node, 0.0), MOST_PATIENCE_SECONDS)
        return max(ATTEMPT_SECONDS, usual)

    def patience_with(self, node: str) -> float:
        """Returns how many seconds `node` may take to answer an operation, or to show a sign of life."""
        return max(self.seconds_to_connect(node), self._grown.get(node, 0.0))

    def observe(self, node: str, seconds: float) -> None:
        """Records that `node` took `seconds` to respond.

        A slower response raises the estimate at once, and a faster response lowers it by half of the difference.
        """
        seconds = min(seconds, MOST_PATIENCE_SECONDS)
        self._response_seconds[node] = max(seconds, (self._response_seconds.get(node, 0.0) + seconds) / 2)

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

    def answered(self, node: str) -> None:
        """Resets the backoff and the grown timeout of `node`, which has answered as the leader."""
        self._refusals = 0
        self.be_impatient(node)

    def be_impatient(self, node: str) -> None:
        self._grown.pop(node, None)

    def be_more_patient(self, node: str) -> None:
        """Doubles the timeout of `node`, which has accepted an operation and has not answered it."""
        self._grown[node] = min(2 * self.patience_with(node), MOST_PATIENCE_SECONDS)

    async def pause(self, longest: float = PAUSE_SECONDS[1]) -> None:
        """Counts a refusal. Once all nodes have refused, sleeps with exponential backoff while they elect a leader."""
        self._refusals += 1
        rounds = self._refusals // max(len(self.nodes), 1)
        if rounds:
            most = min(PAUSE_SECONDS[0] * 2 ** min(rounds, 8), longest)
            await asyncio.sleep(most * random.uniform(0.5, 1.0))
