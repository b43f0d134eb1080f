"""Decides which node a client asks, how long it waits for an answer, and how long it pauses while no node leads."""

from __future__ import annotations

import asyncio
import itertools
import random
from collections.abc import Sequence
from typing import Any

__all__ = ["ATTEMPT_SECONDS", "MOST_PATIENCE_SECONDS", "PAUSE_SECONDS", "Route"]

ATTEMPT_SECONDS = 0.5
"""The initial timeout of an attempt. After it the client tries another node, as the leader may be cut off."""

MOST_PATIENCE_SECONDS = 4.0
"""The timeout doubles up to this limit while no node answers: the machine may be busy, or the link slow."""

PAUSE_SECONDS = (0.01, 0.2)
"""The shortest and the longest pause before an operation is sent again when no node leads."""


class Route:
    """Finds the leader among `nodes`.

    Attributes:
        target: the node that probably leads.
        patience: how long a stream may take to open, and a node to answer, in seconds.
    """

    def __init__(self, nodes: Sequence[str]) -> None:
        self.nodes = list(nodes)
        self._learnt_at = 0
        self.target = nodes[0]
        self.patience = ATTEMPT_SECONDS
        self._turn = itertools.cycle(nodes)
        self._refusals = 0

    @property
    def is_patient(self) -> bool:
        """Whether the timeout has grown beyond its initial value."""
        return self.patience > ATTEMPT_SECONDS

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
        """Resets the timeout and the backoff, because the leader has answered."""
        self._refusals = 0
        self.patience = ATTEMPT_SECONDS

    def be_impatient(self) -> None:
        self.patience = ATTEMPT_SECONDS

    def be_more_patient(self) -> None:
        self.patience = min(2 * self.patience, MOST_PATIENCE_SECONDS)

    async def pause(self, longest: float = PAUSE_SECONDS[1]) -> None:
        """Counts a refusal. Once all nodes have refused, sleeps with exponential backoff while they elect a leader."""
        self._refusals += 1
        rounds = self._refusals // max(len(self.nodes), 1)
        if rounds:
            most = min(PAUSE_SECONDS[0] * 2 ** min(rounds, 8), longest)
            await asyncio.sleep(most * random.uniform(0.5, 1.0))
