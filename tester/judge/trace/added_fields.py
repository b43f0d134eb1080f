"""Decides whether a field that a student has added to a successful reply may mean "I have only some of the entries".

A follower may accept a part of a request, or may report how far its disk has got. The judge must not hold it to the
whole request then. Most added fields are only hints for a refusal, though, and must not hide the follower's log.
"""

from __future__ import annotations

from typing import Any

from tester.judge.trace.raft_exchanges import Append

__all__ = ["AddedFields"]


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
