"""Converts Jepsen's events to operations, by pairing each call with its completion.

    :ok       The operation took effect, with this result.
    :fail     It did not take effect, and is left out. The reason is unknown.
    :info     The outcome is unknown: it may take effect at any later time. Such a read is left out.
    (none)    The same as :info.

`JepsenOptions` settles what a file leaves ambiguous. Each assumption is returned with the operations, so that the
verdict can mention it.
"""

from __future__ import annotations

import contextlib
import functools
import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from operator import attrgetter
from typing import Any, Final, NamedTuple

from labrpc.errors import UsageError
from tester.histories.edn import Symbol, text_of
from tester.histories.jepsen_events import JepsenEvent
from tester.histories.jepsen_notation import NOTATIONS, Notation, is_pair, pair
from tester.porcupine.operation_timeline import Operation

_OBSERVERS: Final = ("read", "get")
_FALSE: Final = Symbol("false")


@dataclass(frozen=True, slots=True)
class JepsenOptions:
    """The user's options for interpreting a Jepsen history. An option that is None is inferred from the events.

    Attributes:
        keys: whether values are [key value].
        by_time: whether the events are ordered by `:time`, instead of by `:index` or by line.
        failed_cas_compared: whether a `:fail` of a cas without an `:error` means that the comparison failed. If not,
            the cas is left out.
        skip_nil_reads: whether to ignore reads of nil, as Knossos does.
    """

    keys: bool | None = None
    by_time: bool | None = None
    failed_cas_compared: bool = False
    skip_nil_reads: bool = False


@dataclass(slots=True)
class Understood:
    """The operations of a Jepsen history, with the assumptions that were made to interpret its events.

    Attributes:
        time_unit: "ns", or "" if the times are floats or just the numbers of the events.
        notes: sentences about the assumptions that any verdict depends on.
        unused: a sentence that warns of events which were left out, but might make the history illegal if they were
            used; "" if there are none.
        others: alternative options that also fit the file. Each key completes the sentence "It is linearizable if …".
        failed_inputs: the inputs of the calls that ended with `:fail`.
    """

    operations: list[Operation] = field(default_factory=list)
    time_unit: str = ""
    notes: list[str] = field(default_factory=list)
    unused: str = ""
    others: dict[str, JepsenOptions] = field(default_factory=dict)
    failed_inputs: list[Any] = field(default_factory=list)


class _Call(NamedTuple):
    """A call, and its completion if it has one. `called` and `returned` are the positions of these two events."""

    asked: JepsenEvent
    called: int
    client: Any
    answer: JepsenEvent | None
    returned: int


def understand(events: Sequence[JepsenEvent], model_name: str, options: JepsenOptions) -> Understood:
    """Converts `events` to operations of the named model, in the order of their calls.

    Raises:
        UsageError: an event does not fit the others, or the model. The message begins with its line's number.
    """
    found = Understood()
    events, times = _in_order(events, options, found)
    calls = _calls(events)
    notation = NOTATIONS[model_name]
    converter = _Converter(notation, times, options, has_keys=_has_keys(calls, model_name, options, found))
    for call in calls:
        asked = call.asked
        op = notation.ops.get(asked.function)
        if op is None:
            raise _unknown_operation(asked, model_name, events)
        try:
            converter.add(op, call)
        except ValueError as error:
            raise UsageError(f"line {asked.line}: :{asked.function} {error}") from error
    found.operations = converter.operations
    found.failed_inputs = converter.failed_inputs
    if converter.failed_cas and not options.failed_cas_compared:
        advice = "If each found another value, add --failed-cas-compared."
        found.unused = f"Left out: {converter.failed_cas:,} failed cas. {advice}"
    if converter.nil_reads and not options.skip_nil_reads:
        assumption = "a read of nil says nothing, as in Knossos: --skip-nil-reads"
        found.others[assumption] = replace(options, skip_nil_reads=True)
    return found


