"""Deduces in O(n log n) which versioned transactions took effect and in what order, and names anomalies among them.

Each write makes the next version of its key, and each read names its version. So the order is known without a search:

    the writer of version 3 --wr, ww--> the readers of version 3 --rw--> the writer of version 4

The history is illegal if the graph has a cycle. An operation takes effect no earlier than the latest call among its
predecessors. If that instant is after the operation's return, a real-time edge closes a cycle.

An operation with an unknown outcome took effect if it is the only possible writer of a version that was read. The other
unknown outcomes, and the refusals, are left to `decide_transactions`.
"""

from __future__ import annotations

import math
from collections import defaultdict, deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from tester.porcupine.models.transaction_effects import claim_of
from tester.porcupine.operation_timeline import Operation, Time

_MOST_STARTS = 64
"""The search for the shortest cycle tries at most this many starting operations: those that return first."""

Version = tuple[str, int]
"""A key, and one of its versions."""

_Edges = dict[int, list[tuple[int, Version]]]
"""Maps an operation to its predecessors, each with the version that causes the dependency."""


@dataclass(frozen=True)
class Anomaly:
    """Why a history is illegal.

    Attributes:
        name: the anomaly's usual name, such as "write skew".
        operations: indices into the history. In a cycle, each must come before the next, and the last before the first.
        proofs: for each operation, a phrase that describes its part in the anomaly.
        edges: for a cycle, the kind of the edge from each operation to the next: "ww", "wr", "rw" or "real time".
    """

    name: str
    operations: tuple[int, ...]
    proofs: tuple[str, ...]
    edges: tuple[str, ...] = ()


