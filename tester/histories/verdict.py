"""Checks a recorded history. Where the file is ambiguous, notes tell the user what the verdict assumes.

No file states the registers' initial value. A history that is legal from nil needs none. If it is legal only from
another value, the result is undecided until the user names the value. There is one exception: to read the value of a
failed write is the mark of a faulty store, so that history is illegal, and a note only mentions the value. This does
not go for 0, at which many of Jepsen's tests start. A note also suggests any other interpretation of the file that
would make the history legal.
"""

from __future__ import annotations

import contextlib
import math
import time
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from labrpc.errors import UsageError
from tester.histories.edn import Symbol, read_forms, text_of
from tester.histories.history_file import History
from tester.histories.jepsen import JepsenOptions, Understood, fitting_models, understand
from tester.histories.jepsen_events import JepsenEvent
from tester.histories.jepsen_notation import NOTATIONS
from tester.histories.named_models import KNOWN_MODELS, KnownModel
from tester.porcupine import CheckResult, HistoryError, Model, Operation
from tester.porcupine.checker import HistoryCheck
from tester.porcupine.time_limit import TimeLimit

_HINTS_S = 2.0
"""The least time for all extra checks together, which only produce notes.

If the main check took more than half of this, they get twice its time instead.
"""

_MOST_BEGINNINGS = 3
"""How many of the values in a history are tried as the initial value."""


class _KeyValue(NamedTuple):
    key: Hashable
    value: Any


@dataclass(slots=True)
class CheckedHistory:
    """A history with the result of its check.

    Attributes:
        check: the finished check, which provides the evidence.
        seconds: how long the check took, without reading the file.
        notes: sentences for the user about the assumptions behind the result.
        needs_initial: whether the result is undecided because it depends on the registers' initial value.
    """

    history: History
    model: Model
    check: HistoryCheck
    result: CheckResult
    seconds: float = 0.0
    notes: list[str] = field(default_factory=list)
    needs_initial: bool = False

    @property
    def is_vacuous(self) -> bool:
        """Whether no operation has returned. Such a history proves nothing, since any store could produce it."""
        return all(operation.return_time is None for operation in self.history.operations)


def judge(
    recorded: History | Sequence[JepsenEvent],
    model_name: str | None,
    options: JepsenOptions,
    initial: str | None,
    limit: TimeLimit,
) -> CheckedHistory:
    """Checks a history that `read_any` returned, and adds notes about the assumptions behind the verdict.

    Args:
        initial: the initial value of registers or counters, in EDN; None if the user gave none.

    Raises:
        UsageError: there is no model, or the events or `initial` do not fit it.
        HistoryError: the operations are impossible.
    """
    known, understood = _understood(recorded, model_name, options)
    history = History(known.name, understood.time_unit, understood.operations)
    beginning = () if initial is None else (_parse_initial(known, initial, is_json=isinstance(recorded, History)),)
    began = time.perf_counter()
    verdict = _checked(history, known.make(*beginning), limit)
    failed_values: list[Any] = []
    if verdict.result is CheckResult.ILLEGAL and known.begins == "nil" and initial is None:
        plausible_values, failed_values = _possible_beginnings(understood)
        verdict = _from_other_values(verdict, known, plausible_values, limit)
    verdict.seconds = time.perf_counter() - began
    verdict.notes += understood.notes
    if verdict.result is CheckResult.OK and verdict.is_vacuous:
        # For compatibility with stored files, an empty history in the lab's own format stays OK.
        if not isinstance(recorded, History) or recorded.operations:
            verdict.result = CheckResult.UNKNOWN
        verdict.notes.append("No operation succeeded, so the history proves nothing.")
    if verdict.result is CheckResult.OK and understood.unused:
        verdict.notes.append(understood.unused)
    if verdict.result is CheckResult.ILLEGAL:
        brief = TimeLimit(limit.at_most(max(_HINTS_S, 2 * verdict.seconds)))
        for value in failed_values:
            if not brief.is_over and _checked(history, known.make(value), brief).result is CheckResult.OK:
                verdict.notes.append(
                    f"It is linearizable if registers begin at {text_of(value)}; if they do, use --initial."
                )
        for condition, other in understood.others.items():
            with contextlib.suppress(UsageError, HistoryError):  # the file does not fit these options
                read = History(known.name, "", _understood(recorded, model_name, other)[1].operations)
                if _checked(read, verdict.model, brief).result is CheckResult.OK:
                    verdict.notes.append(f"It is linearizable if {condition}.")
    return verdict


