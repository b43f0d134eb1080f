"""Decides whether a history of versioned transactions is strictly serializable, or names its anomaly.

    history --> dependency_graph: known edges --> open choices --> choice_search --> an order, or an anomaly

The known graph leaves two kinds of choices:

- A refused operation comes either before one of its expected versions is written, or after one is replaced. A put that
  ended in MAYBE has these options too, or it may have taken effect.
- A version without a known writer is *open*. If any operation needs it, exactly one operation with an unknown outcome
  wrote it. That writer in turn needs the versions that it expected.

An open version has two nodes, so that its readers are ordered before its writer is chosen:

    readers of version 3 --> entry of 4 --> (the writer) --> exit of 4 --> readers of version 4
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from typing import NamedTuple

from tester.porcupine.models.choice_search import ChoiceSearch
from tester.porcupine.models.dependency_graph import Anomaly, DependencyGraph, Version
from tester.porcupine.models.timed_graph import TimedGraph
from tester.porcupine.models.transaction_effects import TxnInput, claim_of
from tester.porcupine.operation_timeline import Operation, Time
from tester.porcupine.time_limit import OutOfTime, check_time


def analyse(operations: Sequence[Operation], late: float | None = 0) -> list[int] | Anomaly:
    """Returns a serial order of the operations, as indices, or the anomaly that rules out every order.

    Args:
        late: see `transaction_model`.
    """
    found = _decide(operations, late)
    if isinstance(found, Anomaly) and len(found.operations) > 2 and not found.edges:
        return _shortened(found, operations, late)
    return found


def _decide(operations: Sequence[Operation], late: float | None) -> list[int] | Anomaly:
    known = DependencyGraph(operations)
    if anomaly := known.find_writers() or known.find_cycle():
        return anomaly
    choices = _Choices(operations, known)
    return choices.add_writers() or choices.add_refusals() or _lone_conflict(operations, late) or choices.settle()


def _shortened(anomaly: Anomaly, operations: Sequence[Operation], late: float | None) -> Anomaly:
    """Returns a smaller anomaly from a prefix of the history, if there is one, and otherwise `anomaly`.

    The search may blame more operations than necessary. Checking a shorter prefix gets rid of those near the end.
    """
    returns = {operations[index].return_time for index in anomaly.operations}
    found = _bisect(operations, late, (math.nextafter(end, math.inf) for end in returns if end is not None))
    # A read may seem to have no writer only because the writer is not in the prefix.
    others = [item for item in found if isinstance(item, Anomaly) and item.name not in ("garbage read", "dirty read")]
    return min([anomaly, *others], key=lambda other: len(other.operations))


def legal_beginning(operations: Sequence[Operation], late: float | None = 0) -> list[int]:
    """Returns a serial order for the longest legal prefix of an illegal history.

    If time runs out, the order may be for a shorter prefix.
    """
    found = _bisect(operations, late, (txn.return_time for txn in operations if txn.return_time is not None))
    return next((result for result in reversed(found) if not isinstance(result, Anomaly)), [])


def _bisect(operations: Sequence[Operation], late: float | None, instants: Iterable[Time]) -> list[list[int] | Anomaly]:
    """Searches for the first of `instants` at which the history so far is illegal, by bisection.

    Returns what each check on the way found: a serial order, or an anomaly.
    """
    results: list[list[int] | Anomaly] = []

    def is_illegal_before(instant: Time) -> bool:
        check_time()
        called = [index for index, operation in enumerate(operations) if operation.call_time <= instant]
        found = _decide([_before(instant, operations[index]) for index in called], late)
        if isinstance(found, Anomaly):
            results.append(replace(found, operations=tuple(called[place] for place in found.operations)))
            return True
        results.append([called[place] for place in found])
        return False

    with suppress(OutOfTime):
        bisect_left(sorted(set(instants)), True, key=is_illegal_before)
    return results


def _before(instant: Time, operation: Operation) -> Operation:
    """Returns the operation as it was known just before `instant`. An answer that came later is removed.

    If the removed answer shows that the operation wrote nothing, the operation becomes a commit without writes. Its
    only role is then to explain another commit's CONFLICT.
    """
    if operation.return_time is None or operation.return_time < instant:
        return operation
    asked = operation.input
    if not claim_of(asked, operation.output).writes:
        asked = TxnInput("commit", expected=tuple((key, 0) for key in asked.keys))
    return Operation(operation.client_id, asked, operation.call_time)


class _Place(NamedTuple):
    """One possible position of a refused operation in the order.

    The operation comes before one of its expected versions is written, or after that version is replaced.
    """

    is_impossible: bool
    narrowing: Time
    """How much this position shortens the time in which the neighbouring write can happen. At most 0 if not at all."""
    edges: list[tuple[int, int]]
    needs: list[Version]


class _Choices:
    """The choices that remain open in an acyclic dependency graph. An operation's node is its index."""

    def __init__(self, operations: Sequence[Operation], known: DependencyGraph) -> None:
        self._operations, self._known = operations, known
        self._graph = TimedGraph([operation.call_time for operation in operations], list(known.returns))
        self._search = ChoiceSearch(self._graph)
        self._entries, self._exits = dict(known.writers), dict(known.writers)
        """For each version that may be written, the nodes before and after the write.

        If the version has a known writer, that writer's node is both the entry and the exit.
        """
        self._written: dict[Version, int] = {}
        """Maps each open version to the option that stands for "this version is written"."""
        self._effects: dict[int, int] = {}
        """Maps each operation with an unknown outcome to the option that stands for "this operation takes effect"."""

    def add_writers(self) -> Anomaly | None:
        """Adds the known edges, and the choice of a writer for each open version."""
        known, search = self._known, self._search
        candidates = {version: writers for version, writers in known.candidates.items() if version not in known.writers}
        for version, writers in candidates.items():
            first_call = min(self._operations[writer].call_time for writer in writers)
            self._entries[version] = self._graph.add_node(first_call, math.inf)
            self._exits[version] = self._graph.add_node(first_call, math.inf)
            self._written[version] = search.add_option()
        for first, second in chain(known.edges(), *map(self._edges_around, sorted(candidates))):
            if path := self._graph.add_edge(first, second):
                return self._anomaly(node for node, _ in path)
        for version, writers in candidates.items():
            options = [self._effect_of(writer) for writer in writers]
            search.add_choice(options, writers, condition=self._written[version])
            search.add_rivals(options)
            if readers := known.readers.get(version):
                search.add_choice([self._written[version]], readers[:1])
        return None

    def _edges_around(self, version: Version) -> Iterator[tuple[int, int]]:
        """Yields the edges of an open version that hold no matter which operation writes it."""
        previous = version[0], version[1] - 1
        if previous in self._exits:
            yield self._exits[previous], self._entries[version]
        yield from ((reader, self._entries[version]) for reader in self._known.readers.get(previous, ()))
        yield self._entries[version], self._exits[version]
        yield from ((self._exits[version], reader) for reader in self._known.readers.get(version, ()))

    def _effect_of(self, index: int) -> int:
        """Returns the option that stands for "operation `index` takes effect". The first call creates the option."""
        if index not in self._effects:
            if obstacles := self._known.obstacles(index):
                self._effects[index] = self._search.add_option()
                self._search.add_choice([], obstacles[:1], condition=self._effects[index])
            else:
                needs = self._known.claims[index].versions.items()
                self._effects[index] = self._option(list(self._edges_of_effect(index)), needs)
        return self._effects[index]

    def _edges_of_effect(self, index: int) -> Iterator[tuple[int, int]]:
        claim = self._known.claims[index]
        for key, number in claim.versions.items():
            if (key, number) in self._exits:
                yield self._exits[key, number], index
            if key in claim.writes:
                yield self._entries[key, number + 1], index
                yield index, self._exits[key, number + 1]
            elif (key, number + 1) in self._entries:
                yield index, self._entries[key, number + 1]

    def _option(self, edges: list[tuple[int, int]], needs: Iterable[Version]) -> int:
        """Adds an option with `edges`, and returns it. Taking it requires that all versions in `needs` are written."""
        option = self._search.add_option(edges)
        for version in needs:
            if version in self._written:
                self._search.add_choice([self._written[version]], condition=option)
            elif version[1] and version not in self._known.writers:
                self._search.add_choice([], condition=option)
        return option

    def add_refusals(self) -> Anomaly | None:
        """Adds a choice of position for each operation that returned but is not known to have taken effect."""
        known = self._known
        refusals = [index for index, end in enumerate(known.returns) if end < math.inf and index not in known.before]
        latest = self._graph.latest() if refusals else []
        for index in refusals:
            places = sorted(self._places(index, latest))
            if known.claims[index].is_refused:
                if not places or places[0].is_impossible:
                    proof = "each key had the expected version during the whole call"
                    return Anomaly("false refusal", (index,), (proof,))
                if places[0].narrowing <= 0:  # it fits every solution, so there is nothing to choose
                    for edge in places[0].edges:
                        self._graph.add_edge(*edge)
                    continue
            options = [self._option(place.edges, place.needs) for place in places]
            if known.claims[index].may_be_refused and all(place.edges for place in places):  # else a version is missing
                options.append(self._effect_of(index))
            self._search.add_choice(options, [index])
        return None

    def _places(self, index: int, latest: Sequence[Time]) -> Iterator[_Place]:
        call, end, earliest = self._operations[index].call_time, self._known.returns[index], self._graph.earliest
        for key, number in self._known.claims[index].versions.items():
            if (node := self._entries.get((key, number))) is not None:
                yield _Place(latest[node] < call, call - earliest[node], [(index, node)], [])
            elif number:  # the key never gets there
                yield _Place(False, -math.inf, [], [])
            if (node := self._exits.get((key, number + 1))) is not None:
                yield _Place(earliest[node] > end, latest[node] - end, [(node, index)], [(key, number + 1)])

    def settle(self) -> list[int] | Anomaly:
        """Solves the choices, and returns an order or an anomaly.

        An operation that never returned is in the order only if the solution needs it to take effect.
        """
        if (blamed := self._search.refute()) is not None:
            return self._anomaly(blamed)
        placed = {index for index, option in self._effects.items() if self._search.is_taken(option)}
        placed.update(self._known.before, (index for index, end in enumerate(self._known.returns) if end < math.inf))
        return [node for node in self._graph.order() if node in placed]

    def _anomaly(self, nodes: Iterable[int]) -> Anomaly:
        """Builds the anomaly that blames `nodes`. It lists the operations by return time, the unanswered ones last."""
        known, blamed = self._known, set(nodes)
        for version in self._written:
            if self._entries[version] in blamed or self._exits[version] in blamed:
                blamed.update(known.candidates[version])
        named = [node for node in sorted(blamed) if node < len(self._operations)]
        for index in named:
            if index in known.witnesses and known.witnesses[index] not in named:
                named.append(known.witnesses[index])
        named.sort(key=lambda index: (known.returns[index], index))
        name = "false refusal" if any(known.claims[index].is_refused for index in named) else "inconsistent outcome"
        return Anomaly(name, tuple(named), tuple(self._proof(index, named) for index in named))

    def _proof(self, index: int, named: list[int]) -> str:
        claim = self._known.claims[index]
        if claim.is_refused:
            return f"it was refused, so it did not find {_listed(claim.versions.items())}"
        proof = f"it read {_listed(claim.versions.items())}"
        if claim.writes:
            proof += f", and wrote {_listed(self._known.made_by(index))}"
        if index in self._known.witnesses:
            return f"({named.index(self._known.witnesses[index]) + 1}) saw its effect, so {proof}"
        return f"if it took effect, {proof}" if claim.may_be_refused else proof


def _listed(versions: Iterable[Version]) -> str:
    return " with ".join(f"version {number} of {key!r}" for key, number in versions)


def _lone_conflict(operations: Sequence[Operation], late: float | None) -> Anomaly | None:
    """Returns an anomaly for the first commit that ended in CONFLICT while no other operation ran on its keys."""
    if late is None:
        return None
    spans: dict[str, list[tuple[Time, Time]]] = defaultdict(list)
    for txn in operations:
        for key in txn.input.keys:
            spans[key].append((txn.call_time, math.inf if txn.return_time is None else txn.return_time + late))
    calls = {key: sorted(call for call, _ in key_spans) for key, key_spans in spans.items()}
    ends = {key: sorted(end for _, end in key_spans) for key, key_spans in spans.items()}
    for index, txn in enumerate(operations):
        if txn.return_time is not None and txn.output is not None and txn.output.err == "CONFLICT":
            running = (
                bisect_right(calls[key], txn.return_time) - bisect_left(ends[key], txn.call_time)
                for key in txn.input.keys
            )
            if max(running, default=0) < 2:
                return Anomaly("false conflict", (index,), ("no other operation on its keys was running",))
    return None
