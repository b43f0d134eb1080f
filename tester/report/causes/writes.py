"""Describes what the shown statements of a call have changed, in few enough words for a sequence diagram."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

from labrpc.analysis.recording.recording import Change, ListEdit, Variable
from labrpc.hosts.code.watched_names import VARIABLES
from tester.report.causes.chain import Write
from tester.report.causes.shown_calls import Call

__all__ = ["writes_of"]

_LONGEST = 44
_UNREADABLE = re.compile(r"…|\d{10}")
"""A value that has been cut, or a random ID."""
_FLOAT = re.compile(r"= -?\d+\.\d+")


def writes_of(call: Call, attributes: Mapping[Variable, Sequence[str]]) -> tuple[Write, ...]:
    """Returns the last change of each field by the rows of `call`. Cutting a list says more than refilling it.

    The write for which the call is shown comes last. `attributes` are those of the `Recording`.
    """
    writes: dict[str, Write] = {}
    cut: set[str] = set()
    for step in (row.step for row in call.rows):
        for change in step.changes:
            is_own = change.origin.stack[0] in step.code.sites and _is_worth_telling(change, attributes)
            if is_own and change.field not in cut and (text := _described(change)):
                writes[change.field] = Write(change.origin.at, step.code.site, text)
                if change.edit is not None and change.edit.new_length < change.edit.old_length:
                    cut.add(change.field)
    return tuple(sorted(writes.values(), key=lambda write: write.site == call.step.code.site))


def _is_worth_telling(change: Change, attributes: Mapping[Variable, Sequence[str]]) -> bool:
    if change.value is None or _FLOAT.search(change.text):  # a float is the deadline of a timer
        return False
    # The diagram shows these by its changes of role, by the terms on its arrows, and by the entries that are applied.
    name = _name_of(change)
    is_role_or_term = name in (*attributes.get(Variable.ROLE, ()), *attributes.get(Variable.TERM, ()))
    return not is_role_or_term and VARIABLES.get(name) != "last_applied"


def _name_of(change: Change) -> str:
    return change.field.rpartition(".")[2]


def _described(change: Change) -> str:
    """Quotes the change if it is short. Returns "" if no short text would tell a reader anything."""
    name, edit = _name_of(change), change.edit
    if edit is not None and edit.old_length != edit.new_length:
        return _resized(name, edit)
    if len(change.text) <= _LONGEST and not _UNREADABLE.search(change.text):
        return change.text
    return "" if edit is None else f"overwrites {name}[{edit.first}]"


def _resized(name: str, edit: ListEdit) -> str:
    first, old, new = edit.first, edit.old_length, edit.new_length
    if first < min(old, new):
        return f"{name}[{first}:] is replaced; length {old} → {new}"
    return f"{name} {'grows' if new > old else 'shrinks'}: length {old} → {new}"
