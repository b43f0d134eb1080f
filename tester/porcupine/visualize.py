"""Shows a history and its linearization as one HTML page, which needs no network and no server.

    LinearizationInfo -> JSON (columns, each text once, orders as differences) -> page/page.html, .css, .js -> one file

The page shows one partition at a time, for example one key. Each client has a lane, and each operation is a bar with a
dot where it takes effect. A line joins the dots in their order. If there is no order of all operations, the page shows
a contradiction, the longest partial orders, and which operations could not come next. All texts are computed here,
with the model; the page only draws them.
"""

from __future__ import annotations

import os
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import IO, Any, Literal, NamedTuple

from tester.porcupine.evidence.explain import explanation_in_seconds
from tester.porcupine.evidence.linearization_info import LinearizationInfo
from tester.porcupine.model import Contradiction, Model, NondeterministicModel
from tester.porcupine.operation_timeline import Operation, Time
from tester.porcupine.search.contradiction import find_contradiction

_MOST_PARTIALS = 200
"""The page shows at most this many partial linearizations of a partition, the longest ones. Each may be very long."""

_MOST_CHARACTERS = 600
"""A description of an operation or a state that is longer than this is shortened in the middle."""

_EXACT_IN_JAVASCRIPT = 2**53
"""JavaScript numbers are exact integers only below this. If times are larger, the page counts from the first call."""


class FailedTest(NamedTuple):
    """The failure of the test that has made a history. The history may well be legal.

    Attributes:
        is_about_the_history: whether `verdict` explains why the history is illegal.
        partition, blamed: the operations that the failure is about, as indices in that partition, the culprit first.
        earlier: a sentence about a rule that the run has violated before it failed.
    """

    title: str
    verdict: str
    is_about_the_history: bool
    partition: int = 0
    blamed: Sequence[int] = ()
    earlier: str = ""


def visualize(
    model: Model | NondeterministicModel,
    info: LinearizationInfo,
    path_or_file: str | os.PathLike[str] | IO[str],
    *,
    time_unit: str = "",
    contradiction: Contradiction | Literal["find"] | None = "find",
) -> None:
    """Writes the page of `visualize_html` to a path, in UTF-8, or to an open text file."""
    page = visualize_html(model, info, time_unit=time_unit, contradiction=contradiction)
    if isinstance(path_or_file, str | os.PathLike):
        with open(path_or_file, "w", encoding="utf-8", newline="\n") as file:
            file.write(page)
    else:
        path_or_file.write(page)


def visualize_html(
    model: Model | NondeterministicModel,
    info: LinearizationInfo,
    *,
    time_unit: str = "",
    contradiction: Contradiction | Literal["find"] | None = "find",
) -> str:
    """Returns an HTML page that draws a checked history. The page includes its styles, script and data.

    Args:
        model: the model that was checked. It describes the operations, and the states along each linearization.
        info: the evidence that `check_operations_verbose` returned.
        time_unit: the unit of the history's times. "ns" is scaled, as in 1.2 ms. Any other unit is just appended.
        contradiction: the contradiction to show at the top. By default `find_contradiction` looks for one.

    Raises:
        ValueError: a time is infinite, or `info` has an index without an operation.
    """
    if isinstance(model, NondeterministicModel):
        model = model.to_model()
    found = find_contradiction(model, info) if contradiction == "find" else contradiction
    return history_html(model, info, time_unit, found)


def history_html(
    model: Model,
    info: LinearizationInfo,
    time_unit: str,
    contradiction: Contradiction | None,
    failure: FailedTest | None = None,
    *,
    timeline: str = "",
) -> str:
    """Returns the page of `visualize_html`. With `failure`, that is its heading, and the page opens on its culprit.

    The page links to `timeline`, which is the address of the page of the whole run.
    """
    # These are imported here, so that the checker itself does not depend on them.
    from tester.base.pages.document import chart_page, source
    from tester.base.pages.markup import filled, tag

    data = _data(model, info, time_unit, contradiction) | {"failure": failure and failure._asdict()}
    link = tag("a", "The timeline of the run", href=timeline) if timeline else ""
    body = filled(source("tester.porcupine", "page.html"), link=link)
    css = source("tester.porcupine", "page.css")
    js = source("tester.porcupine", "layout.js", "drawing.js", "contradiction.js", "page.js")
    try:
        return chart_page("Linearizability", body, css=css, js=js, data=data)
    except ValueError as error:
        raise ValueError("a time of the history is infinite or not a number; give finite times") from error


def _data(model: Model, info: LinearizationInfo, time_unit: str, contradiction: Contradiction | None) -> dict[str, Any]:
    texts = _Texts()
    origin = _origin(info.partitions)
    partitions = [_partition(model, info, number, origin, texts) for number in range(len(info.partitions))]
    return {
        "explanation": explanation_in_seconds(info, origin) if time_unit == "ns" else info.explanation,
        "contradiction": contradiction
        and {
            "partition": contradiction.partition,
            "operations": contradiction.operations,
            "headline": contradiction.headline,
            "proofs": [texts.number(proof) for proof in contradiction.proofs],
            "is_named": bool(contradiction.title),
            "edges": contradiction.edges,
        },
        "property": model.property,
        "time_unit": time_unit,
        "origin": str(origin),  # as text, since it may be too large for a JavaScript number
        "partitions": partitions,
        "texts": texts.all,
    }


