"""Decides quickly whether a register's history is linearizable, from the operations' intervals alone.

The decision is exact if every value is written only once. In other cases it can still refute many histories.

A value is *unique* if only one operation can have written it. Its *block* is that write, with all operations that saw
the value. In any linearization nothing else changes the state inside a block. So of two blocks, one comes completely
before the other:

    block of 1    |--w1--|      |-r1-|             first: the earliest return in the block (here w1's)
    block of 2            |-w2-|                   last: the latest call (here r1's)

Block X must come before block Y if X.first < Y.last: an operation in X returned before one in Y was called. Every cycle
of this relation contains two blocks that must each come before the other. So there is an order unless there is such a
pair, and finding out takes O(n log n).

A successful cas from one unique value to another joins two blocks into a *chain*, within which the order is known. An
operation that certainly took effect outside a block must not lie strictly within that block's time span.

If all writes are of unique values, and no cas failed or has an unknown outcome, these rules are complete.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, field
from math import inf
from typing import Any

from tester.porcupine.evidence.explain import where
from tester.porcupine.model import Decision, Finding
from tester.porcupine.operation_timeline import Operation, end_of

type _Describe = Callable[[Any, Any], str]
type _Placed = tuple[int, float, float, int]
"""(position within a chain, call, return, operation)."""
type _Places = dict[Any, tuple[_Chain, int]]
"""For each value that has a block: its chain, and the position in that chain at which the value is written."""

_WRITES, _SEES, _REPLACES = range(3)
"""The positions of a block's operations, counted from its write. The chain's next block begins at `_REPLACES`."""


@dataclass(slots=True)
class _Chain:
    """One block, or several that are joined by compare-and-set operations.

    Attributes:
        members: its operations. A lower position means earlier.
        first: the earliest return.
        first_by: the operation that returned then.
        last: the latest call.
        last_by: the operation that was called then.
    """

    members: list[_Placed] = field(default_factory=list)
    first: float = inf
    first_by: int = -1
    last: float = -inf
    last_by: int = -1


@dataclass(frozen=True, slots=True)
class _Conflict:
    """The reason why operation `stuck` cannot be placed: the register keeps one value from `before` to `after`.

    If both are None, no operation can have written the value that `stuck` found.
    """

    stuck: int
    before: int | None = None
    after: int | None = None


class _Register:
    """The blocks and chains of one register, and the first conflict among them."""

    def __init__(self, operations: Sequence[Operation], initial: Hashable) -> None:
        self.operations = operations
        self.initial = initial
        self.exact = True
        """Whether the blocks alone decide the history, so that it is linearizable if there is no conflict."""
        self.chains: list[_Chain] = []
        self.conflict: _Conflict | None = None
        self._sources: dict[Any, list[int]] = {}
        """For each value, the operations that may have written it."""
        for index, operation in enumerate(operations):
            input, output = operation.input, operation.output
            if input.op == "write" or (
                input.op == "cas" and (output is None or output.ok) and input.value != input.expected
            ):
                self._sources.setdefault(input.value, []).append(index)
        self._done = self._find_done_cas()
        """Every cas that certainly took effect."""
        self._outside: list[tuple[float, float, int]] = []
        """(call, return, operation) of operations that certainly took effect outside all blocks."""
        self.conflict = self._unwritten_value() or self._build() or self._disorder() or self._overlap()

    def _unique(self, value: Any) -> bool:
        return value != self.initial and len(self._sources.get(value, ())) == 1

    def _find_done_cas(self) -> set[int]:
        """Finds every cas that certainly took effect.

        Suppose that somebody saw a value, and its only possible writer is a cas with an unknown outcome. Then that cas
        took effect, so it saw its expected value. That value may in turn prove that another cas took effect.
        """
        operations = self.operations
        done = set()
        seen = []
        for index, operation in enumerate(operations):
            input, output = operation.input, operation.output
            if output is not None and input.op == "read":
                seen.append(output.value)
            elif output is not None and input.op == "cas" and output.ok:
                done.add(index)
                seen.append(input.expected)
        known = set()
        while seen:
            value = seen.pop()
            if value not in known:
                known.add(value)
                if self._unique(value):
                    source = self._sources[value][0]
                    if operations[source].input.op == "cas" and source not in done:
                        done.add(source)
                        seen.append(operations[source].input.expected)
        self._seen = known
        """Every value that an operation certainly saw."""
        return done

    def _found(self, index: int) -> Any:
        """Returns the value that an operation certainly saw. Returns `self` as a sentinel if there is no such value."""
        operation = self.operations[index]
        if operation.input.op == "read" and operation.output is not None:
            return operation.output.value
        return operation.input.expected if index in self._done else self

    def _unwritten_value(self) -> _Conflict | None:
        """Finds an operation that saw a value too early: it returned before any possible writer was called."""
        operations = self.operations
        earliest = {
            value: min(operations[index].call_time for index in sources) for value, sources in self._sources.items()
        }
        earliest[self.initial] = -inf
        for index, operation in enumerate(operations):
            value = self._found(index)
            if value is not self and end_of(operation) < earliest.get(value, inf):
                return _Conflict(index)
            if value is not self and value not in earliest:
                return _Conflict(index)
        return None

    def _build(self) -> _Conflict | None:
        """Builds the chains, and assigns each operation to its chain or to `_outside`. Returns a conflict, if any."""
        operations, initial = self.operations, self.initial
        blocks: dict[Any, None] = {value: None for value in self._sources if self._unique(value)}
        if initial not in self._sources:
            blocks[initial] = None
        replaced_by: dict[Any, int] = {}
        for index in sorted(self._done):
            input = operations[index].input
            if input.expected in blocks and input.expected != input.value:
                if input.expected in replaced_by:  # two cas operations replaced the same value
                    return _Conflict(index, replaced_by[input.expected], None)
                replaced_by[input.expected] = index
        places: _Places = {}
        if conflict := self._form_chains(blocks, replaced_by, places):
            return conflict
        for index, operation in enumerate(operations):
            self._put(index, operation, places)
        if initial in places:  # the initial value is there before any operation is called
            places[initial][0].first = -inf
        self.chains = [chain for chain in self.chains if chain.members]
        return None

    def _form_chains(self, blocks: dict[Any, None], replaced_by: dict[Any, int], places: _Places) -> _Conflict | None:
        """Joins the blocks into chains, and fills `places`. Returns a conflict if some blocks form a cycle.

        Args:
            blocks: the values that have a block.
            replaced_by: for some of these values, the cas that certainly replaced the value.
        """
        after = {}
        for value, index in replaced_by.items():
            written = self.operations[index].input.value
            if written in blocks:
                after[value] = written
        inner = set(after.values())
        for root in blocks:
            if root in inner:
                continue
            chain = _Chain()
            self.chains.append(chain)
            value, position = root, 0
            places[value] = (chain, position)
            while value in after:
                value = after[value]
                position += _REPLACES
                places[value] = (chain, position)
        if len(places) < len(blocks):  # the remaining blocks have no root, so they form a cycle
            value = next(value for value in inner if value not in places)
            return _Conflict(self._sources[value][0])
        return None

    def _put(self, index: int, operation: Operation, places: _Places) -> None:
        """Adds one operation to its chain, or to `_outside` if it belongs to none."""
        input, output = operation.input, operation.output
        has_returned = operation.return_time is not None
        if input.op == "read":
            if output is None:
                pass  # a read without a result says nothing
            elif output.value in places:
                self._join(places, output.value, _SEES, index)
            else:
                self._add_outside(index)
        elif index in self._done and input.expected == input.value:  # this cas changes nothing, so it is like a read
            if input.expected in places:
                self._join(places, input.expected, _SEES, index)
            else:
                self._add_outside(index)
        elif not has_returned and input.value not in self._seen:
            pass  # nobody saw its value, so it need not have taken effect
        elif input.op != "write":
            self._put_cas(index, operation, places)
        elif input.value in places:
            self._join(places, input.value, _WRITES, index)
        elif has_returned:
            self._add_outside(index)
        else:
            self.exact = False

    def _put_cas(self, index: int, operation: Operation, places: _Places) -> None:
        """Adds a cas to the block of the value that it wrote, and to the block of the value that it replaced."""
        if index not in self._done:  # it failed, or its outcome is unknown
            self.exact = False
            return
        input = operation.input
        begins_a_block = input.value in places
        ends_a_block = input.expected in places
        if begins_a_block:
            self._join(places, input.value, _WRITES, index)
        if ends_a_block:
            self._join(places, input.expected, _REPLACES, index)
        if not (begins_a_block and ends_a_block):
            self.exact = False
        if not (begins_a_block or ends_a_block) and operation.return_time is not None:
            self._add_outside(index)

    def _join(self, places: _Places, value: Any, offset: int, index: int) -> None:
        chain, position = places[value]
        operation = self.operations[index]
        start, end = operation.call_time, end_of(operation)
        chain.members.append((position + offset, start, end, index))
        if end < chain.first or chain.first_by < 0:
            chain.first, chain.first_by = end, index
        if start > chain.last:
            chain.last, chain.last_by = start, index

    def _add_outside(self, index: int) -> None:
        operation = self.operations[index]
        self.exact = False
        self._outside.append((operation.call_time, end_of(operation), index))

    def _disorder(self) -> _Conflict | None:
        """Finds an operation that returned before an earlier member of its chain was called."""
        for chain in self.chains:
            members = chain.members
            members.sort()
            latest, latest_by = -inf, -1
            greatest, greatest_by = -inf, -1
            before = -1
            for position, start, end, index in members:
                if position != before:
                    latest, latest_by, before = greatest, greatest_by, position
                if end < latest:
                    return _Conflict(index, latest_by, None)
                if start > greatest:
                    greatest, greatest_by = start, index
        return None

    def _overlap(self) -> _Conflict | None:
        """Finds two chains that must each come before the other, or an operation trapped in another chain's span.

        A chain with first < last occupies the register at least for the span from `first` to `last`. These spans must
        not overlap, and every other operation needs an instant that is not strictly within one.
        """
        spans = sorted(
            ((chain.first, chain.last, chain) for chain in self.chains if chain.first < chain.last),
            key=lambda span: span[:2],
        )
        furthest, by = -inf, None
        for first, last, chain in spans:
            if by is not None and first < furthest:
                return self._between(chain.first_by, by)
            if last > furthest:
                furthest, by = last, chain
        firsts = [first for first, _, _ in spans]
        for chain in self.chains:
            if chain.first >= chain.last:
                span = self._around(spans, firsts, chain.last, chain.first)
                if span is not None:
                    return self._between(chain.first_by, span)
        for start, end, index in self._outside:
            span = self._around(spans, firsts, start, end)
            if span is not None:
                return self._between(index, span)
        return None

    @staticmethod
    def _around(
        spans: list[tuple[float, float, _Chain]], firsts: list[float], start: float, end: float
    ) -> _Chain | None:
        """Returns the chain whose span strictly contains [start, end], or None."""
        number = bisect_left(firsts, start) - 1
        return spans[number][2] if number >= 0 and end < spans[number][1] else None

    def _between(self, stuck: int, chain: _Chain) -> _Conflict:
        return _Conflict(stuck, chain.first_by if chain.first > -inf else None, chain.last_by)

    # -------------------------------------------------------------- a linearization

    def order(self) -> list[int]:
        """Returns a linearization by sorting the chains. It is valid only if `exact` is true.

        A chain with a span is sorted by the start of that span. Every other chain gets an instant outside all spans.
        """
        spans = sorted(
            ((chain.first, chain.last, chain) for chain in self.chains if chain.first < chain.last),
            key=lambda span: span[:2],
        )
        firsts = [first for first, _, _ in spans]
        keyed = []
        for number, chain in enumerate(self.chains):
            if chain.first < chain.last:
                keyed.append((chain.first, 1, number))
                continue
            point = chain.last
            around = bisect_left(firsts, point) - 1
            if around >= 0 and point < spans[around][1]:
                point = spans[around][1]
            keyed.append((point, 0, number))
        keyed.sort()
        order = []
        for _, _, number in keyed:
            chain = self.chains[number]
            latest = {
                index: position for position, _, _, index in chain.members
            }  # a cas that joins two blocks is a member of both
            members = sorted({(latest[index], start, index) for _, start, _, index in chain.members})
            order += [index for _, _, index in members]
        return order


def decide_register(operations: Sequence[Operation], initial: Hashable, describe: _Describe) -> Decision | None:
    """Decides whether one register's `RegisterInput` operations are linearizable. Returns None if it takes a search."""
    register = _Register(operations, initial)
    conflict = register.conflict
    if conflict is not None:
        return Decision(False, lambda: Finding([], conflict.stuck, _sentence(operations, conflict, describe)))
    return Decision(True, lambda: Finding(register.order())) if register.exact else None


def _sentence(operations: Sequence[Operation], conflict: _Conflict, describe: _Describe) -> str:
    text = where(operations[conflict.stuck], describe) + " has an impossible result; "
    before, after = (
        "" if index is None else where(operations[index], describe) for index in (conflict.before, conflict.after)
    )
    if before and after:
        return (
            text + "between " + before + " and " + after + " the register keeps one value, which was written only once"
        )
    if before:
        return text + "it must come after " + before + ", or not at all"
    if after:
        return text + "the initial value is still found by " + after
    return text + "no operation called by then can have written the value that it found"
