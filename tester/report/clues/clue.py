"""A clue, and the failed run in which finders search for it."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property, wraps

from labrpc.base.verdict import Rule, Verdict
from tester.judge.trace.clerk_run import ClerkRun
from tester.judge.trace.raft_run import RaftRun
from tester.judge.trace.run_elements import RunTrace

__all__ = ["Clue", "Finder", "JudgedRun", "about", "not_about"]


@dataclass(frozen=True)
class Clue:
    """A sentence that states a fact of the run.

    Attributes:
        orders: the journal's numbers of the events that show the fact.
    """

    text: str
    orders: tuple[int, ...] = ()


class JudgedRun(RaftRun):
    """A run and its verdict. `host`, `term`, `index` and `facts` are copied from the verdict ("" or 0 if missing)."""

    def __init__(self, trace: RunTrace, verdict: Verdict) -> None:
        super().__init__(trace)
        self.verdict, self.facts = verdict, verdict.facts
        self.host, self.term, self.index = next(iter(verdict.hosts), ""), verdict.term or 0, verdict.index or 0

    @cached_property
    def clerks(self) -> ClerkRun:
        return ClerkRun(self.trace)


Finder = Callable[[JudgedRun], Iterator[Clue]]
"""Searches a run for one kind of clue. A finder yields its best clue first, because the others are ignored."""


def about(*rules: Rule) -> Callable[[Finder], Finder]:
    """Restricts a finder to the runs that break one of `rules`."""
    return lambda find: wraps(find)(lambda run: find(run) if run.verdict.breaks(*rules) else iter(()))


def not_about(*rules: Rule) -> Callable[[Finder], Finder]:
    """Skips a finder if the run breaks one of `rules`. Use it for verdicts that the finder cannot explain."""
    return lambda find: wraps(find)(lambda run: iter(()) if run.verdict.breaks(*rules) else find(run))
