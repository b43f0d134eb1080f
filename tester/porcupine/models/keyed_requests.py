"""The request and reply types for objects that are addressed by key, and the helpers that their models share."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
from typing import Any

from tester.porcupine.errors import HistoryError
from tester.porcupine.model import Event, EventKind, Model
from tester.porcupine.operation_timeline import Operation

_MOST_ITEMS = 8


@dataclass(frozen=True, slots=True)
class Request:
    """A request to a set, a queue, a counter or another object. Each model documents the fields that it uses.

    Attributes:
        expected: what a compare-and-set compares with.
        key: names the object, if there are several.
    """

    op: str
    value: Any = None
    expected: Any = None
    key: Hashable = None


@dataclass(frozen=True, slots=True)
class Reply:
    """The answer to a `Request`.

    Attributes:
        value: the value that a read or a dequeue returned.
        ok: whether a compare-and-set succeeded.
        version: the version that was read or created; None if the answer does not include it.
    """

    value: Any = None
    ok: bool = True
    version: int | None = None


def request_model(
    ops: Sequence[str], fault: Callable[[Request, Reply | None], str] | None = None, **parts: Any
) -> Model:
    """Builds a model whose inputs are `Request`s and whose outputs are `Reply`s, with one partition per key.

    Args:
        fault: returns an error message if the values of an operation are invalid, and otherwise "".
        parts: the other attributes of `Model`.
    """

    def validate(history: Sequence[Operation]) -> None:
        for index, operation in enumerate(history):
            wrong = _wrong_types(operation, ops) or (fault and fault(operation.input, operation.output))
            if wrong:
                raise misfit(index, operation, wrong)

    parts.setdefault("describe_operation", describe_request)
    return Model(partition=partition_by_key, partition_events=partition_events_by_key, validate=validate, **parts)


def _wrong_types(operation: Operation, ops: Sequence[str]) -> str:
    input, output = operation.input, operation.output
    if type(input) is not Request or input.op not in ops:
        return f"its input is {input!r}; the model takes a Request with one of the ops {', '.join(ops)}"
    if type(output) is not (type(None) if operation.return_time is None else Reply):
        return f"its output is {output!r}; the model takes a Reply, or None if it never returned"
    if output is not None and not output.ok and input.op != "cas":
        return f"only a cas can be refused; leave out a {input.op} that had no effect"
    try:
        hash((input, output))
    except TypeError:
        return "its values must be hashable: use tuples and frozensets"
    return ""


def describe_request(input: Request, output: Reply | None) -> str:
    arguments = [short(value) for value in (input.key, input.expected, input.value) if value is not None]
    text = f"{input.op}({', '.join(arguments)})"
    if output is None or not output.ok:
        return f"{text} -> {'?' if output is None else 'refused'}"
    if input.op in ("read", "dequeue"):
        text += f" -> {short(output.value)}"
    return text if output.version is None else f"{text} (version {output.version})"


def short(value: Any) -> str:
    """Formats a value for a message. A set is sorted, and the middle of a long collection is left out."""
    if not isinstance(value, (tuple, frozenset)):
        return repr(value)
    is_set = isinstance(value, frozenset)
    items = sorted(value, key=lambda item: (len(repr(item)), repr(item))) if is_set else list(value)
    left_out, half = len(items) - _MOST_ITEMS, _MOST_ITEMS // 2
    texts = (
        [*map(repr, items[:half]), f"{left_out} more", *map(repr, items[-half:])] if left_out > 1 else map(repr, items)
    )
    return ("{%s}" if is_set else "[%s]") % ", ".join(texts)


def partition_by_key(history: Sequence[Operation]) -> list[list[Operation]]:
    parts: dict[Any, list[Operation]] = {}
    for operation in history:
        key = operation.input.key
        part = parts.get(key)
        if part is None:
            parts[key] = [operation]
        else:
            part.append(operation)
    return list(parts.values())


def partition_events_by_key(events: Sequence[Event]) -> list[list[Event]]:
    parts: dict[Any, list[Event]] = {}
    key_of: dict[int, Any] = {}
    for event in events:
        if event.kind is EventKind.CALL:
            key_of[event.id] = event.value.key
        parts.setdefault(key_of[event.id], []).append(event)
    return list(parts.values())


def misfit(index: int, operation: Operation, wrong: str) -> HistoryError:
    return HistoryError(
        f"operation {index} of client {operation.client_id}, called at {operation.call_time}, "
        f"does not fit the model: {wrong}"
    )
