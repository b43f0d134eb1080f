"""The checker's input: a model (a sequential specification), and a history of operations on the real system.

A history is *linearizable* if each operation can take effect at one instant between its call and its return, so that
the model allows all results in the order of these instants. The intervals are closed: if one operation returns at the
very instant at which another is called, either may come first.

The names are those of the Go library porcupine (github.com/anishathalye/porcupine), in Python's spelling.
"""

from __future__ import annotations

import enum
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Final, Protocol

from tester.porcupine.operation_timeline import Operation, Timeline


class CheckResult(enum.Enum):
    """The verdict of a linearizability check."""

    OK = "ok"
    ILLEGAL = "illegal"
    UNKNOWN = "unknown"
    """The check gave up at its timeout."""


class EventKind(enum.Enum):
    """Whether an `Event` is the call or the return of its operation."""

    CALL = "call"
    RETURN = "return"


@dataclass(frozen=True, slots=True)
class Event:
    """The call or the return of an operation, for histories without times.

    Attributes:
        kind: whether it is the call or the return.
        value: the operation's input, or its output.
        id: identifies the operation. Its call and its return have the same id. An operation without a return event
            never returned.
        client_id: the client that called.
    """

    kind: EventKind
    value: Any
    id: int
    client_id: Hashable = 0


class _AnyState:
    def __repr__(self) -> str:
        return "ANY_STATE"


