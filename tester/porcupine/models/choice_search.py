"""Picks edges to add to a `TimedGraph`, so that all choices are satisfied and the graph still has an order.

An *option* is a set of edges, and a *choice* needs at least one of its options. The method is conflict-driven clause
learning. Each dead end yields a clause that rules out its cause, and the search jumps back to that cause. So the costs
of independent choices add up instead of multiplying. The search is exact, and at worst exponential.

Options are positive numbers. The *literal* `n` means that option `n` is taken, and `-n` that it is not. `KNOWN` is the
option that is always taken. An option that is still unassigned at the end is not taken.
"""

from __future__ import annotations

from collections import OrderedDict, defaultdict
from collections.abc import Collection, Iterable, Sequence
from typing import NamedTuple

from tester.porcupine.models.timed_graph import KNOWN, TimedGraph
from tester.porcupine.time_limit import check_time


class _Clause(NamedTuple):
    """A clause: at least one of `literals` must hold. The first two are the watched literals.

    `blamed` lists the graph's nodes that this requirement comes from. A refutation that uses the clause names them.
    """

    literals: list[int]
    blamed: Collection[int] = ()


class ChoiceSearch:
    """A SAT solver whose options add edges to a graph. Add the options and the choices, then call `refute` once."""

    def __init__(self, graph: TimedGraph) -> None:
        self._graph = graph
        self._edges: dict[int, Sequence[tuple[int, int]]] = {KNOWN: ()}
        self._rivals: dict[int, list[Sequence[int]]] = defaultdict(list)
        self._choices: list[tuple[int, Sequence[int]]] = []
        """The condition and the options of each choice."""
        self._opened_by: dict[int, list[int]] = defaultdict(list)
        self._settled_by: dict[int, list[int]] = defaultdict(list)
        self._agenda: OrderedDict[int, None] = OrderedDict()
        """A queue of choices, the most urgent last. Invariant: after propagation it holds every unsatisfied choice."""
        self._watchers: dict[int, list[_Clause]] = defaultdict(list)
        self._levels: dict[int, int] = {}
        """For each true literal, its decision level: the number of guesses in force when it was assigned."""
        self._trail: list[tuple[int, _Clause]] = []
        """The true literals in order of assignment, each with the clause that forced it.

        A guess has an empty clause.
        """
        self._propagated = 0
        """How many literals of the trail have been propagated."""
        self._guesses: list[tuple[int, tuple[int, int]]] = []
        """The length of the trail, and the graph's mark, before each guess."""

    def add_option(self, edges: Sequence[tuple[int, int]] = ()) -> int:
        option = KNOWN + len(self._edges)
        self._edges[option] = edges
        return option

    def add_choice(self, options: Sequence[int], blamed: Collection[int] = (), *, condition: int = KNOWN) -> None:
        """Requires that one of `options` is taken if the option `condition` is taken. The options are tried in order.

        If this choice is part of a refutation, `refute` includes the nodes in `blamed` in its result.
        """
        self._opened_by[condition].append(len(self._choices))
        for option in options:
            self._settled_by[option].append(len(self._choices))
        self._choices.append((condition, options))
        self._watch(_Clause([-condition, *(options or [-KNOWN])], blamed))

    def add_rivals(self, options: Sequence[int]) -> None:
        """Requires that at most one of `options` is taken."""
        for option in options:
            self._rivals[option].append(options)

    def is_taken(self, option: int) -> bool:
        return option in self._levels

    def refute(self) -> set[int] | None:
        """Runs the search. Returns None if there is a solution, and leaves the solution's edges in the graph.

        Otherwise returns the nodes that are to blame: together they rule out every solution.

        Raises:
            OutOfTime: see `check_time`.
        """
        self._assign(KNOWN, _Clause([]))
        while True:
            if conflict := self._propagate():
                learned, involved = self._resolve(conflict)
                if not self._guesses:
                    return set(learned.blamed)
                check_time()
                self._jump_back(self._levels[-learned.literals[1]], involved)
                self._watch(learned)
                self._assign(learned.literals[0], learned)
            elif option := self._next_guess():
                self._guesses.append((len(self._trail), self._graph.mark()))
                self._assign(option, _Clause([]))
            else:
                return None

    def _watch(self, clause: _Clause) -> None:
        for literal in clause.literals[:2]:
            self._watchers[literal].append(clause)

    def _assign(self, literal: int, reason: _Clause) -> None:
        self._levels[literal] = len(self._guesses)
        self._trail.append((literal, reason))

    def _schedule(self, choices: Iterable[int], *, is_urgent: bool) -> None:
        for choice in choices:
            self._agenda[choice] = None
            self._agenda.move_to_end(choice, last=is_urgent)

    def _next_guess(self) -> int | None:
        while self._agenda:
            condition, options = self._choices[self._agenda.popitem()[0]]
            if self.is_taken(condition) and not any(map(self.is_taken, options)):
                return next(option for option in options if -option not in self._levels)
        return None

    def _propagate(self) -> _Clause | None:
        """Propagates the new literals of the trail. Returns a violated clause, or None."""
        while self._propagated < len(self._trail):
            literal, _ = self._trail[self._propagated]
            self._propagated += 1
            if conflict := (literal > 0 and self._take(literal)) or self._visit_watchers(-literal):
                return conflict
        return None

    def _take(self, option: int) -> _Clause | None:
        for rivals in self._rivals[option]:
            for rival in rivals:
                if rival != option and -rival not in self._levels:
                    clause = _Clause([-rival, -option])
                    if self.is_taken(rival):
                        return clause
                    self._assign(-rival, clause)
        for first, second in self._edges[option]:
            if path := self._graph.add_edge(first, second, option):
                return _Clause([-label for _, label in path], [node for node, _ in path])
        self._schedule(self._opened_by[option], is_urgent=True)
        return None

    def _visit_watchers(self, false: int) -> _Clause | None:
        """Updates each clause that watches the literal `false`, which has just become false.

        Such a clause watches another literal instead. If the clause has only one possible literal left, that literal is
        assigned. Returns a violated clause, or None.
        """
        holds, watchers = self._levels, self._watchers[false]
        for place in reversed(range(len(watchers))):
            clause = watchers[place]
            literals = clause.literals
            if literals[0] == false:
                literals[:2] = literals[1], false
            if literals[0] in holds:
                continue
            if other := next((at for at in range(2, len(literals)) if -literals[at] not in holds), None):
                literals[1], literals[other] = literals[other], false
                self._watchers[literals[1]].append(watchers.pop(place))
            elif -literals[0] in holds:
                return clause
            else:
                self._assign(literals[0], clause)
        return None

    def _resolve(self, conflict: _Clause) -> tuple[_Clause, set[int]]:
        """Learns a clause from a conflict. Returns it, latest literal first, and all literals that were involved.

        The causes of the conflict are replaced by their reasons until only one depends on the last guess. If there is
        no guess, all are replaced. The learned clause forbids the causes that remain.
        """
        level, blamed = len(self._guesses), set(conflict.blamed)
        causes = {KNOWN, *(-literal for literal in conflict.literals)}
        involved = set(causes)
        for literal, reason in reversed(self._trail):
            if literal in causes:
                if level and sum(self._levels[cause] == level for cause in causes) == 1:
                    break
                causes.remove(literal)
                causes.update(-other for other in reason.literals if other != literal)
                involved |= causes
                blamed.update(reason.blamed)
        ordered = sorted(causes, key=lambda cause: (-self._levels[cause], cause))
        return _Clause([-cause for cause in ordered], tuple(blamed)), involved

    def _jump_back(self, level: int, involved: set[int]) -> None:
        """Undoes all but the first `level` guesses, and queues the choices that are open again.

        Choices that were not involved in the conflict get the lowest priority. Otherwise the search would make all of
        them again after each dead end.
        """
        self._propagated, mark = self._guesses[level]
        del self._guesses[level:]
        self._graph.undo(mark)
        for literal, _ in self._trail[self._propagated :]:
            del self._levels[literal]
            self._schedule(self._settled_by.get(literal, ()), is_urgent=literal in involved)
        del self._trail[self._propagated :]
