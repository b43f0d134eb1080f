"""Finds the earlier assignment on which a server's action rests, such as the commit that let it apply an entry."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from tester.report.causes.dependencies import NO_VALUE, Dependencies, Edge, Question
from tester.report.causes.steps import Step

__all__ = ["write_of_the_term", "write_that_allowed"]

_ALLOWING = re.compile("commit|role|state|leader|log|entries", re.IGNORECASE)
"""Matches the usual names of the fields that allow an action. A timer is read as well, but explains nothing."""
_MOST_QUESTIONS = 100
_OF_VALUES = Edge.LOCAL, Edge.CLOSURE, Edge.RESULT, Edge.MESSAGE


def write_that_allowed(graph: Dependencies, action: Step) -> Step | None:
    """Returns the last step of another thread that wrote the commit index, the role or the log before `action`.

    Only a field that was read by a condition on the way to `action` counts.
    """
    conditions = (
        condition
        for caller in action.callers()
        for edge in (Edge.CONDITION, Edge.PASSED)
        for condition in graph.of(Question(caller, NO_VALUE)).get(edge, ())
    )
    others = (step for step in _writes(graph, action, conditions) if step.frame.thread != action.frame.thread)
    allowing = (step for step in others if any(map(_ALLOWING.search, step.code.changes)))
    return max(allowing, key=lambda step: step.position, default=None)


def write_of_the_term(graph: Dependencies, sender: Step) -> Step | None:
    """Returns the step that last assigned the field from which `sender` took the `term` of its message."""
    return next(_writes(graph, sender, [Question(sender, None, "term")]), None)


def _writes(graph: Dependencies, start: Step, questions: Iterable[Question]) -> Iterator[Step]:
    """Yields the steps that wrote the fields which `questions` read, directly or through local variables and results.

    Only steps of the incarnation that ran `start` count, and none of a constructor.
    """
    waiting = [*questions]
    for number, question in enumerate(waiting):  # the list grows while it is read
        if number == _MOST_QUESTIONS:
            return
        for edge, answers in graph.of(question).items():
            own = [answer for answer in answers if answer.step.of is start.of and answer not in waiting]
            if edge is Edge.FIELD:
                yield from (answer.step for answer in own if not answer.step.is_in_constructor)
            elif edge in _OF_VALUES:
                waiting += own
