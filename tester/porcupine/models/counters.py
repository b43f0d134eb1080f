"""The model of counters.

The adds before and during a read give its result a lower and an upper bound. A read outside these bounds is refuted
without a search.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Sequence
from itertools import accumulate

from tester.porcupine.evidence.explain import refutation
from tester.porcupine.model import Decision, Model, Traits
from tester.porcupine.models.keyed_requests import Reply, Request, describe_request, request_model
from tester.porcupine.models.lookahead import RisingForesight
from tester.porcupine.operation_timeline import Operation, Time, Timeline


def counter_model(initial: int = 0) -> Model:
    """Returns the model of counters that start at `initial`.

    The operations are `Request("add", amount)`, and `Request("read")`, which is answered by `Reply(total)`.
    """
    return request_model(
        ("add", "read"),
        _fault,
        init=lambda: initial,
        step=_step,
        describe_proof=lambda input, output: (
            f"{input.value} was added" if input.op == "add" else f"the counter was {output.value}"
        ),
        decide=lambda operations: _refute(operations, initial),
        traits=_traits,
        foresight=_foresight,
    )


def _fault(input: Request, output: Reply | None) -> str:
    number = input.value if input.op == "add" else 0 if output is None else output.value
    return "" if type(number) is int else f"its value is {number!r}; a counter has integers"


def _step(state: int, input: Request, output: Reply | None) -> tuple[bool, int]:
    if input.op == "add":
        return True, state + input.value
    return output is None or output.value == state, state


def _traits(input: Request, output: Reply | None) -> Traits:
    if input.op == "add":
        return Traits(total=True, restless=input.value != 0, observer=input.value == 0)
    return Traits(observer=True, total=True) if output is None else Traits(observer=True, only_in=output.value)


def _foresight(timeline: Timeline) -> RisingForesight:
    rises = all(add.input.value >= 0 for add in timeline.operations if add.input.op == "add")
    return RisingForesight(timeline, int, lambda read: read.output.value if rises and read.input.op == "read" else None)


def _refute(operations: Sequence[Operation], initial: int) -> Decision | None:
    adds = [(add.call_time, add.return_time, add.input.value) for add in operations if add.input.op == "add"]
    may_gain = _sums(((call, max(n, 0)) for call, _, n in adds), bisect_right)
    may_lose = _sums(((call, min(n, 0)) for call, _, n in adds), bisect_right)
    gained = _sums(((end, max(n, 0)) for _, end, n in adds if end is not None), bisect_left)
    lost = _sums(((end, min(n, 0)) for _, end, n in adds if end is not None), bisect_left)
    for index, operation in enumerate(operations):
        if operation.input.op == "read" and operation.return_time is not None:
            least = initial + gained(operation.call_time) + may_lose(operation.return_time)
            most = initial + lost(operation.call_time) + may_gain(operation.return_time)
            if not least <= operation.output.value <= most:
                why = f"the counter was at least {least} and at most {most}"
                return refutation(operations, index, why, describe_request)
    return None


def _sums(amounts: Iterable[tuple[Time, int]], find: Callable[[list[Time], Time], int]) -> Callable[[Time], int]:
    """Takes (time, amount) pairs, and returns a function that sums the amounts up to a given time.

    An amount at exactly that time is included if `find` is `bisect_right`, and left out if it is `bisect_left`.
    """
    ordered = sorted(amounts)
    times, sums = [time for time, _ in ordered], [0, *accumulate(amount for _, amount in ordered)]
    return lambda time: sums[find(times, time)]
