"""What a server keeps on its disk, and what it knows only while it stands for election or leads.

A campaign and a leadership are objects of their own, and every thread that works for one holds on to it. A thread sees
that its time is over when the server has another one, or none. So a late reply cannot count for a later term.
"""

from __future__ import annotations

from dataclasses import dataclass

from labrpc import message
from raft.messages import LogEntry

__all__ = ["Campaign", "Leadership", "Saved", "reached_by_majority"]


@message
@dataclass
class Saved:
    """The persistent state of Fig. 2, and where the log begins (§7)."""

    current_term: int
    voted_for: int | None
    base_index: int
    base_term: int
    entries: list[LogEntry]


@dataclass
class Campaign:
    """One attempt to lead `term`: a pre-vote, in which nobody's state changes, or the election that may follow it."""

    term: int
    is_pre_vote: bool
    supporters: set[int]
    """Servers, not answers: a repeated answer must not count twice."""


@dataclass
class Leadership:
    """A leader's view of each server, itself included (Fig. 2, volatile state on leaders)."""

    next_index: list[int]
    match_index: list[int]
    heard_at: list[float]
    """When each server last answered in this term."""


def reached_by_majority[Number: (int, float)](values: list[Number]) -> Number:
    """The largest number that more than half of `values` reach."""
    return sorted(values, reverse=True)[len(values) // 2]
