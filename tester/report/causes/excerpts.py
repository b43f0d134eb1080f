"""An excerpt: the executed statements (steps) that a report shows under one heading.

They belong to one thread, and to one iteration of each loop. So an excerpt tells how one event was handled, however
many helpers took part in that. Its heading is the innermost call that contains all of its steps.
"""

from __future__ import annotations

import ast
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from itertools import takewhile
from typing import NamedTuple

from labrpc.compiler.recorded_values import RESULT
from tester.report.causes.code_facts import Code, uses_of
from tester.report.causes.guards import last_whole_iteration
from tester.report.causes.serving_loops import serves, start_of_serving
from tester.report.causes.steps import Frame, Step, Values

_FARTHEST = 150
"""Within a call, only this many steps before and after a shown step are considered."""


class Row(NamedTuple):
    """A step to show. `depth` is 0 in the shown call itself, 1 in a function that it calls, and so on."""

    step: Step
    depth: int
    turn: Values
    """If the step is a loop, the values of the loop's variables in the iteration that is shown."""


class Excerpt:
    """A growing set of steps. `anchor` is the first of them, which ties the excerpt to the failure."""

    def __init__(self, anchor: Step) -> None:
        self.anchor, self.heading = anchor, anchor.frame
        self.steps: dict[Step, None] = {}
        self.codes: set[Code] = set()
        self._turns: dict[tuple[Frame, Code], Values] = {}
        self._first_position = start_of_serving(anchor)
        self.add(anchor)

    @property
    def head(self) -> Step:
        """The anchor, or the step of the heading's call through which the anchor was reached."""
        return next(caller for caller in self.anchor.callers() if caller.frame is self.heading)

    def admits(self, step: Step) -> bool:
        """Whether `step` ran while the same event was handled."""
        path = _path_of(step)
        if path[-1].frame is not _path_of(self.anchor)[-1].frame:
            return False
        return all(self._turns.get(place, turn) is turn for place, turn in _turns_of(path).items())

    def add(self, step: Step) -> None:
        """Adds `step` if the excerpt admits it, together with the statements through which it was called."""
        is_for_another_type = step.misses_its_pattern and step.only_tests_a_type and step is not self.anchor
        if step.position < self._first_position or is_for_another_type:
            return
        path = _path_of(step)
        if self.admits(step):
            self._choose_iterations(path)
        if not self.admits(step):
            return
        self._turns |= _turns_of(path)
        frames = [caller.frame for caller in path]
        while self.heading not in frames and (caller := self.heading.caller) is not None:
            self._show(caller)
            self.heading = caller.frame
        for caller in path[: frames.index(self.heading) + 1]:
            self._show(caller)

    def _choose_iterations(self, path: list[Step]) -> None:
        """Of a helper that retries, chooses the last iteration, since that has produced the result."""
        own = {caller.frame for caller in self.anchor.callers()}
        for frame in (step.frame for step in path if step.frame not in own):
            last = frame.ending if frame.has_returned else last_whole_iteration(frame.steps[-1])[0]
            for loop, turn in last.turns.items():
                if isinstance(loop.node, ast.While):
                    self._turns.setdefault((frame, loop), turn)

    def _show(self, step: Step) -> None:
        self.steps[step] = None
        self.codes.add(step.code)
        if step.header is not None:
            self._show(step.header)

    def fill(self, size: int, nearness: Mapping[Step, float], is_suspect: Callable[[Step], bool]) -> None:
        """Adds other steps of the shown calls, and then of the functions that they call, until there are `size`."""

        def rank(step: Step) -> tuple[bool, float, int]:
            return not is_informative(step), -nearness.get(step, 0), -step.number

        calls = {step.frame: step for step in reversed(self.steps)}
        outer_first = sorted(calls.values(), key=lambda step: (step is not self.anchor, len(step.callers())))
        pending = deque(outer_first)
        while pending and len(self.steps) < size:
            shown = pending.popleft()
            around = shown.frame.steps[max(shown.number - _FARTHEST, 0) : shown.number + _FARTHEST]
            for step in sorted(filter(is_suspect, around), key=rank):
                if len(self.steps) < size and self._is_worth_a_row(step, shown, nearness):
                    self._add_with_its_context(step)
                if step in self.steps and (callee := _worth_opening(step, nearness)) and callee not in calls:
                    # A helper that a condition asks is a part of that condition, so it is next.
                    pending.insert(0 if step.decides else len(pending), callee.ending)

    def _is_worth_a_row(self, step: Step, shown: Step, nearness: Mapping[Step, float]) -> bool:
        if step.code in self.codes and step not in self.steps:
            return False
        return step in nearness or (is_informative(step) and not _is_in_a_later_loop(step, shown))

    def _add_with_its_context(self, step: Step) -> None:
        """Adds `step`. A condition brings the steps that computed its local variables."""
        if self.admits(step):
            for other in (step, *_sources_of_locals(step)):
                if other.code not in self.codes:
                    self.add(other)

    def add_results(self, nearness: Mapping[Step, float]) -> None:
        """Adds the `return` of each helper that judged or computed for a shown step, such as a comparison of logs."""
        steps = list(self.steps)
        for step in steps:  # the list grows while it is read
            callee = _worth_opening(step, nearness)
            if callee is not None and _only_computes(callee) and (result := callee.ending).code not in self.codes:
                self.add(result)
                steps.append(result)

    def add_consequences(self) -> None:
        """Adds the jump or the write with which the branch of a shown condition begins."""
        for step in list(self.steps):
            first = step.following
            if first is None or not (step.code.contains(first.code) or step.has_raised):
                continue
            seems_empty = step.decides and not any(step.code.contains(other.code) for other in self._of(step.frame))
            if first.is_a_jump or (first.changes and seems_empty):
                self.add(first)

    def add_saves(self) -> None:
        """Adds the saves between the shown steps of a call, because a reader would take them to be missing."""
        for frame in dict.fromkeys(step.frame for step in self.steps):
            shown_steps = self._of(frame)
            for step in frame.steps[shown_steps[0].number : shown_steps[-1].number][-_FARTHEST:]:
                if step.code not in self.codes and step.saves:
                    self.add(step)

    def _of(self, frame: Frame) -> list[Step]:
        return sorted((step for step in self.steps if step.frame is frame), key=lambda step: step.number)

    def rows(self, frame: Frame | None = None, depth: int = 0) -> Iterator[Row]:
        """Yields the rows in the order of execution."""
        frame = frame or self.heading
        for step in self._of(frame):
            yield Row(step, depth, self._turns.get((frame, step.code), {}))
            for callee in step.callees:
                yield from self.rows(callee, depth + 1)


