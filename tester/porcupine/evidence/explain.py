"""Explains in one sentence why a history is not linearizable."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import pairwise
from typing import Any

from tester.porcupine.evidence.linearization_info import LinearizationInfo
from tester.porcupine.evidence.stuck_order import StuckOrder
from tester.porcupine.model import Decision, Finding
from tester.porcupine.model_steps import Stepper
from tester.porcupine.operation_timeline import Operation, Time


def moment(time: Time) -> str:
    """Formats a time. A float gets nine digits, enough to distinguish nanoseconds in a run of one second.

    It never gets an exponent for being large, or for lying a hair after zero.
    """
    return str(int(time)) if isinstance(time, int) or time >= 1e9 else f"{round(time, 12):.9g}"


class _Sentence(str):
    """A string that remembers which operations it mentions. The result of `+` remembers those of both sides."""

    named: tuple[Operation, ...] = ()
    suspects: tuple[Operation, ...] = ()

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


def suspecting(explanation: str, suspects: Sequence[Operation]) -> str:
    """Returns the finished `explanation`, for which `suspects_in` will return `suspects`."""
    sentence = _Sentence(explanation)
    sentence.named = named_in(explanation)
    sentence.suspects = tuple(suspects)
    return sentence


def suspects_in(explanation: str) -> tuple[Operation, ...]:
    """Returns the operations whose results may be the wrong ones. By default, that is the first one mentioned."""
    if isinstance(explanation, _Sentence):
        return explanation.suspects or explanation.named[:1]
    return ()


def where(operation: Operation, describe: Callable[[Any, Any], str]) -> str:
    """Describes an operation with its client and times. Concatenate the result with `+`, so that `named_in` works."""
    text = f"{_client(operation)}'s {describe(operation.input, operation.output)} {_times(operation, moment)}"
    return _naming(text, operation)


def one_of(operations: Sequence[Operation], describe: Callable[[Any, Any], str]) -> str:
    """Is like `where`, for one or more alternatives."""
    return _naming(" or ".join(where(operation, describe) for operation in operations), *operations)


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
    """Explains why `culprit` cannot be placed. `order` is the longest linearization found before its return.

    If several operations fit into no valid order, the culprit is the one that returned first. "Contradicts" names an
    operation of `order` whose result may be the wrong one instead. "At best it comes after" names the operation that
    has made the culprit's result impossible, or else the last change of the state.
    """
    operations, model = stepper.operations, stepper.model
    describe = model.describe_operation
    stuck = StuckOrder(stepper, culprit, order)
    text = where(operations[culprit], describe)
    if rivals := [operations[index] for index in stuck.rivals()]:
        text += " contradicts " + one_of(rivals, describe)
        text += f"; {'either result' if len(rivals) == 1 else 'any of these results'} may be the wrong one"
        return suspecting(text, named_in(text))
    text += " has an impossible result"
    place = stuck.obstacle()
    if place is None:
        initial_state = model.describe_state(stuck.states[0])
        return text + f"; no operation before its return changes the initial state, {initial_state}"
    text += "; at best it comes after " + where(operations[stuck.order[place]], describe)
    return text + f", which leaves {model.describe_state(stuck.states[place + 1])}"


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
