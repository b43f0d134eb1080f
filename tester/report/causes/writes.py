"""Describes what the shown statements of a call have changed, in few enough words for a sequence diagram."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator

from labrpc.analysis.recording.recording import Change, ListEdit, Recording, Variable
from labrpc.compiler.watched_names import VARIABLES
from tester.report.causes.chain import Write
from tester.report.causes.comparisons.source_facts import attribute_of
from tester.report.causes.log_writes import log_write
from tester.report.causes.shown_calls import Call
from tester.report.causes.steps import Step
from tester.report.state.fields import TIMER
from tester.report.state.server_states import ServerStates
from tester.report.state.write_times import is_change_of

_LONGEST = 44
_UNREADABLE = re.compile(r"…|\d{10}|bytes>")
"""A value that has been cut, a random ID, or encoded data."""
_FLOAT = re.compile(r"= -?\d+\.\d+")


def writes_of(call: Call, recording: Recording, states: ServerStates) -> tuple[Write, ...]:
    """Returns what the rows of `call` have changed. The most telling write comes last."""
    log_writes = list(_log_writes(call, recording, states))
    drawn_variables = _drawn_otherwise(call, recording, has_a_log_write=bool(log_writes))
    write_by_field: dict[str, Write] = {}
    cut_fields: set[str] = set()  # cutting a list says more than refilling it
    for step, change in _changes_of(call):
        # Of `self.term, self.vote, self.log = decode(…)`, one field alone would seem to be the point.
        is_drawn = any(is_change_of(other, recording, *drawn_variables) for other in step.changes)
        if is_drawn or change.field in cut_fields:
            continue
        if _bears_on_the_failure(step, call) and (text := _described(change, step, recording)):
            write_by_field[change.field] = Write(change.origin.at, step.code.site, text)
            if change.edit is not None and change.edit.new_length < change.edit.old_length:
                cut_fields.add(change.field)
    writes = [*write_by_field.values(), *log_writes]
    return tuple(sorted(writes, key=lambda write: write.site == call.anchor.code.site))


def _drawn_otherwise(call: Call, recording: Recording, *, has_a_log_write: bool) -> list[Variable]:
    """Returns the variables whose changes by `call` belong to a row about the role or about the log."""
    variables = [Variable.ROLE, Variable.TERM, Variable.LOG]
    if has_a_log_write:
        variables.append(Variable.SNAPSHOT)
    if role_write_of(call, recording) and not call.anchor.changes:  # every new term changes the vote
        variables.append(Variable.VOTE)
    return variables


def role_write_of(call: Call, recording: Recording) -> Write | None:
    """Returns the last change of the server's role or term by a row of `call`. That of the role wins a tie."""
    writes = [
        Write(change.origin.at, step.code.site, "")
        for variable in (Variable.ROLE, Variable.TERM)
        for step, change in _changes_of(call)
        if is_change_of(change, recording, variable)
    ]
    return max(writes, key=lambda write: write.at, default=None)


def _changes_of(call: Call) -> Iterator[tuple[Step, Change]]:
    for step in (row.step for row in call.rows):
        yield from ((step, change) for change in step.changes if change.origin.stack[0] in step.code.sites)


def _log_writes(call: Call, recording: Recording, states: ServerStates) -> Iterator[Write]:
    for step, change in _changes_of(call):
        is_new = is_change_of(change, recording, Variable.LOG) and not step.is_in_constructor
        if is_new and (write := log_write(step, change, recording, states)):
            yield write


def _bears_on_the_failure(step: Step, call: Call) -> bool:
    """If a call is shown for a write or a save, its other writes are innocent. So are those of a constructor.

    If it is shown for a decision, the writes outside that statement are.
    """
    anchor = call.anchor
    if step.is_in_a_lock:
        return False
    if anchor.decides:
        return any(caller.frame is anchor.frame and anchor.code.contains(caller.code) for caller in step.callers())
    return step is anchor or not (anchor.code.changes or anchor.saves or step.is_in_constructor)


def _described(change: Change, step: Step, recording: Recording) -> str:
    """Quotes the change if it is short. Returns "" if no short text would tell a reader anything."""
    name, edit = attribute_of(change.field), change.edit
    is_a_timer = _FLOAT.search(change.text) or (step.code.file.startswith("raft/") and TIMER.search(name))
    # The diagram has rows for what a timer starts, and for the entries that are applied.
    if change.value is None or is_a_timer or VARIABLES.get(name) == "last_applied":
        return ""
    if edit is None:
        return _if_readable(change.text)
    return _edited(change, edit, step, is_of_raft=bool(recording.states) and step.code.file.startswith("raft/"))


def _edited(change: Change, edit: ListEdit, step: Step, *, is_of_raft: bool) -> str:
    """A list of a Raft gets no lengths or positions, because it may be a second form of the log."""
    name = attribute_of(change.field)
    if edit.old_length != edit.new_length:
        return "" if is_of_raft else _resized(name, edit)
    if _assigns(step, name):
        return _if_readable(f"{name} = {change.value}")
    if text := _if_readable(change.text) or _if_readable(f"{name} = {change.value}"):
        return text
    return "" if is_of_raft else f"overwrites {name}[{edit.first}]"


def _if_readable(text: str) -> str:
    return text if len(text) <= _LONGEST and not _UNREADABLE.search(text) else ""


def _assigns(step: Step, name: str) -> bool:
    """Whether the statement gives the attribute `name` a new value, instead of changing the old value."""
    attributes = (node for node in step.code.nodes if isinstance(node, ast.Attribute))
    return any(node.attr == name and isinstance(node.ctx, ast.Store) for node in attributes)


def _resized(name: str, edit: ListEdit) -> str:
    first, old, new = edit.first, edit.old_length, edit.new_length
    if first < min(old, new):
        return f"{name}[{first}:] is replaced; length {old} → {new}"
    return f"{name} {'grows' if new > old else 'shrinks'}: length {old} → {new}"
