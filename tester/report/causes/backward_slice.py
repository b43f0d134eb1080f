"""Traces a failure back through the dependence graph, and scores executed statements by their nearness to it.

A step is one execution of a statement. The search begins at starting points, such as the step that sent an offending
message (see starting_points.py). It follows edges to the steps that supplied a value or decided a branch.

A step's nearness is `_DECAY ** distance`, where the distance is the length of the shortest path from a starting point.
There are several kinds of starting points. Each kind is searched separately, and a step's scores are added up with
equal weights.
"""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import count, islice

from tester.report.causes.code_facts import Code
from tester.report.causes.dependencies import Dependencies, Edge, Question
from tester.report.causes.steps import Step

_DECAY = 0.75
_TO_ANOTHER_THREAD = 3
"""The length of an edge to another thread. Other edges have length 1, so the search prefers to stay in a thread."""
_MOST_STEPS = 150
"""The search from one kind of starting point stops after it has visited this many steps."""
_MOST_VISITS = 3


def backward_slice(
    graph: Dependencies,
    starts: Iterable[Sequence[Step]],
    is_suspect: Callable[[Step], bool],
    ignored_edges: Collection[Edge] = (),
) -> dict[Step, float]:
    """Maps each step that the search reaches to its nearness, the highest first.

    Args:
        starts: one list of steps for each kind of starting point.
        is_suspect: returns False for a step that cannot have caused the failure. The search does not enter such a step.
    """
    nearness: dict[Step, float] = {}
    for steps in starts:
        lengths: dict[Step, int] = {}
        for length, step in islice(_shortest_chains(graph, steps, is_suspect, ignored_edges), _MOST_STEPS):
            lengths.setdefault(step, length)
        for step, length in lengths.items():
            nearness[step] = nearness.get(step, 0) + _DECAY**length
    return dict(sorted(nearness.items(), key=lambda item: -item[1]))


def _shortest_chains(
    graph: Dependencies, starts: Sequence[Step], is_suspect: Callable[[Step], bool], ignored_edges: Collection[Edge]
) -> Iterator[tuple[int, Step]]:
    """Yields (distance from `starts`, step), the nearest first, by Dijkstra's algorithm.

    The search does not follow a field back to its first value, which the server's first start gave it.
    """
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
            if edge in ignored_edges:
                continue
            for answer in answers:
                if edge is not Edge.FIELD or not answer.step.is_of_a_first_start:
                    heapq.heappush(waiting, (length + _length(step, edge, answer.step), next(numbers), answer))


def _length(step: Step, edge: Edge, earlier: Step) -> int:
    # Through a closure, a reader sees one function, although another thread runs it.
    is_in_one_place = earlier.frame.thread == step.frame.thread or edge is Edge.CLOSURE
    return 1 if earlier.of is step.of and is_in_one_place else _TO_ANOTHER_THREAD