def _path_of(step: Step) -> list[Step]:
    """Returns `step` and its callers. If a loop calls a library's handler or `do_op`, that has a heading of its own."""
    path = [step, *takewhile(lambda caller: not serves(caller), step.callers()[1:])]
    if step.frame.received is not None and not path[-1].turns:  # a handler
        return path
    ends = (number for number, caller in enumerate(path, 1) if caller.code.function.endswith(".do_op"))
    return path[: max(ends, default=len(path))]  # the `do_op` of part 6 calls that of part 5


def _turns_of(path: list[Step]) -> dict[tuple[Frame, Code], Values]:
    return {(step.frame, loop): turn for step in path for loop, turn in step.turns.items()}


def _worth_opening(step: Step, nearness: Mapping[Step, float]) -> Frame | None:
    """Returns the last call that `step` made, unless that only builds an object or reads a field."""
    if not step.callees or step.code.is_loop:
        return None
    frame = step.callees[-1]
    last = frame.ending
    if last.code.function.endswith("__init__") and not last.is_in_constructor:
        return None
    return frame if not _only_computes(frame) or (last in nearness and not is_accessor(frame)) else None


def _sources_of_locals(step: Step) -> list[Step]:
    """If `step` is a condition, returns the step of its call that last assigned each local variable that it reads.

    A variable that only names an object is left out: for `if log.base > 0`, the row `log = self.log` says nothing.
    """
    if not isinstance(step.code.node, ast.If | ast.While):
        return []
    uses = uses_of(*step.code.inputs).variables
    wanted = {variable for variable, _ in uses} - step.code.assigns
    whole = {variable for variable, attribute in uses if not attribute}
    found = []
    for earlier in reversed(step.frame.steps[max(step.number - _FARTHEST, 0) : step.number]):
        assigned = wanted & earlier.code.assigns
        wanted -= assigned
        if assigned & whole or (assigned and not _only_looks_up(earlier.code)):
            found.append(earlier)
    return found


def _is_in_a_later_loop(step: Step, shown: Step) -> bool:
    """Whether `step` is in a loop that began after `shown`, in the same call.

    Nothing says which iteration of that loop belongs to `shown`. For example, one loop builds the `ApplyMsg` that the
    heading names, and the next loop puts all messages into `apply_ch`.
    """
    loops = {*step.code.loops, step.code} if step.code.is_loop else {*step.code.loops}
    return step.number > shown.number and not loops <= {*shown.code.loops, shown.code}


def _only_looks_up(code: Code) -> bool:
    if not isinstance(code.node, ast.Assign):
        return False
    value = code.node.value
    parts = value.elts if isinstance(value, ast.Tuple) else [value]
    return all(isinstance(part, ast.Attribute | ast.Subscript) for part in parts)


def is_informative(step: Step) -> bool:
    """Whether the statement decides, computes or changes something, rather than only passing a value on."""
    code = step.code
    does_something = step.decides or code.computes or bool(code.changes) or _is_call(step) or _answers_a_condition(step)
    return does_something and not isinstance(code.node, ast.Assert)


def _is_call(step: Step) -> bool:
    """Whether the statement is a bare call whose result is discarded, such as `self.persist()`."""
    return isinstance(step.code.node, ast.Expr) and bool(step.code.calls)


def _answers_a_condition(step: Step) -> bool:
    caller, is_bool = step.frame.caller, type(step.values.get(RESULT, True)) is bool
    return isinstance(step.code.node, ast.Return) and is_bool and caller is not None and caller.code.decides


def _only_computes(frame: Frame) -> bool:
    """Whether the call only returned a value, without side effects."""
    if frame.caller is None or _is_call(frame.caller):
        return False
    return all(
        not (step.code.changes or _is_call(step)) and all(map(_only_computes, step.callees)) for step in frame.steps
    )


def is_accessor(frame: Frame) -> bool:
    """Whether the call only returned something of its object's state, such as the last index of a log."""
    is_method = "." in frame.steps[0].code.function
    judges = any(step.code.compares or _answers_a_condition(step) for step in frame.steps)
    return is_method and not judges and _only_computes(frame)
