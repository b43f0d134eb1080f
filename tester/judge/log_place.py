"""Finds the log entry through which a client's operation took effect.

    put('x', 'b', version 1), called at 2.0 s, returned at 2.1 s --> applied at index 57, or by no entry at all

A service may wrap requests in its commands as it likes. If no command has a recognizable request, the place is unknown.
A command does not show who asked for it, so the messages must show that no other operation can have caused the entry.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from labrpc.wire.codec import Record
from labrpc.wire.journal import Delivered, Sent
from tester.judge.applied_commands import AppliedLogs
from tester.judge.clerk_rules import is_about
from tester.judge.history_clock import host_of
from tester.porcupine import Operation
from tester.trace.payload_decoding import message_body
from tester.trace.raft_exchanges import APPEND


def log_place(operation: Operation, applied: AppliedLogs) -> str:
    """Returns a clause such as "was applied at index 57", or "" if unknown. `operation` has its times in ns."""
    if _indices(operation, applied) == []:
        return "was not applied during the call"
    index = log_index(operation, applied)
    return "" if index is None else f"was applied at index {index}"


def log_index(operation: Operation, applied: AppliedLogs) -> int | None:
    """Returns the log index at which `operation` took effect, or None if it is unknown."""
    indices = _indices(operation, applied) or []
    if len(indices) == 1 and _is_own_entry(indices[0], operation, applied):
        return indices[0]
    return None


def effect_time(operation: Operation, applied: AppliedLogs) -> int:
    """Estimates when `operation` took effect, in ns: at the first application of the only entry that matches it.

    Without such an entry, returns the operation's return time, or its call time if it never returned.
    """
    indices = _indices(operation, applied) or []
    if len(indices) == 1:
        return applied.moments[indices[0]]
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


def _is_own_entry(index: int, operation: Operation, applied: AppliedLogs) -> bool:
    """Whether only `operation` can have caused the entry at `index`, whose command matches it.

    All gets of a key are equal. One that is answered without the log may overlap the commit of another one's entry.
    """
    requests: dict[int, Sent] = {}
    arrived: set[int] = set()
    answered: set[int] = set()
    for event in applied.journal:
        if event.at > applied.moments[index]:
            break
        if type(event) is Delivered and event.message in requests:
            arrived.add(event.message)
        elif type(event) is not Sent:
            continue
        elif event.reply_to:
            answered.add(event.reply_to)
        elif is_about(event.method, message_body(event.payload), operation.input):
            requests[event.message] = event
        elif _carries(event, index, applied.command(index)):
            # The first server to send the entry has made it, from a request that it had received by now.
            received = [requests[number] for number in arrived if requests[number].target == event.source]
            others = {request.message for request in received if not _is_sent_for(operation, request)}
            return len(others) < len(received) and others <= answered
    # A single server sends its entries to nobody.
    return all(_is_sent_for(operation, requests[number]) for number in arrived)


def _is_sent_for(operation: Operation, request: Sent) -> bool:
    has_returned = operation.return_time is not None and operation.return_time < request.at
    return request.source == host_of(operation) and operation.call_time <= request.at and not has_returned


def _carries(request: Sent, index: int, command: Any) -> bool:
    """Whether `request` is an AppendEntries request that has `command` at `index`."""
    body = message_body(request.payload) if request.method == APPEND else None
    match body and body.fields:
        case {"prev_log_index": int(previous), "entries": [*entries]} if previous < index <= previous + len(entries):
            entry = entries[index - previous - 1]
            return isinstance(entry, Record) and bool(entry.fields.get("command") == command)
    return False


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
