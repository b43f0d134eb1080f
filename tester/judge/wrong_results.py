"""Finds the gets and puts whose results may be the wrong ones, in a history that is not linearizable.

The checker names the result with which the history becomes illegal, but that result may be right. If a put takes effect
and still returns VERSION, the checker names whoever notices the new version first.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from tester.porcupine import KvOutput, Operation, kv_model
from tester.porcupine.evidence.explain import named_in, one_of, suspecting, where
from tester.porcupine.models.decide_versioned import is_legal_before
from tester.porcupine.operation_timeline import end_of

_describe = kv_model().describe_operation


def blame_wrong_results(history: Sequence[Operation], explanation: str) -> str:
    """Returns the checker's `explanation` of `history`, or a more direct one, with its suspects; see `suspects_in`."""
    named_operations = [operation for operation in named_in(explanation) if operation.return_time is not None]
    if not named_operations:
        return explanation
    key = named_operations[0].input.key
    operations = [operation for operation in history if operation.input.key == key]
    noticed_at = max(map(end_of, named_operations))
    refused_puts = [put for put in operations if _is_refused(put) and put.call_time <= noticed_at]
    if direct_explanation := _explain_a_refused_value(refused_puts, operations):
        return direct_explanation

    # Only one put can replace a version, so the others at that version were rightly refused.
    replaced_versions = {put.input.version for put in operations if _ended_in(put, "put", "OK")}
    other_puts = [put for put in refused_puts if put.input.version not in replaced_versions]
    other_puts = [put for put in other_puts if put not in named_operations]
    suspects = _suspects_among([*named_operations, *other_puts], operations)
    if unnamed_puts := [put for put in suspects if put in other_puts]:
        explanation += "; " + one_of(unnamed_puts, _describe) + " may have taken effect"
    return suspecting(explanation, suspects)


def _explain_a_refused_value(refused_puts: Sequence[Operation], operations: Sequence[Operation]) -> str:
    """If a get has read a value that only `refused_puts` have, blames those puts. Otherwise returns ""."""
    for get in _first_readers(operations):
        writers = _possible_writers(get, operations)
        if writers and all(put in refused_puts for put in writers):
            text = f"a put of {get.input.key!r} was refused, but its value was read; " + where(get, _describe)
            return suspecting(text + " has the value of " + one_of(writers, _describe), writers)
    return ""


def _ended_in(operation: Operation, op: str, *errs: str) -> bool:
    return operation.input.op == op and operation.return_time is not None and operation.output.err in errs


def _is_refused(operation: Operation) -> bool:
    return _ended_in(operation, "put", "VERSION", "NO_KEY")


def _first_readers(operations: Sequence[Operation]) -> list[Operation]:
    """Returns the first get of each version whose value some refused put has tried to write."""
    refused_values = {put.input.value for put in operations if _is_refused(put)}
    get_by_result: dict[KvOutput, Operation] = {}
    for get in sorted(operations, key=end_of):
        if _ended_in(get, "get", "OK") and get.output.value in refused_values:
            get_by_result.setdefault(get.output, get)
    return list(get_by_result.values())


def _possible_writers(get: Operation, operations: Sequence[Operation]) -> list[Operation]:
    """Returns the puts of the value that `get` has read."""
    puts = (put for put in operations if put.input.op == "put" and put.call_time <= end_of(get))
    return [put for put in puts if put.input.value == get.output.value]


def _suspects_among(candidates: Sequence[Operation], operations: Sequence[Operation]) -> list[Operation]:
    """Returns each candidate without whose result the history is legal until all candidates have returned."""
    end = math.nextafter(max(map(end_of, candidates)), math.inf)
    return [candidate for candidate in candidates if is_legal_before(_without_result(candidate, operations), end)]


def _without_result(candidate: Operation, operations: Sequence[Operation]) -> list[Operation]:
    others = [operation for operation in operations if operation is not candidate]
    if candidate.input.op == "get":
        return others
    return [*others, replace(candidate, output=KvOutput("MAYBE"))]
