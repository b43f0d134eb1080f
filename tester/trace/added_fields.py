"""Decides what the fields that a student has added to a request or to a successful reply may mean.

A request may carry *cargo*: entries or a snapshot outside the paper's fields. For example, `InstallSnapshot` may also
carry the entries after the snapshot. The judge does not guess where in the log the cargo belongs.

A follower may accept a part of a request, or may report how far its disk has got. The judge must not hold it to the
whole request then. Most added fields are only hints for a refusal, though, and must not hide the follower's log.
"""

from __future__ import annotations

from typing import Any

from labrpc.wire.codec import Record
from tester.trace.raft_exchanges import APPEND, INSTALL, Append

_PAPERS_FIELD = {APPEND: "entries", INSTALL: "data"}
"""method -> the field in which the paper's request carries entries or a snapshot."""


def has_cargo(method: str, request: Record) -> bool:
    papers_field = _PAPERS_FIELD.get(method)
    if method == INSTALL and papers_field not in request.fields:  # the student has renamed `data`
        papers_field = next((name for name, value in request.fields.items() if type(value) is bytes), None)
    for name, value in request.fields.items():
        if type(value) is not int and name != papers_field and _may_be_cargo(value):
            return True
    return False


def _may_be_cargo(value: Any) -> bool:
    """Whether `value` contains an entry, a row such as (term, command), or bytes, which may encode anything."""
    if isinstance(value, Record):
        value = value.fields
    if isinstance(value, dict):
        return "command" in value or _may_be_cargo(list(value.values()))
    if isinstance(value, list | tuple):
        return any(isinstance(part, list | tuple) or _may_be_cargo(part) for part in value)
    return isinstance(value, bytes | bytearray) and len(value) > 0


class AddedFields:
    """Learns what the added fields cannot mean, from the successful replies of one cluster."""

    def __init__(self) -> None:
        self._highest: dict[str, int] = {}
        self._no_indices: set[str] = set()
        """The fields that a commit index has overtaken. So the leader does not take them for acknowledgements."""
        self._no_counts: set[str] = set()
        """The fields that were positive for a heartbeat, and so do not count the accepted entries."""
        self._usual: dict[str, Any] = {}
        """The value of each field in the first reply to a heartbeat that fits every log."""

    def reservations(self, accepted: Append) -> list[Any]:
        """Returns the values in the reply that may limit what it acknowledges."""
        return [value for name, value in accepted.added_fields() if self._may_limit(accepted, name, value)]

    def _may_limit(self, append: Append, name: str, value: Any) -> bool:
        if append.is_snapshot:  # the reply to one piece of a snapshot may count bytes
            return bool(value) and not (type(value) is int and value in (-1, append.last))
        if not append.last and not isinstance(value, tuple | list):
            self._usual.setdefault(name, value)
        if type(value) is not int:
            return bool(value) and value != self._usual.get(name)
        self._highest[name] = highest = max(value, self._highest.get(name, 0))
        if value <= 0:  # a placeholder
            return False
        if append.commit > highest:
            self._no_indices.add(name)
        if not append.entries:
            self._no_counts.add(name)
        if value > append.last + 1:  # unless it is a constant or an echo, it may name another request
            return value != self._usual.get(name) and value not in append.message.body.fields.values()
        if value < len(append.entries) and name not in self._no_counts:
            return True
        return append.previous < value < append.last if name in self._no_indices else value < append.last
