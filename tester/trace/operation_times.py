"""Splits the time that an operation spends at the leader into its steps, for reports and for scenarios.

    the request arrives ──to_send──> the leader sends its entry ──to_apply──> applies it ──to_answer──> and replies

All times are in ns.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from statistics import median
from typing import Any, NamedTuple

from labrpc.wire.codec import Record
from tester.trace.payload_decoding import err_of
from tester.trace.raft_exchanges import Append

PUT = "KV.put"

_FEWEST = 10
"""With fewer operations, nothing can be called typical."""


class Steps(NamedTuple):
    to_send: float
    to_apply: float
    to_answer: float


class _SentEntry(NamedTuple):
    at: int
    text: str


class _AppliedEntry(NamedTuple):
    log_index: int
    sent: _SentEntry
    at: int


class OperationTimes:
    """Collects the steps of operations. It must learn of an entry's send, then of its apply, and then of its answer."""

    def __init__(self) -> None:
        self._sent_by_place: dict[tuple[str, int], _SentEntry] = {}
        """The first send of each entry, by (leader, index)."""
        self._applied_by_leader: dict[str, list[_AppliedEntry]] = defaultdict(list)
        self._operations: list[Steps] = []

    def sent(self, append: Append) -> None:
        for index, entry in enumerate(append.entries, append.first):
            place = append.message.source, index
            if place not in self._sent_by_place:
                self._sent_by_place[place] = _SentEntry(append.message.sent, repr(entry))

    def applied(self, server: str, index: int, at: int) -> None:
        if sent := self._sent_by_place.get((server, index)):
            self._applied_by_leader[server].append(_AppliedEntry(index, sent, at))

    def answered_put(self, server: str, request: Any, reply: Any, *, arrived: int, answered: int) -> bool:
        """Measures a successful put whose entry can be told from those of other requests. Returns whether it did."""
        if not isinstance(request, Record) or err_of(reply) != "OK":
            return False
        entries = self._entries_between(server, arrived, answered)
        # A single entry must be the put's own, even if the service compresses its commands.
        if len(entries) > 1:
            entries = [entry for entry in entries if str(request.fields.get("value")) in entry.sent.text]
        for entry in entries[:1]:
            self._operations.append(Steps(entry.sent.at - arrived, entry.at - entry.sent.at, answered - entry.at))
        return bool(entries)

    def finished_command(self, server: str, index: int, *, started: int, now: int) -> None:
        """Measures a command for which `start` has returned `index`. A bare Raft does not answer it."""
        for entry in self._entries_between(server, started, now):
            if entry.log_index == index:
                self._operations.append(Steps(entry.sent.at - started, entry.at - entry.sent.at, 0))

    def _entries_between(self, server: str, begin: int, end: int) -> list[_AppliedEntry]:
        """Returns the entries that `server` first sent and then applied in this period."""
        entries = self._applied_by_leader[server]
        first = bisect_left(entries, begin, key=lambda entry: entry.at)
        stop = bisect_right(entries, end, key=lambda entry: entry.at)
        return [entry for entry in entries[first:stop] if begin <= entry.sent.at <= entry.at]

    def typical(self) -> Steps | None:
        """Returns the median of each step, or None if too few operations were measured."""
        if len(self._operations) < _FEWEST:
            return None
        return Steps(*map(median, zip(*self._operations, strict=True)))
