"""Finds a few answers in an illegal history that cannot all be right.

To *forget* an answer is to treat its operation as one that never returned, or to leave it out if it changes nothing.
Forgetting only allows more orders. So if the history stays illegal, the remaining answers contradict each other.

    answers, by return                              w(3)  w(1)  r(1)  w(2)  r(2)  r(1)  w(4)
    the shortest illegal prefix ends with                                         r(1)
    with that answer kept, the shortest ends with                     w(2)
    with both kept, the shortest ends with                w(1)        and these three are illegal by themselves

An answer is forgotten only if the rest is proved illegal. If a check exceeds its budget, the result is larger than
necessary, but still right.
"""

from __future__ import annotations

import contextlib
from collections.abc import Sequence
from dataclasses import replace

from tester.porcupine.errors import ModelError
from tester.porcupine.linearization_info import LinearizationInfo
from tester.porcupine.model import CheckResult, Contradiction, Model, NondeterministicModel, Operation
from tester.porcupine.partition_check import PartitionCheck
from tester.porcupine.time_limit import OutOfTime, TimeLimit

__all__ = ["Contradiction", "contradiction_of_the_culprit", "find_contradiction"]

_FEW, _MOST = 3, 4
"""A contradiction may list `_MOST` answers if they are illegal by themselves.

If more would be needed, it lists only `_FEW`, and assumes that the earlier answers are right.
"""

_BUDGET, _BUDGET_FACTOR = 20_000, 10
"""Each check may explore `_BUDGET` configurations, plus `_BUDGET_FACTOR` per operation."""


def find_contradiction(
    model: Model | NondeterministicModel, info: LinearizationInfo, *, timeout: float | None = 10.0
) -> Contradiction | None:
    """Finds the earliest contradiction in the illegal partition of `info`.

    Returns None if there is no such partition, if no contradiction is found within `timeout` seconds, or if the model
    cannot take operations that never returned.
    """
    if info.culprit is None:
        return None
    partition, culprit = info.culprit
    limit = TimeLimit(timeout)
    with contextlib.suppress(OutOfTime):
        if (find_own := limit.watched(model).contradiction) and (own := find_own(info.partitions[partition])):
            return replace(own, partition=partition)
    answers = _Answers(model, info.partitions[partition], limit)
    places: list[int] = []
    with contextlib.suppress(OutOfTime, ModelError):
        count = answers.illegal_prefix(culprit)
        while count and len(places) < _MOST:
            places.append(count - 1)
            count = answers.fewest(places, count - 1)
        if not count:
            return answers.contradiction(partition, places, 0)
    del places[_FEW:]
    return answers.contradiction(partition, places, min(places, default=0))


def contradiction_of_the_culprit(
    model: Model, info: LinearizationInfo, partition: int, blamed: Sequence[int], *, timeout: float = 10.0
) -> Contradiction | None:
    """Finds a contradiction that involves the culprit. It need not be the earliest one.

    `blamed` has the indices in `partition` of the culprit, and then of the operations that are said to contradict it.
    """
    earliest = find_contradiction(model, info, timeout=timeout)
    if earliest is None or (earliest.partition == partition and blamed[0] in earliest.operations):
        return earliest
    with contextlib.suppress(OutOfTime, ModelError):
        answers = _Answers(model, info.partitions[partition], TimeLimit(timeout))
        return answers.contradiction(partition, answers.illegal_among(blamed), 0)
    return None


class _Answers:
    """The operations of a partition that returned. A *place* is a position among them, in the order of returns."""

    def __init__(self, model: Model | NondeterministicModel, operations: Sequence[Operation], limit: TimeLimit) -> None:
        self._model, self._operations, self._limit = limit.watched(model), operations, limit
        self._ends = {index: end for index, call in enumerate(operations) if (end := call.return_time) is not None}
        self._order = sorted(self._ends, key=self._ends.__getitem__)
        traits = self._model.traits
        self._forgotten = [
            None
            if traits and traits(operation.input, operation.output).observer
            else Operation(operation.client_id, operation.input, operation.call_time)
            for operation in operations
        ]

    def illegal_prefix(self, culprit: int) -> int:
        """Returns the length of the shortest illegal prefix of the answers, or 0 if none can be proved illegal.

        The search starts at the answer of `culprit`, which should be close to the end of that prefix.
        """
        count = self._order.index(culprit) + 1 if culprit in self._ends else len(self._order)
        legal, stride = -1, 1
        while not self._are_illegal(count, ()):
            if count == len(self._order):
                return 0
            legal, count, stride = count, min(count + stride, len(self._order)), stride * 4
        return self.fewest((), count, legal)

    def illegal_among(self, named: Sequence[int]) -> list[int]:
        """Returns the places of the `named` operations if their answers alone are illegal, and otherwise []."""
        places = [place for place, index in enumerate(self._order) if index in named]
        return places if self._are_illegal(0, places) else []

    def fewest(self, places: Sequence[int], illegal: int, legal: int = -1) -> int:
        """Returns the smallest n for which the first n answers, plus the answers at `places`, are illegal.

        The caller knows that n = `illegal` is enough and that n = `legal` is not. The search starts near `illegal`,
        because the result is usually there, and checks are cheapest there.
        """
        stride = 1
        while illegal - legal > 1:
            count = max(illegal - stride, (illegal + legal) // 2 if legal >= 0 else 0)
            if self._are_illegal(count, places):
                illegal, stride = count, stride * 4
            else:
                legal = count
        return illegal

    def _are_illegal(self, count: int, places: Sequence[int]) -> bool:
        if self._limit.is_over:
            raise OutOfTime
        kept = {*self._order[:count], *(self._order[place] for place in places)}
        if not kept:
            return False
        end = max(map(self._ends.__getitem__, kept))
        left = (other if index in kept else self._forgotten[index] for index, other in enumerate(self._operations))
        check = PartitionCheck(self._model, [other for other in left if other is not None and other.call_time <= end])
        check.look_on(_BUDGET + _BUDGET_FACTOR * len(check.operations))
        return check.verdict is CheckResult.ILLEGAL

    def contradiction(self, partition: int, places: Sequence[int], earlier: int) -> Contradiction | None:
        indices = tuple(self._order[place] for place in sorted(places))
        named = map(self._operations.__getitem__, indices)
        proofs = tuple(self._model.describe_proof(answer.input, answer.output) for answer in named)
        return Contradiction(partition, indices, proofs, earlier) if indices else None
