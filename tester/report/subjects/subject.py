"""Selects the requests that have touched a subject since it was last known to be right."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from labrpc.base.verdict import Verdict
from tester.report.clues.clue import Clue
from tester.report.subjects.traffic import Exchange, without_leader_search
from tester.report.topics import topic_of
from tester.trace.run_elements import Call, RunTrace


class ServiceCase(NamedTuple):
    """The requests and calls of a failed run of a service.

    Attributes:
        exchanges: all exchanges until the failure.
        calls: the clients' calls that the verdict is about, the blamed or waiting one first.
        witness: the exchange that has revealed the failure, such as the get with a wrong answer.
    """

    trace: RunTrace
    verdict: Verdict
    exchanges: list[Exchange]
    calls: list[Call]
    witness: Exchange | None

    @property
    def is_waiting(self) -> bool:
        """Whether the failure is that a client's call has not returned."""
        is_open = bool(self.calls) and self.calls[0].end is None
        return is_open and topic_of(self.verdict).is_progress

    @property
    def start(self) -> int:
        """The first event that the verdict is about."""
        return min((*self.verdict.events, *(call.order for call in self.calls)), default=self.trace.events)


class Table(NamedTuple):
    """The state of a subject, as the messages have shown it. `marked_row` is the number of the row with the failure."""

    title: str
    columns: Sequence[str]
    rows: Sequence[Sequence[str]]
    marked_row: int | None = None


class Subject(ABC):
    """The thing that a verdict is about. Each kind says which requests touch it, and when it was last right."""

    trusted_code: tuple[str, ...] = "raft/", "kvraft/"
    """The files that the requests only pass through, and that the tests of earlier parts have covered."""
    is_concise = True
    """Whether the report omits how a request found its server. For a plain key, that is often the mistake."""
    most_exchanges = 12
    shard: int | None = None
    """The shard whose owner is named when a configuration is shown."""

    def __init__(self, case: ServiceCase) -> None:
        self.case = case

    @abstractmethod
    def touches(self, exchange: Exchange) -> bool: ...

    @abstractmethod
    def last_right(self) -> int:
        """Returns the event at which the story of the subject begins."""

    def may_change(self, exchange: Exchange) -> bool:
        """Only a recording shows whether such an exchange did change anything."""
        return exchange.name != "get" and exchange.err == "OK"

    def is_central(self, exchange: Exchange) -> bool:
        """Whether the exchange stays in a history that is too long to tell."""
        return exchange.call in self.case.calls

    def related_to(self, change: Exchange) -> list[Exchange]:
        """Returns the exchanges that may have made `change` go wrong, such as the freeze before an install."""
        return []

    @property
    def witness(self) -> Exchange | None:
        """The verdict's own request, whose execution is shown even if it changed nothing."""
        return self.case.witness

    def table(self) -> Table | None:
        return None

    def clue(self) -> Clue | None:
        """Says who has spoiled the subject, or what blocks it."""
        return None

    # -------------------------------------------------------------- the mechanism

    @cached_property
    def touching(self) -> list[Exchange]:
        """The exchanges of the whole run that touch the subject."""
        return without_leader_search(filter(self.touches, self.case.exchanges))

    @cached_property
    def history(self) -> list[Exchange]:
        """The exchanges since the subject was last right. One is repeated only if a change has come in between."""
        return list(self._news_since(self.last_right()))

    def previous_step(self, exchange: Exchange) -> list[Exchange]:
        """Returns the last request of another kind whose answer the sender of `exchange` had, or []."""
        own = [each for each in self.history if (each.sender, each.call) == (exchange.sender, exchange.call)]
        earlier = [each for each in own if each.order < exchange.order and each.name != exchange.name]
        return [each for each in earlier if each.is_answered][-1:]

    def _news_since(self, start: int) -> Iterator[Exchange]:
        known_changes: set[object] = set()
        recent_outcomes: set[object] = set()
        for exchange in (each for each in self.touching if each.order >= start):
            outcome = exchange.purpose, repr(exchange.reply and exchange.reply.body)
            if self.may_change(exchange) and outcome not in known_changes:
                known_changes.add(outcome)
                recent_outcomes.clear()
            if outcome not in recent_outcomes:
                recent_outcomes.add(outcome)
                yield exchange

    @property
    def told(self) -> list[Exchange]:
        """The part of the history for which a story has room. Central exchanges and later changes are preferred."""
        ranked = sorted(self.history, key=lambda each: (self.is_central(each), self.may_change(each), each.order))
        return sorted(ranked[-self.most_exchanges :], key=lambda each: each.order)

    @property
    def changes(self) -> list[Exchange]:
        """The exchanges that may have spoiled the subject, the likeliest first. That is usually the latest."""
        return [exchange for exchange in reversed(self.history) if self.may_change(exchange)]
