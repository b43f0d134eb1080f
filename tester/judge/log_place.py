"""Finds the log entry through which a client's operation took effect.

    put('x', 'b', version 1), called at 2.0 s, returned at 2.1 s --> applied at index 57, or by no entry at all

A service may wrap requests in its commands as it likes. If no command has a recognizable request, the place is unknown.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from labrpc.wire.codec import Record
from tester.judge.applied_commands import AppliedLogs
from tester.porcupine import Operation


def log_place(operation: Operation, applied: AppliedLogs) -> str:
    """Returns a clause such as "was applied at index 57", or "" if unknown. `operation` has its times in ns."""
    indices = _indices(operation, applied)
    if indices:
        return f"was applied at index {indices[0]}" if len(indices) == 1 else ""
    return "" if indices is None else "was not applied during the call"


def log_index(operation: Operation, applied: AppliedLogs) -> int | None:
    """Returns the log index at which `operation` took effect, or None if it is unknown."""
    indices = _indices(operation, applied) or []
    return indices[0] if len(indices) == 1 else None


def effect_time(operation: Operation, applied: AppliedLogs) -> int:
    """Returns the time, in ns, at which the log entry of `operation` was first applied.

    If the entry is unknown, returns the operation's return time, or its call time if it never returned.
    """
    index = log_index(operation, applied)
    if index is not None:
        return applied.moments[index]
    return round(operation.call_time if operation.return_time is None else operation.return_time)


def _indices(operation: Operation, applied: AppliedLogs) -> list[int] | None:
    """Returns the indices of the commands that match `operation`. They must be first applied during the operation.

    Returns None if the service's commands are unreadable: none looks like this kind of operation (get or put).
    """
    asked = operation.input
    wanted = {"key": asked.key}
    if asked.op == "put":
        wanted.update(value=asked.value, version=asked.version)
    until = operation.return_time
    indices, of_its_kind = set(), False
    for index, at in applied.moments.items():
        for found in _requests(applied.command(index)):
            if ("value" in found) != (asked.op == "put"):
                continue
            of_its_kind = True
            if wanted.items() <= found.items() and operation.call_time <= at and (until is None or at <= until):
                indices.add(index)
    return sorted(indices) if of_its_kind else None


def _requests(value: Any) -> list[Mapping[str, Any]]:
    """Finds the messages in `value`, at any depth, that have a `key` field. Returns the fields of each."""
    if isinstance(value, Record):
        inner = [found for part in value.fields.values() for found in _requests(part)]
        return [value.fields, *inner] if "key" in value.fields else inner
    if isinstance(value, list | tuple):
        return [found for part in value for found in _requests(part)]
    if isinstance(value, dict):
        return [found for part in value.values() for found in _requests(part)]
    return []