class DependencyGraph:
    """The operations that certainly took effect, with an edge wherever one must come before another."""

    def __init__(self, operations: Sequence[Operation]) -> None:
        self._operations = operations
        self.claims = [claim_of(operation.input, operation.output) for operation in operations]
        self.returns = [math.inf if txn.return_time is None else txn.return_time for txn in operations]
        self.witnesses: dict[int, int] = {}
        """Maps an operation with an unknown outcome to a reader of its write. That read proves that it took effect."""
        self.writers: dict[Version, int] = {}
        self.candidates: dict[Version, list[int]] = defaultdict(list)
        """For each version, the operations with an unknown outcome that would write it."""
        self.readers: dict[Version, list[int]] = defaultdict(list)
        self.before: _Edges = {}
        self._earliest: dict[int, Time] = {}
        """For each operation, the first instant at which it can take effect. The keys are in topological order."""

    def made_by(self, index: int) -> Iterator[Version]:
        claim = self.claims[index]
        return ((key, claim.versions[key] + 1) for key in claim.writes)

    def edges(self) -> Iterator[tuple[int, int]]:
        """Yields each edge as (earlier, later), in topological order. Call it after `find_cycle` has found no cycle."""
        return ((earlier, index) for index in self._earliest for earlier, _ in self.before[index])

    def obstacles(self, index: int) -> list[int]:
        """Returns the operations that prove that operation `index` did not take effect.

        They either wrote the version that it would write, or read that version and found a different value.
        """
        made = list(self.made_by(index))
        rivals = [self.writers[version] for version in made if version in self.writers]
        return rivals or [reader for version in made for reader in self._misreaders(index, version)]

    # -------------------------------------------------------------- who wrote what

    def find_writers(self) -> Anomaly | None:
        """Finds the writer of each version that was read, and adds the edges. Returns the first anomaly, if any."""
        certain = [index for index, claim in enumerate(self.claims) if not (claim.is_refused or claim.may_be_refused)]
        for index in certain:
            if anomaly := self._add(index):
                return anomaly
        self._find_candidates()
        return self._add_proven_writers() or self._add_edges()

    def _add_proven_writers(self) -> Anomaly | None:
        """Adds each operation with an unknown outcome that is the only possible writer of a version that was read."""
        unexplained = deque(self.readers)
        while unexplained:
            version = unexplained.popleft()
            if version in self.writers or version[1] == 0:  # version 0 means that the key is missing
                continue
            able = self._possible_writers(version)
            if len(able) > 1:
                continue
            reader = self.readers[version][0]
            if not able:
                return self._dirty_read(reader, version)
            writer = able[0]
            if anomaly := self._add(writer):
                return anomaly
            self.witnesses[writer] = reader
            unexplained += self.claims[writer].versions.items()  # what it has read needs a writer too
        return None

    def _possible_writers(self, version: Version) -> list[int]:
        """Returns the candidates that would write what the readers of `version` saw, and that have no rival.

        A rival has already written one of the candidate's other versions. If each candidate has a rival, the first
        candidate is returned, so that `_add` reports the lost update.
        """
        fitting = [index for index in self.candidates[version] if not self._misreaders(index, version)]
        unrivalled = [index for index in fitting if self.writers.keys().isdisjoint(self.made_by(index))]
        return unrivalled or fitting[:1]

    def _add_edges(self) -> Anomaly | None:
        """Puts each reader after the writer of its version, and before the writer of the next one."""
        for version, readers in self.readers.items():
            key, number = version
            writer = self.writers.get(version)
            overwriter = self.writers.get((key, number + 1))
            if writer is not None and (wrong := self._misreaders(writer, version)):
                return self._dirty_read(wrong[0], version)
            for reader in readers:
                if writer is not None:
                    self.before[reader].append((writer, version))
                if overwriter is not None and overwriter != reader:
                    self.before[overwriter].append((reader, version))
        return None

    def _find_candidates(self) -> None:
        """Fills `candidates` with the operations whose outcome is unknown.

        Several operations that never returned may be interchangeable, because no answer can tell their effects apart.
        Only the first to be called is kept, since it can take the place of the others.
        """
        unknown = [index for index, claim in enumerate(self.claims) if claim.may_be_refused]
        unknown = [index for index in unknown if min(self.claims[index].versions.values(), default=0) >= 0]
        effects = set()
        for index in sorted(unknown, key=lambda index: self._operations[index].call_time):
            if self.returns[index] == math.inf:
                made = frozenset((version, not self._misreaders(index, version)) for version in self.made_by(index))
                effect = frozenset(self.claims[index].versions.items()), made
                if effect in effects:
                    continue
                effects.add(effect)
            for version in self.made_by(index):
                self.candidates[version].append(index)

    def _add(self, index: int) -> Anomaly | None:
        """Adds an operation that took effect. Returns a lost update if another one wrote the same version."""
        self.before[index] = []
        for version in self.claims[index].versions.items():
            self.readers[version].append(index)
        for key, number in self.made_by(index):
            other = self.writers.setdefault((key, number), index)
            if other != index:
                proofs = (f"it read version {number - 1} of {key!r}, which ({other}) replaced" for other in (2, 1))
                return Anomaly("lost update", (other, index), tuple(proofs), ("rw", "rw"))
        return None

    def _misreaders(self, writer: int, version: Version) -> list[int]:
        key, value = version[0], self.claims[writer].writes[version[0]]
        readers = self.readers.get(version, ())
        return [index for index in readers if self.claims[index].values.get(key, value) != value]

    def _dirty_read(self, reader: int, version: Version) -> Anomaly:
        """Returns the anomaly for a read of a write that never took effect: a dirty read or a garbage read."""
        key, number = version
        reader = (
            next((index for index in self.readers[version] if self.claims[index].values), reader)
            if version not in self.writers
            else reader
        )
        value = self.claims[reader].values.get(key)
        for index, operation in enumerate(self._operations):
            asked = claim_of(operation.input, None)
            is_source = key in asked.writes and (
                asked.versions[key] + 1 == number if value is None else asked.writes[key] == value
            )
            if is_source and not self.claims[index].writes:
                return Anomaly(
                    "dirty read", (index, reader), ("it was refused", f"it saw what (1) would write to {key!r}")
                )
        return Anomaly(
            "garbage read", (reader,), (f"no operation has written this as version {max(number, 0)} of {key!r}",)
        )

    # -------------------------------------------------------------- cycles

    def find_cycle(self) -> Anomaly | None:
        left = self._schedule()
        starts = sorted(
            left or (txn for txn, at in self._earliest.items() if at > self.returns[txn]), key=self.returns.__getitem__
        )
        if left:  # some of these only come after a cycle, but walking backwards from any of them reaches a cycle
            seen, index = set(), starts[0]
            while index not in seen:
                seen.add(index)
                index = next(earlier for earlier, _ in self.before[index] if earlier in left)
            starts.insert(0, index)
        cycles = filter(None, map(self._cycle_through, starts[:_MOST_STARTS]))
        return min(cycles, key=lambda cycle: len(cycle.operations), default=None)

    def _schedule(self) -> set[int]:
        """Sets `_earliest`. Returns the operations that are on a cycle, or after one."""
        after = _reversed(self.before)
        waits = {index: len(edges) for index, edges in self.before.items()}
        ready = [index for index, count in waits.items() if not count]
        self._earliest = {}
        for index in ready:
            times = [self._earliest[earlier] for earlier, _ in self.before[index]]
            self._earliest[index] = max([self._operations[index].call_time, *times])
            for later in after[index]:
                waits[later] -= 1
                if not waits[later]:
                    ready.append(later)
        return self.before.keys() - self._earliest.keys()

    def _cycle_through(self, last: int) -> Anomaly | None:
        """Returns the anomaly for a shortest cycle through `last`, or None if there is no such cycle.

        It searches backwards until it reaches `last` again, or an operation that was called after `last` returned.
        """
        following: dict[int, tuple[int, Version | None]] = {}
        reached = [last]
        for index in reached:
            for earlier, version in self.before[index]:
                if earlier in following:
                    continue
                following[earlier] = index, version
                if earlier == last or self._operations[earlier].call_time > self.returns[last]:
                    following.setdefault(last, (earlier, None))
                    cycle = [last]
                    while following[cycle[-1]][0] != last:
                        cycle.append(following[cycle[-1]][0])
                    return self._named(cycle, [following[node][1] for node in cycle])
                reached.append(earlier)
        return None

    def _named(self, cycle: list[int], versions: list[Version | None]) -> Anomaly:
        edges, proofs = [], []
        for place, (index, version) in enumerate(zip(cycle, versions, strict=True)):
            following = (place + 1) % len(cycle)
            if version is None:
                edge, proof = "real time", f"it returned before ({following + 1}) was called"
            elif self.writers.get(version) != index:
                edge, proof = "rw", f"it read version {version[1]} of {version[0]!r}, which ({following + 1}) replaced"
            else:
                edge, verb = (
                    ("ww", "replaced") if version[0] in self.claims[cycle[following]].writes else ("wr", "read")
                )
                proof = f"it wrote version {version[1]} of {version[0]!r}, which ({following + 1}) {verb}"
            edges.append(edge)
            proofs.append(proof)
        if "rw" not in edges:
            name = "future read" if "real time" in edges else "circular information flow"
        elif "real time" in edges and "wr" not in edges:
            name = "stale read"
        else:
            name = "write skew" if edges.count("rw") > 1 else "read skew"
        return Anomaly(name, tuple(cycle), tuple(proofs), tuple(edges))


def _reversed(before: _Edges) -> dict[int, list[int]]:
    after: dict[int, list[int]] = defaultdict(list)
    for index, edges in before.items():
        for earlier, _ in edges:
            after[earlier].append(index)
    return after
