"""The model of first-in, first-out queues. If no value is enqueued twice, a history is decided without a search.

Each value has a *stay*: its enqueue and its dequeue. Some values are in no dequeue's answer. A dequeue that never
returned may have taken such a value, so the oldest of them is paired with the earliest such dequeue, and so on. The
history is linearizable if

- the stays can be ordered so that both their enqueues and their dequeues respect real time, and
- each dequeue that found nothing has an instant at which the queue may have been empty.
"""

from __future__ import annotations

import heapq
from bisect import bisect_left
from collections.abc import Sequence
from itertools import zip_longest
from math import inf
from typing import Any, NamedTuple

from tester.porcupine.evidence.explain import refutation
from tester.porcupine.model import Decision, Finding, Model, Traits
from tester.porcupine.models.keyed_requests import Reply, Request, describe_request, request_model, short
from tester.porcupine.operation_timeline import Operation


def queue_model() -> Model:
    """Returns the model of first-in, first-out queues.

    The operations are `Request("enqueue", value)` and `Request("dequeue")`. A dequeue is answered by `Reply(oldest)`,
    or by `Reply(None)` if the queue is empty.
    """
    return request_model(
        ("enqueue", "dequeue"),
        lambda input, _: "it enqueues nothing" if input.op == "enqueue" and input.value is None else "",
        init=tuple,
        step=_step,
        describe_state=short,
        describe_proof=_proof,
        decide=_decide,
        traits=lambda input, output: Traits(observer=input.op == "dequeue" and output == Reply()),
    )


def _step(state: tuple[Any, ...], input: Request, output: Reply | None) -> tuple[bool, tuple[Any, ...]]:
    if input.op == "enqueue":
        return True, (*state, input.value)
    return output is None or bool(output.value == (state[0] if state else None)), state[1:]


def _proof(input: Request, output: Reply) -> str:
    if input.op == "enqueue":
        return f"{input.value!r} entered the queue"
    return (
        "the queue was empty" if output.value is None else f"{output.value!r} was the oldest value, and left the queue"
    )


class _Stay(NamedTuple):
    """A value's time in the queue. It enters in [in_from, in_by] and leaves in [out_from, out_by]; inf means never."""

    out_from: float
    out_by: float
    in_from: float
    in_by: float
    enqueue: int
    dequeue: int | None


class _NoPlace(Exception):
    """Raised with (index, reason) for an operation that cannot be placed."""


def _decide(operations: Sequence[Operation]) -> Decision | None:
    enqueues = {call.input.value: index for index, call in enumerate(operations) if call.input.op == "enqueue"}
    if len(enqueues) < sum(operation.input.op == "enqueue" for operation in operations):
        return None
    try:
        stays = _in_order(_stays(operations, enqueues))
        empty = _empty_instants(operations, stays)
    except _NoPlace as refuted:
        return refutation(operations, refuted.args[0], refuted.args[1], describe_request)
    return Decision(True, lambda: Finding(_linearization(stays, empty)))


def _stays(operations: Sequence[Operation], enqueues: dict[Any, int]) -> list[_Stay]:
    """Pairs enqueues with dequeues, and removes the dequeued values from `enqueues`."""
    calls = [operation.call_time for operation in operations]
    ends = [inf if operation.return_time is None else operation.return_time for operation in operations]
    pairs: list[tuple[int, int | None]] = []
    pending = []
    for index, operation in enumerate(operations):
        if operation.input.op == "dequeue" and operation.output is None:
            pending.append(index)
        elif operation.input.op == "dequeue" and operation.output.value is not None:
            enqueue = enqueues.pop(operation.output.value, None)
            if enqueue is None or ends[index] < calls[enqueue]:
                raise _NoPlace(index, "nobody had enqueued that value, or another dequeue got it too")
            pairs.append((enqueue, index))
    left = sorted((index for index in enqueues.values() if ends[index] < inf), key=ends.__getitem__)
    pairs += zip_longest(left, sorted(pending, key=calls.__getitem__)[: len(left)])
    stays = []
    for put, got in pairs:
        out_from, out_by = (inf, inf) if got is None else (max(calls[put], calls[got]), ends[got])
        stays.append(_Stay(out_from, out_by, calls[put], min(ends[put], out_by), put, got))
    return stays


def _in_order(stays: list[_Stay]) -> list[_Stay]:
    """Returns the stays in queue order. Of the values that may enter next, the one that can leave first is chosen."""
    waiting = sorted(stays, key=lambda stay: stay.in_from, reverse=True)
    ready: list[_Stay] = []
    order: dict[_Stay, None] = {}
    latest = -inf
    for due in sorted(stays, key=lambda stay: stay.in_by):
        while waiting and waiting[-1].in_from <= due.in_by:
            heapq.heappush(ready, waiting.pop())
        while due not in order:
            stay = heapq.heappop(ready)
            if stay.out_by < latest:
                raise _NoPlace(stay.dequeue, "an older value was still in the queue")
            latest = max(latest, stay.out_from)
            order[stay] = None
    return list(order)


def _empty_instants(operations: Sequence[Operation], stays: list[_Stay]) -> list[tuple[float, int]]:
    """Returns a sorted list of (instant, operation) for the dequeues that found the queue empty."""
    starts, ends = [-inf], [-inf]  # of the open intervals in which the queue is certainly not empty
    for start, end in sorted((stay.in_by, stay.out_from) for stay in stays if stay.in_by < stay.out_from):
        if start < ends[-1]:
            ends[-1] = max(ends[-1], end)
        else:
            starts.append(start)
            ends.append(end)
    found = []
    for index, operation in enumerate(operations):
        if operation.input.op == "dequeue" and operation.return_time is not None and operation.output.value is None:
            instant = max(operation.call_time, ends[bisect_left(starts, operation.call_time) - 1])
            if instant > operation.return_time:
                raise _NoPlace(index, "the queue was never empty during the call")
            found.append((instant, index))
    return sorted(found)


def _linearization(stays: list[_Stay], empty: list[tuple[float, int]]) -> list[int]:
    """Merges the stays and the dequeues that found the queue empty into one order.

    A value that cannot leave by the instant of such a dequeue enters only after it.
    """
    placed: list[tuple[float, int]] = []
    entered = left = -inf
    passed = 0
    for stay in stays:
        while passed < len(empty) and empty[passed][0] < stay.out_from:
            placed.append(empty[passed])
            entered = empty[passed][0]
            passed += 1
        entered, left = max(entered, stay.in_from), max(left, stay.out_from)
        placed.append((entered, stay.enqueue))
        if stay.dequeue is not None:
            placed.append((left, stay.dequeue))
    return [index for _, index in sorted(placed + empty[passed:], key=lambda pair: pair[0])]
