"""A clue, and the failed run in which finders search for it."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property

from labrpc.base.code_rules import THREADS_SURVIVE
from labrpc.base.verdict import RULES, Rule, Verdict
from tester.judge.trace.clerk_run import ClerkRun
from tester.judge.trace.raft_run import RaftRun
from tester.judge.trace.run_elements import Call, Message, RunTrace

__all__ = ["Clue", "Finder", "JudgedRun", "explains"]


@dataclass(frozen=True)
class Clue:
    """A sentence that states a fact of the run.

    Attributes:
        orders: the journal's numbers of the events that show the fact. The most telling one comes first.
        hosts: the server or clerk that acted, and then those that it acted on.
        key: the key of the store that the fact is about, if any.
        place: the `file:line` of the code that the text names, if any.
        indices: the log indices that the fact can affect. By default it can affect all.
    """

    text: str
    orders: tuple[int, ...] = ()
    hosts: tuple[str, ...] = ()
    key: str | None = None
    place: str = ""
    indices: range = range(sys.maxsize)


class JudgedRun(RaftRun):
    """A run and its verdict. `host`, `term`, `index` and `facts` are copied from the verdict ("" or 0 if missing)."""

    def __init__(self, trace: RunTrace, verdict: Verdict) -> None:
        super().__init__(trace)
        self.verdict = verdict
        self.facts = verdict.facts
        self.host = next(iter(verdict.hosts), "")
        self.term = verdict.term or 0
        self.index = verdict.index or 0

    @cached_property
    def clerks(self) -> ClerkRun:
        return ClerkRun(self.trace)

    @cached_property
    def failed_at(self) -> int:
        """The number of the event by which the rule was broken.

        A breach of safety may be noticed long after its events, as in a history. Other failures are complete only
        when the run ends; their events merely show what was waited for, or what a thread had handled.
        """
        rule = RULES.get(self.verdict.rule)
        is_dated = rule is not None and rule.kind == "safety" and rule is not THREADS_SURVIVE
        return max(self.verdict.events) if is_dated and self.verdict.events else self.trace.events

    def breaks(self, rules: Iterable[Rule | str]) -> bool:
        """Whether the verdict is about one of `rules`, which may be given by name."""
        return any(self.verdict.rule == (rule if isinstance(rule, str) else rule.name) for rule in rules)

    @cached_property
    def named_calls(self) -> list[Call]:
        """The calls of the test, such as a clerk's operations, whose start or end is an event of the verdict."""
        events = set(self.verdict.events)
        return [call for call in self.trace.calls if call.order in events or call.end_order in events]

    def own(self, calls: list[Call]) -> list[Call]:
        """Returns those of `calls` that the verdict names, or all of them if it names none."""
        return [call for call in self.named_calls if call in calls] or calls

    def last_term_led_by(self, server: str) -> int:
        """Returns the newest term in which `server` sent a message as the leader, or 0 if it never did."""
        return max((term for leader, term in self.appends_by_leader if leader == server), default=0)

    def carrier_of(self, index: int) -> Message:
        """Returns the first message that carried the command `commands[index]`."""
        carriers = (append for append in self.appends if append.first <= index <= append.last and append.entries)
        return max(carriers, key=lambda append: append.term).message


Search = Callable[[JudgedRun], Iterator[Clue]]


@dataclass(frozen=True)
class Finder:
    """Searches a run for one kind of clue, and yields the best first. Only its first relevant clue is shown."""

    search: Search
    rules: tuple[Rule | str, ...]
    of_an_election: bool

    def __call__(self, run: JudgedRun) -> Iterator[Clue]:
        return self.search(run) if run.breaks(self.rules) else iter(())


def explains(*rules: Rule | str, of_an_election: bool = False) -> Callable[[Search], Finder]:
    """Declares a finder, and the rules whose breach its fact can cause or describe. It is silent for all others.

    Args:
        of_an_election: whether the fact only keeps servers from being elected, so that the next leader makes it good.

    Raises:
        ValueError: `rules` is empty.
    """
    if not rules:
        raise ValueError("a finder explains no rule; name those that its fact can break")
    return lambda search: Finder(search, rules, of_an_election)
