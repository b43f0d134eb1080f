"""Chooses the rows of a call that the default report shows. `pytest -v` and the page show all rows.

Three kinds of rows are left out: those that neither lead to the failure nor have a lasting effect, those of a helper
whose result is shown anyway, and routine ones, such as taking a lock. A statement is recognised as routine by its
syntax tree and by the functions that it calls, because students name their own locks, flags and helpers freely.
"""

from __future__ import annotations

import ast
from collections.abc import Collection

from labrpc.base.verdict import Verdict
from labrpc.compiler.case_clauses import Case, Subject
from labrpc.compiler.recorded_values import DECISION, RESULT
from tester.judge.recoverable import OF_SAVES
from tester.report.causes.code_facts import Code, CodeFacts, uses_of
from tester.report.causes.excerpts import Row
from tester.report.causes.shown_calls import Call
from tester.report.causes.steps import Frame, Step
from tester.report.causes.writers import is_routine_write, sets_a_timer
from tester.report.topics import topic_of
from tester.trace.run_elements import RunTrace

_LOCKING = frozenset({"acquire", "release"})
_WAITING = frozenset({"join", "notify", "notify_all", "result", "set", "sleep", "wait", "wait_for"})
"""The methods of the standard library with which a thread waits, or wakes another thread."""


class EssentialRows:
    """Shortens the calls of one failure.

    Args:
        reached: the steps of the backward slice.
        named: the `file:line` of each statement that the report's sentences name. Such a row always stays.
        required: the steps of the leads, such as a decision and its guards. These stay too, unless they only
            ask whether the server was killed.
    """

    def __init__(
        self,
        trace: RunTrace,
        verdict: Verdict,
        source: CodeFacts,
        reached: Collection[Step],
        named: Collection[str],
        required: Collection[Step],
    ) -> None:
        self._source, self._reached, self._required = source, reached, required
        self._named = {code for site in named for code in source.at.get(site, ())}
        # A wait can explain a missed deadline, or a failure at a line of code, such as a thread that has died.
        self._keeps_waits = not topic_of(verdict).is_safety or bool(verdict.place)
        has_restarts = any(note.kind == "boot" and note.value > 1 for note in trace.notes)
        blames_a_save = any(note.kind == "save" and note.order == verdict.blamed_event for note in trace.notes)
        self._is_about_saves = blames_a_save or verdict.breaks(*OF_SAVES)
        self._keeps_saves = has_restarts or self._is_about_saves

    def of(self, call: Call, event_site: str) -> Call:
        """Returns `call` with only its essential rows, and with the row at `event_site`.

        At least one row stays, and so do the callers of each row, and the `match` of each `case`.
        """
        steps = [row.step for row in call.rows]
        kept = [step for step in steps if step.code in self._named or self._is_essential(step, steps)] or [call.step]
        event_steps = [step for step in steps if step.code.site == event_site]
        needed = {caller for step in (*kept, *event_steps) for caller in step.callers()}
        needed |= {step.header for step in needed if step.header}
        rows = [row for row in call.rows if row.step in needed]
        rows = self._with_closed_helpers(rows, [call.anchor, *event_steps])
        return call._replace(rows=rows or call.rows[-1:])

    def _with_closed_helpers(self, rows: list[Row], fixed_steps: list[Step]) -> list[Row]:
        """Leaves out the inside of each helper that only fetched a value which the row of its caller shows.

        A helper that decides or writes stays open, because its result does not show which of its lines was wrong.
        """
        telling_steps = [*fixed_steps, *(row.step for row in rows if self._tells_more_than_a_result(row.step))]
        open_frames = {caller.frame for step in telling_steps for caller in step.callers()}
        closed_frames = {row.step.frame for row in rows if row.depth and _has_a_shown_result(row.step.frame)}
        closed_frames -= open_frames
        return [row for row in rows if closed_frames.isdisjoint(caller.frame for caller in row.step.callers())]

    def _tells_more_than_a_result(self, step: Step) -> bool:
        is_wanted = step in self._required or step.code in self._named
        return is_wanted or step.decides or step.code.compares or _has_effect(step)

    def _is_essential(self, step: Step, shown: list[Step]) -> bool:
        if _only_dispatches(step):
            return False
        if _ends_a_shown_branch(step, shown) or (self._is_about_saves and step.saves and _is_between(step, shown)):
            return True
        # It is a way out of the loop in which a thread waits.
        if step.decides and not self._named.isdisjoint(step.code.loops):
            return True
        if step in self._required:
            return step.has_woken or not (self._is_idle(step.code) or _repeats_a_value(step, shown))
        path = [caller for caller in step.callers() if caller in shown]
        return self._matters(step) and not _repeats_a_value(step, shown) and not self._is_routine(path)

    def _matters(self, step: Step) -> bool:
        # A condition that has skipped a save, or the wait for one, has no effect that the slice could follow.
        may_skip_a_save = self._is_about_saves and isinstance(step.code.node, ast.If)
        if is_routine_write(step):
            return False
        return step in self._reached or _has_effect(step) or may_skip_a_save or "sleep" in step.code.calls

    def _is_routine(self, path: list[Step]) -> bool:
        """Whether the first step of `path` locks, waits or saves to no purpose here. The others are its callers."""
        if any(self._is_idle(step.code) or step.is_in_a_lock for step in path):
            return True
        if not self._keeps_waits and any(self._only_waits(step.code) or sets_a_timer(step) for step in path):
            return True
        return not self._keeps_saves and any(self._saves(step.frame) for step in path[:-1])

    def _is_idle(self, code: Code) -> bool:
        """Whether the statement only takes or releases a lock, steers a loop, or asks whether the server was killed."""
        match code.node:
            case ast.With(items) | ast.AsyncWith(items):
                return not code.calls and all(item.optional_vars is None for item in items)
            case ast.Expr():
                return bool(code.calls) and code.calls.keys() <= _LOCKING
            case ast.If(test) | ast.While(test) if not isinstance(code.node, Case):
                return not code.compares and uses_of(test).names <= self._source.stop_flags
        return isinstance(code.node, ast.Break | ast.Continue)

    def _only_waits(self, code: Code) -> bool:
        """Whether the statement only waits or wakes a thread, directly or through a helper that does nothing else."""
        if not isinstance(code.node, ast.Expr) or len(code.calls) != 1:
            return False
        [name] = code.calls
        if not (body := self._source.body_of(name)):
            return name in _WAITING
        calls = {called for statement in body for called in statement.calls}
        return bool(calls) and calls <= _WAITING and not any(statement.changes for statement in body)

    def _saves(self, frame: Frame) -> bool:
        """Whether the call is of a helper that only encodes the state and hands it to the persister."""
        body = self._source.body_around(frame.steps[0].code)
        saving = [code for code in body if code.saves]
        return bool(saving) and not any(code.changes for code in body if code not in saving)


