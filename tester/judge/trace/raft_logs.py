"""Infers the entries in each server's log from Raft's messages, for drawing them side by side.

A leader has what it sends, and what `start` has accepted. A follower does what Figure 2 says with each append that it
accepts. A candidate's log ends where its vote request says. So a log that the code damages shows it only when the
server next speaks of it. An entry that no message has named has term 0.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable

from tester.judge.trace.raft_exchanges import Append, Vote
from tester.judge.trace.run_elements import LogEdit, Reading

__all__ = ["RaftLogs", "logs_at"]

_LONGEST = 1_000_000
"""A higher index is a mistake of the code under test, and is not drawn."""


class RaftLogs:
    """Adds `LogEdit`s to a reading, while its journal is read."""

    def __init__(self, reading: Reading) -> None:
        self._reading = reading
        self._terms: dict[str, list[int]] = defaultdict(lambda: [0])
        """server -> the term at each index."""
        self._snapshots: dict[str, tuple[int, int]] = defaultdict(lambda: (0, 0))
        """server -> (last included index, bytes)"""
        self._last: dict[str, tuple[int, int, int]] = {}
        """server -> (term, first index, last index) of the append that it last had. Many are sent again unchanged."""

    def has(self, at: int, server: str, append: Append) -> None:
        """`server` has sent or accepted `append`."""
        if append.is_snapshot:
            self._has_entries(at, server, append.last, [append.previous_term])
            self._has_snapshot(at, server, append.last, append.size)
            return
        leader, key = append.message.source, (append.term, append.first, append.last)
        if not append.is_whole or self._last.get(server) == key:
            return
        first, terms = append.previous, [term for _, term in append.terms]
        known, own = self._terms[leader], self._terms[server]
        if (
            server != leader
            and 0 < first < len(known)
            and known[first] == terms[0]
            and own[first : first + 1] != terms[:1]
        ):
            first, terms = 0, known[:first] + terms  # §5.3: logs that agree at an entry agree before it
        self._has_entries(at, server, first, terms)
        self._last[server] = key

    def offers(self, at: int, server: str, vote: Vote) -> None:
        """`server` asks for votes."""
        self._has_entries(at, server, vote.last_index, [vote.last_term])
        if 0 <= vote.last_index < len(self._terms[server]) - 1:
            self._edit(at, server, vote.last_index + 1, [])

    def started(self, at: int, server: str, index: int, term: int) -> None:
        """`start` has accepted a command."""
        if index >= len(self._terms[server]):
            self._has_entries(at, server, index, [term])

    def saves_snapshot(self, at: int, server: str, size: int, applied_index: int) -> None:
        """A snapshot of another size than the last is taken to be of all that the server has applied."""
        if size > 0 and size != self._snapshots[server][1]:
            self._has_snapshot(at, server, applied_index, size)

    def _has_snapshot(self, at: int, server: str, index: int, size: int) -> None:
        if self._snapshots[server][0] < index < _LONGEST:
            self._snapshots[server] = index, size
            self._edit(at, server, len(self._terms[server]), [])

    def _has_entries(self, at: int, server: str, first: int, terms: list[int]) -> None:
        own = self._terms[server]
        if not 0 <= first < _LONGEST or own[first : first + len(terms)] == terms or (first, len(terms)) == (0, 1):
            return
        terms, first = [0] * (first - len(own)) + terms, min(first, len(own))
        pairs = enumerate(zip(own[first:], terms, strict=False))
        is_conflict = any(old and old != new and first + n for n, (old, new) in pairs)
        same = next((n for n, term in enumerate(terms) if first + n and own[first + n : first + n + 1] != [term]), 0)
        self._edit(at, server, first + same, terms[same:] + ([] if is_conflict else own[first + len(terms) :]))

    def _edit(self, at: int, server: str, first: int, terms: list[int]) -> None:
        self._terms[server][first:] = terms
        self._last.pop(server, None)
        self._reading.log_edits.append(LogEdit(at, server, first, terms, self._snapshots[server][0]))


def logs_at(edits: Iterable[LogEdit], at: int) -> dict[str, tuple[list[int], int]]:
    """server -> (the term at each index from 0, its snapshot's last index) at `at` ns."""
    logs: dict[str, tuple[list[int], int]] = {}
    for edit in edits:
        if edit.at <= at:
            terms = logs.get(edit.lane, ([0], 0))[0]
            terms[edit.first :] = edit.terms
            logs[edit.lane] = terms, edit.snapshot_index
    return logs
