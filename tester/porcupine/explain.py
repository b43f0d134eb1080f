"""Explains in one sentence why a history is not linearizable."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import pairwise
from typing import Any

from tester.porcupine.linearization_info import LinearizationInfo
from tester.porcupine.model import Decision, Finding, Operation, Time
from tester.porcupine.model_steps import IMPOSSIBLE, Stepper

__all__ = ["explain_stuck", "explanation_in_seconds", "moment", "named_in", "refutation", "retold", "where"]


def moment(time: Time) -> str:
    """Formats a time. A float gets nine digits, enough to distinguish nanoseconds in a run of one second.

    It never gets an exponent for being large, or for lying a hair after zero.
    """
    return str(int(time)) if isinstance(time, int) or time >= 1e9 else f"{round(time, 12):.9g}"


class _Sentence(str):
    """A string that remembers which operations it mentions. The result of `+` remembers those of both sides."""

    named: tuple[Operation, ...] = ()

    def __add__(self, other: str) -> str:
        return _naming(f"{self}{other}", *self.named, *named_in(other))

    def __radd__(self, other: str) -> str:
        return _naming(f"{other}{self}", *self.named)


def _naming(text: str, *operations: Operation) -> str:
    sentence = _Sentence(text)
    sentence.named = operations
    return sentence


def named_in(explanation: str) -> tuple[Operation, ...]:
    """Returns the operations that an explanation from the checker mentions, in order."""
    return explanation.named if isinstance(explanation, _Sentence) else ()


def where(operation: Operation, describe: Callable[[Any, Any], str]) -> str:
    """Describes an operation with its client and times. Concatenate the result with `+`, so that `named_in` works."""
    text = f"{_client(operation)}'s {describe(operation.input, operation.output)} {_times(operation, moment)}"
    return _naming(text, operation)


def _client(operation: Operation) -> str:
    return f"client {operation.client_id}"


def _times(operation: Operation, shown: Callable[[Time], str]) -> str:
    returned = "" if operation.return_time is None else f", returned at {shown(operation.return_time)}"
    return f"(called at {shown(operation.call_time)}{returned})"


def refutation(
    operations: Sequence[Operation], culprit: int, why: str, describe: Callable[[Any, Any], str]
) -> Decision:
    return Decision(
        False, lambda: Finding([], culprit, where(operations[culprit], describe) + f" has an impossible result; {why}")
    )


def explain_stuck(stepper: Stepper, culprit: int, order: Sequence[int]) -> str:
    """Explains why `culprit` cannot be placed. `order` is the longest linearization found before its return."""
    operations, model = stepper.operations, stepper.model
    stuck = operations[culprit]
    state = stepper.unboxed(stepper.initial)
    last: int | None = None
    for index in order:
        after = stepper.step(state, index)
        if after is IMPOSSIBLE:
            break
        if not stepper.same(after, state):
            last = index
        state = after
    text = where(stuck, model.describe_operation) + " has an impossible result"
    if last is None:
        text += f"; no operation before its return changes the initial state, {model.describe_state(state)}"
    else:
        text += "; at best it comes after " + where(operations[last], model.describe_operation)
        text += f", which leaves {model.describe_state(state)}"
    assert stuck.return_time is not None
    later = [operation for operation in operations if operation.call_time > stuck.return_time]
    if later:
        text += ", and before " + where(min(later, key=lambda operation: operation.call_time), model.describe_operation)
    return text


def explanation_in_seconds(info: LinearizationInfo, origin: Time = 0) -> str:
    """Returns the explanation with its times converted from ns to seconds since `origin`, or "" if there is none."""
    operations = [operation for partition in info.partitions for operation in partition]
    return retold(info.explanation or "", operations, lambda time: (time - origin) / 1e9)


def retold(
    explanation: str,
    operations: Sequence[Operation],
    in_seconds: Callable[[Time], float],
    client: Callable[[Operation], str] = _client,
) -> str:
    """Rewrites what `where` has written into `explanation`, with times in seconds and with other names for clients.

    The times have three decimal places, or as many more as are needed to tell them apart. A gap of one nanosecond does
    not count, because the tester inserts one between a return and a call at the same instant.
    """
    mentioned = [operation for operation in operations if _times(operation, moment) in explanation]
    times = {in_seconds(at) for each in mentioned for at in (each.call_time, each.return_time) if at is not None}
    times -= {time for time, later in pairwise(sorted(times)) if round((later - time) * 1e9) == 1}
    places = next((count for count in range(3, 9) if len({round(time, count) for time in times}) == len(times)), 9)
    for operation in mentioned:
        shown = _times(operation, lambda time: f"{in_seconds(time):.{places}f} s")
        explanation = explanation.replace(_times(operation, moment), shown)
        explanation = explanation.replace(f"{_client(operation)}'s ", f"{client(operation)}'s ")
    return str(explanation)
