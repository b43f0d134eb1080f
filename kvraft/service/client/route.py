"""Which node a client asks, how long it waits for the answer, and how long it pauses while no node leads."""

from __future__ import annotations

import asyncio
import itertools
import random
from collections.abc import Sequence
from typing import Any

__all__ = ["ATTEMPT_SECONDS", "MOST_PATIENCE_SECONDS", "PAUSE_SECONDS", "Route"]

ATTEMPT_SECONDS = 0.5
"""After so long a silence an operation is sent to another node: a leader that was cut off can answer nobody."""

MOST_PATIENCE_SECONDS = 4.0
"""The wait grows up to this while nobody answers: the machine may be busy, or the link slow and the value long."""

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
        """Whether the waits have grown."""
        return self.patience > ATTEMPT_SECONDS

    def learn(self, members: Any) -> None:
        """Takes in the `Members` that a node has told. Addresses that the cluster does not know stay in `nodes`."""
        if members.index > self._learnt_at:
            self._learnt_at = members.index
            others = [node for node in self.nodes if node not in members.addresses]
            self.nodes[:] = dict.fromkeys([*others, *(member.address for member in members.members if member.address)])
            self._turn = itertools.cycle(tuple(self.nodes))

    def turn_away(self, node: str) -> None:
        """Makes another node the target, if it is `node`."""
        while self.target == node:
            self.target = next(self._turn)
            if len(self.nodes) == 1:
                break

    def answered(self) -> None:
        """The leader has answered: the next failover begins with short waits."""
        self._refusals = 0
        self.patience = ATTEMPT_SECONDS

    def be_impatient(self) -> None:
        """The link is quick: waits are short again."""
        self.patience = ATTEMPT_SECONDS

    def be_more_patient(self) -> None:
        """A node has not answered in time."""
        self.patience = min(2 * self.patience, MOST_PATIENCE_SECONDS)

    async def pause(self, longest: float = PAUSE_SECONDS[1]) -> None:
        """Pauses after a refusal, once every node has refused: they are electing a leader. Each pause is longer."""
        self._refusals += 1
        rounds = self._refusals // max(len(self.nodes), 1)
        if rounds:
            most = min(PAUSE_SECONDS[0] * 2 ** min(rounds, 8), longest)
            await asyncio.sleep(most * random.uniform(0.5, 1.0))