class _Converter:
    """Converts calls to operations, and counts the calls whose meaning depends on an option.

    Attributes:
        failed_cas: how many cas calls have failed in a way that may mean that the comparison failed.
        nil_reads: how many reads have found nil.
    """

    def __init__(self, notation: Notation, times: Sequence[Any], options: JepsenOptions, *, has_keys: bool) -> None:
        self._notation = notation
        self._times = times
        self._options = options
        self._has_keys = has_keys
        self._input_of = functools.lru_cache(4096)(notation.input_of)
        self._output_of = functools.lru_cache(4096)(notation.output_of)
        self.operations: list[Operation] = []
        self.failed_inputs: list[Any] = []
        self.failed_cas = 0
        self.nil_reads = 0

    def add(self, op: str, call: _Call) -> None:
        """Adds the operations that `call` stands for, if there are any. `op` is the model's name for its function.

        Raises:
            ValueError: the call does not fit the model, or its completion does not fit the call.
        """
        answer = call.answer
        if answer is None or answer.type == "info":
            self._add_unknown(op, call)
        elif answer.type != "fail":
            self._add_completed(op, call, answer)
        else:
            self._add_failed(op, call, answer)

    def _add_failed(self, op: str, call: _Call, answer: JepsenEvent) -> None:
        with contextlib.suppress(ValueError):  # a call that had no effect need not fit the model
            self.failed_inputs.append(self._asked_input(op, call.asked))
        if op == "cas" and answer.error is None and answer.value == call.asked.value:
            self.failed_cas += 1
            if self._options.failed_cas_compared:
                self._add_completed(op, call, answer)

    def _add_unknown(self, op: str, call: _Call) -> None:
        asked = call.asked
        if asked.function == "drain":
            raise ValueError("has an unknown outcome, so nobody knows how many values it took")
        if op in _OBSERVERS:  # it has neither an effect nor a result
            return
        self.operations.append(Operation(call.client, self._asked_input(op, asked), self._times[call.called]))

    def _asked_input(self, op: str, asked: JepsenEvent) -> Any:
        key, value = pair(asked.value, "key value") if self._has_keys else (asked.key, asked.value)
        return self._input_of(op, value, key)

    def _add_completed(self, op: str, call: _Call, answer: JepsenEvent) -> None:
        asked = call.asked
        key, value, result = _keyed(asked, answer) if self._has_keys else (asked.key, asked.value, answer.value)
        if key is None:
            key = answer.key
        if op == "read" and result is None:
            self.nil_reads += 1
            if self._options.skip_nil_reads:
                return
        elif result != value and op in ("write", "cas", "enqueue") and not self._notation.has_pairs:
            value = _written(value, result)
        input = self._input_of(op, value, key)
        call_time, return_time = self._times[call.called], self._times[call.returned]
        if asked.function == "drain":
            for client, item in _drained(call.client, result):
                self.operations.append(Operation(client, input, call_time, self._output_of(op, item), return_time))
        else:
            output = self._output_of(op, result) if answer.type == "ok" else self._notation.refused
            self.operations.append(Operation(call.client, input, call_time, output, return_time))


def _written(value: Any, result: Any) -> Any:
    """Returns the value that an operation wrote, given that its call has `value` but its completion has `result`.

    That is `value`, unless the call has none. A `result` such as "OK" is only an acknowledgement. Raises `ValueError`
    if `result` contradicts the call.
    """
    if value is None:
        return result
    if result is _FALSE or (type(result) is type(value) and str(result).lower() not in ("ok", ":ok")):
        raise ValueError(f"of {text_of(value)} ends as :ok with {text_of(result)}; it must repeat its value, or :fail")
    return value


def _drained(client: Any, values: Any) -> Iterator[tuple[str, Any]]:
    """Returns (a new client name, value) for each value that a `:drain` took from a queue.

    A drain counts as several concurrent dequeues. A client has one operation at a time, so each needs its own client.
    """
    if not isinstance(values, (tuple, frozenset)):
        raise ValueError(f"found {text_of(values)}; it needs a collection")
    return ((f"{client}.{number}", value) for number, value in enumerate(values, 1))


def _in_order(
    events: Sequence[JepsenEvent], options: JepsenOptions, found: Understood
) -> tuple[Sequence[JepsenEvent], Sequence[Any]]:
    """Returns the events in the order in which they happened, and the time of each."""
    has_indices = all(type(row.index) is int for row in events) and len({row.index for row in events}) == len(events)
    if has_indices:
        events = sorted(events, key=attrgetter("index"))
    if not all(type(row.time) is int or (type(row.time) is float and math.isfinite(row.time)) for row in events):
        if options.by_time:
            raise UsageError("--by-time needs a number as :time of every event")
        return events, range(len(events))
    by_time, times = options.by_time, list(map(attrgetter("time"), events))
    if all(first < second for first, second in pairwise(times)):
        by_time = True
    elif by_time is None:
        by_time = not has_indices and times != sorted(times) and _rise_in_each_process(events)
        if by_time:
            found.notes.append(
                "The lines are not in the order of their times. The times were used; to use the lines' order, add "
                "--by-line."
            )
        else:
            found.others["only :time orders the events: --by-time"] = replace(options, by_time=True)
    if not by_time:
        return events, range(len(events))
    found.time_unit = "ns" if all(type(time) is int for time in times) else ""
    return sorted(events, key=attrgetter("time")), sorted(times)


