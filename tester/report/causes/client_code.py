"""Outlines what a clerk, a controller or a worker did around one of its steps, without the search for a server."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator

from labrpc.analysis.recording.recording import Origin
from tester.report.causes.code_facts import Code, uses_of
from tester.report.causes.excerpts import is_informative
from tester.report.causes.steps import Frame, Step, Values

_FARTHEST = 300
_LONGEST_HELPER = 3
"""A function with at most this many statements and without an `if` only passes its arguments on."""


class ClientCode:
    """`requests` are the origins of the clients' requests. Files that begin with one of `trusted` are left out."""

    def __init__(self, requests: Iterable[Origin], trusted: tuple[str, ...]) -> None:
        self._trusted = trusted
        self._sending_sites = {site for origin in requests for site in origin.stack}

    def outline(self, step: Step) -> list[Step]:
        """Returns `step`, its callers as far as the first that had a choice, and the telling steps of those calls."""
        path = _up_to_the_choice(step)
        steps = [*path, *(other for caller in path for other in self._telling_steps(caller))]
        steps += [source for caller in path for source in _assignments_for(caller)]
        helpers = [callee for other in steps for callee in other.callees if self._is_worth_opening(callee, path)]
        return [*steps, *(other for helper in helpers for other in self._telling_steps(helper.steps[-1]))]

    def _telling_steps(self, shown: Step) -> Iterator[Step]:
        """Yields steps of the call of `shown`. Of a loop, they show the iteration with `shown`, or else the last."""
        steps = shown.frame.steps[max(shown.number - _FARTHEST, 0) : shown.number + _FARTHEST]
        turn_by_loop = {**self._last_sending_turns(steps), **shown.turns}
        seen_codes: set[Code] = set()
        for step in reversed(steps):
            is_same_iteration = all(turn_by_loop.get(loop, turn) is turn for loop, turn in step.turns.items())
            is_telling = is_informative(step) or self._sends(step) or step.is_a_jump
            if is_same_iteration and is_telling and step.code not in seen_codes:
                seen_codes.add(step.code)
                yield step

    def _last_sending_turns(self, steps: list[Step]) -> dict[Code, Values]:
        """Chooses the iteration of each loop that ends with `continue`, as one over all shards does if few move."""
        last_step_by_loop = {loop: step for step in steps for loop in step.turns}
        loops = {loop for loop, step in last_step_by_loop.items() if isinstance(step.code.node, ast.Continue)}
        return {loop: turn for step in filter(self._sends, steps) for loop, turn in step.turns.items() if loop in loops}

    def _sends(self, step: Step) -> bool:
        """Whether the statement makes requests, itself or through a helper. One that only delivers them does not."""
        return not self._sending_sites.isdisjoint(step.code.sites)

    def _is_worth_opening(self, helper: Frame, path: list[Step]) -> bool:
        if any(step.frame is helper for step in path) or helper.steps[0].code.file.startswith(self._trusted):
            return False
        steps = helper.steps[:_FARTHEST]
        is_a_retry_loop = any(isinstance(step.code.node, ast.While) for step in steps)
        is_a_procedure = helper.caller is not None and isinstance(helper.caller.code.node, ast.Expr)
        return len(steps) > 1 and (is_a_procedure or any(map(self._sends, steps))) and not is_a_retry_loop


def _assignments_for(step: Step) -> Iterator[Step]:
    """Yields the steps that have computed the arguments in `step` without a helper, such as a file's name or an id."""
    wanted = {variable for variable, _ in uses_of(*step.code.inputs).variables}
    for earlier in reversed(step.frame.steps[max(step.number - _FARTHEST, 0) : step.number]):
        if wanted & earlier.code.assigns and not earlier.callees:
            yield earlier
        wanted -= earlier.code.assigns


def _up_to_the_choice(step: Step) -> list[Step]:
    path = step.callers()
    for count, caller in enumerate(path, 1):
        statements = {other.code for other in caller.frame.steps[:_FARTHEST]}
        if len(statements) > _LONGEST_HELPER or any(isinstance(code.node, ast.If) for code in statements):
            return path[:count]
    return path
