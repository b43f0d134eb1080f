"""Follows the dependence graph back from the starting points, and measures how near each statement is to them.

A chain's length is the sum of its edges. A statement's nearness is e^-length.
The lengths were chosen on half of the mutants.
"""

from __future__ import annotations

import heapq
import itertools
import math
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from labrpc.base.host_names import group_of
from tester.report.causes.code_facts import Code
from tester.report.causes.dependencies import Dependencies, Edge, Question
from tester.report.causes.starting_points import Start, StartingPoints
from tester.report.causes.steps import Step

__all__ = ["Reached", "backward_slice", "nearness"]

_LENGTHS = {
    Edge.LOCAL: 0.2, Edge.RESULT: 0.2, Edge.CONSTANT: 0.2, Edge.CONDITION: 0.2, Edge.CALLER: 0.3, Edge.PASSED: 0.4,
    Edge.MESSAGE: 0.6, Edge.EFFECT: 1.2, Edge.FIELD: 0.8, Edge.UNCHANGED: 1.0, Edge.SENDER: 1.5,
}  # fmt: skip
_HEAD_STARTS = {
    Start.CAUSE: -1.5, Start.CHAIN: -1.5, Start.PLACE: -0.5, Start.EVENT: 0.2, Start.SAVE: -0.5, Start.FINDING: -0.2,
    Start.CLUE: 0.5, Start.WAITS: 1.0, Start.SUBJECT: 1.0, Start.REACTION: 1.7, Start.LATEST: 1.0, Start.RESTART: 1.5,
    Start.LATEST_REACTION: 2.0, Start.ANSWER: 0.5, Start.UNSEEN: 0.0, Start.HANDOVER: -0.5,
}  # fmt: skip
"""The length that a chain has at its start."""
_BACKGROUND = Start.LATEST, Start.LATEST_REACTION, Start.SUBJECT, Start.ANSWER
_TO_BACKGROUND = 1.5
"""What is added for those starting points if the verdict names an event or a line."""
_TO_NEXT_START, _TO_ONE_OF_MANY = 0.3, 0.2

_NORM = 1.5
"""Nearness to several kinds of starting points is combined by this p-norm: more than the maximum, less than the sum."""
_LONGEST = 4.0
"""Of a chain to the message that should have decided an event."""

_WHOLE_TURNS = Start.CHAIN, Start.REACTION, Start.ANSWER, Start.LATEST_REACTION
_WITHIN_A_TURN = Edge.RESULT, Edge.CONDITION, Edge.CONSTANT
_NECESSARY = frozenset(Edge) - {Edge.UNCHANGED, Edge.EFFECT}
_MOST_STEPS, _MOST_SEARCHED = 150, 800
_MOST_VISITS = 3
"""Of one statement."""

Walks = Mapping[Start, Sequence[tuple[float, Step]]]


class Reached(NamedTuple):
    """A statement's nearness, and its nearest step."""

    nearness: float
    step: Step


def backward_slice(graph: Dependencies, points: StartingPoints, starts: Mapping[Start, list[Question]]) -> Walks:
    """For each kind of starting point, the nearest steps with the lengths of their chains."""
    chain = [
        it
        for start in starts[Start.EVENT][:2]
        for it in _chain_to(graph, start, points.deciding_field, points.is_suspect)
    ]
    handovers = _handover(graph, starts[Start.EVENT][:2], points.is_suspect) if points.is_about_one_key else []
    walks = {}
    for kind, questions in {Start.CHAIN: chain, Start.HANDOVER: handovers, **starts}.items():
        edges, spacing = (_WITHIN_A_TURN, 0) if kind in _WHOLE_TURNS else (frozenset(Edge), _TO_NEXT_START)
        is_named = kind in (Start.CAUSE, Start.FINDING, Start.UNSEEN, Start.PLACE) and not all(
            points.is_suspect(it.step) for it in questions
        )
        chains = _shortest_chains(
            graph, questions, spacing, edges, bool if is_named else points.is_suspect, _MOST_VISITS
        )
        nearest: dict[Code, tuple[float, Step]] = {}
        for length, path in itertools.islice(chains, _MOST_STEPS):
            nearest.setdefault(path[-1].step.code, (length, path[-1].step))
        if nearest:
            walks[kind] = list(nearest.values())
    return walks


def nearness(walks: Walks) -> dict[Code, Reached]:
    found: dict[Code, list[Reached]] = {}
    is_named = Start.EVENT in walks or Start.PLACE in walks
    for kind, walk in walks.items():
        start = _HEAD_STARTS[kind] + _TO_BACKGROUND * (is_named and kind in _BACKGROUND)
        for length, step in walk:
            found.setdefault(step.code, []).append(Reached(math.exp(-start - length), step))
    return {
        code: Reached(sum(it.nearness**_NORM for it in each) ** (1 / _NORM), max(each, key=lambda it: it.nearness).step)
        for code, each in found.items()
    }


def _chain_to(graph: Dependencies, start: Question, field: str, follows: Callable[[Step], bool]) -> list[Question]:
    """Of the shortest chain from `start` to a read of a message's `field`, the part in the thread that reads it."""
    chains = _shortest_chains(graph, [start] if field else [], 0, _NECESSARY, follows, 4 * _MOST_VISITS)
    for length, path in itertools.islice(chains, _MOST_SEARCHED):
        if length > _LONGEST:
            break
        if (last := path[-1].step).reads_of_a_message(field):
            steps = (each.step for each in path)
            own = itertools.dropwhile(lambda it: (it.of, it.frame.thread) != (last.of, last.frame.thread), steps)
            return list(map(Question, own))
    return []


def _handover(graph: Dependencies, starts: list[Question], follows: Callable[[Step], bool]) -> list[Question]:
    """The answer of another group's server, which a clerk has carried into the state that `starts` have read."""
    chains = _shortest_chains(graph, starts, 0, _NECESSARY - {Edge.CALLER, Edge.SENDER}, follows, _MOST_VISITS)
    for _, path in itertools.islice(chains, _MOST_SEARCHED):
        last = path[-1]
        groups = {group_of(each.step.of.trail.host) for each in path} - {""}
        if len(groups) > 1 and last.field and graph.source.field_value(last.step.code, last.field):
            return [last]
    return []


def _shortest_chains(
    graph: Dependencies,
    starts: Sequence[Question],
    spacing: float,
    edges: Collection[Edge],
    follows: Callable[[Step], bool],
    most_visits: int,
) -> Iterator[tuple[float, tuple[Question, ...]]]:
    """Dijkstra's algorithm. Each of `starts` is `spacing` further away than the one before it."""
    numbers = itertools.count()
    waiting: list[tuple[float, int, tuple[Question, ...]]] = [
        (rank * spacing, next(numbers), (each,)) for rank, each in enumerate(starts)
    ]
    seen, visits = set(), Counter[Code]()
    while waiting:
        length, _, path = heapq.heappop(waiting)
        step = path[-1].step
        if path[-1] in seen or visits[step.code] >= most_visits or not follows(step):
            continue
        seen.add(path[-1])
        visits[step.code] += 1
        yield length, path
        for edge, answers in graph.of(path[-1]).items():
            further = length + _LENGTHS[edge] + _TO_ONE_OF_MANY * math.log(len(answers))
            for answer in answers if edge in edges else ():
                heapq.heappush(waiting, (further, next(numbers), (*path, answer)))