def _rise_in_each_process(events: Iterable[JepsenEvent]) -> bool:
    latest: dict[Any, Any] = {}
    for event in events:
        if event.time < latest.get(event.process, event.time):
            return False
        latest[event.process] = event.time
    return True


def _calls(events: Sequence[JepsenEvent]) -> list[_Call]:
    """Pairs each call with its completion.

    A process that calls again after :info counts as a new client, since its last operation may still be running.
    """
    calls: dict[int, Any] = {}
    pending: dict[Any, tuple[JepsenEvent, int, Any]] = {}
    lives: dict[Any, int] = {}
    for number, event in enumerate(events):
        process = event.process
        before = pending.pop(process, None)
        if event.type == "invoke":
            if before is not None:
                raise UsageError(
                    f"line {event.line}: process {process} calls :{event.function}, but its :{before[0].function} of "
                    f"line {before[0].line} has not returned"
                )
            client = process if type(process) is int else str(process)
            calls[number] = pending[process] = (
                event,
                number,
                f"{client} ({lives[process]})" if process in lives else client,
            )
        elif before is None:
            if event.type != "info":  # an :info without a call is only a remark, for example about a fault
                raise UsageError(f"line {event.line}: :{event.type} of process {process}, which has nothing pending")
        elif event.function != before[0].function:
            raise UsageError(
                f"line {event.line}: :{event.type} of :{event.function}, but process {process} called "
                f":{before[0].function} on line {before[0].line}"
            )
        else:
            calls[before[1]] = _Call(*before, event, number)
            if event.type == "info":
                lives[process] = lives.get(process, 1) + 1
    for before in pending.values():
        calls[before[1]] = _Call(*before, None, -1)
    return list(calls.values())


def _has_keys(calls: Sequence[_Call], model_name: str, options: JepsenOptions, found: Understood) -> bool:
    """Whether the values are [key value] pairs. That is certain if a read is called with [key nil]."""
    if options.keys is not None:
        return options.keys
    notation = NOTATIONS[model_name]

    def may_have_key(event: JepsenEvent) -> bool:
        value, op = event.value, notation.ops.get(event.function)
        if not is_pair(value) or event.key is not None or value[0] is None or (op == "txn" and type(value[0]) is tuple):
            return False
        return is_pair(value[1]) or not (op == "cas" or (notation.has_pairs and op not in _OBSERVERS))

    if not all(call.asked.value is None or may_have_key(call.asked) for call in calls):
        return False
    if not calls or any(call.asked.value is None for call in calls):
        found.others["its values are [key value]: --keys"] = replace(options, keys=True)
        return False
    if not any(call.asked.value[1] in (None, (None, None)) for call in calls):
        found.notes.append("Values are read as [key value]. If they are plain pairs, add --no-keys.")
    return True


def _keyed(asked: JepsenEvent, answer: JepsenEvent) -> tuple[Any, Any, Any]:
    """Splits off the key, and returns (key, the call's value, the completion's value)."""
    key, value = pair(answer.value if asked.value is None else asked.value, "key value")
    if not is_pair(answer.value):
        return key, value, answer.value
    if answer.value[0] != key:
        raise ValueError(f"of key {text_of(key)} ends with key {text_of(answer.value[0])} on line {answer.line}")
    return key, value, answer.value[1]


def fitting_models(events: Iterable[JepsenEvent]) -> list[str]:
    functions = {event.function for event in events if event.type == "invoke"}
    return [name for name, notation in NOTATIONS.items() if functions <= notation.ops.keys()]


def _unknown_operation(event: JepsenEvent, model_name: str, events: Iterable[JepsenEvent]) -> UsageError:
    known = ", :".join(dict.fromkeys(NOTATIONS[model_name].ops.values()))
    advice = f"try --model {'|'.join(fitting_models(events) or ['list'])}"
    return UsageError(
        f"line {event.line}: :{event.function} is not an operation of {model_name}, which has :{known}; {advice}"
    )


def refuse_list_append(events: Iterable[JepsenEvent]) -> None:
    """Raises a `UsageError` if `events` contain transactions that append to lists. The message points to Elle."""
    for event in events:
        steps = event.value if event.function == "txn" and type(event.value) is tuple else ()
        if steps and any(type(step) is tuple and step and str(step[0]) in (":append", "append") for step in steps):
            raise UsageError(
                f"line {event.line}: transactions that append to lists are checked by Elle: "
                "elle-cli --model list-append FILE"
            )
