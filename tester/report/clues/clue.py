"""A clue, and the declaration of a function that finds one."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from labrpc.base.verdict import Rule
from tester.report.case import Case


@dataclass(frozen=True)
class Clue:
    """A sentence that states a fact of the run.

    Attributes:
        orders: the journal's numbers of the events that show the fact. The most telling one comes first.
        hosts: the server or clerk that acted, and then those that it acted on.
        key: the key of the store that the fact is about, if any.
        place: the `file:line` of the code that the text names, if any.
        indices: the log indices that the fact can affect. By default it can affect all.
        warning: the text of a warning about the same mistake, which the clue replaces.
    """

    text: str
    orders: tuple[int, ...] = ()
    hosts: tuple[str, ...] = ()
    key: str | None = None
    place: str = ""
    indices: range = range(sys.maxsize)
    warning: str = ""


Search = Callable[[Case], Iterator[Clue]]


@dataclass(frozen=True)
class Finder:
    """Searches a run for one kind of clue, and yields the best first. Only its first relevant clue is shown."""

    search: Search
    rules: tuple[Rule | str, ...]
    of_an_election: bool
    unless: str

    def __call__(self, run: Case) -> Iterator[Clue]:
        return self.search(run) if run.breaks(self.rules) else iter(())


def explains(*rules: Rule | str, of_an_election: bool = False, unless: str = "") -> Callable[[Search], Finder]:
    """Declares a finder, and the rules whose breach its fact can cause or describe. It is silent for all others.

    Args:
        of_an_election: whether the fact only keeps servers from being elected, so that the next leader makes it good.
        unless: a kind of warning that can cause the fact, and would make the clue misleading.

    Raises:
        ValueError: `rules` is empty.
    """
    if not rules:
        raise ValueError("a finder explains no rule; name those that its fact can break")
    return lambda search: Finder(search, rules, of_an_election, unless)
