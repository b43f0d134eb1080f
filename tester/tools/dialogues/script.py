"""What the test does in one dialogue, drawn from a seed.

A step names no term and no index. It chooses among what is possible when its turn comes, and 0 is the simplest choice.
So a script stays legal if steps are left out or their numbers are lowered.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple, TypeVar

from labrpc.base.random_streams import Streams

__all__ = ["Script", "Step", "draw_script"]

T = TypeVar("T")

_WEIGHTS = {
    "elect": 5, "write": 2, "replicate": 2, "ask": 5, "append": 6, "install": 3, "repeat": 2,
    "restart": 5, "wait": 2, "busy": 1, "insist": 1,
    "time_out": 2, "win": 3, "start": 4, "answer": 5, "serve": 2,
    "write append": 8, "write replicate append": 3, "write replicate install": 2, "ask elect write append ask": 5,
    "ask restart ask": 1, "win start answer": 3, "win start serve": 2, "time_out answer": 1,
    "win restart ask": 1, "write append restart append": 1,
}  # fmt: skip
"""Phrases of actions, which are methods of `Dialogue`, and how frequent each is."""

_SHORTER = {"win": "time_out", "insist": "time_out", "serve": "answer"}
"""For some actions, a similar one with fewer messages."""


class Step(NamedTuple):
    """An action, with its choices: of a peer or a message, of an amount, and of a variation."""

    action: str
    who: int = 0
    much: int = 0
    how: int = 0


@dataclass(frozen=True)
class Script:
    """One dialogue.

    Attributes:
        size, me: the number of servers, and the one that runs the code under test.
        first_term: the peers hold no election for an older term.
        snapshot_interval: the service takes a snapshot after so many commands; 0: never.
        longest_save_ms: how long a save may take.
        lost_after_ms: when the server learns that a request will get no reply.
    """

    steps: tuple[Step, ...] = ()
    size: int = 3
    me: int = 0
    first_term: int = 1
    snapshot_interval: int = 0
    longest_save_ms: int = 0
    lost_after_ms: int = 50

    def simpler(self) -> Iterator[Script]:
        """The scripts in which one setting, or one choice of a step, is the simplest."""
        for name, simplest in vars(Script(self.steps)).items():
            if getattr(self, name) != simplest:
                yield replace(self, **{name: simplest})
        for place, step in enumerate(self.steps):
            shorter = step._replace(action=_SHORTER.get(step.action, step.action))
            for other in (shorter, step._replace(who=0), step._replace(much=0), step._replace(how=0)):
                if other != step:
                    yield replace(self, steps=(*self.steps[:place], other, *self.steps[place + 1 :]))


def draw_script(seed: int) -> Script:
    """The script of `seed`. Each leaves some actions out and favours others, so that rare sequences occur."""
    draw = Streams(seed).stream("dialogue").draw

    def pick(*choices: T) -> T:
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
        first_term=pick(1, 1, 1, 300),  # above 256, equal numbers are different objects
        snapshot_interval=pick(0, 1, 2, 3, 5),
        longest_save_ms=pick(0, 5),
        lost_after_ms=pick(50, 50, 1000),
    )
