"""A graph of events that grows edge by edge, and rejects an edge that would make every order impossible.

Each node has an interval, and happens no earlier than the latest start among the nodes that lead to it. An order exists
as long as the graph has no cycle, and that earliest instant lies within each node's interval.
"""

from __future__ import annotations

from collections.abc import Iterator

from tester.porcupine.operation_timeline import Time

KNOWN = 1
"""The label of the edges that depend on no choice."""

Step = tuple[int, int]
"""A node, and the label of the edge over which it is reached."""


class TimedGraph:
    """A graph whose nodes have time intervals and are numbered from 0. An edge's label records why it was added."""

    def __init__(self, starts: list[Time], ends: list[Time]) -> None:
        self.earliest = starts
        """The first instant at which each node can happen. Invariant: it never falls along an edge."""
        self._ends = ends
        self._after: list[list[Step]] = [[] for _ in starts]
        self._causes: dict[int, Step | None] = {}
        """For each node that cannot happen at its own start, the predecessor that delays it."""
        self._added: list[int] = []
        """The source node of each edge, in the order in which the edges were added."""
        self._delays: list[tuple[int, Time, Step | None]] = []
        """The undo log of delays: each delayed node, with its previous instant and its previous cause."""

    def add_node(self, start: Time, end: Time) -> int:
        self.earliest.append(start)
        self._ends.append(end)
        self._after.append([])
        return len(self._after) - 1

    def add_edge(self, first: int, second: int, label: int = KNOWN) -> list[Step]:
        """Adds an edge from `first` to `second`, and returns [].

        If the graph would then have no order, the edge is not added. The result is then the path that is to blame.
        """
        earliest, instant = self.earliest, self.earliest[first]
        if earliest[second] <= instant:
            parents, reached = {second: (first, label)}, [second]
            for node in reached:
                if node == first or self._ends[node] < instant:
                    return list(self._path(node, first, parents))
                for later, edge_label in self._after[node]:
                    if earliest[later] <= instant and later not in parents:  # a later node cannot lead to `first`
                        parents[later] = node, edge_label
                        reached.append(later)
            for node in reached:
                if earliest[node] < instant:
                    self._delays.append((node, earliest[node], self._causes.get(node)))
                    earliest[node], self._causes[node] = instant, parents[node]
        self._after[first].append((second, label))
        self._added.append(first)
        return []

    def _path(self, last: int, first: int, parents: dict[int, Step]) -> Iterator[Step]:
        """Yields the path that rules out a new edge from `first`, backwards from `last` to `first`.

        If the path is not a cycle, `first` happens too late for `last`. The path then goes on through the predecessors
        that delay `first`.
        """
        yield last, KNOWN
        yield (step := parents[last])
        while step[0] != first:
            yield (step := parents[step[0]])
        while last != first and (cause := self._causes.get(step[0])):
            yield (step := cause)

    def mark(self) -> tuple[int, int]:
        """Returns a checkpoint for `undo`."""
        return len(self._added), len(self._delays)

    def undo(self, mark: tuple[int, int]) -> None:
        """Removes the edges that were added since `mark`."""
        while len(self._added) > mark[0]:
            self._after[self._added.pop()].pop()
        while len(self._delays) > mark[1]:
            node, instant, cause = self._delays.pop()
            self.earliest[node], self._causes[node] = instant, cause

    def latest(self) -> list[Time]:
        """Returns, for each node, the last instant at which it can happen."""
        latest = list(self._ends)
        for node in reversed(self.order()):
            for later, _ in self._after[node]:
                latest[node] = min(latest[node], latest[later])
        return latest

    def order(self) -> list[int]:
        """Returns all nodes in an order that respects the edges and the intervals."""
        waits = [0] * len(self._after)
        for steps in self._after:
            for later, _ in steps:
                waits[later] += 1
        ready = [node for node, count in enumerate(waits) if not count]
        for node in ready:
            for later, _ in self._after[node]:
                waits[later] -= 1
                if not waits[later]:
                    ready.append(later)
        return sorted(ready, key=self.earliest.__getitem__)
