"""Finds the steps without which a decision cannot be checked: its conditions, and the sources of their values."""

from __future__ import annotations

import ast
from itertools import islice, pairwise

from tester.report.causes.code_facts import Code
from tester.report.causes.dependencies import Dependencies, Edge, Question
from tester.report.causes.steps import Frame, Step

__all__ = ["guards_of", "serving_call", "with_guards"]

_FARTHEST = 2000
_MOST_SOURCES, _MOST_QUESTIONS = 5, 40


def with_guards(graph: Dependencies, decision: Step) -> list[Step]:
    """Returns `decision`, the calls that lead to it, all their guards, and the nearest steps that computed for them."""
    path = decision.callers()
    del path[[step.frame for step in path].index(serving_call(decision)) + 1 :]
    guards = [guard for step in path for guard in reversed(guards_of(step))]
    found = [*path, *guards]
    waiting, began = [Question(step) for step in (decision, *guards)], min(step.position for step in found)
    sources: dict[Step, None] = {}
    for question in islice(waiting, _MOST_QUESTIONS):  # the list grows while it is read
        for edge, answers in graph.of(question).items():
            for answer in (answer for answer in answers if answer not in waiting):
                step = answer.step
                if edge is Edge.FIELD:  # what the same call has just written
                    is_source = step.frame.thread == decision.frame.thread and step.position > began
                elif edge is Edge.RESULT:  # a condition that a helper evaluates
                    is_source = question.step in guards and step.code.compares
                else:
                    is_source = edge in (Edge.LOCAL, Edge.CLOSURE)
                if is_source:
                    waiting.append(answer)
                    if step not in found and (step.code.computes or step.code.changes or _looks_up(step)):
                        sources[step] = None
    return [*found, *islice(sources, _MOST_SOURCES)]


def guards_of(step: Step) -> list[Step]:
    """Returns the conditions in the call of `step` that enclose it or could have skipped it, in the order they ran."""
    latest: dict[Code, Step] = {}
    for earlier in step.frame.steps[max(step.number - _FARTHEST, 0) : step.number]:
        code = earlier.code
        is_in_the_same_turn = all(step.turns.get(loop, turn) is turn for loop, turn in earlier.turns.items())
        is_in_another_loop = code.is_loop or not earlier.turns.keys() <= step.turns.keys()
        could_skip = code.may_return if is_in_another_loop else code.may_leave
        if code.decides and is_in_the_same_turn and (code.contains(step.code) or could_skip):
            latest[code] = earlier
    return sorted(latest.values(), key=lambda guard: guard.number)


def serving_call(step: Step) -> Frame:
    """Returns the outermost call around `step` that serves one event alone, such as a handler.

    That is the call which is a `do_op`, or has a `while` loop, or runs in one; else the outermost.
    """
    for inner, outer in pairwise(step.callers()):
        loops = (*inner.code.loops, *outer.code.loops)
        if inner.code.function.endswith(".do_op") or any(isinstance(loop.node, ast.While) for loop in loops):
            return inner.frame
    return step.callers()[-1].frame


def _looks_up(step: Step) -> bool:
    """Whether the statement gets a value from a library, as in `waiter = self.waiters.get(index)` or with `min`."""
    return (
        isinstance(step.code.node, ast.Assign) and not step.callees and any(name.islower() for name in step.code.calls)
    )