@dataclass
class _Texts:
    """The texts of operations and states. Each is stored once, because many are equal."""

    all: list[str] = field(default_factory=list)
    _numbers: dict[str, int] = field(default_factory=dict)

    def number(self, text: str) -> int:
        if len(text) > _MOST_CHARACTERS:
            half = _MOST_CHARACTERS // 2
            text = f"{text[:half]} … {len(text) - 2 * half} more characters … {text[-half:]}"
        if text not in self._numbers:
            self._numbers[text] = len(self.all)
            self.all.append(text)
        return self._numbers[text]


def _origin(partitions: Sequence[Sequence[Operation]]) -> Time:
    times = [time for operations in partitions for operation in operations for time in _times(operation)]
    if all(abs(time) < _EXACT_IN_JAVASCRIPT for time in times):
        return 0
    return min(times)


def _times(operation: Operation) -> Iterator[Time]:
    yield operation.call_time
    if operation.return_time is not None:
        yield operation.return_time


def _partition(model: Model, info: LinearizationInfo, number: int, origin: Time, texts: _Texts) -> dict[str, Any]:
    operations = info.partitions[number]
    clients = sorted({operation.client_id for operation in operations}, key=_lane_order)
    lanes = {client: lane for lane, client in enumerate(clients)}
    found = info.partial_linearizations[number] if number < len(info.partial_linearizations) else []
    partials = _worth_showing(found)
    culprit = info.culprit[1] if info.culprit is not None and info.culprit[0] == number else None
    return {
        "name": _name(operations, number, len(info.partitions)),
        "verdict": "illegal" if culprit is not None else "ok" if _is_complete(operations, partials) else "unknown",
        "clients": [str(client) for client in clients],
        "lane": [lanes[operation.client_id] for operation in operations],
        "call": [operation.call_time - origin for operation in operations],
        "return": [None if call.return_time is None else call.return_time - origin for call in operations],
        "text": [texts.number(model.describe_operation(operation.input, operation.output)) for operation in operations],
        "culprit": culprit,
        "initial": texts.number(model.describe_state(model.init())),
        "partials": _encoded(model, operations, partials, texts),
        "left_out": len(found) - len(partials),
    }


def _lane_order(client: Hashable) -> tuple[int, float, str]:
    if isinstance(client, int | float):
        return 0, client, ""
    return 1, 0, str(client)


def _name(operations: Sequence[Operation], number: int, count: int) -> str:
    """Names a partition by the key that all its inputs share, or else by its number."""
    keys = {"" if (name := getattr(operation.input, "key", None)) is None else str(name) for operation in operations}
    key = keys.pop() if len(keys) == 1 else ""
    if key:
        return f"key {key}"
    return f"partition {number + 1}" if count > 1 else ""


def _is_complete(operations: Sequence[Operation], partials: Sequence[Sequence[int]]) -> bool:
    """Whether one of the orders contains every operation that returned."""
    returned = {index for index, operation in enumerate(operations) if operation.return_time is not None}
    return not returned or any(returned <= set(partial) for partial in partials)


def _worth_showing(partials: list[list[int]]) -> list[list[int]]:
    """Returns the longest orders, sorted so that neighbours share a long prefix."""
    return sorted(sorted(partials, key=len, reverse=True)[:_MOST_PARTIALS])


def _encoded(
    model: Model, operations: Sequence[Operation], partials: Sequence[Sequence[int]], texts: _Texts
) -> list[dict[str, Any]]:
    """Encodes the orders for the page, each as its difference from the previous order.

    An entry has the length of the shared prefix, the remaining operations, and the state after each of these.
    """
    encoded: list[dict[str, Any]] = []
    before: Sequence[int] = ()
    states = [model.init()]  # after each operation of `before`
    for partial in partials:
        shared = 0
        while shared < min(len(before), len(partial)) and before[shared] == partial[shared]:
            shared += 1
        del states[shared + 1 :]
        described = []
        for index in partial[shared:]:
            if not 0 <= index < len(operations):
                raise ValueError(f"a linearization names operation {index}, but there are only {len(operations)}")
            _, state = model.step(states[-1], operations[index].input, operations[index].output)
            states.append(state)
            described.append(texts.number(model.describe_state(state)))
        refused = _refused(model, operations, partial, states[-1])
        encoded.append({"shared": shared, "rest": partial[shared:], "states": described, "refused": refused})
        before = partial
    return encoded


def _refused(model: Model, operations: Sequence[Operation], partial: Sequence[int], state: Any) -> list[int]:
    """Returns the operations whose times allow them to follow `partial`, but whose result the model rejects."""
    placed = set(partial)
    left = [index for index in range(len(operations)) if index not in placed]
    returns = [time for index in left if (time := operations[index].return_time) is not None]
    if not returns:
        return []  # the order is complete: the operations that are left never returned
    first_return = min(returns)
    allowed = [index for index in left if operations[index].call_time <= first_return]
    return [index for index in allowed if not model.step(state, operations[index].input, operations[index].output)[0]]