ANY_STATE: Final = _AnyState()
"""The default of `Traits.only_in` and `Traits.changes_in`: the operation is not tied to a single state."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Traits:
    """Properties of an operation that hold in every state. They save a search from trying the operation in each state.

    All traits are optional, but a wrong one makes verdicts wrong.

    Attributes:
        observer: the operation never changes the state. Examples are a read, and a put that was refused. (A write of 1
            is not an observer: it leaves state 1 as it is, but changes other states.)
        total: the operation is possible in every state.
        blind: the operation is total, and its next state does not depend on the previous one. An example is a write.
        only_in: the only state in which the operation is possible. If there is no such state, leave the default.
        restless: the operation changes every state in which it is possible. An example is an append.
        changes_in: the only state that the operation can change, such as the value that a cas expects. In any other
            state the operation is impossible or, if it is total, has no effect. If the model has a `Model.aspect`,
            give the aspect of the state instead.
    """

    observer: bool = False
    total: bool = False
    blind: bool = False
    restless: bool = False
    only_in: Any = ANY_STATE
    changes_in: Any = ANY_STATE


class Foresight(Protocol):
    """Knowledge about the operations that are still to come. A search uses it to merge states and to skip dead ends."""

    @property
    def nowhere(self) -> Any:
        """The placeholder that replaces every state for which `matters` is false."""

    def matters(self, stage: int, state: Any) -> bool:
        """Whether a remaining operation can tell `state` apart from `nowhere`.

        The remaining operations are those that have not returned before `stage`.
        """

    def hopeless(self, stage: int, state: Any, next_state: Any, used: int) -> bool:
        """Whether a step from `state` to `next_state` is a dead end.

        Args:
            used: a bit mask of the `Timeline` slots of the operations that have taken effect, including this step's.
        """


@dataclass(frozen=True, slots=True)
class Finding:
    """The evidence for a decision on one partition.

    Attributes:
        order: a linearization, as indices of operations: complete if the partition is legal, else as long as possible.
        culprit: the operation that cannot be placed; None if the partition is legal.
        explanation: why it cannot be placed, in one sentence; None if the partition is legal.
    """

    order: list[int]
    culprit: int | None = None
    explanation: str | None = None


@dataclass(frozen=True, slots=True)
class Decision:
    """An exact verdict on one partition. `Model.decide` returns it, so that the general search is not needed.

    Attributes:
        legal: whether the partition is linearizable.
        finding: computes the evidence on demand. If it returns None, the checker searches for evidence instead.
    """

    legal: bool
    finding: Callable[[], Finding | None] = lambda: None


@dataclass(frozen=True, slots=True)
class Contradiction:
    """A few operations of a history whose answers cannot all be right.

    Attributes:
        partition: the index of their partition.
        operations: their indices in that partition, sorted by return. A cycle is listed in cycle order instead.
        proofs: for each operation, what its answer proves about some instant between its call and its return.
        earlier: how many of the earlier answers are assumed to be right; 0 if the contradiction needs none of them.
        title: the model's own name for the contradiction, which replaces the usual `headline`.
        edges: if the operations form a cycle, the name of the edge from each to the next.
    """

    partition: int
    operations: tuple[int, ...]
    proofs: tuple[str, ...]
    earlier: int
    title: str = ""
    edges: tuple[str, ...] = ()

    @property
    def headline(self) -> str:
        """The sentence that introduces the list of the answers."""
        if self.title:
            return self.title
        count = len(self.operations)
        if count == 1:
            return "No order of the operations that were called by its return explains this answer:"
        given = "After the earlier answers" if self.earlier else "Whenever the other operations took effect"
        return f"{given}, these {count} answers cannot {'both' if count == 2 else 'all'} be right:"


def _describe(input: Any, output: Any) -> str:
    return f"{input!r} -> {output!r}"


@dataclass(frozen=True, kw_only=True)
class Model:
    """A sequential specification.

    States are immutable values: `step` returns a new state and does not change the old one.

    Attributes:
        init: returns the initial state.
        step: takes (state, input, output) and returns (whether the output is right in this state, the next state). If
            the operation never returned, the output is None, and the result is whether it can take effect at all.
        partition: splits a history into independent histories, for example one per key (P-compositionality). Without
            it, the history is checked as a whole.
        partition_events: like `partition`, for a history of events.
        equal: compares two states. The default is `==`.
        hash: hashes a state. Equal states must have equal hashes. The default is the built-in `hash`, where it works.
        describe_operation: formats (input, output) as text, for explanations and drawings.
        describe_state: formats a state as text.
        describe_proof: returns what (input, output) proves, as in "the register held 3". Contradictions show this.
        contradiction: returns the answers to show for an illegal partition, or None to leave that to a search.
        property: the adjective that reports use for a legal history.

    The other attributes make checks faster. They do not change a verdict, as long as they are right:

    Attributes:
        validate: raises `HistoryError` if a history's inputs or outputs are not this model's.
        decide: returns an exact verdict on one partition, or None to leave the partition to a search.
        traits: takes (input, output) and returns the properties of the operation that hold in every state.
        aspect: returns the part of a state that `Traits.changes_in` refers to. The default is the whole state.
        foresight: takes a partition's timeline and returns knowledge about the operations that are still to come.
    """

    init: Callable[[], Any]
    step: Callable[[Any, Any, Any], tuple[bool, Any]]
    partition: Callable[[Sequence[Operation]], list[list[Operation]]] | None = None
    partition_events: Callable[[Sequence[Event]], list[list[Event]]] | None = None
    equal: Callable[[Any, Any], bool] | None = None
    hash: Callable[[Any], int] | None = None
    describe_operation: Callable[[Any, Any], str] = _describe
    describe_state: Callable[[Any], str] = repr
    describe_proof: Callable[[Any, Any], str] = lambda input, output: "it took effect with this result"
    validate: Callable[[Sequence[Operation]], None] | None = None
    decide: Callable[[Sequence[Operation]], Decision | None] | None = None
    traits: Callable[[Any, Any], Traits] | None = None
    aspect: Callable[[Any], Hashable] | None = None
    foresight: Callable[[Timeline], Foresight] | None = None
    contradiction: Callable[[Sequence[Operation]], Contradiction | None] | None = None
    property: str = "linearizable"


@dataclass(frozen=True, kw_only=True)
class NondeterministicModel:
    """A specification in which one operation may lead to several states.

    `to_model` turns it into a `Model` whose states are sets of these states.

    Attributes:
        init: returns all possible initial states.
        step: takes (state, input, output) and returns all possible next states, or none if the output is wrong.

    The other attributes are as in `Model`; `equal` and `hash` are for a single state.
    """

    init: Callable[[], Sequence[Any]]
    step: Callable[[Any, Any, Any], Sequence[Any]]
    partition: Callable[[Sequence[Operation]], list[list[Operation]]] | None = None
    partition_events: Callable[[Sequence[Event]], list[list[Event]]] | None = None
    equal: Callable[[Any, Any], bool] | None = None
    hash: Callable[[Any], int] | None = None
    describe_operation: Callable[[Any, Any], str] = _describe
    describe_state: Callable[[Any], str] = repr

    def to_model(self) -> Model:
        """Returns the deterministic model whose state is the set of all possible states (the subset construction)."""
        plain = self.equal is None and self.hash is None

        def same(left: Any, right: Any) -> bool:
            return bool(left == right if self.equal is None else self.equal(left, right))

        def gather(states: Iterable[Any]) -> Any:
            found = list(states)
            if plain:
                try:
                    return frozenset(found)
                except TypeError:  # unhashable states
                    pass
            distinct: list[Any] = []
            for state in found:
                if not any(same(state, other) for other in distinct):
                    distinct.append(state)
            return tuple(distinct)

        def step(states: Any, input: Any, output: Any) -> tuple[bool, Any]:
            following = gather(after for state in states for after in self.step(state, input, output))
            return (True, following) if following else (False, states)

        def equal(left: Any, right: Any) -> bool:
            return len(left) == len(right) and all(any(same(one, other) for other in right) for one in left)

        def hash_of(states: Any) -> int:
            assert self.hash is not None
            return hash(frozenset(self.hash(state) for state in states))

        return Model(
            init=lambda: gather(self.init()),
            step=step,
            partition=self.partition,
            partition_events=self.partition_events,
            equal=None if plain else equal,
            hash=None if self.hash is None else hash_of,
            describe_operation=self.describe_operation,
            describe_state=lambda states: "{" + ", ".join(sorted(map(self.describe_state, states))) + "}",
        )
