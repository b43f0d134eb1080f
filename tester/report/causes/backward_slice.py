"""Follows the dependence graph back from the starting points, and measures how near each step is to them.

All kinds of edges and of starting points count the same. Nearness falls with the length of the shortest chain, and
adds up over the kinds of starting points.
"""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import count, islice

from tester.report.causes.code_facts import Code
from tester.report.causes.dependencies import Dependencies, Edge, Question
from tester.report.causes.steps import Step

__all__ = ["backward_slice"]

_DECAY = 0.75
_TO_ANOTHER_THREAD = 3
"""The length of an edge that leaves its thread; others have 1. So a handler is followed to its end before others."""
_MOST_STEPS = 150
"""From one kind of starting point."""
_MOST_VISITS = 3
"""Of one statement."""


def backward_slice(
    graph: Dependencies, starts: Iterable[Sequence[Step]], is_suspect: Callable[[Step], bool]
) -> dict[Step, float]:
    """Returns the nearness of each step that is reached, the nearest first. `starts` has a list for each kind."""
    nearness: dict[Step, float] = {}
    for steps in starts:
        lengths: dict[Step, int] = {}
        for length, step in islice(_shortest_chains(graph, steps, is_suspect), _MOST_STEPS):
            lengths.setdefault(step, length)
        for step, length in lengths.items():
            nearness[step] = nearness.get(step, 0) + _DECAY**length
    return dict(sorted(nearness.items(), key=lambda item: -item[1]))


def _shortest_chains(
    graph: Dependencies, starts: Sequence[Step], is_suspect: Callable[[Step], bool]
) -> Iterator[tuple[int, Step]]:
    """Dijkstra's algorithm. A chain ends at a field that still has its value from the constructor."""
    seen, visits, numbers = set[Question](), Counter[Code](), count()
    waiting = [(0, next(numbers), Question(step)) for step in starts]
    while waiting:
        length, _, question = heapq.heappop(waiting)
        step = question.step
        if question in seen or visits[step.code] >= _MOST_VISITS or not is_suspect(step):
            continue
        seen.add(question)
        visits[step.code] += 1
        yield length, step
        for edge, answers in graph.of(question).items():
            for answer in answers:
                if edge is not Edge.FIELD or not answer.step.code.function.endswith("__init__"):
                    stays = (answer.step.of, answer.step.frame.thread) == (step.of, step.frame.thread)
                    heapq.heappush(waiting, (length + (1 if stays else _TO_ANOTHER_THREAD), next(numbers), answer))
