"""Scripts: the steps that the test takes in one dialogue, drawn at random from a seed.

A step contains no term and no index. It has only numbers that choose among the moves that are possible at that point;
0 picks the simplest move. So a script stays legal when shrinking removes steps or lowers their numbers.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

from labrpc.base.random_streams import Streams

_WEIGHTS = {
    "elect": 5, "write": 2, "replicate": 2, "ask": 5, "append": 6, "install": 3, "repeat": 2,
    "restart": 5, "wait": 2, "busy": 1, "insist": 1,
    "time_out": 2, "win": 3, "start": 4, "answer": 5, "serve": 2,
    "write append": 8, "write replicate append": 3, "write replicate install": 2, "ask elect write append ask": 5,
    "ask restart ask": 1, "win start answer": 3, "win start serve": 2, "time_out answer": 1,
    "win restart ask": 1, "write append restart append": 1,
}  # fmt: skip
"""Sequences of actions, and the weight with which each is drawn. Each action is a method of `Dialogue`."""

_SHORTER = {"win": "time_out", "insist": "time_out", "serve": "answer"}
"""Maps an action to a similar one that needs fewer messages. Shrinking tries these replacements."""


class Step(NamedTuple):
    """An action and its random choices: `who` picks a peer or a message, `much` an amount, and `how` a variant."""

    action: str
    who: int = 0
    much: int = 0
    how: int = 0


@dataclass(frozen=True)
class Script:
    """The steps and the settings of one dialogue.

    Attributes:
        size, me: the number of servers, and the number of the server that runs the code under test.
        first_term: the lowest term in which the peers hold an election.
        snapshot_interval: the number of commands between the service's snapshots; 0 means no snapshots.
        longest_save_ms: how long a save may take.
        lost_after_ms: how long the server waits for a reply before its call fails.
    """

    steps: tuple[Step, ...] = ()
    size: int = 3
    me: int = 0
    first_term: int = 1
    snapshot_interval: int = 0
    longest_save_ms: int = 0
    lost_after_ms: int = 50

    def simpler(self) -> Iterator[Script]:
        """Yields copies of this script, each with one setting, action or choice simplified."""
        for name, simplest in vars(Script(self.steps)).items():
            if getattr(self, name) != simplest:
                yield replace(self, **{name: simplest})
        for place, step in enumerate(self.steps):
            shorter = step._replace(action=_SHORTER.get(step.action, step.action))
            for other in (shorter, step._replace(who=0), step._replace(much=0), step._replace(how=0)):
                if other != step:
                    yield replace(self, steps=(*self.steps[:place], other, *self.steps[place + 1 :]))


def draw_script(seed: int) -> Script:
    """Draws the script for `seed`. Each script omits some actions and favours others, so that rare sequences occur."""
    draw = Streams(seed).stream("dialogue").draw

    def pick[T](*choices: T) -> T:
        return choices[draw(len(choices))]

    phrases = ["ask", *(phrase for phrase, weight in _WEIGHTS.items() for _ in range(weight * pick(0, 1, 1, 3)))]
    steps = []
    for _ in range(pick(10, 20, 30)):
        actions = pick(*phrases).split()
        who = {action: draw(120) for action in actions}  # within a phrase, the same peer tends to do the same again
        for action in actions:
            steps.append(Step(action, who[action] + pick(0, 0, 1), pick(0, draw(120)), pick(0, draw(120))))
    return Script(
        tuple(steps),
        size=pick(3, 3, 4, 5, 5, 5),
        me=draw(3),
        first_term=pick(1, 1, 1, 1100),  # above 1024, equal numbers are different objects
        snapshot_interval=pick(0, 1, 2, 3, 5),
        longest_save_ms=pick(0, 5),
        lost_after_ms=pick(50, 50, 1000),
    )