def _understood(
    recorded: History | Sequence[JepsenEvent], name: str | None, options: JepsenOptions
) -> tuple[KnownModel, Understood]:
    if isinstance(recorded, History):
        if recorded.model_name is None:
            raise UsageError(f"its first line names no model; name one with --model {'|'.join(KNOWN_MODELS)}")
        if options != JepsenOptions():
            raise UsageError("it is in raftlab's own format; leave out the options for Jepsen's histories")
        return KNOWN_MODELS[recorded.model_name], Understood(recorded.operations, recorded.time_unit)
    if name is None:
        fitting = "|".join(fitting_models(recorded) or NOTATIONS)
        raise UsageError(f"Jepsen's histories name no model; name one with --model {fitting}, or see --model list")
    if name not in NOTATIONS:
        raise UsageError(f"model {name} is for the lab's own format; for Jepsen's transactions use multi-register")
    return KNOWN_MODELS[name], understand(recorded, name, options)


def _parse_initial(known: KnownModel, text: str, *, is_json: bool) -> Any:
    if not known.begins:
        raise UsageError(f"--initial is for registers and counters; {known.name} always begins empty")
    try:
        [(_, value)] = read_forms([text], unwrap=False)
    except UsageError, ValueError:
        raise UsageError(f'--initial {text} is not one value in EDN, such as 0, nil, :red or "a"') from None
    if type(value) is Symbol and (is_json or value.name not in ("true", "false")):  # a shell strips the quotes
        value = {"true": True, "false": False, "null": None}.get(value.name, value.name)
    if known.begins == "0" and type(value) is not int:
        raise UsageError(f"--initial {text} is not an integer, which a counter needs")
    return value


def _checked(history: History, model: Model, limit: TimeLimit) -> CheckedHistory:
    check = HistoryCheck(model, history.operations, limit.left, None)
    return CheckedHistory(history, model, check, check.verdict())


def _from_other_values(
    from_nil: CheckedHistory, known: KnownModel, values: Sequence[Any], limit: TimeLimit
) -> CheckedHistory:
    """Checks a history that is illegal from nil again, with each of `values` as the registers' initial value.

    The result is illegal only if it is so from all of them. It is then explained from the value that fits best.
    """
    best_fit = from_nil
    for value in values:
        verdict = _checked(from_nil.history, known.make(value), limit)
        condition = f"if registers begin at {text_of(value)}"
        if verdict.result is not CheckResult.ILLEGAL:
            verdict.needs_initial = verdict.result is CheckResult.OK
            finding = "is" if verdict.needs_initial else "may be"
            verdict.notes.append(
                f"It {finding} linearizable {condition}, but not if they begin at nil. Name the value with --initial."
            )
            verdict.result = CheckResult.UNKNOWN
            return verdict
        if _placed(verdict) > _placed(best_fit):
            verdict.notes.append(f"This explanation holds {condition}. From nil, it is not linearizable either.")
            best_fit = verdict
    return best_fit


def _possible_beginnings(understood: Understood) -> tuple[list[Any], list[Any]]:
    """Returns the values that may be the initial one: first the plausible ones, then those of failed writes."""
    failed_writes = {write for input in understood.failed_inputs for write in _offered(input)}
    found = _found_before_any_write(understood.operations)
    plausible = dict.fromkeys(each.value for each in found if each not in failed_writes or each.value == 0)
    failed = dict.fromkeys(each.value for each in found if each.value not in plausible)
    return list(plausible)[:_MOST_BEGINNINGS], list(failed)[:_MOST_BEGINNINGS]


def _placed(verdict: CheckedHistory) -> int:
    """Adds up the lengths of each partition's longest order. A wrong initial value makes these orders short."""
    return sum(max(map(len, orders), default=0) for orders in verdict.check.info().partial_linearizations)


def _compared(operation: Operation) -> Iterator[_KeyValue]:
    """Yields the values that a register operation read or expected."""
    input, output = operation.input, operation.output
    if input.op == "cas":
        yield _KeyValue(input.key, input.expected)
    elif output is not None and input.op == "read":
        yield _KeyValue(input.key, output.value)
    elif output is not None and input.op == "txn":
        yield from (_KeyValue((input.key, key), value) for op, key, value in output.value if op == "read")


def _offered(input: Any) -> Iterator[_KeyValue]:
    """Yields the values that a register operation tried to write."""
    if input.op == "txn":
        yield from (_KeyValue((input.key, key), value) for op, key, value in input.value if op == "write")
    elif input.op != "read":
        yield _KeyValue(input.key, input.value)


def _found_before_any_write(operations: Sequence[Operation]) -> list[_KeyValue]:
    """Returns the values other than nil that were read or expected before a write of their register had returned.

    Only these can be the initial value. Those of the earliest answers come first.
    """
    written_at: dict[Hashable, float] = {}
    for operation in operations:
        output = operation.output
        if operation.return_time is not None and output is not None and output.ok:
            for key, _ in _offered(operation.input):
                written_at[key] = min(operation.return_time, written_at.get(key, math.inf))
    in_order = sorted(operations, key=lambda operation: (operation.return_time is None, operation.call_time))
    return [
        found
        for operation in in_order
        for found in _compared(operation)
        if found.value is not None and operation.call_time <= written_at.get(found.key, math.inf)
    ]
