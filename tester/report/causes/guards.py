"""Finds the steps without which a decision cannot be checked: its conditions, and the sources of their values."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from itertools import islice, pairwise

from tester.report.causes.code_facts import Code
from tester.report.causes.dependencies import Dependencies, Edge, Question
from tester.report.causes.steps import Frame, Step

_FARTHEST = 2000
_MOST_SOURCES, _MOST_QUESTIONS = 5, 40


def with_guards(graph: Dependencies, decision: Step) -> list[Step]:
    """Returns `decision`, the calls that lead to it, all their guards, and the nearest steps that computed for them."""
    path = decision.callers()
    del path[[step.frame for step in path].index(serving_call(decision)) + 1 :]
    guards = [guard for step in path for guard in reversed(guards_of(step))]
    found = [*path, *guards]
    sources = dict.fromkeys(_sources(graph, decision, guards, began=min(step.position for step in found)))
    telling = (step for step in sources if step not in found and _makes_a_value(step))
    return [*found, *islice(telling, _MOST_SOURCES)]


def _sources(graph: Dependencies, decision: Step, guards: list[Step], began: int) -> Iterator[Step]:
    """Yields the steps from which `decision` and its `guards` got their values within one call, the nearest first."""

    def is_source(user: Step, edge: Edge, step: Step) -> bool:
        if edge is Edge.FIELD:  # what the same call has just written
            return step.frame.thread == decision.frame.thread and step.position > began
        if edge is Edge.RESULT:  # a condition that a helper evaluates
            return user in guards and step.code.compares
        return edge in (Edge.LOCAL, Edge.CLOSURE)

    waiting = [Question(step) for step in (decision, *guards)]
    for question in islice(waiting, _MOST_QUESTIONS):  # the list grows while it is read
        for edge, answers in graph.of(question).items():
            for answer in answers:
                if answer not in waiting and is_source(question.step, edge, answer.step):
                    waiting.append(answer)
                    yield answer.step


def guards_of(step: Step) -> list[Step]:
    """Returns the conditions in the call of `step` that enclose it or could have skipped it, in the order they ran.

    A statement that raised an exception counts as the condition of the `except` clause.
    """
    latest: dict[Code, Step] = {}
    for earlier in step.frame.steps[max(step.number - _FARTHEST, 0) : step.number]:
        if earlier.decides and _is_in_the_same_iteration(earlier, step) and _governs(earlier, step):
            latest[earlier.code] = earlier
    return sorted(latest.values(), key=lambda guard: guard.number)


def _is_in_the_same_iteration(earlier: Step, step: Step) -> bool:
    return all(step.turns.get(loop, turn) is turn for loop, turn in earlier.turns.items())


def _governs(condition: Step, step: Step) -> bool:
    code = condition.code
    if code.contains(step.code) or condition.has_raised:
        return True
    # A `break` or a `continue` in another loop skips nothing outside that loop.
    is_in_another_loop = code.is_loop or not condition.turns.keys() <= step.turns.keys()
    return code.may_return if is_in_another_loop else code.may_leave


def last_whole_iteration(wait: Step) -> list[Step]:
    """Returns the previous execution of `wait` and the conditions after it, or only `wait` if there is none.

    The iteration in which a thread still waits shows nothing of why the thread has not left the loop.
    """
    earlier = wait.frame.steps[max(wait.number - _FARTHEST, 0) : wait.number]
    before = next((step for step in reversed(earlier) if step.code is wait.code), None)
    if before is None:
        return [wait]
    rest = [step for step in earlier if step.number > before.number and _is_in_the_same_iteration(step, before)]
    # If the wait ends its iteration, the present one is as complete, and has newer values.
    return [before, *(step for step in rest if step.decides)] if rest else [wait]


def serving_call(step: Step) -> Frame:
    """Returns the outermost call around `step` that serves one event alone, such as a handler.

    That is the call which is a `do_op`, or has a `while` loop, or runs in one; else the outermost.
    """
    for inner, outer in pairwise(step.callers()):
        loops = (*inner.code.loops, *outer.code.loops)
        if inner.code.function.endswith(".do_op") or any(isinstance(loop.node, ast.While) for loop in loops):
            return inner.frame
    return step.callers()[-1].frame


def _makes_a_value(step: Step) -> bool:
    return step.code.computes or bool(step.code.changes) or _looks_up(step)


def _looks_up(step: Step) -> bool:
    """Whether the statement gets a value from a library, as in `waiter = self.waiters.get(index)` or with `min`."""
    return (
        isinstance(step.code.node, ast.Assign) and not step.callees and any(name.islower() for name in step.code.calls)
    )
