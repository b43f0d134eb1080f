"""The model of sets that only grow. Its histories are decided without a search.

The sets that the reads return must form a chain, each a subset of the next. That fixes the order below, in which each
operation gets the earliest possible instant:

    adds of the first set | its reads | adds of the second set's new elements | its reads | … | adds that no read saw
"""

from __future__ import annotations

from collections.abc import Sequence
from math import inf
from typing import Any

from tester.porcupine.evidence.explain import refutation
from tester.porcupine.model import Decision, Finding, Model, Traits
from tester.porcupine.models.keyed_requests import Reply, Request, describe_request, request_model, short
from tester.porcupine.operation_timeline import Operation


def set_model() -> Model:
    """Returns the model of sets that start empty and only grow.

    The operations are `Request("add", element)`, and `Request("read")`, which is answered by `Reply(all_elements)`.
    """
    numbers: dict[Any, int] = {}  # a state is a bit mask of elements, since copying a set at each add is too slow

    def step(state: int, input: Request, output: Reply | None) -> tuple[bool, int]:
        if input.op == "add":
            return True, state | 1 << numbers.setdefault(input.value, len(numbers))
        if output is None:
            return True, state
        bits, found = f"{state:b}"[::-1].ljust(len(numbers) + 1, "0"), set(output.value)
        return len(found) == state.bit_count() and all(bits[numbers.get(item, -1)] == "1" for item in found), state

    return request_model(
        ("add", "read"),
        _fault,
        init=int,
        step=step,
        describe_state=lambda state: f"a set of {state.bit_count()}",
        describe_proof=lambda input, output: (
            f"{input.value!r} was added" if input.op == "add" else f"the set was {short(frozenset(output.value))}"
        ),
        decide=_decide,
        traits=lambda input, output: Traits(observer=input.op == "read", total=input.op == "add"),
    )


def _fault(input: Request, output: Reply | None) -> str:
    if input.op == "read" and output is not None and not isinstance(output.value, (tuple, frozenset)):
        return f"it found {output.value!r}; a read finds a collection of all elements"
    return ""


def _decide(operations: Sequence[Operation]) -> Decision:
    adds: dict[Any, list[int]] = {}
    reads: dict[frozenset[Any], list[int]] = {}
    for index, operation in enumerate(operations):
        if operation.input.op == "add":
            adds.setdefault(operation.input.value, []).append(index)
        elif operation.output is not None:
            reads.setdefault(frozenset(operation.output.value), []).append(index)
    placed: list[tuple[float, int, int]] = []  # (instant, position in the chain, operation)

    def place(indices: list[int], earliest: float) -> list[float]:
        position = len(placed)
        placed.extend((max(earliest, operations[index].call_time), position, index) for index in indices)
        return [instant for instant, _, _ in placed[position:]]

    before: frozenset[Any] = frozenset()
    now = -inf
    for found in sorted(reads, key=len):
        if lacking := before - found:
            why = f"it lacks {short(lacking)}, which another read found in a set that was no larger"
            return refutation(operations, reads[found][0], why, describe_request)
        if strange := frozenset(item for item in found - before if item not in adds):
            return refutation(operations, reads[found][0], f"nobody added {short(strange)}", describe_request)
        new = sorted(map(adds.pop, found - before))
        now = max(place(reads[found], max([min(place(indices, now)) for indices in new], default=now)))
        before = found
    place([index for indices in adds.values() for index in indices], now)
    for instant, _, index in placed:
        if (end := operations[index].return_time) is not None and end < instant:
            why = "the reads show that it comes after an operation that was called only after its return"
            return refutation(operations, index, why, describe_request)
    return Decision(True, lambda: Finding([index for _, _, index in sorted(placed)]))