def _has_a_shown_result(helper: Frame) -> bool:
    """Whether the helper's result went into a value of its caller. For a condition, the helper is a part of it."""
    caller = helper.caller
    return caller is not None and bool(caller.values) and not caller.decides and RESULT in helper.ending.values


def _only_dispatches(step: Step) -> bool:
    """Whether a handler only finds out which kind of request it has. A later row shows the result of that."""
    return isinstance(step.code.node, Subject) or (step.only_tests_a_type and not step.values.get(DECISION, True))


def _has_effect(step: Step) -> bool:
    """Whether `step` changes a field, creates a thread, or calls a library for its effect, as `queue.put(…)` does."""
    code = step.code
    if code.function.endswith("__init__") and not _reads_state(code):
        return False
    calls_a_library = isinstance(code.node, ast.Expr) and not step.callees and _WAITING.isdisjoint(code.calls)
    return bool(code.changes) or "Thread" in code.calls or (calls_a_library and bool(code.calls))


def _reads_state(code: Code) -> bool:
    """Whether the statement uses its object or an argument's methods, unlike the usual line of a constructor."""
    read = (node.value for node in code.nodes if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Load))
    return any(isinstance(owner, ast.Name) and owner.id in ("self", *code.parameters) for owner in read)


def _is_between(step: Step, shown: list[Step]) -> bool:
    """Whether the call of `step` has rows above and below it. Without `step`, the call would seem to lack it."""
    numbers = [other.number for other in shown if other.frame is step.frame]
    return min(numbers) < step.number < max(numbers)


def _ends_a_shown_branch(step: Step, shown: list[Step]) -> bool:
    """Whether `step` is a jump, such as `break`, right below a shown `if`, which would otherwise seem to do nothing."""
    if not step.is_a_jump:
        return False
    return any(other.following is step and other.code.compares and other.code.contains(step.code) for other in shown)


def _repeats_a_value(step: Step, shown: list[Step]) -> bool:
    """Whether `step` returns a variable whose assignment has a row, or only gives a field a local name."""
    match step.code.node:
        case ast.Assign([ast.Name(name)], ast.Attribute(ast.Name("self"), field)):
            return name == field.lstrip("_") and all(type(value) is str for value in step.values.values())
        case ast.Return(ast.Name(name)):
            return any(other.frame is step.frame and name in other.code.assigns for other in shown)
    return False
