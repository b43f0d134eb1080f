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
"""The timeout doubles up to this limit while no node answers: the machine may be busy, or the link slow."""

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
        # The timeout that has grown because nodes did not answer, and each node's recent response time, in seconds.
        self._grown = 0.0
        self._response_seconds: dict[str, float] = {}
        self._turn = itertools.cycle(nodes)
        self._refusals = 0

    @property
    def is_patient(self) -> bool:
        """Whether the timeout has grown because a node did not answer."""
        return self._grown > 0

    def patience_with(self, node: str) -> float:
        """Returns how many seconds `node` may take to open a stream, or to show a sign of life."""
        usual = min(RESPONSE_TIMES * self._response_seconds.get(node, 0.0), MOST_PATIENCE_SECONDS)
        return max(ATTEMPT_SECONDS, usual, self._grown)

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

    def answered(self) -> None:
        """Resets the grown timeout and the backoff, because the leader has answered."""
        self._refusals = 0
        self._grown = 0.0

    def be_impatient(self) -> None:
        self._grown = 0.0

    def be_more_patient(self, node: str) -> None:
        """Doubles the timeout, because `node` has not answered."""
        self._grown = min(2 * self.patience_with(node), MOST_PATIENCE_SECONDS)

    async def pause(self, longest: float = PAUSE_SECONDS[1]) -> None:
        """Counts a refusal. Once all nodes have refused, sleeps with exponential backoff while they elect a leader."""
        self._refusals += 1
        rounds = self._refusals // max(len(self.nodes), 1)
        if rounds:
            most = min(PAUSE_SECONDS[0] * 2 ** min(rounds, 8), longest)
            await asyncio.sleep(most * random.uniform(0.5, 1.0))
